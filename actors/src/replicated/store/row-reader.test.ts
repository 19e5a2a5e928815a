import { seededRandom } from '@synod/runtime/simulation'
import { expect, test, vi } from 'vitest'
import { checkStore } from './check.ts'
import { type StoreData, tableNamed } from './data.ts'
import { freeze, nextBatch, thaw } from './file.ts'
import { RowReader } from './row-reader.ts'
import { checkpoint, diskStore, noLimits } from './store.fixture.ts'

const nameOf = (n: number): string => `${10_000 + n}`
const lengthOf = (row: string): number => row.length

function readerOf(data: StoreData, isSinglePass = false, measure = lengthOf) {
  return new RowReader(data, tableNamed(data, 'v'), { isSinglePass }, measure)
}

function filled(count: number, cacheBytes: number) {
  const store = diskStore(cacheBytes)
  for (let n = 0; n < count; n++) store.writer.put(`v/${nameOf(n)}`, 'x'.repeat(200))
  store.writer.commit()
  checkpoint(store.data)
  return { ...store, ...store.reopen() }
}

/** Its cache is full of absent rows. */
function crowded(count: number, cacheBytes: number) {
  const store = filled(count, cacheBytes)
  for (let n = 0; store.data.cache.bytes < 0.99 * cacheBytes; n++) store.writer.get(`v/absent${n}`)
  return store
}

function fileReadsOf(data: StoreData, from: number, to: number, isSinglePass = false): number {
  const [reader, before] = [readerOf(data, isSinglePass), data.fileReads]
  let missing = 0
  for (let n = from; n < to; n++) if (reader.get(nameOf(n)) === undefined) missing++
  expect(missing).toBe(0)
  return data.fileReads - before
}

test('[RM24] a page caches a row at its second miss, and a single pass never does', () => {
  const { data } = crowded(100, 200_000)
  expect([1, 2, 3].map(() => fileReadsOf(data, 0, 25, true))).toEqual([25, 25, 25])
  expect([1, 2, 3].map(() => fileReadsOf(data, 0, 25))).toEqual([25, 25, 0])
})

test('[RM24] rows that are read once leave the others in the cache', () => {
  const { data, writer } = crowded(10_000, 1_000_000)
  for (let round = 0; round < 4; round++) fileReadsOf(data, 0, 100)
  fileReadsOf(data, 100, 5_000)
  for (let n = 5_000; n < 10_000; n++) writer.get(`v/${nameOf(n)}`)
  expect(fileReadsOf(data, 0, 100)).toBe(0)
  expect(10_000 - tableNamed(data, 'v').evicted).toBeLessThan(100 + 256 + 300)
})

test('[RM24] the first miss of a call is cached briefly, and the second one stays', () => {
  const { data, writer } = crowded(4_000, 10_000_000)
  const readsOf = (from: number, to = from + 1): number => {
    const before = data.fileReads
    for (let n = from; n < to; n++) writer.get(`v/${nameOf(n)}`)
    return data.fileReads - before
  }
  const absent = 5_000
  expect([readsOf(absent), readsOf(0, 250), readsOf(0, 250)]).toEqual([1, 250, 0])
  readsOf(250, 300)
  expect(readsOf(0)).toBe(1)
  readsOf(300, 4_000)
  expect([readsOf(0), readsOf(absent)]).toEqual([0, 0])
})

test('[RM24] a cache with free capacity takes a row at its first miss', () => {
  const { data } = filled(400, 300_000)
  expect([fileReadsOf(data, 0, 400), fileReadsOf(data, 0, 400)]).toEqual([400, 0])
})

test('[RM24] every row of a long page that repeats ends up in the cache', () => {
  const { data } = crowded(3_000, 5_000_000)
  for (let round = 0; round < 10; round++) fileReadsOf(data, 0, 3_000)
  expect(fileReadsOf(data, 0, 3_000)).toBe(0)
})

test('[RM19] an entry that leaves the cache leaves probation too', () => {
  const { data, writer } = crowded(100, 20_000)
  for (let n = 0; n < 100; n++) writer.get(`v/${nameOf(n)}`)
  writer.put(`v/${nameOf(99)}`, 'changed')
  const onProbation = data.cache.probation.filter(entry => entry !== undefined)
  expect(onProbation.length).toBeGreaterThan(0)
  expect(onProbation.filter(({ cachedAt }) => cachedAt < 0)).toEqual([])
})

test('[RM24] a row has the same heap size in the file and in the cache', () => {
  const { data, writer } = filled(1, 10_000)
  const heapSize = (): number => {
    const reader = readerOf(data, true)
    reader.get(nameOf(0))
    return reader.heapSize()
  }
  expect(heapSize()).toBe(256)
  writer.get(`v/${nameOf(0)}`)
  expect(heapSize()).toBe(256)
  writer.put(`v/${nameOf(0)}`, 'x'.repeat(100))
  expect(heapSize()).toBe(156)
})

test('[RM24] a cached row is measured once for each of its values', () => {
  const { data, writer } = filled(1, 10_000)
  writer.get(`v/${nameOf(0)}`)
  const measure = vi.fn(lengthOf)
  const sizeOfRow = (): number => {
    const reader = readerOf(data, false, measure)
    reader.get(nameOf(0))
    return reader.size
  }
  expect([sizeOfRow(), sizeOfRow()]).toEqual([200, 200])
  writer.put(`v/${nameOf(0)}`, 'short')
  writer.commit()
  expect([sizeOfRow(), sizeOfRow()]).toEqual([5, 5])
  expect(measure).toHaveBeenCalledTimes(2)
})

test.each([0, 5_000, 50_000, 1_000_000])(
  '[RM24] pages and calls match a model across writes and checkpoints (%i bytes)',
  bytes => {
    const random = seededRandom(bytes + 1)
    const { data, file, writer } = filled(4_000, bytes)
    const model = new Map(Array.from({ length: 4_000 }, (_, n) => [nameOf(n), 'x'.repeat(200)]))
    for (let round = 0; round < 60; round++) {
      for (let writes = random.pick([1, 200]); writes > 0; writes--) {
        const [name, value] = [nameOf(random.integer(0, 4_100)), 'x'.repeat(random.integer(1, 99))]
        if (random.chance(0.3) && model.delete(name)) writer.delete(`v/${name}`)
        else writer.put(`v/${name}`, model.set(name, value).get(name))
      }
      writer.commit()
      if (data.frozen !== undefined) thaw(data)
      else if (random.chance(0.7)) {
        freeze(data, {})
        file.writeSync(nextBatch(data, noLimits) as never)
      }
      const called = Array.from({ length: 100 }, () => nameOf(random.integer(0, 4_100)))
      expect(called.map(name => writer.get(`v/${name}`))).toEqual(called.map(name => model.get(name)))
      const reader = readerOf(data, random.chance(0.7))
      const names = []
      for (let n = random.integer(0, 4_000); names.length < 200; n += random.pick([-2, 0, 1, 1, 2, 9]))
        names.push(nameOf(n))
      expect(names.map(name => reader.get(name) && [reader.get(name), reader.size])).toEqual(
        names.map(name => model.get(name) && [model.get(name), model.get(name)?.length]),
      )
      checkStore(data)
    }
  },
)
