import { expect, test, vi } from 'vitest'
import { saga } from '../journal/definition.ts'
import type { StepFailed } from '../journal/errors.ts'
import { queue } from '../queues/model/definition.ts'
import { Ledger } from '../worker/sagas.fixture.ts'
import { type Workflow, type WorkflowContext, workflow } from './model/definition.ts'
import { book, type Cluster, decline, flow, flows, range, withCluster } from './workflows.fixture.ts'

const Echo = workflow({ type: 'echoes', run: async (_, { n }: { n: number }) => n })
const Waiter = workflow({
  type: 'waiters',
  async run(ctx) {
    await ctx.transaction('hold', () => undefined, { undo: tx => tx.get(Ledger, 'a').append('child undone') })
    await ctx.receive('go')
  },
})

async function waitingChild(cluster: Cluster): Promise<string> {
  const key = (await cluster.settles('waiting')).steps[1]?.child?.key as string
  await cluster.until(async () => (await cluster.app.sagas.status(Waiter, key))?.state === 'waiting')
  return key
}

test('[WF9] 300 children complete, and each process replays their parent at most once', () =>
  withCluster(
    async cluster => {
      const run = vi.fn((ctx: WorkflowContext) =>
        Promise.all(range(300).map(n => ctx.child('echo', Echo, { n }))),
      )
      cluster.deploy(flow(run), Echo)
      expect(await cluster.run()).toEqual(range(300))
      expect(run.mock.calls.length).toBeLessThanOrEqual(cluster.members.length)
    },
    { leaseMs: 10_000 },
  ))

test('[WF9] every end of a child wakes its parent, including those by a timer', () =>
  withCluster(async cluster => {
    const Timed = saga({
      type: 'timed',
      steps: { paid: { wait: 'paid', timeoutMs: 100, onTimeout: 'continue' } },
    })
    const Unpaid = saga({ type: 'unpaid', steps: { paid: { wait: 'paid', timeoutMs: 100 } } })
    const Declined = workflow({ type: 'declined', run: decline })
    cluster.deploy(
      flow(ctx =>
        Promise.all(
          [
            ctx.child('cancelled', Waiter),
            ctx.child('late', Waiter, {}, { withinMs: 200 }),
            ctx.child('timed', Timed),
            ctx.child('unpaid', Unpaid),
            ctx.child('declined', Declined),
          ].map(child => child.catch((error: StepFailed) => error.message)),
        ),
      ),
      Waiter,
      Timed,
      Unpaid,
      Declined,
    )
    await cluster.start()
    const key = await waitingChild(cluster)
    expect(key).toMatch(/^a\/cancelled/)
    cluster.restart()
    expect(await cluster.app.sagas.cancel(Waiter, key, 'stopped')).toMatchObject({
      parent: { ...flows, key: 'a' },
    })
    expect(await cluster.run()).toEqual([
      'stopped',
      'it did not end in time',
      {},
      'signal paid did not arrive in time',
      'declined',
    ])
  }))

test('[WF9] results that exceed the journal together all reach the parent', () =>
  withCluster(async cluster => {
    const Large = workflow({ type: 'large', run: async () => 'x'.repeat(200_000) })
    cluster.deploy(
      flow(async ctx => (await Promise.all(range(6).map(() => ctx.child('part', Large)))).join('').length),
      Large,
    )
    expect(await cluster.run()).toBe(1_200_000)
  }))

test('[WF7, WF9] waiting parents hold no slot of a process or of a queue', () =>
  withCluster(async cluster => {
    const Single = queue({ name: 'single', concurrency: 1 })
    const Nested: Workflow<{ depth: number }, number> = workflow({
      type: 'nested',
      concurrency: 1,
      async run(ctx, { depth }: { depth: number }): Promise<number> {
        const own = await ctx.step('work', () => 1, { queue: Single })
        return depth === 0 ? own : own + (await ctx.child('next', Nested, { depth: depth - 1 }))
      },
    })
    cluster.deploy(Nested)
    expect(await cluster.run('a', { depth: 4 })).toBe(5)
  }))

test('[WF12] a failed run cancels its children, and is compensated after them', () =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(ctx => book(ctx, 'held').then(() => ctx.child('wait', Waiter))),
      Waiter,
    )
    await cluster.start()
    await waitingChild(cluster)
    await cluster.app.sagas.cancel(flows, 'a')
    await cluster.settles('compensated')
    expect(await cluster.ledger()).toEqual(['held', 'child undone', '-held'])
  }))

test('[WF11] a transaction and a child that were not awaited still start, but a step does not', () =>
  withCluster(async cluster => {
    const call = vi.fn()
    cluster.deploy(
      flow(async ctx => {
        void book(ctx, 'noted')
        void ctx.child('echo', Echo, { n: 1 })
        void ctx.step('late', call)
      }),
      Echo,
    )
    await cluster.start()
    await cluster.settles('parked')
    await cluster.app.sagas.skip(flows, 'a')
    await cluster.until(
      async () => (await cluster.app.sagas.list({ type: Echo, state: 'completed' })).runs.length === 1,
    )
    expect([await cluster.ledger(), call.mock.calls]).toEqual([['noted'], []])
  }))

test('[WF6, WF9] with several groups, runs change shared data once, and survive a crash', () =>
  withCluster(
    async cluster => {
      cluster.deploy(
        flow(async (ctx, { n }: { n: number }) => {
          await ctx.transaction('join', tx => tx.get(Ledger, 'shared').append(ctx.key))
          await ctx.receive('go')
          return ctx.child('echo', Echo, { n })
        }),
        Echo,
      )
      const keys = range(6).map(n => `k${n}`)
      await Promise.all(keys.map((key, n) => cluster.start(key, { n })))
      for (const key of keys) await cluster.settles('waiting', key)
      cluster.restart()
      await Promise.all(keys.map(key => cluster.signal('go', true, { key })))
      expect(await Promise.all(keys.map((key, n) => cluster.run(key, { n })))).toEqual(range(6))
      expect((await cluster.ledger('shared')).toSorted()).toEqual(keys)
      expect((await cluster.app.sagas.list()).runs).toHaveLength(12)
    },
    { replicas: 3 },
  ))
