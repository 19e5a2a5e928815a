import { expect, test } from 'vitest'
import { outlineOf, placeOf, stretchesOf } from './stretches.ts'

test('thousands of moments make one stretch between two folds, so that each is placed at once', () => {
  const busy = (fromMs: number) => Array.from({ length: 2_000 }, (_, index) => fromMs + index / 100)
  const stretches = stretchesOf([...busy(0), ...busy(5_000)], 1_000, 40)
  expect(stretches.map(({ isFolded }) => isFolded)).toEqual([false, true, false])
  expect([0, 5_000, 5_019.99].map(atMs => Math.round(placeOf(stretches, atMs)))).toEqual([0, 520, 1_000])
})

test('an outline has the same folds as all moments, and few moments', () => {
  const busy = (fromMs: number) => Array.from({ length: 2_000 }, (_, index) => fromMs + index / 10)
  const all = [...busy(5_000), ...busy(0), 2_000]
  const outline = outlineOf(all)
  expect(outline.length).toBeLessThan(20)
  const folds = (moments: readonly number[]) =>
    stretchesOf(moments, 1_000, 40).map(({ fromMs, toMs, isFolded }) => [fromMs, toMs, isFolded])
  expect(folds(outline)).toEqual(folds(all))
})

test('a wide fold is never drawn shorter than all the time beside it', () => {
  for (const moments of [
    [0, 75, 9_920, 10_035],
    [0, 10_000],
    [0, 5, 3_000, 3_100, 3_900, 4_000, 90_000],
  ]) {
    const stretches = stretchesOf(moments, 600)
    const folded = stretches.filter(({ isFolded }) => isFolded).map(({ width }) => width)
    const unfolded = 600 - folded.reduce((sum, width) => sum + width, 0)
    expect(placeOf(stretches, moments.at(-1) ?? 0)).toBeCloseTo(600)
    for (const width of folded) expect(width).toBeGreaterThanOrEqual(unfolded)
  }
  expect(stretchesOf([0, 75, 9_920, 10_035], 600).map(({ isFolded }) => isFolded)).toEqual([
    false,
    true,
    false,
  ])
})
