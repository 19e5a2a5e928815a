import { expect, test, vi } from 'vitest'
import type { Draft } from '../model/actors/draft.ts'
import type { Environment } from '../model/environment.ts'
import type { DropReport } from '../timers/model/timer-pass.ts'
import { DropRecorder } from './dropped-runs.ts'

test('[WT19] a client repeats a report whose response was lost, and the member counts it once', async () => {
  const schedule: Environment['schedule'] = (_ms, run) => {
    run()
    return () => undefined
  }
  const ports = {
    log: vi.fn(),
    environment: { schedule, unique: (): string => crypto.randomUUID() } as Environment,
  }
  const member = new DropRecorder({ ...ports, send: undefined })
  let attempts = 0
  const send = async (report: DropReport) => {
    member.receive(report)
    return ++attempts < 3 ? undefined : {}
  }
  const client = new DropRecorder({ ...ports, send })
  const dropped: Draft['timers']['dropped'] = [{ timer: 'bill', reason: 'skipped', count: 5, sinceMs: 0 }]
  for (const key of 'ab') client.record({ actor: { type: 'plans' }, key, timers: { dropped } } as Draft)
  await expect.poll(() => attempts).toBe(4)
  expect(() =>
    member.receive({ id: 'x', counts: [{ type: 'plans', reason: 'skipped', count: -1 }] }),
  ).toThrow()
  expect(member.metric.samples).toEqual([{ labels: { type: 'plans', reason: 'skipped' }, value: 10 }])
})
