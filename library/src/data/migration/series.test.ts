import { test } from 'vitest'
import { playSeries } from './series.fixture.ts'

test.each([1, 2])('[FI7, MT1, MG2, UQ2] a series of releases agrees with its model (seed %i)', async seed => {
  await playSeries(seed)
})
