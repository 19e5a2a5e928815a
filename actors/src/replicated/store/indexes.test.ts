import { MemoryStateFiles } from '@synod/runtime/testing'
import fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import type { Frozen } from './data.ts'
import { checkpointSync, dirtyRows, freeze, nextBatch, openStore, thaw, unfreeze } from './file.ts'
import { backfillStep } from './index-backfill.ts'
import { type IndexReader, indexOf } from './index-reader.ts'
import { failedRows, type IndexDefinition } from './indexes.ts'
import { finishLoad, loadBatch, newLoader } from './load.ts'
import { localTable } from './local.ts'
import { placedRows, StoreReader, StoreWriter } from './store.ts'

type Definition = IndexDefinition<{ n: number }>

const byRemainder = (divisor: number, pure: boolean): Definition => ({
  name: pure ? 'pure' : 'impure',
  table: 'v',
  fingerprint: `${divisor}`,
  pure,
  covers: name => !name.endsWith('7'),
  position: (name, { n }) => (n % divisor === 0 ? undefined : `${n % divisor} ${name}`),
  ...(pure && { tally: (_, { n }) => (n % 5 === 0 ? undefined : [[`${n % divisor}`, n]]) }),
})

/** An index that is not pure, in which a row has up to three entries. */
const byDivisors = (divisor: number): Definition => ({
  name: 'multi-entry',
  table: 'v',
  fingerprint: `${divisor}`,
  pure: false,
  covers: name => !name.endsWith('7'),
  entries: (name, { n }) => ({
    positions: [1, 2, 3].filter(at => n % (divisor + at) === 0).map(at => `${at} ${name}`),
    tally: [],
  }),
})

class Replica {
  definitions: Definition[] = []
  machine = { tables: ['v'], diskTables: ['v'], indexes: () => this.definitions }
  file = new MemoryStateFiles().create('1')
  store = this.#open()

  constructor(rows: number, padding = '') {
    const writer = new StoreWriter(this.store)
    for (let n = 0; n < rows; n++) writer.put(`v/${n}`, { n, padding })
    writer.commit()
    this.checkpoint()
  }
  #open() {
    return openStore(this.file, this.machine, { cacheBytes: 2_000, dirtyBytes: 1 << 20 }).store
  }
  write(changes: [number, number | null][], isUndone = false) {
    const writer = new StoreWriter(this.store)
    for (const [name, n] of changes) {
      if (n === null) writer.delete(`v/${name}`)
      else writer.put(`v/${name}`, { n })
    }
    if (isUndone) writer.undo()
    else writer.commit()
  }
  freeze() {
    if (this.store.frozen === undefined) freeze(this.store, {})
  }
  checkpoint() {
    if (this.store.frozen === undefined) return checkpointSync(this.store, {})
    this.file.writeSync(nextBatch(this.store, { maxRows: 1e9, maxBytes: 1e9, maxValueBytes: 1e9 }) as never)
    thaw(this.store)
  }
  /** The file gets all but the last rows of the checkpoint, which commit with the next one. */
  abandon() {
    this.freeze()
    const { entries, indexWrites } = this.store.frozen as Frozen
    const maxRows = entries.length + indexWrites.names.length - 1
    const limits = { maxRows, maxBytes: 1e9, maxValueBytes: 1e9 }
    if (maxRows > 0) this.file.writeSync(nextBatch(this.store, limits) as never)
    unfreeze(this.store)
    this.hasOpenBatch = true
  }
  hasOpenBatch = false
  crash() {
    // A real crash would discard the uncommitted batch.
    if (this.hasOpenBatch) this.checkpoint()
    this.hasOpenBatch = false
    this.store = this.#open()
  }
  install() {
    const loader = newLoader(this.machine)
    this.hasOpenBatch = false
    this.file = new MemoryStateFiles().create('1')
    this.file.writeSync(loadBatch(loader, placedRows(this.store)))
    this.file.writeSync(finishLoad(loader, {}))
    this.crash()
  }
  step() {
    return backfillStep(this.store)
  }
  finish() {
    while (this.step() !== 'idle');
  }
  index(name: string) {
    return indexOf(new StoreReader(this.store), name) as IndexReader
  }
  expectExact() {
    for (const { name, covers, position, tally, entries } of this.definitions) {
      const index = this.index(name)
      if (!index.isReady) continue
      const table = new StoreReader(this.store).table('v')
      const rows = [...table.scan()].filter(([row]) => covers?.(row)) as [string, { n: number }][]
      const positions = rows.flatMap(row => entries?.(...row)?.positions ?? position?.(...row) ?? []).sort()
      const sums: Record<string, number> = {}
      for (const [key, n] of rows.flatMap(row => tally?.(...row) ?? [])) sums[key] = (sums[key] ?? 0) + n
      expect([...index.scan()].join()).toBe(positions.join())
      expect([...index.scan({ from: '1 2', to: '1 4', reverse: true })].reverse().join()).toBe(
        positions.filter(one => one >= '1 2' && one < '1 4').join(),
      )
      expect(Object.fromEntries(index.counters())).toEqual(sums)
      expect(index.counterNames).toEqual(Object.keys(sums).sort())
    }
  }
}

test('[IX1] [IX2] [IX3] [IX4] [IX11] indexes equal a scan across checkpoints, crashes, snapshots and definition changes', () => {
  const divisor = fc.constantFrom(0, 2, 3, 3)
  const step = fc.record({
    action: fc.constantFrom(
      'step',
      'step',
      'step',
      'finish',
      'define',
      'freeze',
      'freeze',
      'abandon',
      'checkpoint',
      'crash',
      'install',
    ),
    changes: fc.array(fc.tuple(fc.nat(1_200), fc.option(fc.nat(30)))),
    isUndone: fc.constantFrom(false, false, true),
    divisors: fc.tuple(divisor, divisor),
  })
  const property = fc.property(
    fc.constantFrom(5, 1_100),
    fc.array(step, { minLength: 25 }),
    (rows, steps) => {
      const replica = new Replica(rows)
      replica.definitions = [byRemainder(3, true), byRemainder(3, false), byDivisors(3)]
      for (const { action, changes, isUndone, divisors } of steps) {
        replica.write(changes, isUndone)
        if (rows < 100 && replica.definitions.every(({ name }) => replica.index(name))) replica.expectExact()
        if (action !== 'define') replica[action]()
        else
          replica.definitions = divisors.flatMap((by, at) =>
            by === 0 ? [] : at === 0 ? byRemainder(by, true) : [byRemainder(by, false), byDivisors(by)],
          )
        if (action === 'finish' || action === 'crash') replica.expectExact()
      }
      replica.finish()
      replica.expectExact()
      replica.definitions = []
      replica.finish()
      expect([...localTable(replica.store).scan()].filter(([name]) => name !== 'catalog')).toEqual([])
    },
  )
  fc.assert(property, { numRuns: 10, endOnFailure: true })
})

test('[IX1] [IX2] a backfill resumes after a restart, and evaluates each row once', () => {
  const replica = new Replica(1_100)
  const position = vi.fn((name: string) => name)
  replica.definitions = [{ ...byRemainder(2, true), position }]
  expect(replica.step()).toBe('building')
  expect(() => [...replica.index('pure').scan()]).toThrow('only when it is ready')
  expect(() => replica.index('pure').count('1')).toThrow('only when it is ready')
  do {
    replica.checkpoint()
    replica.crash()
    expect(replica.index('pure').progress).toBeGreaterThan(0)
  } while (replica.step() !== 'idle')
  replica.checkpoint()
  replica.crash()
  expect(replica.index('pure').isReady).toBe(true)
  expect(position).toHaveBeenCalledTimes(990)
})

test('[IX2] an index that must wait is built only afterwards, and does not delay the others', () => {
  const replica = new Replica(1_100)
  const position = vi.fn((name: string) => name)
  let mustWait = true
  replica.definitions = [
    { ...byRemainder(2, false), position, mustWait: () => mustWait },
    byRemainder(2, true),
  ]
  while (replica.step() === 'building');
  expect([replica.step(), replica.index('pure').isReady, position.mock.calls]).toEqual([
    'background',
    true,
    [],
  ])
  mustWait = false
  while (replica.step() !== 'idle');
  expect(position).toHaveBeenCalledTimes(990)
})

test('[IX2] a small store is indexed when it opens', () => {
  const replica = new Replica(1_000)
  replica.definitions = [byRemainder(2, true), byRemainder(2, false)]
  replica.crash()
  expect(['pure', 'impure'].map(name => replica.index(name).isReady)).toEqual([true, true])
})

test('[IX4] failing and nondeterministic functions leave no stray entries', () => {
  const replica = new Replica(0)
  let calls = 0
  replica.definitions = [
    { ...byRemainder(2, true), position: () => JSON.parse('') },
    { ...byRemainder(2, false), position: name => `${++calls} ${name}` },
  ]
  replica.finish()
  for (const n of [1, 2, 3]) replica.write([[1, n]])
  const contents = () => [replica.index('pure').count(failedRows), ...replica.index('impure').scan()]
  expect(new StoreReader(replica.store).get('v/1')).toEqual({ n: 3 })
  expect(contents()).toEqual([1, '3 1'])
  replica.write([[1, null]])
  expect(contents()).toEqual([0])
})

test.each([
  [500, 0, 150],
  [4, 500_000, 1],
])('[IX5] a step over %i rows of %i bytes evaluates at most %i', (rows, bytes, limit) => {
  const replica = new Replica(rows, 'x'.repeat(bytes))
  const position = vi.fn((name: string) => name)
  replica.definitions = [{ ...byRemainder(2, false), position }]
  replica.step()
  expect(position).toHaveBeenCalled()
  expect(position.mock.calls.length).toBeLessThanOrEqual(limit)
})

test('[IX6] a revalidation keeps the index ready until it finds a difference', () => {
  const replica = new Replica(900)
  const without = (omitted: number): Definition => ({
    ...byRemainder(2, false),
    position: (name, { n }) => (n === omitted ? undefined : name),
  })
  replica.definitions = [without(500)]
  replica.finish()
  replica.definitions = [without(899)]
  replica.index('impure').repair.revalidate()
  const statuses = new Set(Array.from({ length: 25 }, () => replica.step()))
  expect([...statuses]).toEqual(['background', 'building', 'idle'])
  replica.expectExact()
})

test.each([1, 40])(
  '[IX4] refreshing one in %i rows at a time corrects exactly the changed entries',
  stride => {
    const replica = new Replica(400)
    replica.definitions = [byRemainder(2, false)]
    replica.finish()
    replica.checkpoint()
    replica.definitions = [{ ...byRemainder(4, false), fingerprint: byRemainder(2, false).fingerprint }]
    const rows = [...new StoreReader(replica.store).table('v').scan()].filter(([name]) =>
      replica.definitions[0]?.covers?.(name),
    ) as [string, { n: number }][]
    const batches = Map.groupBy(rows, (_, at) => at % stride).values()
    const changed = [...batches].flatMap(batch => replica.index('impure').repair.refreshAll(new Map(batch)))
    expect(changed.sort()).toEqual(rows.filter(([, { n }]) => n % 4 > 1).map(([name]) => name))
    replica.expectExact()
  },
)

test('[IX7] an update that keeps its position dirties only its own row', () => {
  const replica = new Replica(3)
  replica.definitions = [byRemainder(2, true), byRemainder(2, false)]
  replica.finish()
  replica.checkpoint()
  replica.crash()
  replica.write([[1, 1]])
  expect(dirtyRows(replica.store)).toBe(1)
})

test('[IX11] an entry that comes and goes between two checkpoints is not written', () => {
  const replica = new Replica(0)
  replica.definitions = [byRemainder(2, true)]
  replica.finish()
  replica.checkpoint()
  replica.write([[1, 5]])
  expect([...replica.index('pure').scan()]).toEqual(['1 1'])
  expect(dirtyRows(replica.store)).toBe(2)
  replica.write([[1, null]])
  expect([...replica.index('pure').scan()]).toEqual([])
  expect(dirtyRows(replica.store)).toBe(0)
})

test('[IX11] an entry of an abandoned checkpoint stays deleted', () => {
  const replica = new Replica(0)
  replica.definitions = [byRemainder(2, true)]
  replica.finish()
  replica.write([1, 2, 3].map(name => [name, 5]))
  replica.freeze()
  replica.write([[1, null]])
  replica.expectExact()
  replica.abandon()
  replica.write([[2, null]])
  replica.crash()
  expect([...replica.index('pure').scan()]).toEqual(['1 3'])
})

test('[IX2] a pure index is ready before the function of any other index runs', () => {
  const replica = new Replica(1_100)
  const position = vi.fn((name: string) => name)
  replica.definitions = [{ ...byRemainder(3, false), position }, byRemainder(3, true)]
  do replica.step()
  while (!replica.index('pure').isReady)
  expect(position).not.toHaveBeenCalled()
  replica.finish()
  expect(position).toHaveBeenCalledTimes(990)
})
