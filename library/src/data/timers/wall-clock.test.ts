import { expect, test } from 'vitest'
import { WallClock } from './wall-clock.ts'

const day = 86_400_000

/** Returns the error of the estimate after `ms`, given the local error and the measured offsets. */
function member() {
  let world = { nowMs: 0, errorMs: 0, offsets: [] as (number | undefined)[] }
  const clock = new WallClock({
    monotonicMs: () => world.nowMs,
    localMs: () => world.nowMs + world.errorMs,
    offsetsMs: () => world.offsets,
  })
  return (ms: number, errorMs: number, offsets: typeof world.offsets) => {
    world = { nowMs: world.nowMs + ms, errorMs, offsets }
    return clock.now() - world.nowMs
  }
}

test('[WT2] one wrong clock of three has no effect, and the earlier of two counts', () => {
  expect(member()(0, day, [-day, -day])).toBe(0)
  expect(member()(0, -day, [day, day])).toBe(0)
  expect(member()(0, 0, [day, 0])).toBe(0)
  expect(member()(0, day, [-day, undefined])).toBe(0)
})

test('[WT2] a local jump has no effect while offsets are stale or missing', () => {
  const after = member()
  after(0, 0, [0, 0])
  expect(after(100, day, [0, 0])).toBe(0)
  expect(after(100, day, [0, -day])).toBe(0)
  expect(after(10_000, day, [undefined, undefined])).toBe(0)
  expect(after(100, day, [-day, -day])).toBe(0)
})

test('[WT3] the estimate follows a jump of all clocks, and of a single process', () => {
  const [three, one] = [member(), member()]
  three(0, 0, [0, 0])
  three(100, day, [0, 0])
  expect(three(10_000, day, [0, 0])).toBe(day)
  one(0, 0, [])
  expect(one(100, day, [])).toBe(day)
})
