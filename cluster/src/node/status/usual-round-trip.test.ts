import { expect, test } from 'vitest'
import { UsualRoundTrip } from './usual-round-trip.ts'

test('a distant peer is not slow, and a longer route becomes the usual one', () => {
  const usual = new UsualRoundTrip()
  const isSlow = (rttMs: number, minutes: number) => usual.isSlow(rttMs, minutes * 60_000)
  expect([isSlow(250, 0), isSlow(340, 1), isSlow(400, 2)]).toEqual([false, false, true])
  expect([isSlow(400, 11), isSlow(400, 21)]).toEqual([true, false])
})
