import { expect, test } from 'vitest'
import { storeData } from '../../replicated/store/data.ts'
import { StoreReader } from '../../replicated/store/store.ts'
import { placement } from '../../sharding/shard-map.ts'
import { noWriteSamples, sampleWrite, writeRates } from '../leader/write-samples.ts'
import type { Mark } from '../messages.ts'
import { tables } from '../rows.ts'
import { measure } from './size-samples.ts'

const sum = (marks: readonly Mark[], keyspace: string) =>
  marks.reduce((all, mark) => all + (mark[0] === keyspace ? mark[2] : 0), 0)

test('[TX39] the marks of many values are few, their sums are exact, and a large value has its own', () => {
  const small = Array.from(
    { length: 30_000 },
    (_, at) => [`v/a/${String(at).padStart(5, '0')}`, 'x'] as const,
  )
  const rows = [...small, ['v/b/large', 'x'.repeat(9 << 20)], ['v/c/last', 'x']] as const
  const store = new StoreReader(
    storeData(
      rows.map(([key, value]) => [key, { value, version: 1 }] as const),
      tables,
    ),
  )
  const answers = [measure(store, null)]
  for (let last = answers[0]?.last; last; last = answers.at(-1)?.last) answers.push(measure(store, last))
  const marks = answers.flatMap(answer => answer.marks)
  expect(marks.length).toBeLessThan(4_200)
  expect([sum(marks, 'a'), sum(marks, 'c')]).toEqual([30_000 * 10, 9])
  expect(answers.flatMap(answer => answer.tooLarge)).toEqual([['b', placement('large'), (9 << 20) + 9]])
})

test('[TX39] the heat is a bounded sample of the last minute, also of changes that take turns', () => {
  const heat = noWriteSamples()
  for (let nowMs = 0; nowMs < 100_000; nowMs++) {
    for (const keyspace of ['orders', 'payment']) sampleWrite(heat, keyspace, nowMs, nowMs)
  }
  const marks = writeRates(heat, 100_000)
  expect(marks.length).toBeLessThanOrEqual(2_048)
  expect(Math.min(...marks.map(([, at]) => at))).toBeGreaterThan(40_000)
  for (const keyspace of ['orders', 'payment']) expect(sum(marks, keyspace) / 1_000).toBeCloseTo(1, 1)
  expect(writeRates(heat, 200_000)).toEqual([])
})
