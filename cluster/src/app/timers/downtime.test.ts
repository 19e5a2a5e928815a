import { epochMs, seededRandom } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import { job } from '../model/jobs/definition.ts'
import { saga } from '../model/sagas/definition.ts'
import { play } from './cluster.fixture.ts'
import { day, Plan } from './plans.fixture.ts'

type World = Parameters<Parameters<typeof play>[0]>[0]

const hour = day / 24

/** Stops all members. The wall clocks advance by `ms` before they start again. */
async function outage({ sim, jump }: World, ms: number): Promise<void> {
  for (const node of sim.nodes) sim.crash(node)
  await jump(ms, 100)
  for (const node of sim.nodes) sim.restart(node)
  await jump(0, 3_000)
}

test.each([undefined, 3])(
  '[WT27] a delay that ends during downtime fires without a call, with replicas %s',
  replicas =>
    play(
      async world => {
        const { app, wallMs, jump, fired } = world
        const keys = [...'abcdef']
        const dueMs = wallMs() + hour
        for (const key of keys) await app.get(Plan, key).set(['note', hour])
        await outage(world, hour / 2)
        for (const key of keys) expect(await app.get(Plan, key).fired()).toEqual([])
        await outage(world, 30 * day)
        await jump(0, 3_000)
        for (const key of keys) expect(await fired(key)).toEqual([expect.closeTo(dueMs, -4)])
      },
      { replicas },
    ),
)

test('[WT27] a delay that a member of 0.7.0 has stored follows the clock of its group', () =>
  play(async world => {
    const { app, plan, jump } = world
    await plan.fired()
    const { store, groups } = app.wiring
    const value = { state: { fired: [] }, timers: { note: Math.ceil(groups.all[0].now().latestMs) + 10_000 } }
    const dueAt = store.environment.nowMs() + 1_000
    await store.commit([{ op: 'put', keyspace, key: rowKey(Plan.type, 'a'), value }], { dueAt })
    await outage(world, day)
    expect(await plan.fired()).toEqual([])
    await jump(0, 15_000)
    expect(await plan.fired()).toHaveLength(1)
  }))

test('[RM25] downtime counts once if a member was cut off while the others restarted', () =>
  play(async ({ sim, app, jump }) => {
    await app.get(Plan, 'soon').set(['note', 28_000])
    await app.get(Plan, 'late').set(['note', 45_000])
    sim.partition(['n1'], ['n2', 'n3'])
    for (const node of ['n2', 'n3']) sim.crash(node)
    await jump(0, 20_000)
    for (const node of ['n2', 'n3']) sim.restart(node)
    await jump(0, 5_000)
    sim.heal()
    await jump(0, 5_000)
    expect(await app.get(Plan, 'soon').fired()).toHaveLength(1)
    expect(await app.get(Plan, 'late').fired()).toEqual([])
  }))

test.each(['n1', 'n2', 'n3'].flatMap(node => [[node, day] as const, [node, -day] as const]))(
  '[RM25] no delay ends early if the clock of %s is off by %i ms',
  (node, errorMs) =>
    play(async world => {
      await world.plan.set(['note', hour])
      world.sim.setClock(node, errorMs)
      await outage(world, 1_000)
      expect(await world.plan.fired()).toEqual([])
    }),
)

test('[WT28] a jump back is not recorded while a member is away, because one slow clock looks the same', () =>
  play(async world => {
    const { sim, processes, plan, jump } = world
    await plan.set(['note', hour])
    sim.crash(processes.findLast(({ leads }) => !leads)?.node as string)
    await jump(0, 5_000)
    await jump(-day, 3_000)
    await outage(world, day)
    expect(await plan.fired()).toEqual([])
  }))

test.each([
  [1, undefined],
  [2, undefined],
  [3, 3],
])('[WT27, WT28] delays follow the elapsed time through faults and jumps, seed %i', (seed, replicas) =>
  play(
    async world => {
      const { sim, processes, connect, jump } = world
      const random = seededRandom(seed)
      const apps = [...processes.map(({ application }) => application), connect({})]
      const wrong = random.pick(sim.nodes)
      sim.setClock(wrong, sim.wallMs(wrong) - epochMs - sim.now + 400 * day)
      let skippedMs = 0
      const elapsedMs = (): number => sim.now + skippedMs
      const stop = async (nodes: readonly string[]): Promise<void> => {
        for (const node of nodes) sim.crash(node)
        await jump(0, 2_000)
        for (const node of nodes) sim.restart(node)
        await jump(0, 4_000)
      }
      const events = [
        (ms: number) => {
          skippedMs += ms
          return outage(world, ms)
        },
        (ms: number) => jump(random.pick([ms, -ms]), 2_500),
        () => stop([random.pick(sim.nodes)]),
        () => stop(sim.nodes.slice(1)),
      ]
      const timers: { readonly key: string; readonly fromMs: number; readonly toMs: number }[] = []
      for (let step = 0; step < 12; step++) {
        const [key, delayMs] = [`k${step}`, random.pick([3_000, hour, 5 * hour, 3 * day])]
        const fromMs = elapsedMs() + delayMs
        await random.pick(apps).get(Plan, key).set(['note', delayMs])
        timers.push({ key, fromMs, toMs: elapsedMs() + delayMs })
        await (step % 3 === 2 ? events[0] : random.pick(events))?.(random.pick([2 * hour, day]))
        for (const { key, fromMs, toMs } of timers) {
          const isDue = elapsedMs() > toMs + 1_000
          const { length } = await random.pick(apps).get(Plan, key).fired()
          if (isDue || elapsedMs() < fromMs) expect([step, key, length]).toEqual([step, key, Number(isDue)])
        }
      }
    },
    { replicas, deadlineMs: 30_000 },
    seed,
  ),
)

test('[WT27] the deadline of a run includes downtime, and its lease and its retention do not', () => {
  const calls: string[] = []
  const Task = job({
    type: 'tasks',
    run: ({ name }: { name: string }) => (calls.push(name) > 1 ? new Promise<number>(() => undefined) : 0),
  })
  const Wait = saga({ type: 'waits', steps: { paid: { wait: 'paid' } } })
  return play(
    async world => {
      const { app, jump } = world
      await app.run(Task, 'ended', { name: 'ended' })
      await app.transaction(async tx => {
        await tx.run(Task, 'running', { name: 'running' })
        await tx.run(Wait, 'a', {}, { withinMs: day })
      })
      await jump(0)
      await outage(world, 400 * day)
      await app.run(Task, 'ended', { name: 'ended' })
      expect(await app.transaction(tx => tx.signal(Wait, 'a', 'paid'))).toBe('late')
      const { feed } = app.wiring.groups.all[0]
      const { timers, steady } = feed.kept(rowKey(Task.type, 'running'))?.row ?? {}
      expect([calls, Object.keys(timers ?? {}), steady]).toEqual([
        ['ended', 'running'],
        ['silence'],
        undefined,
      ])
    },
    { runs: [Task, Wait] },
  )
})
