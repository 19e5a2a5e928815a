import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Budget, decode, encode } from '@synod/runtime/protocol'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { Bank, sumOf, total } from '../bank.fixture.ts'
import { collect, maxIdleMs } from '../collect.ts'
import type { BackupFrame, Begin } from '../format.ts'
import { type GroupStates, loadGroupStates, replay } from '../group-states.ts'
import { type Frames, portableBackup } from './portable.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-portable-'))
const original: BackupFrame[] = []

beforeAll(async () => {
  const bank = new Bank(1)
  bank.open()
  await bank.sim.play(async app => {
    await app.sleep(200)
    const asker = { ask: app.through('n1').ask, outside: app }
    const about = { cluster: 'bank', map: async () => bank.map, madeMs: 0 }
    // Not every cut finds a prepared transaction.
    for (let cuts = 0; cuts < 20; cuts++) {
      original.length = 0
      for await (const frame of collect(asker, about, { blocks: true })) original.push(frame)
      if (Object.values(await featuresOf(original)).every(Boolean)) break
    }
    bank.close()
  })
})
afterAll(() => rmSync(folder, { recursive: true }))

async function* streamOf(frames: readonly BackupFrame[]): AsyncGenerator<BackupFrame> {
  yield* structuredClone(frames)
}

interface Conversion {
  readonly frames: Frames | undefined
  readonly source: AsyncGenerator<BackupFrame>
  readonly budget: Budget
}

async function convert({
  rest = original.slice(1),
  diskBytes = 1e9,
  cluster = 'bank',
} = {}): Promise<Conversion> {
  const budget = new Budget({ diskBytes: () => diskBytes })
  const source = streamOf(rest)
  const begin = { ...(original[0] as Begin), cluster, level: 4 }
  return { frames: await portableBackup(begin, source, { folder, budget }), source, budget }
}

async function readAll({ frames }: Conversion): Promise<BackupFrame[]> {
  const all: BackupFrame[] = []
  for await (const frame of { [Symbol.asyncIterator]: () => frames as Frames }) all.push(frame)
  return all
}

function rowsOf({ groups }: GroupStates): unknown[] {
  return Array.from(groups.values(), copy => [
    copy.position,
    Array.from(copy.entries(), rows => decode(rows)),
  ])
}

async function featuresOf(frames: readonly BackupFrame[]): Promise<Record<string, boolean>> {
  const { groups } = await replay(streamOf(frames))
  return {
    blocks: frames.some(({ type }) => type === 'blocks'),
    log: frames.some(frame => frame.type === 'values' && frame.values.length > 0),
    prepared: [...groups.values()].some(({ store }) => store.table('p').size > 0),
  }
}

test('[BU97] a portable backup has the same rows, without blocks, log entries or prepared transactions', async () => {
  const keys: BackupFrame = { type: 'keys', keyspace: 'carts', entries: [{ key: 'a', value: 1, version: 1 }] }
  const portable = await readAll(await convert({ rest: [keys, ...original.slice(1)] }))
  expect(await featuresOf(original)).toEqual({ blocks: true, log: true, prepared: true })
  expect(await featuresOf(portable)).toEqual({ blocks: false, log: false, prepared: false })
  const states = await loadGroupStates(streamOf(portable))
  expect(sumOf(states)).toBe(total)
  expect(rowsOf(states)).toEqual(rowsOf(await loadGroupStates(streamOf(original))))
  expect(portable).toContainEqual(keys)
})

test('[BU29] the responses of an application are redacted after the replay', async () => {
  const group = 'notes.0'
  const outcome = { status: 'committed', results: [{ value: 'acme', version: 1 }] }
  const rest: BackupFrame[] = [
    { type: 'group', group, slot: 1, index: 1, timeMs: 0, digest: 0, cut: 1 },
    { type: 'entries', group, entries: encode([['r/', 's:1', { outcome }]]) },
  ]
  const states = await loadGroupStates(streamOf(await readAll(await convert({ rest, cluster: 'app' }))))
  expect(JSON.stringify(rowsOf(states))).toContain('no longer stored')
})

test('[BU99] without disk space, the backup stays available unconverted', async () => {
  const { frames, source, budget } = await convert({ diskBytes: 100 })
  expect([frames, budget.activities()]).toEqual([undefined, []])
  expect((await source.next()).value).toEqual(original[1])
})

test.each<[string, (conversion: Conversion) => Promise<unknown>]>([
  ['finishes', readAll],
  ['disconnects before its first read', async ({ frames }) => frames?.return()],
  [
    'stalls',
    async ({ frames, budget }) => {
      for (let count = 0; count < 2; count++) await frames?.next()
      await vi.advanceTimersByTimeAsync(maxIdleMs)
      expect(budget.activities()).toEqual([])
      await expect(frames?.next()).rejects.toThrow('was not read for too long')
    },
  ],
])('[BU99] the disk space and the snapshots are released if the caller %s', async (_, read) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const conversion = await convert()
  expect(conversion.budget.activities()).toHaveLength(1)
  await read(conversion)
  expect([conversion.budget.activities(), readdirSync(folder), vi.getTimerCount()]).toEqual([[], [], 0])
  expect((await conversion.source.next()).done).toBe(true)
})

test('[BU99] missing blocks fail the conversion, which releases its disk space', async () => {
  const last = original.findLast(({ type }) => type === 'blocks')
  const conversion = await convert({ rest: original.slice(1).filter(frame => frame !== last) })
  await expect(readAll(conversion)).rejects.toThrow(/^the blocks are not the checkpoint of slot \d+$/)
  expect(conversion.budget.activities()).toEqual([])
})
