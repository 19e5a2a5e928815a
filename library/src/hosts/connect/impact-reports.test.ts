import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { expect, test } from 'vitest'
import { SagaParked } from '../../runs/journal/errors.ts'
import { ImpactReporter } from './impact-reports.ts'
import { ClientCalls } from './metrics.ts'

function client() {
  const state = { nowMs: 0, isReachable: true, isClosed: false }
  const reports: unknown[] = []
  const timers: (() => void)[] = []
  const link = { request: ({ impact }: { impact: unknown }) => reports.push(impact) }
  const pool = Object.assign(state, { forGroup: () => (state.isReachable ? { link } : undefined) as never })
  const schedule = (_ms: number, fire: () => void) => {
    timers.push(fire)
    return () => undefined
  }
  const reporter = new ImpactReporter(pool, { schedule })
  const calls = new ClientCalls({ nowMs: () => state.nowMs }, call => reporter.onCallEnded(call), reporter)
  const call = (
    ms: number,
    { error, role, label }: { error?: Error; role?: 'background' | 'openEnded'; label?: string } = {},
  ) => {
    const body = async () => {
      state.nowMs += ms
      if (error) throw error
    }
    return calls.run('seats.hold', 'a1', body, undefined, undefined, label, role).catch(() => undefined)
  }
  const tick = () => timers.splice(0).map(fire => fire()).length
  return { state, reports, call, tick, calls, reporter }
}

test('[FN8] one report counts all failed calls, and has the longest wait', async () => {
  const { reports, call, tick } = client()
  for (const ms of [1_180, 1_700, 1_200]) await call(ms)
  for (let count = 0; count < 10; count++) await call(5, { error: new Unavailable('no leader') })
  await call(5, { error: new IndefiniteError('no response') })
  await call(9_000, { role: 'openEnded', error: new Unavailable('no leader') })
  expect(tick()).toBe(1)
  expect(reports).toEqual([{ longestMs: 1_700, unavailable: 11, unknown: 1 }])
})

test("[FN8] fast calls, the application's own errors, background work and waits for a run cause no report", async () => {
  const { call, tick } = client()
  await call(999)
  await call(5, { error: new Error('sold out') })
  await call(5_000, { role: 'background', error: new Unavailable('no leader') })
  await call(5_000, { label: 'job mails' })
  await call(5_000, { role: 'openEnded', error: new SagaParked('card declined') })
  expect(tick()).toBe(0)
})

test('[FN8] a report waits for a member, but not beyond the end of the client', async () => {
  const { state, reports, call, tick } = client()
  state.isReachable = false
  await call(2_000, { error: new Unavailable('no member') })
  expect([tick(), tick(), reports]).toEqual([1, 1, []])
  state.isReachable = true
  expect([tick(), tick(), reports]).toEqual([1, 0, [{ longestMs: 2_000, unavailable: 1, unknown: 0 }]])
  await call(2_000)
  Object.assign(state, { isReachable: false, isClosed: true })
  expect([tick(), tick(), reports.length]).toEqual([1, 0, 1])
})

test('[FN8] a flush sends the pending report once, with the calls that admission control has rejected', async () => {
  const { reports, call, tick, calls, reporter } = client()
  await call(5, { error: new Unavailable('no leader') })
  calls.countRejected()
  await reporter.flush()
  expect(reports).toEqual([{ longestMs: 5, unavailable: 2, unknown: 0 }])
  tick()
  expect(reports).toHaveLength(1)
})
