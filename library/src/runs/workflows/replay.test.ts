import { expect, onTestFinished, test, vi } from 'vitest'
import { simulate } from '../../hosts/simulation/simulate.ts'
import type { StepFailed } from '../journal/errors.ts'
import { queue } from '../queues/model/definition.ts'
import { hang, Ledger } from '../worker/sagas.fixture.ts'
import { type Workflow, type WorkflowContext, workflow } from './model/definition.ts'
import { book, type Cluster, decline, flow, flows, range, withCluster } from './workflows.fixture.ts'

test('[WF1] a replay sees the same order of completion, race winner, times and UUIDs', () =>
  withCluster(async cluster => {
    const seen: unknown[] = []
    const call = vi.fn((ms: number) => cluster.sleep(ms).then(() => ms))
    cluster.deploy(
      flow(async ctx => {
        const order: number[] = []
        const began = ctx.now()
        const branches = [300, 100, 200].map(async ms => {
          order.push(await ctx.step('first', () => call(ms)))
          return ctx.step('second', () => call(ms / 10))
        })
        const winner = await Promise.race(branches)
        const all = await Promise.all(branches)
        const ids = [ctx.uuid(), ctx.uuid()]
        seen.push([began, ctx.now(), ids])
        await ctx.receive('go')
        return { winner, all, order, ids: new Set(ids).size }
      }),
    )
    await cluster.start()
    await cluster.settles('waiting')
    cluster.restart()
    await cluster.signal('go')
    expect(await cluster.run()).toEqual({ winner: 10, all: [30, 10, 20], order: [100, 200, 300], ids: 2 })
    expect(seen).toEqual([seen[0], seen[0]])
    expect(call).toHaveBeenCalledTimes(6)
  }))

test('[WF1] a failure that is awaited late is no unhandled rejection, live or in a replay', () =>
  withCluster(async cluster => {
    const onUnhandled = vi.fn()
    process.on('unhandledRejection', onUnhandled)
    onTestFinished(() => void process.off('unhandledRejection', onUnhandled))
    cluster.deploy(
      flow(async ctx => {
        const charge = ctx.step('charge', decline)
        await ctx.receive('go')
        return charge.catch((error: StepFailed) => error.step)
      }),
    )
    await cluster.start()
    await cluster.settles('waiting')
    cluster.restart()
    await cluster.signal('go')
    expect(await cluster.run()).toBe('charge#1')
    expect(onUnhandled).not.toHaveBeenCalled()
  }))

test('[WF1] changing a result or the arguments does not change the history', () =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(async (ctx, args: { list: number[] }) => {
        const list = await ctx.transaction('load', () => [1])
        list.push(2)
        args.list.push(3)
        await ctx.receive('go')
        return [list, args.list]
      }),
    )
    await cluster.start('a', { list: [] })
    await cluster.settles('waiting')
    cluster.restart()
    await cluster.signal('go')
    expect(await cluster.run('a', { list: [] })).toEqual([[1, 2], [3]])
  }))

test.each([0, 40])(
  '[WF2] only the committed result of a contended transaction reaches a step (after %i entries)',
  entries =>
    withCluster(async cluster => {
      const printed: number[] = []
      let attempts = 0
      cluster.deploy(
        flow(async ctx => {
          await Promise.all(range(entries).map(n => ctx.step('fill', () => n)))
          const ticket = await ctx.transaction('draw', async tx => {
            attempts += 1
            const { length } = await tx.get(Ledger, 'shared').read()
            await cluster.sleep(20)
            await tx.get(Ledger, 'shared').append(ctx.key)
            return length
          })
          await ctx.step('print', () => printed.push(ticket))
          return ticket
        }),
      )
      const tickets = await Promise.all(range(6).map(n => cluster.run(`k${n}`, {}, cluster.members[n % 3])))
      const ledger = await cluster.ledger('shared')
      expect(tickets).toEqual(range(6).map(n => ledger.indexOf(`k${n}`)))
      expect(printed.sort()).toEqual(range(6))
      expect(attempts).toBeGreaterThan(6)
    }),
)

test('[WF2] a worker that was paused beyond its lease commits and starts nothing', () =>
  withCluster(async cluster => {
    const resumed = Promise.withResolvers<void>()
    const ship = vi.fn()
    cluster.deploy(
      flow(async ctx => {
        const quote = await ctx.step('quote', async ({ attempt }) => {
          if (attempt > 1) return 'current'
          cluster.pause(cluster.follower, resumed.promise)
          return resumed.promise.then(() => 'stale')
        })
        await book(ctx, quote)
        await ctx.step('ship', () => ship(quote))
        await ctx.receive('go')
      }),
    )
    await cluster.start('a', {}, cluster.follower)
    await cluster.until(() => ship.mock.calls.length > 0)
    resumed.resolve()
    await cluster.settles('waiting')
    expect([await cluster.ledger(), ship.mock.calls]).toEqual([['current'], [['current']]])
  }))

test('[WF2] a transaction does not commit if the run was cancelled during its body', () =>
  withCluster(async cluster => {
    const gate = Promise.withResolvers<void>()
    const wait = vi.fn(() => gate.promise)
    cluster.deploy(
      flow(ctx => ctx.transaction('pay', tx => wait().then(() => tx.get(Ledger, 'a').append('paid')))),
    )
    await cluster.start()
    await cluster.until(() => wait.mock.calls.length > 0)
    await cluster.follower.sagas.cancel(flows, 'a')
    gate.resolve()
    await cluster.settles('compensated')
    expect(await cluster.ledger()).toEqual([])
  }))

async function original(ctx: WorkflowContext): Promise<number> {
  await book(ctx, 'held')
  await ctx.receive('go')
  return ctx.version
}

test('[WF3] an inserted step parks the run without effects, and matching code resumes it', () =>
  withCluster(async cluster => {
    const audit = vi.fn()
    cluster.deploy(flow(original))
    await cluster.start()
    await cluster.settles('waiting')
    cluster.deploy(flow(ctx => ctx.step('audit', audit).then(() => original(ctx))))
    await cluster.signal('go')
    expect((await cluster.settles('parked')).waitingFor).toMatch(
      /transaction book#1, but the code requests step audit#1/,
    )
    expect(await cluster.run()).toMatchObject({ name: 'SagaParked' })
    cluster.deploy(flow(original))
    await cluster.settles('completed')
    expect([await cluster.ledger(), audit.mock.calls]).toEqual([['held'], []])
  }))

test('[WF3] a call in doubt that the code no longer requests parks the run', () =>
  withCluster(async cluster => {
    const call = vi.fn(hang)
    cluster.deploy(flow(ctx => ctx.step('charge', call)))
    await cluster.start()
    await cluster.until(() => call.mock.calls.length > 0)
    cluster.deploy(flow(ctx => ctx.step('pay', call)))
    expect((await cluster.settles('parked')).waitingFor).toMatch(
      /step charge#1, but the code requests step pay#1/,
    )
    expect(call).toHaveBeenCalledOnce()
  }))

test.each<[string, (ctx: WorkflowContext, cluster: Cluster) => unknown, RegExp]>([
  ['a bug', () => JSON.parse('{'), /threw SyntaxError/],
  ['a foreign await', (_, cluster) => cluster.sleep(10), /not an operation of ctx/],
  ['a result that is not JSON', () => new Map(), /the result of workflow flows/],
  ['an unknown option', ctx => ctx.step('s', hang, { retries: 1 } as never), /no option retries/],
  [
    'an unregistered child',
    ctx => ctx.child('c', workflow({ type: 'unknown', run: hang })),
    /cannot start.*unknown/,
  ],
  ['a call of app', (_, cluster) => cluster.ledger('b'), /threw .*workflow/],
])('[WF3, WF4] %s parks the run, and a forced cancellation compensates it', (_, fault, message) =>
  withCluster(async cluster => {
    cluster.deploy(flow(ctx => book(ctx, 'held').then(() => fault(ctx, cluster))))
    await cluster.start()
    expect((await cluster.settles('parked')).waitingFor).toMatch(message)
    expect(await cluster.ledger()).toEqual(['held'])
    await cluster.app.sagas.cancel(flows, 'a', 'broken', { force: true })
    await cluster.settles('compensated')
    expect(await cluster.ledger()).toEqual(['held', '-held'])
  }),
)

test.each<[string, (ctx: WorkflowContext, body: () => unknown) => Promise<unknown>]>([
  ['step', (ctx, body) => ctx.step('nested', body, { maxAttempts: 2 })],
  ['queued step', (ctx, body) => ctx.step('nested', body, { queue: queue({ name: 'jobs' }) })],
  ['transaction', (ctx, body) => ctx.transaction('nested', body)],
])(
  '[WF4] ctx in a %s parks the run, which is reported once and resumes with corrected code',
  (_, operation) =>
    withCluster(async cluster => {
      const nested = vi.fn((ctx: WorkflowContext) => ctx.uuid())
      cluster.deploy(flow(ctx => operation(ctx, () => nested(ctx)).catch(String)))
      await cluster.start()
      await cluster.until(() => nested.mock.calls.length >= 2)
      expect((await cluster.settles('parked')).waitingFor).toContain('nested#1: ctx.uuid was called inside')
      expect(cluster.logs.filter(line => line.includes('ctx.uuid'))).toHaveLength(1)
      cluster.deploy(flow(ctx => operation(ctx, () => 'corrected')))
      await cluster.settles('completed')
      expect(await cluster.run()).toBe('corrected')
    }),
)

test('[WF4] ctx fails a step that must not be repeated, and app works in a step', () =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(ctx =>
        Promise.all([
          ctx.step('nested', () => ctx.sleep(1), { maxAttempts: 1 }).catch(String),
          ctx.step('read', () => cluster.ledger()),
        ]),
      ),
    )
    expect(await cluster.run()).toEqual([expect.stringContaining('ctx.sleep was called inside'), []])
  }))

test('[WF4] ctx in a compensation parks it', () =>
  withCluster(async cluster => {
    cluster.deploy(flow(ctx => ctx.step('charge', () => 1, { undo: () => ctx.uuid() }).then(decline)))
    await cluster.start()
    expect((await cluster.settles('parked')).waitingFor).toContain('ctx.uuid was called inside')
  }))

test('[WF4] simulate detects a function that is not deterministic', () => {
  const Random = flow(async () => Math.random())
  return simulate({ actors: [], runs: [Random], faults: false, failOnBackgroundErrors: false }, app =>
    expect(app.run(Random, 'a')).rejects.toThrow('not deterministic'),
  )
})

test('[WF5] check finds incompatible code without effects, and a run keeps its version', () =>
  withCluster(async cluster => {
    const audit = vi.fn()
    const auditedFrom = (version: number): Workflow =>
      flow(async ctx => {
        if (ctx.version >= version) await ctx.step('audit', audit)
        return original(ctx)
      }, 2)
    cluster.deploy(flow(original))
    await cluster.start()
    const before = await cluster.settles('waiting')
    const { sagas } = cluster.connect({ runs: [], worker: false })
    expect(await sagas.check(auditedFrom(1))).toEqual({
      checked: 1,
      incompatible: 1,
      problems: [{ key: 'a', message: expect.stringContaining('audit#1') }],
    })
    expect(await sagas.check(auditedFrom(2))).toEqual({ checked: 1, incompatible: 0, problems: [] })
    expect(await cluster.status()).toEqual(before)
    cluster.deploy(auditedFrom(2))
    for (const key of 'ab') await cluster.signal('go', true, { key })
    expect([await cluster.run('a'), await cluster.run('b')]).toEqual([1, 2])
    expect(audit).toHaveBeenCalledOnce()
  }))

test('[WF5] older code leaves a newer run to a worker with its version', () =>
  withCluster(async cluster => {
    const older = vi.fn(original)
    cluster.deploy(flow(original, 2))
    await cluster.start()
    await cluster.settles('waiting')
    cluster.deploy(flow(older))
    await cluster.signal('go')
    await cluster.sleep(3_000)
    cluster.connect({ runs: [flow(original, 2)] })
    expect(await cluster.run()).toBe(2)
    expect(older).not.toHaveBeenCalled()
  }))
