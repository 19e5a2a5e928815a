import { expect, test, vi } from 'vitest'
import type { StepContext } from '../journal/definition.ts'
import { runLimits } from '../journal/journal.ts'
import { queue } from '../queues/model/definition.ts'
import { hang, Ledger } from '../worker/sagas.fixture.ts'
import {
  type Workflow,
  type WorkflowContext,
  type WorkflowStepContext,
  workflow,
} from './model/definition.ts'
import { workflowLimits } from './model/state.ts'
import {
  aborted,
  book,
  type Cluster,
  collect,
  decline,
  flow,
  flows,
  loseResponse,
  overrideLimits,
  range,
  withCluster,
} from './workflows.fixture.ts'

test.each(['member', 'client'])(
  '[WF11] the loser of a race is aborted, and the run ends after it has returned (%s)',
  where =>
    withCluster(async cluster => {
      const gate = Promise.withResolvers<void>()
      const slow = vi.fn((context: StepContext) => aborted(context).finally(() => gate.promise))
      cluster.deploy(
        flow(ctx =>
          Promise.race([ctx.step('slow', slow), ctx.sleep(100).then(() => 'fallback'), ctx.receive('never')]),
        ),
      )
      await cluster.start('a', {}, where === 'client' ? cluster.connect() : cluster.follower)
      await cluster.until(() => slow.mock.lastCall?.[0].signal.aborted)
      await cluster.sleep(200)
      expect((await cluster.status())?.state).toBe('running')
      gate.resolve()
      expect(await cluster.run()).toBe('fallback')
      expect(slow).toHaveBeenCalledOnce()
    }),
)

test.each<[string, string, (ctx: WorkflowContext) => Promise<unknown>]>([
  ['Impossible', 'rejected', decline],
  ['StepFailed', 'rejected', ctx => ctx.step('ship', decline)],
  ['a deadline', 'deadline', ctx => ctx.step('ship', aborted).then(() => book(ctx, 'too late'))],
])('[WF12] %s compensates the latest operation first, with its result and key', (_, cause, end) =>
  withCluster(async cluster => {
    const refunds: string[] = []
    const Order = flow(async ctx => {
      for (const item of 'xy') {
        await book(ctx, item)
        await ctx.step('charge', () => item, { undo: (result, { key }) => refunds.push(`${result} ${key}`) })
      }
      await end(ctx)
    })
    cluster.deploy(Order)
    await expect(cluster.app.run(Order, 'a', {}, { withinMs: 600 })).rejects.toMatchObject({ name: 'Undone' })
    expect(await cluster.ledger()).toEqual(['x', 'y', '-y', '-x'])
    expect((await cluster.settles('compensated')).failure?.cause).toBe(cause)
    expect(refunds).toEqual(['y flows/a/charge#2', 'x flows/a/charge#1'])
  }),
)

test.each([
  [false, 2, 'receipt'],
  [true, 1, undefined],
])('[WF12] a queued call in doubt is compensated (byKey: %s)', (byKey, calls, result) =>
  withCluster(async cluster => {
    const charge = vi.fn(async (_: StepContext) => 'receipt').mockImplementationOnce(aborted)
    const undo = vi.fn()
    cluster.deploy(
      flow(ctx =>
        ctx.step('charge', charge, {
          undo,
          undoOptions: { byKey },
          queue: queue({ name: 'bank', concurrency: 1 }),
        }),
      ),
    )
    await cluster.start()
    await cluster.until(() => charge.mock.calls.length > 0)
    await cluster.app.sagas.cancel(flows, 'a')
    await cluster.settles('compensated')
    expect(charge).toHaveBeenCalledTimes(calls)
    expect(undo.mock.calls).toEqual([[result, expect.objectContaining({ key: 'flows/a/charge#1' })]])
  }),
)

test('[WF12] 120 compensations run once each and in reverse, despite a crash between their batches', () =>
  withCluster(async cluster => {
    const entries = range(120).map(String)
    const undo = vi.fn().mockImplementationOnce(hang)
    cluster.deploy(
      flow(async ctx => {
        for (const entry of entries) await book(ctx, entry)
        await ctx.step('charge', () => 1, { undo })
        await decline()
      }),
    )
    await cluster.start()
    await cluster.until(() => undo.mock.calls.length > 0)
    expect(await cluster.ledger()).toHaveLength(120 + 99)
    cluster.restart()
    await cluster.settles('compensated')
    expect(await cluster.ledger()).toEqual([...entries, ...entries.toReversed().map(entry => `-${entry}`)])
  }))

test('[WF12] a compensation that the code has lost parks the run until it is restored', () =>
  withCluster(async cluster => {
    const Original = flow(ctx => book(ctx, 'held').then(() => ctx.receive('go')))
    cluster.deploy(Original)
    await cluster.start()
    await cluster.settles('waiting')
    cluster.deploy(flow(ctx => ctx.receive('go')))
    await cluster.app.sagas.cancel(flows, 'a', 'obsolete', { force: true })
    expect((await cluster.settles('parked')).waitingFor).toContain('no undo for book#1')
    cluster.deploy(Original)
    await cluster.app.sagas.retry(flows, 'a')
    await cluster.settles('compensated')
    expect(await cluster.ledger()).toEqual(['held', '-held'])
  }))

test.each([{ historyEntries: 3 }, { historyBytes: 3_000 }])(
  '[WF13] a run parks at %o, and code with continueAs resumes it',
  limits => {
    overrideLimits(workflowLimits, limits)
    const looping = (count: number): Workflow =>
      flow(async (ctx, { isDone }: { isDone?: boolean }) => {
        if (isDone) return
        for (const _ of range(count)) await ctx.step('poll', () => 'x'.repeat(1_000))
        await ctx.continueAs({ isDone: true })
      })
    return withCluster(async cluster => {
      cluster.deploy(looping(10))
      await cluster.start()
      expect((await cluster.settles('parked')).waitingFor).toMatch(/3 entries.*continueAs/)
      cluster.deploy(looping(3))
      await cluster.app.sagas.retry(flows, 'a')
      await cluster.settles('completed')
    })
  },
)

test('[WF13] continueAs clears the history, keeps signals and the stream, and changes the keys of steps', () =>
  withCluster(async cluster => {
    const Loop = flow(async (ctx, { seen = [] }: { seen?: unknown[] }) => {
      const all = [...seen, await ctx.receive('item')]
      await ctx.step('send', ({ key, emit }) => emit(key))
      await book(ctx, 'sent')
      return all.length === 3 ? all : ctx.continueAs({ seen: all })
    })
    cluster.deploy(Loop)
    for (const n of range(3)) await cluster.signal('item', n)
    expect(await cluster.run()).toEqual(range(3))
    expect((await cluster.app.sagas.history(flows, 'a')).steps).toMatchObject([
      { name: 'item#1', result: 2 },
      { name: 'send#1' },
      { name: 'book#1' },
    ])
    const emitted = await collect(cluster.app.stream(Loop, 'a'))
    expect(emitted.map(({ value }) => value)).toEqual([
      'flows/a/send#1',
      'flows/a/send#1@1',
      'flows/a/send#1@2',
    ])
    expect(await cluster.run('a', { seen: range(2) })).toMatchObject({ code: 'SYNOD_KEY_REUSED' })
    expect(await cluster.run()).toEqual(range(3))
  }))

async function restartFailed(cluster: Cluster): Promise<void> {
  await cluster.settles('compensated')
  await cluster.app.sagas.restart(flows, 'a')
}

test('[WF14] a restart reuses what still has its effect, and repeats the rest with new keys', () =>
  withCluster(async cluster => {
    const keys: string[] = []
    const call = async ({ key }: WorkflowStepContext): Promise<void> =>
      void keys.push(key.slice('flows/a/'.length))
    const ship = vi.fn().mockImplementationOnce(decline).mockImplementationOnce(loseResponse)
    cluster.deploy(
      flow(async ctx => {
        const address = await ctx.receive('address')
        await ctx.transaction('log', tx => tx.get(Ledger, 'a').append('logged'))
        await ctx.step('mail', call)
        await book(ctx, 'held')
        await ctx.step('charge', call, { undo: () => undefined })
        await ctx.step('ship', context => call(context).then(ship), { maxAttempts: 1 })
        return address
      }),
    )
    await cluster.signal('address', 'home')
    await cluster.start()
    await restartFailed(cluster)
    await restartFailed(cluster)
    expect(await cluster.run()).toBe('home')
    expect(keys).toEqual(['mail#1', 'charge#1', 'ship#1', 'charge#1~1', 'ship#1~1', 'charge#1~2', 'ship#1~1'])
    expect(await cluster.ledger()).toEqual(['logged', 'held', '-held', 'held', '-held', 'held'])
  }))

test.each([
  ['reused', undefined],
  ['repeated', () => undefined],
])('[WF14] parallel branches keep their own results after steps that are %s', (_, undo) =>
  withCluster(async cluster => {
    const mailed: number[] = []
    let restarts = 0
    const mail = async (n: number): Promise<number> => {
      if (n === 0 && restarts < 2) await decline()
      mailed.push(n)
      return n
    }
    cluster.deploy(
      flow(ctx =>
        Promise.all(
          range(3).map(async n => {
            await ctx.step('reserve', () => cluster.sleep(100 * (restarts === 0 ? 3 - n : n)), { undo })
            return ctx.step('mail', () => mail(n))
          }),
        ),
      ),
    )
    await cluster.run()
    for (restarts of [1, 2]) {
      await restartFailed(cluster)
      await cluster.run()
    }
    expect([await cluster.run(), mailed]).toEqual([
      [0, 1, 2],
      [2, 1, 0],
    ])
  }),
)

test.each(['erase', 'expiry', 'expiry without the code'])(
  '%s leaves no row of a run, its history, its stream or its children',
  how =>
    withCluster(
      async cluster => {
        overrideLimits(workflowLimits, { recentBytes: 0 })
        const Child = workflow({ type: 'children', run: ctx => ctx.step('work', () => 'acme') })
        cluster.deploy(
          flow(async ctx => {
            await ctx.step('model', ({ emit }) => emit('acme'), {
              queue: queue({ name: 'models' }),
              queueKey: 'acme',
            })
            await ctx.child('child', Child)
            await ctx.receive('go')
            if (how === 'erase') await ctx.receive('never')
          }),
          Child,
        )
        const rows = (): string[] =>
          cluster.app.wiring.groups.all[0].changeStream
            .snapshot()
            .map(row => JSON.stringify(row))
            .filter(row => row.includes('acme'))
        await cluster.signal('go', true, { key: 'acme/a', id: 'first' })
        await cluster.start('acme/a')
        await cluster.until(async () => (await cluster.status('acme/a'))?.workflow?.historyLength === 3)
        expect(rows().length).toBeGreaterThanOrEqual(8)
        if (how === 'expiry without the code') cluster.deploy()
        if (how === 'erase') await cluster.app.erase('acme/', { cancelSagas: true })
        else await cluster.until(() => rows().length === 0)
        expect(rows()).toEqual([])
      },
      { idempotency: { retentionMs: how === 'erase' ? 3_600_000 : 1_500 } },
    ),
)

test.each([true, false])(
  '[SG7, WF12] an abandoned attempt parks a compensation only until it returns (before the failure: %s)',
  isEarly => {
    overrideLimits(runLimits, { leaseMs: 200 })
    return withCluster(async cluster => {
      const gate = Promise.withResolvers<void>()
      const undo = vi.fn()
      cluster.deploy(
        workflow({
          ...flows,
          exclusiveAttempts: false,
          async run(ctx) {
            await ctx.step('charge', ({ attempt }) => attempt > 1 || gate.promise, { undo, timeoutMs: 100 })
            await ctx.receive('go')
          },
        }),
      )
      await cluster.start()
      await cluster.settles('waiting')
      if (isEarly) gate.resolve()
      await cluster.sleep(100)
      await cluster.app.sagas.cancel(flows, 'a')
      if (!isEarly) await cluster.settles('parked')
      gate.resolve()
      await cluster.settles('compensated')
      expect(undo).toHaveBeenCalledTimes(isEarly ? 1 : 2)
    })
  },
)
