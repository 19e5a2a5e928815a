import { seededRandom } from '@synod/runtime/simulation'
import { expect, test, vi } from 'vitest'
import { type StoreData, tableNamed } from './data.ts'
import { freeze, nextBatch, thaw } from './file.ts'
import { RowReader } from './row-reader.ts'
import { checkpoint, diskStore, noLimits } from './store.fixture.ts'

const nameOf = (n: number): string => `${10_000 + n}`
const lengthOf = (row: string): number => row.length

function readerOf(data: StoreData, limit: number, isAscending = true, measure = lengthOf) {
  return new RowReader(data, tableNamed(data, 'v'), { limit, isAscending }, measure)
}

function filled(count: number, cacheBytes: number) {
  const store = diskStore(cacheBytes)
  for (let n = 0; n < count; n++) store.writer.put(`v/${nameOf(n)}`, 'x'.repeat(200))
  store.writer.commit()
  checkpoint(store.data)
  return { ...store, ...store.reopen() }
}

function fileReadsOf(data: StoreData, from: number, to: number, step = 1): number {
  const [reader, before] = [readerOf(data, to - from), data.fileReads]
  let missing = 0
  for (let n = from; n < to; n += step) if (reader.get(nameOf(n)) === undefined) missing++
  expect(missing).toBe(0)
  return data.fileReads - before
}

test('[RM24] a cold page reads each row once, and none when it repeats', () => {
  const { data } = filled(3_000, 200_000)
  const fileReadsOfPage = (): number => {
    const [before, reader] = [data.fileReads, readerOf(data, 25, false)]
    for (let n = 0; n < 25; n++) reader.get(nameOf(97 * n))
    return data.fileReads - before
  }
  expect([fileReadsOfPage(), fileReadsOfPage()]).toEqual([25, 0])
})

test('[RM24] a long page reads ahead, and leaves the rows of calls in the cache', () => {
  const { data } = filled(3_000, 200_000)
  fileReadsOf(data, 2_500, 3_000)
  fileReadsOf(data, 0, 100)
  fileReadsOf(data, 0, 100)
  expect(fileReadsOf(data, 100, 2_500)).toBeLessThan(130)
  expect(fileReadsOf(data, 0, 100)).toBe(0)
})

test('[RM24] a long page is cached if the cache has capacity, or if it repeats', () => {
  const { data } = filled(3_000, 300_000)
  fileReadsOf(data, 0, 400)
  expect(fileReadsOf(data, 0, 400)).toBe(0)
  for (let n = 1_000; n < 3_000; n += 200) fileReadsOf(data, n, n + 200)
  for (let round = 0; round < 400; round++) fileReadsOf(data, 500, 800)
  expect(fileReadsOf(data, 500, 800)).toBe(0)
})

test('[RM24] reading ahead stops if the wanted rows are sparse', () => {
  const { data, file } = filled(3_000, 0)
  const page = vi.spyOn(file, 'page')
  fileReadsOf(data, 0, 3_000, 20)
  expect(page).toHaveBeenCalledTimes(1)
})

test('[RM24] a cached row is measured once for each of its values', () => {
  const { data, writer } = filled(1, 10_000)
  const measure = vi.fn(lengthOf)
  const sizeOfRow = (): number => {
    const reader = readerOf(data, 1, false, measure)
    reader.get(nameOf(0))
    return reader.size
  }
  expect([sizeOfRow(), sizeOfRow()]).toEqual([200, 200])
  writer.put(`v/${nameOf(0)}`, 'short')
  writer.commit()
  expect([sizeOfRow(), sizeOfRow()]).toEqual([5, 5])
  expect(measure).toHaveBeenCalledTimes(2)
})

test.each([0, 5_000, 50_000])(
  '[RM24] pages match a model across writes and checkpoints (%i bytes)',
  bytes => {
    const random = seededRandom(bytes + 1)
    const { data, file, writer } = diskStore(bytes)
    const model = new Map<string, string>()
    for (let round = 0; round < 60; round++) {
      for (let writes = random.pick([1, 200]); writes > 0; writes--) {
        const [name, value] = [nameOf(random.integer(0, 600)), 'x'.repeat(random.integer(1, 99))]
        if (random.chance(0.3) && model.delete(name)) writer.delete(`v/${name}`)
        else writer.put(`v/${name}`, model.set(name, value).get(name))
      }
      writer.commit()
      if (data.frozen !== undefined) thaw(data)
      else if (random.chance(0.7)) {
        freeze(data, {})
        file.writeSync(nextBatch(data, noLimits) as never)
      }
      const reader = readerOf(data, 1_000, random.chance(0.8))
      const names = []
      for (let n = 0; n < 620; n += random.pick([-2, 0, 1, 1, 2, 9])) names.push(nameOf(n))
      expect(names.map(name => reader.get(name) && [reader.get(name), reader.size])).toEqual(
        names.map(name => model.get(name) && [model.get(name), model.get(name)?.length]),
      )
    }
  },
)
