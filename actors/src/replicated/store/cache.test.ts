import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { decode, encode } from '@synod/runtime/protocol'
import fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { trimCache } from './cache.ts'
import { tableNamed } from './data.ts'
import { dirtyBytes } from './file.ts'
import { RowReader } from './row-reader.ts'
import { checkpoint, diskStore } from './store.fixture.ts'

test('[RM18] a value is the same before and after its eviction', () => {
  const anything = fc.anything({
    withBigInt: false,
    withDate: true,
    withSet: true,
    withNullPrototype: true,
    withSparseArray: true,
  })
  const changedByCodec = [
    -0,
    '\ud83d',
    `${'x'.repeat(99)}\ud83d`,
    { '\ud83d': 1 },
    JSON.parse('{"__proto__":1}'),
    new Map([['a', 1]]),
    () => 1,
  ]
  const { data, writer } = diskStore()
  fc.assert(
    fc.property(anything, value => {
      writer.put('v/a', { value })
      writer.commit()
      const before = writer.get('v/a')
      checkpoint(data)
      expect(data.cache.bytes).toBe(0)
      expect([...writer.scan()]).toEqual([['v/a', before]])
      // The first miss of a name is not copied, and the second is.
      data.cache.missed = undefined
      for (let miss = 0; miss < 2; miss++, trimCache(data)) expect(writer.get('v/a')).toEqual(before)
    }),
    { examples: [...changedByCodec, 5n, Buffer.from('a'), Uint8Array.of(1)].map(value => [value]) },
  )
})

test('[RM18] resident bytes, dates and sets keep their classes across a restart', () => {
  const { data, writer, reopen } = diskStore()
  const value = [Buffer.from('a'), Uint8Array.of(1), new Date(5), new Set([1]), 5n]
  writer.put('key', value)
  writer.commit()
  checkpoint(data)
  expect(reopen().writer.get('key')).toStrictEqual(value)
})

test('[RM19] the cache keeps a hot row within its budget, and scans bypass it', () => {
  const { data, writer, budget } = diskStore(20_000)
  for (let at = 0; at < 500; at++) writer.put(`v/${at}`, 'x'.repeat(1_000))
  writer.commit()
  checkpoint(data)
  let hotReads = 0
  for (let at = 0; at < 1_000; at++) {
    writer.get(`v/${at}`)
    data.fileReads = 0
    writer.get('v/0')
    hotReads += data.fileReads
    expect(data.cache.bytes).toBeLessThanOrEqual(20_000)
  }
  // It is read again when its probation ends, and then stays (RM24).
  expect(hotReads).toBe(1)
  const cached = data.cache.entries.map(({ name }) => name)
  expect([...writer.scan()]).toHaveLength(500)
  expect(data.cache.entries.map(({ name }) => name)).toEqual(cached)
  budget.cacheBytes = 0
  trimCache(data)
  expect(data.tables.get('v')?.rows.size).toBe(0)
})

test('[RM19] stored bytes do not retain their batch', () => {
  const { writer } = diskStore()
  writer.put('v/a', Buffer.alloc(1 << 20).subarray(0, 10))
  expect((writer.get('v/a') as Uint8Array).buffer.byteLength).toBeLessThan(100)
})

test('[RM19] bytes from the file are copied out of their block', () => {
  const { data, writer, file } = diskStore()
  writer.put('v/a', { bytes: Buffer.from('abc') })
  writer.commit()
  checkpoint(data)
  const block = Buffer.from(file.get('dv/a') as Uint8Array)
  vi.spyOn(file, 'get').mockReturnValue(block)
  const row = new RowReader(data, tableNamed(data, 'v'), {}, () => 1).get('a')
  block.fill(0)
  expect(row).toStrictEqual({ bytes: Buffer.from('abc') })
})

const list = <Item>(length: number, item: (at: number) => Item) => Array.from({ length }, (_, at) => item(at))

test.each<[string, (row: number) => unknown]>([
  ['short strings from large batches', row => list(10, at => `a string of row ${row}, ${at}`)],
  ['two-byte strings', row => `${row}`.padEnd(1_000, '€')],
  ['small objects', row => list(20, at => ({ at, price: row + 0.5 }))],
  ['maps by ID', row => ({ [`item-${row}`]: 1, 900: 1 })],
])('[RM19] %s use less than twice their estimated heap size', (_, valueFor) => {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc') as () => void
  const usedBytes = () => {
    collect()
    return getHeapStatistics().used_heap_size
  }
  const { data, writer, reopen, budget } = diskStore()
  const before = usedBytes()
  for (let row = 0; row < 3_000; row++) {
    const batch = encode([`the name of row ${row}`, valueFor(row), 'x'.repeat(5_000)])
    const [name, value] = decode(batch) as [string, unknown]
    writer.table('v').put(name, value)
    writer.commit()
  }
  const ratio = (usedBytes() - before) / dirtyBytes(data)
  expect(ratio).toBeLessThan(2)

  checkpoint(data)
  budget.cacheBytes = 1e9
  const cold = reopen()
  // A full cache does not copy these rows.
  cold.data.cache.segmentBytes = 0.9e9
  const beforeReads = usedBytes()
  for (let row = 0; row < 1_000; row++) cold.writer.table('v').get(`the name of row ${row}`)
  expect((usedBytes() - beforeReads) / cold.data.cache.bytes).toBeLessThan(2)
})
