import { expect, test } from 'vitest'
import { meetsGoal } from '../figures/value.ts'
import { heapGrowth } from './soak.ts'

const isFlat = (samplesMb: number[]): boolean | undefined => meetsGoal(heapGrowth('heap', samplesMb))

test('a heap that grows only in the first third is flat', () => {
  expect(isFlat([20, 50, 90, 100, 101, 99, 102, 100, 101])).toBe(true)
})

test('a heap that keeps growing is not flat', () => {
  expect(isFlat([100, 105, 110, 115, 120, 125, 130, 135, 140])).toBe(false)
})

test('a single peak decides nothing', () => {
  expect(isFlat([100, 100, 100, 100, 100, 100, 100, 100, 300])).toBe(true)
  expect(isFlat([100, 100, 100, 100, 300, 100, 130, 130, 130])).toBe(false)
})
