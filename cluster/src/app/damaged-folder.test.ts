/** A single member whose data folder was changed while it was stopped. */
import { copyFileSync, globSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { replicaType } from '@synod/actors'
import { openSqlite } from '@synod/runtime/host'
import { actorId } from '@synod/runtime/protocol'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../launcher/ports.fixture.ts'
import { actor } from './actors/definition.ts'
import { join } from './join.ts'

const Counter = actor({
  type: 'counters',
  state: () => ({ count: 0, text: '' }),
  on: {
    add(counter, length: number) {
      counter.text = crypto.randomUUID().padEnd(length, 'x')
      return ++counter.count
    },
  },
})

let data: string
beforeEach(() => {
  data = mkdtempSync(`${tmpdir()}/synod-damaged-`)
  return () => rmSync(data, { recursive: true })
})

/** Starts and stops the member. Returns the count. */
async function add(times = 1, length = 0): Promise<number> {
  const app = await join({ actors: [Counter], data })
  let count = 0
  for (let call = 0; call < times; call++) count = await app.get(Counter, 'a').add(length)
  await app.leave()
  return count
}

/** Writes enough for a checkpoint, and to truncate the log. */
const fill = () => add(200, 200_000)

test('[LV13] an older node.db is rejected, and the current one still finds all data', async () => {
  await add()
  copyFileSync(`${data}/node.db`, `${data}/older`)
  const count = await fill()
  renameSync(`${data}/node.db`, `${data}/current`)
  renameSync(`${data}/older`, `${data}/node.db`)
  // A slow machine has a checkpoint in the first run.
  const storage = openSqlite(data)
  storage.commit(storage.turn() + 1, [{ actor: actorId(replicaType, 'app.0'), erase: 'file' }])
  storage.close()
  for (const _ of [1, 2]) await expect(add()).rejects.toThrow(/node\.db is older than .*app\.0\.1\.db/)
  renameSync(`${data}/current`, `${data}/node.db`)
  expect(await add()).toBe(count + 1)
}, 60_000)

test('[LV13] a member continues from newer state files that its older node.db names', async () => {
  const older = await fill()
  copyFileSync(`${data}/node.db`, `${data}/older`)
  await fill()
  renameSync(`${data}/older`, `${data}/node.db`)
  const count = await add()
  expect(count).toBeGreaterThan(older + 1)
  expect(await add()).toBe(count + 1)
}, 60_000)

test('[AP92] join rejects if the only copy of a state file is missing or corrupt', async () => {
  const count = await fill()
  const [path = ''] = globSync(`${data}/state/app.0.*.db`)
  const error = {
    code: expect.stringMatching(/^SYNOD_/),
    message: expect.stringMatching(/cannot use state\/app\.0.*restore a backup/),
  }
  renameSync(path, `${data}/moved`)
  await expect(add()).rejects.toMatchObject(error)

  writeFileSync(path, 'x'.repeat(8_192))
  const server = createServer()
  const port = await freeBasePort()
  await new Promise<void>(resolve => server.listen(port, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  await expect(join({ actors: [Counter], data, server })).rejects.toMatchObject(error)

  renameSync(`${data}/moved`, path)
  expect(await add()).toBe(count + 1)
}, 60_000)
