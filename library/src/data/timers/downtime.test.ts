import { epochMs, seededRandom } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { RetryAfter, workflow } from '../../index.ts'
import { job } from '../../runs/jobs/model/definition.ts'
import { saga } from '../../runs/journal/definition.ts'
import { carried } from '../groups/layout.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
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
      const { changeStream } = app.wiring.groups.all[0]
      const { timers, steady } = changeStream.stored(rowKey(Task.type, 'running'))?.row ?? {}
      expect([calls, Object.keys(timers ?? {}), steady]).toEqual([
        ['ended', 'running'],
        ['silence'],
        undefined,
      ])
    },
    { runs: [Task, Wait] },
  )
})

test.each([day, -day])('[WT30] a jump of %i ms moves no delay of a workflow, and downtime counts', jumpMs => {
  const ended: string[] = []
  let attempts = 0
  const Flow = workflow({
    type: 'flows',
    async run(ctx, { kind }: { kind: string }) {
      if (kind === 'sleep') await ctx.sleep(hour)
      else if (kind === 'receive') await ctx.receive('never', { timeoutMs: hour })
      else if (kind === 'backoff')
        await ctx.step('call', () => {
          if (attempts++ === 0) throw new RetryAfter(hour)
        })
      else if (kind === 'beside a date')
        await ctx.race([ctx.sleep(hour), ctx.sleep({ at: ctx.now() + 9 * day })])
      else if (kind === 'after a signal') await ctx.receive('poke').then(() => ctx.sleep(hour))
      else {
        const end = ctx.sleep(hour).then(() => 'end')
        while ((await ctx.race([end, ctx.receive('poke')])) !== 'end') await ctx.step('work', () => 0)
      }
      await ctx.step('end', () => void ended.push(kind))
    },
  })
  const kinds = ['after a signal', 'backoff', 'beside a date', 'race', 'receive', 'sleep']
  return play(
    async world => {
      const { app, jump } = world
      // The total of the jumps is not 0 when the runs begin.
      await jump(3 * day, 3_000)
      for (const kind of kinds) await app.start(Flow, { kind }, { key: kind })
      await jump(0)
      await jump(jumpMs, 3_000)
      for (const kind of ['race', 'after a signal', 'beside a date'])
        await app.transaction(tx => tx.signal(Flow, kind, 'poke'))
      await jump(0)
      await outage(world, hour - 60_000)
      expect(ended).toEqual([])
      await jump(0, 70_000)
      const isPostponed = (kind: string): boolean => jumpMs < 0 && kind === 'beside a date'
      expect(ended.toSorted()).toEqual(kinds.filter(kind => !isPostponed(kind)))
    },
    { runs: [Flow] },
  )
})

test('[WT30] a jump that passes the date of a workflow ends that wait, but not an earlier delay', () => {
  const Flow = workflow({
    type: 'flows',
    run: ctx =>
      ctx.race([ctx.sleep(hour).then(() => 'delay'), ctx.sleep({ at: ctx.now() + day }).then(() => 'date')]),
  })
  return play(
    async ({ app, jump }) => {
      const handle = await app.start(Flow, {})
      await jump(0)
      await jump(2 * day)
      expect(await handle.result()).toBe('date')
    },
    { runs: [Flow] },
  )
})

test('[WT30] a restart with a slow clock, which is then corrected, postpones no sleep', () => {
  const Flow = workflow({ type: 'flows', run: ctx => ctx.sleep(20_000) })
  return play(
    async world => {
      const { app, jump } = world
      await app.start(Flow, {}, { key: 'a' })
      await jump(0)
      await outage(world, -400 * day)
      await jump(400 * day, 5_000)
      expect(await app.sagas.status(Flow, 'a')).toMatchObject({ state: 'waiting' })
      await jump(0, 20_000)
      expect(await app.sagas.status(Flow, 'a')).toMatchObject({ state: 'completed' })
    },
    { runs: [Flow] },
  )
})

test('[WT30, AP75] the offset that a workflow has seen follows it into a group with another clock', () => {
  const rowWith = (steadyOffsetMs: number) => ({ state: { $saga: { workflow: { steadyOffsetMs } } } })
  expect(carried(rowWith(5_000), 2_000)).toEqual(rowWith(3_000))
})
