import { expect, test } from 'vitest'
import { maxUnpausedMs, ReadPacer } from './read-pacer.ts'

/** A real event loop, with a clock that only the reads advance. */
function setUp() {
  const clock = { nowMs: 0, iteration: 0, isRunning: true }
  const tick = () => {
    clock.iteration += 1
    if (clock.isRunning) setImmediate(tick)
  }
  tick()
  const pacer = new ReadPacer({
    nowMs: () => clock.nowMs,
    schedule: () => expect.unreachable('a pause needs no timer'),
    defer: run => void setImmediate(run),
  })
  const read = (costMs: number) =>
    pacer.run(() => {
      clock.nowMs += costMs
      return clock.iteration
    })
  return { clock, pacer, read }
}

test('[OQ42] reads that become ready together leave time for the event loop, and run in order', async () => {
  const { clock, read } = setUp()
  const iterations = await Promise.all(Array.from({ length: 100 }, () => read(1)))
  clock.isRunning = false
  expect(iterations).toEqual(iterations.toSorted((a, b) => a - b))
  const sizes = [...Map.groupBy(iterations, iteration => iteration).values()].map(({ length }) => length)
  expect(Math.max(...sizes)).toBeLessThanOrEqual(2 * maxUnpausedMs)
})

test('[OQ42] all reads of a slice run before the first of their callers continues', async () => {
  const { clock, read } = setUp()
  read(maxUnpausedMs)
  const settledMs = await Promise.all(
    Array.from({ length: 2 * maxUnpausedMs }, async () => {
      await read(1)
      return clock.nowMs
    }),
  )
  clock.isRunning = false
  expect([...new Set(settledMs)]).toEqual([2 * maxUnpausedMs, 3 * maxUnpausedMs])
})

test('[OQ42] short reads never pause, and a paused read reports its error', async () => {
  const { clock, pacer, read } = setUp()
  for (let round = 0; round < 3; round++) {
    for (let at = 0; at < 40; at++) expect(read(0.1)).toBe(clock.iteration)
    await new Promise(setImmediate)
  }
  read(2 * maxUnpausedMs)
  const failing = pacer.run(() => {
    throw new Error('unreadable')
  })
  await expect(failing).rejects.toThrow('unreadable')
  clock.isRunning = false
})
