/** Cancels a backlog that contains an overdue date. */
import { expect, test } from 'vitest'
import { actor } from '../model/actors/definition.ts'
import { play } from '../timers/cluster.fixture.ts'
import { day } from '../timers/plans.fixture.ts'

type Ending = 'delete' | 'delay'

const Lease = actor({
  type: 'leases',
  alwaysStore: true,
  state: () => ({ ending: '', hasEnded: false, bills: 0 }),
  timers: {
    bill: lease => void lease.bills++,
    end(lease, { timer, deleteActor }) {
      lease.hasEnded = true
      if (lease.ending === 'delete') deleteActor()
      if (lease.ending === 'delay') timer('bill', day)
    },
  },
  on: {
    start(lease, { ending, at }: { ending: Ending; at: number }, { timer }) {
      lease.ending = ending
      timer('bill', { cron: '* * * * *', missed: 'all' })
      timer('end', { at })
    },
    stop: (_lease, _args, { cancelTimer }) => cancelTimer('bill'),
    stopEarly(lease, _args, { cancelTimer }) {
      if (!lease.hasEnded) cancelTimer('bill')
    },
  },
})

/** Far more runs precede the date than can fire within the deadline. */
function withBacklog(ending: Ending, program: Parameters<typeof play>[0]): ReturnType<typeof play> {
  return play(
    async world => {
      // The first election takes longer than the deadline.
      await world.jump(0, 2_000)
      await world.app.get(Lease, 'a').start({ ending, at: world.wallMs() + 500 * day })
      await world.jump(600 * day, 0)
      await program(world)
    },
    { actors: [Lease], runs: [], deadlineMs: 120 },
  )
}

test('[WT23] a cancellation does not store an actor that the overdue date has deleted', () =>
  withBacklog('delete', async ({ app }) => {
    await app.get(Lease, 'a').stop()
    expect(await app.list(Lease, '')).toEqual([])
  }))

test('[WT23] a handler that replaces the schedule with a delay does not admit a method', () =>
  withBacklog('delay', async ({ app }) => {
    await expect(app.get(Lease, 'a').stopEarly()).rejects.toThrow('still firing missed timer runs')
  }))
