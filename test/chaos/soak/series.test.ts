import { expect, test } from 'vitest'
import { grownSeries } from './series.ts'

test('a leak is found behind compactions, but a warm-up or a spike is no leak', () => {
  const samples = Array.from({ length: 60 }, (_, at) => ({
    compacted: 10 * (at % 7),
    warmed: Math.min(at, 30),
    spiked: at === 55 ? 100 : 0,
    leaking: 10 * (at % 7) + at / 4,
  }))
  expect(grownSeries(samples, 2)).toEqual([expect.stringMatching(/^leaking grew/)])
})
