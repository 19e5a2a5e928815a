/** What is left when a majority of the members is gone for good. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { crc32 } from 'node:zlib'
import { readBackup, writeBackup } from '@synod/cluster/backup/file.ts'
import { salvaged } from '@synod/cluster/backup/salvage/salvage.ts'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { actor } from '../../data/model/actors/definition.ts'
import { join } from './join.ts'

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })

let folder: string
beforeEach(() => {
  folder = mkdtempSync(inFolder(tmpdir(), 'synod-salvage-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

test('[BU8] the folder of one stopped member has all that it knew', async () => {
  const [data, file] = [inFolder(folder, 'n1'), inFolder(folder, 'a.synod')]
  const before = Date.now()
  const app = await join({ actors: [Counter], data, deadlineMs: 60_000 })
  for (let calls = 0; calls < 5; calls++) await app.get(Counter, 'a').add()
  expect(() => salvaged(data)).toThrow('in use by another process')
  await app.leave()

  const { node, lastMs, missing, pieces } = salvaged(data)
  expect([node, missing]).toEqual(['n1', []])
  expect(lastMs).toBeGreaterThanOrEqual(before)
  await writeBackup(file, pieces)
  const next = await join({
    actors: [Counter],
    data: inFolder(folder, 'next'),
    restore: file,
    deadlineMs: 60_000,
  })
  expect(await next.get(Counter, 'a').add()).toBe(6)
  await next.leave()
})

test('[BU8] a folder that is none of a node is refused', () => {
  expect(() => salvaged(folder)).toThrow('is not the data folder of one node')
})

async function stoppedNode() {
  const data = inFolder(folder, 'n1')
  const app = await join({ actors: [Counter], data, deadlineMs: 60_000 })
  await app.get(Counter, 'a').add()
  await app.leave()
  return data
}

test('[BU8] a backup of an outdated data folder does not supersede a later restore point', async () => {
  const data = await stoppedNode()
  const outdated = inFolder(folder, 'outdated')
  cpSync(data, outdated, { recursive: true })
  const app = await join({ actors: [Counter], data, deadlineMs: 60_000 })
  await app.get(Counter, 'a').add()
  await app.backup(inFolder(folder, 'later.synod'))
  await app.leave()

  vi.setSystemTime(Date.now() + 3_600_000)
  onTestFinished(() => void vi.useRealTimers())
  await writeBackup(inFolder(folder, 'outdated.synod'), salvaged(outdated).pieces)
  expect((await readBackup(folder)).file).toBe(inFolder(folder, 'later.synod'))
})

test('[BU8] the folder of a drained node is rejected', async () => {
  const data = await stoppedNode()
  const map = inFolder(data, 'map.json')
  writeFileSync(map, readFileSync(map, 'utf8').replaceAll('"n1"', '"n2"'))
  expect(() => salvaged(data)).toThrow('n1 hosts no replicas')
})

test('[BU41] state files are read without a change', async () => {
  const [data, file] = [inFolder(folder, 'next'), inFolder(folder, 'a.synod')]
  await writeBackup(file, salvaged(await stoppedNode()).pieces)
  const app = await join({ actors: [Counter], data, restore: file, deadlineMs: 60_000 })
  await app.get(Counter, 'b').add()
  await app.leave()
  const paths = () => readdirSync(data, { recursive: true }).map(name => inFolder(data, String(name)))
  const contents = () => paths().map(path => [path, statSync(path).isFile() && crc32(readFileSync(path))])
  const before = contents()
  await writeBackup(file, salvaged(data).pieces)
  expect(contents()).toEqual(before)
  const values = (await readBackup(file)).groups.get('app.0')?.store.table('v')
  expect([values?.has('app/a/counters'), values?.has('app/b/counters')]).toEqual([true, true])

  const state = paths().find(path => /app\.0.*\.db$/.test(path)) ?? ''
  writeFileSync(state, readFileSync(state, 'latin1').replaceAll('counters', '????????'), 'latin1')
  const damaged = contents()
  const { pieces, damage } = salvaged(data)
  await writeBackup(file, pieces)
  expect(damage?.join()).toContain('lost')
  expect(contents()).toEqual(damaged)
})

test.each(['node.db', 'state/app.0.1.db'])(
  '[BU41] the write-ahead log of an empty %s is kept',
  async name => {
    const data = inFolder(folder, 'next')
    await writeBackup(inFolder(folder, 'a.synod'), salvaged(await stoppedNode()).pieces)
    const app = await join({
      actors: [Counter],
      data,
      restore: inFolder(folder, 'a.synod'),
      deadlineMs: 60_000,
    })
    await app.get(Counter, 'b').add()
    await app.leave()
    expect(statSync(inFolder(data, name)).size).toBeGreaterThan(0)
    writeFileSync(inFolder(data, name), '')
    writeFileSync(inFolder(data, `${name}-wal`), 'the last commits')
    await writeBackup(inFolder(folder, 'b.synod'), salvaged(data).pieces)
    expect(readFileSync(inFolder(data, `${name}-wal`), 'utf8')).toBe('the last commits')
  },
)

test('[BU8] a missing or invalid map.json is named', async () => {
  const data = await stoppedNode()
  writeFileSync(inFolder(data, 'map.json'), '')
  expect(() => salvaged(data)).toThrow('map.json is not valid JSON')
  rmSync(inFolder(data, 'map.json'))
  expect(() => salvaged(data)).toThrow('map.json is missing')
})
