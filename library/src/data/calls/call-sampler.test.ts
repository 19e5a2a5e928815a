import { expect, test } from 'vitest'
import { CallSampler, samplerLimits } from './call-sampler.ts'

test('[FN6] each second, a function has its first call, its first failures and much slower calls recorded', () => {
  const sampler = new CallSampler()
  const admitted = (durations: number[], atMs = 0, hasFailed = false) =>
    durations.filter(tookMs => sampler.admits('method a.b', atMs, tookMs, hasFailed))
  expect(admitted([0.1, 0.9, 3, 5, 7, 7, 500, 900])).toEqual([0.1, 3, 7, 500])
  expect(admitted([1, 2, 3, 4, 5], 999, true)).toEqual([1, 2, 3])
  expect(sampler.admits('method a.c', 999, 0.1, false)).toBe(true)
  expect(admitted([0.1, 0.2], 1_000)).toEqual([0.1])
})

test('[FN6] the number of sampled functions is limited', () => {
  const sampler = new CallSampler()
  const labels = Array.from({ length: 1_000 }, (_, at) => `call ${at}`)
  expect(labels.filter(label => sampler.admits(label, 0, 1, false))).toHaveLength(samplerLimits.labels)
})
