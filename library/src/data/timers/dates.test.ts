import { epochMs } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { saga } from '../../runs/journal/definition.ts'
import { actor } from '../model/actors/definition.ts'
import { play } from './cluster.fixture.ts'
import { day, Ledger, Plan, Renewal } from './plans.fixture.ts'

const OldPlan = actor({
  type: 'plans',
  state: () => ({ fired: [] as number[] }),
  on: { touch: plan => plan.fired.push(0), fired: plan => plan.fired },
})

test('[WT1, WT3] a date can be moved, cancelled or replaced by a delay, which ignores jumps', () =>
  play(async ({ app, plan, jump, fired }) => {
    for (const key of 'abc') await app.get(Plan, key).set(['note', { at: epochMs + 30 * day }])
    await plan.set(['note', { at: new Date(epochMs + 400 * day) }])
    await app.get(Plan, 'b').cancel('note')
    await app.get(Plan, 'c').set(['note', day])
    await jump(399 * day)
    expect(await plan.fired()).toEqual([])
    await jump(day)
    expect([await fired(), await fired('b'), await fired('c')]).toEqual([[epochMs + 400 * day], [], []])
  }))

test('[WT3, WT6] a schedule catches up after downtime, and does not repeat when the clock goes back', () =>
  play(async ({ sim, plan, jump, fired }) => {
    await plan.set(['note', { cron: '@daily', missed: 'all' }])
    for (const node of sim.nodes) sim.crash(node)
    await jump(3 * day)
    for (const node of sim.nodes) sim.restart(node)
    await jump(0, 4_000)
    await jump(-2 * day)
    await jump(2 * day)
    expect(await fired()).toEqual([1, 2, 3].map(days => epochMs + days * day))
  }))

test.each([-1, 2, 5, 10, 20])('[WT8] one saga starts if the leader crashes %i ms after the date', afterMs =>
  play(async ({ sim, processes, plan, ledger, wallMs, jump }) => {
    await plan.fired()
    const at = wallMs() + 500
    await plan.set(['renew', { at }])
    await jump(0, at + afterMs - wallMs())
    sim.crash(processes.find(({ leads }) => leads)?.node as string)
    await jump(0, 15_000)
    expect(await ledger.dates()).toEqual(['2026-01-01T00'])
  }),
)

test('[WT4, WT8] a failing handler backs off, starts nothing, and can be cancelled', () =>
  play(async ({ plan, ledger, jump, log }) => {
    await plan.set(['fail', { cron: '@daily' }])
    await jump(day, 6_000)
    expect(log.filter(line => line.includes('broken handler'))).toHaveLength(3)
    await expect(plan.fired()).rejects.toThrow('broken handler')
    await plan.cancel('fail')
    await jump(day)
    expect([await plan.fired(), await ledger.dates()]).toEqual([[], []])
  }))

test('[WT8, WT9] requests are bounded and survive deletion, and a reused key parks its run', () =>
  play(async ({ app, plan, ledger, jump, log }) => {
    await expect(plan.close(['x'.repeat(9_000)])).rejects.toThrow('exceed 8192 bytes')
    await expect(plan.close(Array.from({ length: 401 }, (_, n) => `${n}`))).rejects.toThrow(
      'at most 400 messages and runs',
    )
    await plan.close(['first', 'first', 'second'])
    await jump(0)
    expect(await ledger.dates()).toEqual(['first'])
    expect(log).toEqual([expect.stringMatching(/is parked.*other arguments/)])
    expect(JSON.stringify(await app.list(Plan, ''))).not.toContain('fired')
  }))

test('[WT9] a request that fails does not block those that share its transaction', () => {
  const Unknown = saga({ type: 'unknown', steps: { send: { call: async () => null } } })
  const Sender = actor({
    type: 'senders',
    state: () => ({}),
    on: {
      send(_state, _, { run }) {
        run(Unknown, 'a')
        run(Renewal, 'a', { plan: 'a', date: 'today' })
      },
    },
  })
  return play(
    async ({ app, ledger, jump }) => {
      await app.get(Sender, 'a').send()
      await jump(0, 500)
      expect(await ledger.dates()).toEqual(['today'])
    },
    { actors: [Sender, Ledger] },
  )
})

test('[WT9] old code keeps dates and requests until a follower has the new code', () =>
  play(
    async ({ app, processes, ledger, jump, log }) => {
      await ledger.dates()
      const follower = processes.find(({ leads }) => !leads)?.application
      const deploy = (sagas: (typeof Renewal)[]) => follower?.wiring.define([Plan], sagas)
      const set = (name: 'note' | 'renew', at: number) => follower?.get(Plan, 'a').set([name, { at }])
      deploy([])
      await set('renew', epochMs + day)
      await set('note', epochMs + 2 * day)
      await processes
        .find(({ leads }) => leads)
        ?.application.get(OldPlan, 'a')
        .touch()
      await jump(day, 13_000)
      expect(log.join()).toContain('run type renewals is not registered')
      await jump(day, 12_000)
      expect(await follower?.get(Plan, 'a').fired()).toEqual([0, epochMs + 2 * day])
      deploy([Renewal])
      await jump(0, 10_000)
      expect(await app.get(Ledger, 'a').dates()).toEqual(['2026-01-02T00'])
    },
    { actors: [OldPlan, Ledger], runs: [] },
  ))
