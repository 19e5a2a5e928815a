import { expect, test } from 'vitest'
import { play } from './cluster.fixture.ts'
import { ages, Clock } from './messages.fixture.ts'

test('[OB10] replies that fill an outbox behind a late message are reported, and arrive once the schedule is cancelled', () =>
  play(
    async ({ app, jump, log, processes }) => {
      await app.get(Clock, 'a').start({ to: 'echo', counts: [25], replyTo: 'a' })
      await jump(20 * 60_000, 0)
      await app.get(Clock, 'echo').placeBids('a')
      for (let seconds = 0; seconds < 40 && log.length === 0; seconds++) await jump(0, 1_000)
      expect(log[0]).toMatch(/^message \S+ \(bid to clocks a\) of clocks echo .* cancels their schedule$/)
      await app.get(Clock, 'a').stop()
      for (let seconds = 0; seconds < 70 && ages(processes).length > 0; seconds++) await jump(0, 1_000)
      const { ticks, ...clock } = (await app.read(Clock, 'a')).state
      expect(ticks).toBeLessThan(18)
      expect(clock).toMatchObject({ ticksAtEnd: ticks, received: 25 * ticks, receivedOpen: 0 })
    },
    { actors: [Clock] },
  ))
