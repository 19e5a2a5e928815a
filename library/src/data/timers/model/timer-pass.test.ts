import fc from 'fast-check'
import { expect, onTestFinished, test, vi } from 'vitest'
import { actor, type Context, type TimerContext } from '../../model/actors/definition.ts'
import { Draft } from '../../model/actors/draft.ts'
import type { StoredActor } from '../../model/actors/row.ts'
import { decodeRow } from '../../model/actors/row-encoding.ts'
import { Renewal } from '../plans.fixture.ts'
import type { TimerDue } from './agenda.ts'

const startMs = Date.UTC(2020, 0)
const at = (seconds: number) => ({ at: startMs + seconds * 1_000 })
const every = (seconds: number, missed: 'all' | 'once' | 'skip' = 'all') => ({
  cron: `*/${seconds} * * * * *`,
  missed,
})
const names = ['a', 'b', 'c', 'd']

type Handler = (context: TimerContext, runs: number) => void

/** An actor with the timers `names`, whose drafts commit at once. */
function subject(timers: Record<string, TimerDue>, handlers: Record<string, Handler> = {}) {
  const handler = (name: string) => (state: { log: string[] }, context: TimerContext) => {
    state.log.push(`${name}${(context.scheduledAtMs - startMs) / 1_000}`)
    handlers[name]?.(context, state.log.length)
  }
  const Subject = actor({
    type: 'subjects',
    state: () => ({ log: [] as string[] }),
    timers: Object.fromEntries([...names, 'far'].map(name => [name, handler(name)])),
    on: { apply: (_state, change: (context: Context) => void, context) => change(context) },
  })
  let kept: StoredActor = { row: undefined, version: 0 }
  const dropped: string[] = []
  const commit = (seconds: number, change?: (context: Context) => void): Draft => {
    const ms = seconds * 1_000
    const now = { earliestMs: ms, latestMs: ms, wallMs: startMs + ms }
    const draft = new Draft(Subject, 'k', kept, { now: () => now }).fireTimers()
    if (change) draft.run({ name: 'apply', args: change })
    kept = JSON.parse(JSON.stringify(draft.storedAs(kept.version + 1)))
    dropped.push(...draft.timers.dropped.map(({ timer, reason, count }) => `${timer} ${reason} ${count}`))
    return draft
  }
  const settle = (seconds: number): string => {
    while (commit(seconds).isChanged);
    return (decodeRow(kept.row)?.state as { log: string[] } | undefined)?.log.join(' ') ?? ''
  }
  commit(0, ({ timer }) => {
    for (const [name, due] of Object.entries(timers)) timer(name, due)
  })
  return { commit, settle, dropped }
}

const action = fc.record({
  kind: fc.constantFrom('date', 'schedule', 'cancel', 'at once', 'past date'),
  target: fc.constantFrom(...names),
  seconds: fc.integer({ min: 1, max: 7 }),
  period: fc.integer({ min: 1, max: 4 }),
})

function scripted(
  name: string,
  actions: readonly (typeof action extends fc.Arbitrary<infer One> ? One : never)[],
): Handler {
  return ({ timer, cancelTimer, scheduledAtMs }, runs) => {
    for (const { kind, target, seconds } of actions.filter(({ period }) => runs % period === 0)) {
      if (kind === 'date') timer(target, { at: scheduledAtMs + seconds * 1_000 })
      else if (kind === 'schedule') timer(target, every(seconds))
      else if (kind === 'cancel') cancelTimer(target)
      // Only towards later names, so that no loop is endless.
      else if (target > name) timer(target, kind === 'at once' ? 0 : { at: scheduledAtMs })
    }
  }
}

test('[WT15, WT16] catching up gives the same state as no downtime', () => {
  const seconds = fc.integer({ min: 1, max: 20 })
  const due = fc.oneof(
    seconds.map(at),
    seconds.map(n => every(n)),
    seconds.map(n => n * 1_000),
  )
  const timers = fc.dictionary(fc.constantFrom(...names), due, { minKeys: 2 })
  const scripts = fc.tuple(...names.map(() => fc.array(action, { maxLength: 3 })))
  fc.assert(
    fc.property(timers, scripts, fc.array(seconds, { maxLength: 2 }), (initial, actions, restarts) => {
      const handlers = Object.fromEntries(names.map((name, n) => [name, scripted(name, actions[n] ?? [])]))
      // WT16 covers a delay of 0 only while the actor has a date.
      const all = { ...initial, far: at(1_000) }
      const [steady, interrupted] = [subject(all, handlers), subject(all, handlers)]
      for (let second = 1; second < 25; second++) steady.settle(second)
      for (const second of restarts.toSorted((a, b) => a - b)) interrupted.commit(second)
      expect(interrupted.settle(25)).toBe(steady.settle(25))
      expect(interrupted.dropped).toEqual([])
    }),
    { numRuns: 60 },
  )
})

test('[WT16] a schedule starts when its handler was due, but not before that timer was set', () => {
  const a: Handler = ({ timer }) => timer('b', every(2))
  expect(subject({ a: at(3) }, { a }).settle(7)).toBe('a3 b4 b6')
  expect(subject({ a: at(-100) }, { a }).settle(5)).toBe('a-100 b2 b4')
})

test('[WT16] a delay that a late handler sets is not shortened', () => {
  const { settle } = subject({ a: at(1) }, { a: ({ timer }) => timer('b', 2_000) })
  expect([settle(10), settle(12)]).toEqual(['a1', 'a1 b12'])
})

test.each([0, { at: 0 }])('[WT16] a handler that always sets itself to %o blocks nothing', due => {
  const b = vi.fn()
  const { commit } = subject({ a: at(1), b: every(2) }, { a: ({ timer }) => timer('a', due), b })
  expect([commit(6).timers.isBehind, commit(8).timers.isBehind]).toEqual([false, false])
  expect(b).toHaveBeenCalledTimes(4)
})

test('[WT16] neither does a loop with the date of a slow local clock', () => {
  let localMs = startMs
  const now = vi.spyOn(Date, 'now').mockImplementation(() => ++localMs)
  onTestFinished(() => now.mockRestore())
  const { commit } = subject({ a: at(0) }, { a: ({ timer }) => timer('a', { at: Date.now() }) })
  expect(commit(30).timers.isBehind).toBe(false)
})

test.each([
  ['once', false, 10, 'b5.5 a10', 'a coalesced 9'],
  ['once', false, 3_000_000, 'b5.5 a3000000', 'a coalesced 2999999'],
  ['once', true, 10, 'a5 b5.5', 'a coalesced 4'],
  ['skip', true, 10, 'a5 b5.5', 'a skipped 4'],
  ['skip', true, 100, 'b5.5', 'a skipped 5'],
] as const)('[WT17] missed: %s, ended by a date: %s, after %i s', (missed, ends, seconds, log, drop) => {
  const b: Handler = ({ cancelTimer }) => cancelTimer(ends ? 'a' : 'c')
  const { settle, dropped } = subject({ a: every(1, missed), b: at(5.5) }, { b })
  expect([settle(seconds), dropped]).toEqual([log, [drop]])
})

test('[WT17] of two schedules that cancel each other, one fires', () => {
  const end: Handler = ({ cancelTimer }) => names.forEach(cancelTimer)
  const { settle } = subject({ a: every(1, 'once'), b: every(1, 'once') }, { a: end, b: end })
  expect(settle(100_000).split(' ')).toHaveLength(1)
})

test('[AP83] removing a timer that fails drops its runs', () => {
  const fail: Handler = () => {
    throw new Error('broken')
  }
  const { commit, dropped } = subject({ a: every(1), b: at(2), c: at(50) }, { a: fail, b: fail })
  expect(() => commit(10, ({ timer }) => timer('a', 5))).toThrow('broken')
  commit(10, ({ deleteActor }) => deleteActor())
  expect(dropped).toEqual(['a cancelled 10', 'b cancelled 1'])
})

test('[WT7] unknown options of a timer and of a saga request are rejected', () => {
  expect(() => subject({ a: { cron: '@daily', mised: 'all' } as never })).toThrow('did you mean missed?')
  expect(() =>
    subject({}).commit(0, ({ run }) => Reflect.apply(run, undefined, [Renewal, 'k', {}, { delayMs: 5 }])),
  ).toThrow('context.run takes no options')
})
