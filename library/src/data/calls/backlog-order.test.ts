/** Races random calls against a backlog on simulated members, and compares the order of events with a model. */
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Application } from '../../application/application.ts'
import { actor } from '../model/actors/definition.ts'
import { play } from '../timers/cluster.fixture.ts'

const minuteMs = 60_000
/** Far more than can fire within the deadline. */
const missedRuns = 200_000
const deadlineMs = 120

/** The state summarizes the order of events, because a list of all runs would make each handler slow. */
interface State {
  ticks: number
  audits: number
  latestMs: number
  isOrdered: boolean
  closedAfter: number | null
  isReminderDue: boolean
  bids: number[]
}

function recordRun(state: State, scheduledAtMs: number): void {
  state.isOrdered &&= scheduledAtMs >= state.latestMs
  state.latestMs = scheduledAtMs
}

const Auction = actor({
  type: 'auctions',
  state: (): State => ({
    ticks: 0,
    audits: 0,
    latestMs: 0,
    isOrdered: true,
    closedAfter: null,
    isReminderDue: false,
    bids: [],
  }),
  timers: {
    tick(state, { scheduledAtMs }) {
      recordRun(state, scheduledAtMs)
      state.ticks += 1
    },
    audit(state, { scheduledAtMs, timer }) {
      recordRun(state, scheduledAtMs)
      state.audits += 1
      timer('audit', { at: scheduledAtMs + 7 * minuteMs })
    },
    report: (state, { scheduledAtMs }) => recordRun(state, scheduledAtMs),
    close(state, { scheduledAtMs }) {
      recordRun(state, scheduledAtMs)
      state.closedAfter = state.ticks
    },
    remind(state) {
      state.isReminderDue = false
    },
  },
  on: {
    open(_state, { closeMs, auditMs }: { closeMs: number | null; auditMs: number | null }, { timer }) {
      timer('tick', { cron: '* * * * *', missed: 'all' })
      timer('report', { cron: '@daily' })
      if (closeMs !== null) timer('close', { at: closeMs })
      if (auditMs !== null) timer('audit', { at: auditMs })
    },
    bid(state, { id, reminder }: { id: number; reminder: 0 | { at: number } }, { timer, cancelTimer }) {
      if (state.closedAfter !== null) return 'closed'
      // A bid that buys the item at once would end the backlog, but it must not do so after the auction has closed.
      if (id < 0) cancelTimer('tick')
      state.bids.push(id)
      state.isReminderDue = true
      timer('remind', reminder)
      return 'accepted'
    },
    stop(state, _args, { cancelTimer }) {
      cancelTimer('tick')
      cancelTimer('audit')
      return state
    },
  },
})

const routes = fc.record({ member: fc.nat(2), isTransaction: fc.boolean() })
const scenarios = fc.record({
  hasAudit: fc.boolean(),
  bids: fc.array(
    fc.record({ route: routes, delayMs: fc.nat(30), reminder: fc.constantFrom(0 as const, { at: 0 }) }),
    { minLength: 2, maxLength: 5 },
  ),
  stop: routes,
})

test.each([
  ['never closes', null],
  ['closes early in the backlog', 400],
  ['closes late in the backlog', missedRuns - 2_000],
] as const)('[WT15, WT18, WT23] runs and calls keep their order in an auction that %s', (_, closeAfter) =>
  fc.assert(
    fc.asyncProperty(scenarios, ({ hasAudit, bids, stop }) =>
      play(
        async ({ app, processes, jump, wallMs }) => {
          const call = <Result>(
            { member, isTransaction }: typeof stop,
            use: (target: Pick<Application, 'get'>) => Promise<Result>,
          ): Promise<Result> => {
            const target = processes[member]?.application as Application
            return isTransaction ? target.transaction(use) : use(target)
          }
          await jump(0, 2_000)
          const startMs = Math.floor(wallMs() / minuteMs) * minuteMs
          await app.get(Auction, 'a').open({
            closeMs: closeAfter && startMs + closeAfter * minuteMs + 1,
            auditMs: hasAudit ? startMs + 7 * minuteMs + 2 : null,
          })
          await jump(missedRuns * minuteMs, 0)

          const outcomes = bids.map(async ({ route, delayMs, reminder }, index) => {
            await jump(0, delayMs)
            const id = closeAfter === null ? index : -index
            return call(route, target => target.get(Auction, 'a').bid({ id, reminder })).catch(
              ({ name }: Error) => name,
            )
          })
          expect(await Promise.all(outcomes)).toEqual(bids.map(() => 'Unavailable'))
          // Timers do not fire between the calls of one commit, so only a later call must follow the reminder.
          await jump(0, 10)
          const { state: before } = await app.read(Auction, 'a')
          // No run was lost or repeated.
          expect(before.ticks).toBe(Math.floor((before.latestMs - startMs) / minuteMs))
          if (hasAudit)
            expect(before.audits).toBe(Math.floor((before.latestMs - startMs - 2) / (7 * minuteMs)))

          const stopped = await call(stop, target => target.get(Auction, 'a').stop())
          expect(stopped.isReminderDue).toBe(false)
          expect(stopped.ticks).toBeLessThan(missedRuns)
          expect(stopped.closedAfter).toBe(closeAfter && Math.min(closeAfter, stopped.ticks))
          expect(stopped.bids.toSorted()).toEqual([])
          await jump(0)
          expect((await app.read(Auction, 'a')).state).toMatchObject({
            ticks: stopped.ticks,
            isOrdered: true,
          })
        },
        { actors: [Auction], runs: [], deadlineMs },
      ),
    ),
    { numRuns: 3, endOnFailure: true },
  ),
)
