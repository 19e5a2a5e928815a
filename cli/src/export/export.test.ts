import { valueAt } from '@synod/actors'
import { Bank, total } from '@synod/cluster/backup/bank.fixture.ts'
import { collect } from '@synod/cluster/backup/collect.ts'
import type { BackupFrame, Begin } from '@synod/cluster/backup/format.ts'
import { loadGroupStates, replay } from '@synod/cluster/backup/group-states.ts'
import { withScratch } from '@synod/cluster/backup/scratch.ts'
import { clockJumpKeys } from '@synod/library/data/timers/model/clock-jumps.ts'
import { encode } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { applicationBackupOf, backupOf, streamOf, toArray } from './export.fixture.ts'
import { exportLines, writeLines } from './ndjson.ts'

const rowsOf = (frames: BackupFrame[], keyspaces?: string[]) =>
  withScratch(
    async scratch => {
      const copies = await loadGroupStates(streamOf(frames), { scratch })
      return (await toArray(exportLines(copies, { keyspaces }))).filter(line => line.type === 'row')
    },
    { memoryBytes: 0 },
  )

test('an export under transfers conserves money, and matches a restore', async () => {
  const bank = new Bank(1)
  bank.open()
  let inDoubt = 0
  const backups: BackupFrame[][] = []
  await bank.sim.play(async app => {
    for (let round = 0; round < 10; round++) {
      const about = { cluster: 'bank', map: async () => bank.map, madeMs: 0 }
      backups.push(await toArray(collect({ ask: app.through('n1').ask, outside: app }, about)))
    }
  })
  for (const source of backups) {
    const rows = await rowsOf(source)
    expect(rows.reduce((sum, { value }) => sum + Number(value), 0)).toBe(total)
    const restored = [...(await loadGroupStates(streamOf(source))).groups.values()]
    for (const { value, version, ...place } of rows)
      expect(restored.flatMap(({ store }) => valueAt(store, place) ?? [])).toEqual([{ value, version }])
    for (const { store } of (await replay(streamOf(source))).groups.values()) inDoubt += store.table('p').size
  }
  expect(inDoubt).toBeGreaterThan(0)
})

test('a key that both groups of a move hold appears once', async () => {
  const frames = [...backupOf({ kv: { both: 1, waiting: 2 }, other: {} })]
  const [shard] = (frames[0] as Begin).map.keyspaces.kv?.shards ?? []
  const moving = { ...shard, keyspace: 'kv', group: 'other.0', source: { group: 'kv.0', since: 2 } }
  const assignment = ['', 'assignment', { epoch: 2, shards: [], groups: {}, moving }]
  const adopted = ['arrived', 'both'].map(key => ['v/', `kv/${key}`, { value: 1, version: 1 }])
  const move: BackupFrame[] = [
    { type: 'entries', group: 'kv.0', entries: encode([assignment]) },
    { type: 'entries', group: 'other.0', entries: encode([assignment, ...adopted]) },
  ]
  const rows = await rowsOf(frames.toSpliced(-1, 0, ...move))
  expect(rows.map(({ key }) => key).sort()).toEqual(['arrived', 'both', 'waiting'])
})

test('the filter matches whole keyspace names, and rejects unknown ones', async () => {
  const source = [...backupOf({ kv: { 'a/b': null }, kv2: { c: 1 } })]
  expect(await rowsOf(source, ['kv'])).toEqual([
    { type: 'row', keyspace: 'kv', key: 'a/b', value: null, version: 1 },
  ])
  await expect(rowsOf(source, ['kv', 'k'])).rejects.toThrow('there is no keyspace "k": use kv, kv2')
})

test('rows are read only after the previous ones were written, and an error leaves no end marker', async () => {
  const frames = [...backupOf({ first: { a: 'x'.repeat(100_000) }, second: { b: 1 } })]
  let written = ''
  const source = await loadGroupStates(streamOf(frames))
  Object.defineProperty(source.groups.get('second.0'), 'store', { get: () => expect.fail('unreadable') })
  const writeSlowly = async (bytes: Uint8Array) => {
    await new Promise(setImmediate)
    written += bytes
  }
  await expect(writeLines(exportLines(source), writeSlowly)).rejects.toThrow('unreadable')
  expect(written.match(/(?<="type":")\w+/g)).toEqual(['header', 'row'])
})

test('buffered signals and erasures are counted, without the names of tenants', async () => {
  const app = {
    'a/orders': { state: { $signals: [{ name: 'paid' }, { name: 'sent' }] } },
    'acme/#erasure': { state: { phase: 'deleting' } },
  }
  const frames = applicationBackupOf(app)
  const [header] = await toArray(exportLines(await loadGroupStates(streamOf(frames))))
  expect(header).toMatchObject({
    omitted: { bufferedSignals: 2, unfinishedErasures: 1 },
    warnings: [
      expect.stringContaining('2 buffered signals'),
      expect.stringContaining('1 unfinished erasure'),
    ],
  })
  expect(JSON.stringify(header)).not.toContain('acme')
})

test('[WT29] the end of a delay is converted with the clock jumps of its own group', async () => {
  const groupWith = async (rows: Record<string, unknown>) =>
    loadGroupStates(streamOf(applicationBackupOf(rows)))
  const value = { state: {}, timers: { end: 1 }, steady: { end: 5_000 } }
  const first = await groupWith({ [clockJumpKeys[0] as string]: 70_000, 'a/carts': value })
  const second = await groupWith({ 'b/carts': value })
  const groups = new Map(
    [...first.groups.values(), ...second.groups.values()].map((copy, at) => [`app.${at}`, copy]),
  )
  const rows = (await toArray(exportLines({ ...first, groups }))).filter(line => line.type === 'row')
  expect(rows.map(row => row.value)).toMatchObject([{ steady: { end: 75_000 } }, { steady: { end: 5_000 } }])
})
