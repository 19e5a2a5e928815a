import { Unavailable } from '@synod/cluster/client/errors.ts'
import { expect, test } from 'vitest'
import { play, playGroups } from '../../app.fixture.ts'
import { simulate } from '../../hosts/simulation/simulate.ts'
import { counter } from '../model/actors/counter.ts'
import { actor } from '../model/actors/definition.ts'
import { Courier } from './courier.fixture.ts'

const Page = actor({
  type: 'pages',
  state: () => ({ title: '', views: counter(5) }),
  on: { view: page => void page.views.add(1) },
})

test('[AP95] an isolated process reads, lists and finds until the bound is exceeded', () =>
  play([Courier], async ({ sim, environment, apps: [one, , isolated] }) => {
    await one.get(Courier, 'ann').start({ zone: 'north' })
    const { state } = await one.read(Courier, 'ann')
    expect(await isolated.read(Courier, 'ann', { maxAgeMs: 0 })).toEqual({ state, ageMs: 0 })
    sim.partition(sim.nodes.slice(0, 2), sim.nodes.slice(2))
    await one.get(Courier, 'ann').assign({ order: '1' })
    await environment.sleep(2_000)
    const bound = { maxAgeMs: 60_000 }
    const read = await isolated.read(Courier, 'ann', bound)
    const lists = [
      await isolated.list(Courier, '', bound),
      await isolated.find(Courier, 'free', 'north', bound),
    ]
    expect(read.state).toEqual(state)
    for (const list of lists) expect(list).toEqual([{ key: 'ann', state }])
    for (const { ageMs } of [read, ...lists]) expect(ageMs).toBeGreaterThanOrEqual(2_000)
    const startMs = sim.now
    const late = isolated.find(Courier, 'free', 'north', { maxAgeMs: 1_000 })
    await expect(late).rejects.toThrow(Unavailable)
    await expect(late).rejects.toThrow('confirmed in time that its data is at most 1000 ms old')
    expect(sim.now - startMs).toBeLessThan(10_200)
    await expect(one.read(Courier, 'ann', { maxAgeMs: -1 })).rejects.toThrow(/maxAgeMs is -1/)
  }))

test('[AP95] processes with and without a replica read counters', () =>
  playGroups(
    () => [Page],
    async ({ apps }) => {
      for (const [at, app] of apps.entries()) {
        expect(await app.read(Page, 'a', { maxAgeMs: 0 })).toEqual({
          state: { title: '', views: 5 + at },
          ageMs: 0,
        })
        await app.get(Page, 'a').view()
      }
    },
  ))

test('[AP95] simulate offers follower reads', async () => {
  await simulate({ actors: [Page], seeds: 2 }, async app => {
    await app.get(Page, 'a').view()
    expect((await app.read(Page, 'a', { maxAgeMs: 0 })).state.views).toBe(6)
  })
})

test('[AP95] a list across groups keeps its bound during an outage', () =>
  playGroups(
    () => [Courier],
    async ({ sim, apps: [app] }) => {
      await app.get(Courier, 'ann').start({ zone: 'north' })
      expect(await app.list(Courier, '', { maxAgeMs: 60_000 })).toHaveLength(1)
      sim.faults.add({
        id: 'lost',
        messageType: 'replica.readIndex',
        action: 'drop',
        probability: 1,
        delayMs: 0,
        jitterMs: 0,
        seed: 1,
      })
      const list = await app.list(Courier, '', { maxAgeMs: 60_000 })
      expect([list.length, list.ageMs]).toEqual([1, expect.toSatisfy(ageMs => ageMs > 0)])
    },
  ))
