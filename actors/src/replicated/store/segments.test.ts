import { seededRandom } from '@synod/runtime/simulation'
import { afterEach, expect, test, vi } from 'vitest'
import { freeze, nextBatch, thaw } from './file.ts'
import { backfillStep } from './index-backfill.ts'
import { type IndexReader, type IndexScan, indexOf } from './index-reader.ts'
import type { IndexDefinition } from './indexes.ts'
import { type Skipped, skipLimits } from './segment-reads.ts'
import { segmentLimits } from './segments.ts'
import { checkpoint, diskStore, noLimits } from './store.fixture.ts'

const defaults = [{ ...segmentLimits }, { ...skipLimits }]
afterEach(() => {
  Object.assign(segmentLimits, defaults[0])
  Object.assign(skipLimits, defaults[1])
})

/** Stops early, so that the scan leaves the following segments unread. */
function first(positions: Iterable<string>, limit: number): string[] {
  const head: string[] = []
  for (const position of positions) if (head.push(position) >= limit) break
  return head
}

function indexedStore(cacheBytes: number, pure = true) {
  const position = (name: string, value: string): string => `${value}\0${name}`
  const definitions: IndexDefinition[] = [{ name: 'value', table: 'v', fingerprint: '', pure, position }]
  const store = diskStore(cacheBytes, { tables: ['v'], diskTables: ['v'], indexes: () => definitions })
  const { data, writer } = store
  const index = indexOf(writer, 'value') as IndexReader
  const fill = (count: number): void => {
    for (let n = 0; n < count; n++) writer.put(`v/${n}`, `${1e6 + n}`)
    writer.commit()
    checkpoint(data)
  }
  const skip = (scan: IndexScan, max = Number.POSITIVE_INFINITY): Skipped => {
    for (let steps = 0; steps < 10_000; steps++) {
      const skipped = index.skip(scan, max)
      if (skipped !== undefined) return skipped
    }
    throw new Error('the count makes no progress')
  }
  return { ...store, definitions, index, fill, skip }
}

test.each([
  [1, 1 << 20, true],
  [2, 1 << 20, false],
  [3, 3_000, true],
  [4, 600, false],
  [5, 1_500, true],
  [6, 6_000, true],
])('[IX8] cached scans, counts and skips match a model (seed %i, %i bytes)', (seed, minBytes, pure) => {
  Object.assign(segmentLimits, { span: 4, minBytes })
  Object.assign(skipLimits, { unitsPerStep: 100 })
  const random = seededRandom(seed)
  const { data, file, writer, index, skip } = indexedStore(0, pure)
  const model = new Map<string, string>()
  const text = (): string =>
    Array.from({ length: random.integer(0, 3) }, () => random.pick([...'\0abé\uffff'])).join('')
  for (let round = 0; round < 400; round++) {
    const deletes = round % 100 < 70 ? 0.1 : 0.95
    const changes = Array.from({ length: random.pick([0, 1, 40]) }, () => ({
      name: `${random.integer(0, 300)}`,
      value: random.chance(deletes) ? undefined : text(),
    }))
    for (const { name, value } of changes) {
      if (value === undefined) writer.delete(`v/${name}`)
      else writer.put(`v/${name}`, value)
    }
    if (random.chance(0.1)) writer.undo()
    else {
      writer.commit()
      for (const { name, value } of changes) {
        if (value === undefined) model.delete(name)
        else model.set(name, value)
      }
    }
    if (random.chance(0.2)) {
      if (data.frozen === undefined) {
        freeze(data, {})
        file.writeSync(nextBatch(data, noLimits) as never)
      } else thaw(data)
    }
    const positions = Array.from(model, ([name, value]) => `${value}\0${name}`).sort()
    const bound = (): string => (random.chance(0.5) ? text() : random.pick([...positions, '']))
    const scan = { from: bound(), to: random.chance(0.3) ? undefined : bound(), reverse: random.chance(0.5) }
    const expected = positions.filter(one => one >= scan.from && (scan.to === undefined || one < scan.to))
    if (scan.reverse) expected.reverse()
    const max = random.pick([1, 5, 60, Math.max(1, expected.length), Number.POSITIVE_INFINITY])
    const action = random.pick(['scan', 'skip', 'one step'])
    if (action === 'one step') index.skip(scan, max)
    else if (action === 'scan')
      expect(first(index.cachedScan(scan, random.pick([0, 1, 3, max, -1, 2.5])), max)).toEqual(
        expected.slice(0, max),
      )
    else expect(skip(scan, max)).toEqual({ count: Math.min(max, expected.length), last: expected[max - 1] })
    expect(data.cache.segmentBytes).toBeLessThanOrEqual(2 * minBytes)
  }
})

test('[IX8] the first count reads a bounded number of entries per step, and later ones read none', () => {
  const { data, file, writer, index, fill, skip } = indexedStore(8 << 20)
  fill(20_000)
  const page = vi.spyOn(file, 'page')
  const range = { from: '1000100', to: '1019900' }
  let steps = 0
  for (let skipped: Skipped | undefined; skipped === undefined; steps++) {
    page.mockClear()
    skipped = index.skip(range, Number.POSITIVE_INFINITY)
    expect(page.mock.results.flatMap(({ value }) => value.keys).length).toBeLessThan(skipLimits.unitsPerStep)
  }
  expect(steps).toBeGreaterThan(6)
  writer.delete('v/5000')
  writer.commit()
  checkpoint(data)
  const { fileReads } = data
  expect(index.skip(range, Number.POSITIVE_INFINITY)?.count).toBe(19_799)
  expect(data.fileReads).toBe(fileReads)
  expect(skip(range, 10_000).last).toBe('1010100\x0010100')
  expect(data.fileReads).toBe(fileReads + 1)
})

test('[IX9] segments and rows share the cache budget, and a dropped index frees its part', () => {
  const cacheBytes = 1 << 20
  const { data, writer, definitions, index, fill } = indexedStore(cacheBytes)
  fill(10_000)
  expect([...index.cachedScan({})]).toHaveLength(10_000)
  expect(data.cache.segmentBytes).toBeGreaterThan(cacheBytes / 16)
  expect(data.cache.segmentBytes).toBeLessThanOrEqual((3 / 16) * cacheBytes)
  for (let n = 0; n < 10_000; n++) writer.get(`v/${n}`)
  expect(data.cache.bytes + data.cache.segmentBytes).toBeLessThanOrEqual(cacheBytes)
  definitions.pop()
  backfillStep(data)
  expect([data.cache.segments.size, data.cache.segmentBytes]).toEqual([0, 0])
})

function crowdedIndex() {
  const store = indexedStore(1 << 20)
  store.fill(10_000)
  first(store.index.cachedScan({}), 5_000)
  const page = vi.spyOn(store.file, 'page')
  const entriesRead = (scan: IndexScan, limit: number): number => {
    page.mockClear()
    first(store.index.cachedScan(scan, limit), limit)
    return page.mock.results.flatMap(({ value }) => value.keys).length
  }
  return { ...store, entriesRead }
}

test('[IX10] a lookup in a large index reads only its value, and is cached if it repeats', () => {
  const { data, entriesRead } = crowdedIndex()
  const value = { from: '1008000\0', to: '1008000\x01' }
  const { segmentBytes } = data.cache
  expect(entriesRead(value, 2)).toBe(1)
  expect(entriesRead({ from: '1009000x\0', to: '1009000x\x01' }, 2)).toBe(0)
  expect(data.cache.segmentBytes).toBe(segmentBytes)
  expect(entriesRead(value, 2)).toBeGreaterThan(0)
  expect(entriesRead(value, 2)).toBe(0)
})

test('[IX10] lookups of ascending values end up in a segment', () => {
  const { data, entriesRead } = crowdedIndex()
  const lookUp = (n: number) => entriesRead({ from: `1009000x${n}\0`, to: `1009000x${n}\x01` }, 1)
  for (let n = 0; n < 32; n++) lookUp(n)
  const { fileReads } = data
  lookUp(32)
  expect(data.fileReads).toBe(fileReads)
})

test.each([false, true])(
  '[IX10] a repeated page of a large index caches its entries (reverse: %s)',
  reverse => {
    const { entriesRead } = crowdedIndex()
    const range = { from: '1007000', to: '1008000', reverse }
    expect(entriesRead(range, 25)).toBe(25)
    expect(entriesRead(range, 25)).toBe(27)
    expect(entriesRead(range, 25)).toBe(0)
  },
)

test.each([1, 2, 3])('[IX12] a pinned scan returns the entries of its start (seed %i)', seed => {
  Object.assign(segmentLimits, { span: 4 })
  const random = seededRandom(seed)
  const { data, writer, index } = indexedStore(0, seed !== 2)
  const write = (): void => {
    for (let left = random.integer(0, 8); left > 0; left--) {
      const name = `v/${random.integer(0, 40)}`
      if (random.chance(0.2)) writer.delete(name)
      else writer.put(name, random.pick([...'abcdef']))
    }
    if (random.chance(0.1)) writer.undo()
    else writer.commit()
    if (random.chance(0.1)) checkpoint(data)
  }
  for (let round = 0; round < 150; round++) {
    write()
    const range = { from: random.pick(['', 'b']), to: random.chance(0.5) ? undefined : 'e' }
    const scan = index.pin(range, 3)
    const expected = [...index.scan(range)]
    const found: string[] = []
    for (; !scan.isDone; write()) found.push(...scan.next(3))
    scan.close()
    expect(found.sort()).toEqual(expected)
  }
})
