import { expect, test } from 'vitest'
import { isSteady, maxWarmUpSeconds, warmUp } from './warm-up.ts'

test.each<[string, number[], boolean]>([
  ['too few rounds', [100, 100, 100], false],
  ['a rising rate', [100, 104, 108, 112], false],
  ['a falling rate', [112, 108, 104, 100], false],
  ['no progress', [0, 0, 0, 0], false],
  ['a plateau after a rise', [50, 80, 100, 101, 103, 102], true],
  ['a rate that alternates around a constant', [80, 120, 80, 120], true],
])('steadiness of %s', (_, rates, expected) => {
  expect(isSteady(rates)).toBe(expected)
})

/** A side whose rate doubles in each of its first rounds. */
const rising = (risingRounds: number) => ({ risingRounds, rounds: 0, seconds: 0 })

async function round(side: ReturnType<typeof rising>, seconds: number): Promise<number> {
  side.seconds += seconds
  return 2 ** Math.min(side.rounds++, side.risingRounds)
}

test('all sides run until the last one is steady', async () => {
  const sides = [rising(0), rising(3)]
  expect(await warmUp(sides, undefined, round)).toEqual(new Set())
  expect(sides.map(({ rounds }) => rounds)).toEqual([7, 7])
})

test('a side that is never steady stops at the limit, and is reported', async () => {
  const never = rising(Infinity)
  expect([...(await warmUp([rising(0), never], undefined, round))]).toEqual([never])
  expect(never.seconds).toBe(maxWarmUpSeconds)
})

test('a fixed duration overrides the rule', async () => {
  const never = rising(Infinity)
  expect(await warmUp([never], 3, round)).toEqual(new Set())
  expect(never.seconds).toBe(3)
})
