/** Run by sqlite/process.test.ts with a low limit on open files: uses a store while no descriptor is free. */
import assert from 'node:assert/strict'
import { closeSync, openSync } from 'node:fs'
import { actorId } from '../address.ts'
import { barrierBatch, type StateBatch } from '../state-files/state-files.ts'
import { openSqlite } from './sqlite/sqlite.ts'
import { DescriptorsExhausted } from './storage.ts'

const [folder = ''] = process.argv.slice(2)
const store = openSqlite(folder, { state: { walCheckpointBytes: 0 } })
const actor = actorId('learner', 'x')
const files = store.files(actor)
const taken: number[] = []
let rejectWrite: ((error: Error) => void) | undefined

function exhaust(): void {
  assert.throws(() => {
    for (;;) taken.push(openSync(folder, 'r'))
  }, /EMFILE/)
}

const restart = (): void => files.reset(error => rejectWrite?.(error))
const batch = (value: number): StateBatch => ({ keys: ['k'], values: [Uint8Array.of(value)], commit: true })

async function write(name: string, ...batches: StateBatch[]): Promise<void> {
  for (const one of [...batches, barrierBatch]) {
    await new Promise<void>((resolve, reject) => {
      rejectWrite = reject
      files.write(name, one, resolve)
    })
  }
}

restart()
files.create('old')
await write('old', batch(1))

exhaust()
store.commit(1, [{ actor, key: 'k', value: new Uint8Array(1 << 20) }])
files.create('new')
for (const name of files.names()) {
  exhaust()
  await write(name, batch(2))
  assert.equal(files.open(name).snapshot().get('k')?.[0], 2)
}
files.remove('new')

// The spare descriptors run out, first in the storage thread.
exhaust()
for (let n = 0; n < 20; n++) files.open('old').stream()
await assert.rejects(write('old', batch(3)), DescriptorsExhausted)
restart()
exhaust()
assert.equal(files.open('old').get('k')?.[0], 2)
await write('old', batch(4))
assert.throws(() => {
  for (;;) files.open('old').snapshot()
}, DescriptorsExhausted)

for (const descriptor of taken) closeSync(descriptor)
restart()
await write('old', batch(5))
process.stdout.write(`${files.open('old').get('k')?.[0]}`)
store.close()
