import { mark, registerSdk } from '@synod/cluster/client/tracing.fixture.ts'
import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { SessionClient } from '../../data/store/session-client.ts'
import { Impossible, RetryAfter, type StepFailed } from '../journal/errors.ts'
import { hang, Ledger } from '../worker/sagas.fixture.ts'
import { type Workflow, workflow } from './model/definition.ts'
import { workflowLimits } from './model/state.ts'
import {
  aborted,
  book,
  collect,
  decline,
  flow,
  flows,
  loseResponse,
  overrideLimits,
  range,
  withCluster,
} from './workflows.fixture.ts'

const Order = flow(async ctx => {
  await book(ctx, 'debited')
  await ctx.step('charge', () => void mark('bank'))
  await book(ctx, 'credited')
})

test('[WF6] transaction, step, transaction makes two commits', () =>
  withCluster(async cluster => {
    cluster.deploy(Order)
    await cluster.run('warm-up', {}, cluster.follower)
    const sent = vi.spyOn(SessionClient.prototype, 'send')
    onTestFinished(() => sent.mockRestore())
    await cluster.run('a', {}, cluster.follower)
    await cluster.until(() => cluster.activeWorkers === 0)
    // The leader also writes the clock of its group.
    const requests = sent.mock.calls
      .map(([build]) => build(0))
      .filter(one => one.type !== 'transact' || one.operations.some(({ key }) => key !== '/~'))
    expect(requests.map(({ type }) => type)).toEqual(['transact', 'transact'])
    expect(await cluster.ledger()).toEqual(['debited', 'credited'])
  }))

test('[WF6] a crash repeats only the call in doubt, with the same ASCII key', () =>
  withCluster(async cluster => {
    const keys: string[] = []
    cluster.deploy(
      flow(async ctx => {
        await book(ctx, 'held')
        return Promise.all(
          [1, 2].map(needed =>
            ctx.step('café', ({ key, attempt }) => {
              keys.push(key)
              return attempt < needed ? hang() : attempt
            }),
          ),
        )
      }),
    )
    await cluster.start('ü')
    await cluster.until(async () => (await cluster.status('ü'))?.workflow?.historyLength === 2)
    expect((await cluster.status('ü'))?.steps[1]).toMatchObject({ name: 'café#2', state: 'inDoubt' })
    cluster.restart()
    expect(await cluster.run('ü')).toEqual([1, 2])
    expect(keys).toEqual([1, 2, 2].map(n => `flows/%C3%BC/caf%C3%A9#${n}`))
    expect(await cluster.ledger('ü')).toEqual(['held'])
  }))

test('[WF6] each step has its own attempts, and StepFailed describes its error', () =>
  withCluster(async cluster => {
    const describe = ({ name, step, isInDoubt, cause }: StepFailed): unknown[] => [
      name,
      step,
      isInDoubt,
      cause.name,
      cause.code ?? null,
    ]
    const lost = vi.fn(loseResponse)
    cluster.deploy(
      flow(ctx =>
        Promise.all([
          ctx.step('busy', ({ attempt }) => (attempt < 4 ? Promise.reject(new RetryAfter(10)) : attempt), {
            backoff: { initialMs: 3_600_000 },
          }),
          ctx.step('lost', lost, { maxAttempts: 2, backoff: { initialMs: 10 } }).catch(describe),
          ctx.step('slow', aborted, { maxAttempts: 1, timeoutMs: 100 }).catch(describe),
          ctx.step('declined', decline).catch(describe),
          ctx
            .transaction('pay', async tx => {
              await tx.get(Ledger, 'a').append('paid')
              throw Object.assign(new RangeError('no funds'), { code: 402 })
            })
            .catch(describe),
        ]),
      ),
    )
    expect(await cluster.run()).toEqual([
      4,
      ['StepFailed', 'lost#1', true, 'Error', null],
      ['StepFailed', 'slow#1', true, 'TimeoutError', DOMException.TIMEOUT_ERR],
      ['StepFailed', 'declined#1', false, 'Impossible', Impossible.code],
      ['StepFailed', 'pay#1', false, 'RangeError', 402],
    ])
    expect([lost.mock.calls.length, await cluster.ledger()]).toEqual([2, []])
  }))

test('[WF6] lost responses neither reach the function nor repeat a transaction', () =>
  withCluster(async cluster => {
    const caught = vi.fn()
    cluster.deploy(
      flow(async ctx => {
        for (const entry of 'abcdef') await book(ctx, entry).catch(caught)
      }),
    )
    cluster.restart({ worker: false })
    let responses = 0
    cluster.connect({}, () => ++responses % 5 === 0)
    await cluster.run()
    expect([await cluster.ledger(), caught.mock.calls]).toEqual([[...'abcdef'], []])
    expect(responses).toBeGreaterThan(10)
  }))

test('[WF7] 600 parallel steps run once each, 256 at a time, and their history has pages', () =>
  withCluster(async cluster => {
    const gate = Promise.withResolvers<void>()
    const call = vi.fn((n: number) => gate.promise.then(() => n))
    cluster.deploy(flow(ctx => Promise.all(range(600).map(n => ctx.step('part', () => call(n))))))
    await cluster.start()
    await cluster.sleep(250)
    expect(call).toHaveBeenCalledTimes(256)
    gate.resolve()
    expect(await cluster.run()).toEqual(range(600))
    expect(call).toHaveBeenCalledTimes(600)
    const first = await cluster.app.sagas.history(flows, 'a', { limit: 500 })
    const last = await cluster.app.sagas.history(flows, 'a', { after: first.next })
    expect(new Set([...first.steps, ...last.steps].map(({ result }) => result))).toEqual(new Set(range(600)))
    expect(last.next).toBeUndefined()
  }))

test('[WF7] a sleeping run has no worker, and its dates survive a crash', () =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(async ctx => {
        const at = ctx.now() + 900
        const order: string[] = []
        await Promise.all([
          ctx.sleep({ at }).then(() => order.push('date')),
          ctx.receive('never', { timeoutMs: 700 }).then(value => order.push(`timeout ${value}`)),
          ctx.sleep(500).then(() => order.push('delay')),
        ])
        return order
      }),
    )
    await cluster.start()
    expect((await cluster.settles('waiting')).workflow?.historyLength).toBe(0)
    cluster.restart()
    expect(await cluster.run()).toEqual(['delay', 'timeout undefined', 'date'])
  }))

test('[WF8] signals arrive in order per name, once per ID, and unreceived ones are reported', () =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(async ctx => {
        await ctx.receive('go')
        return [await ctx.receive('item'), await ctx.receive('item'), await ctx.receive(['stop', 'item'])]
      }),
    )
    expect(await cluster.signal('item', 1, { id: 'one' })).toBe('buffered')
    await cluster.start()
    expect(await cluster.signal('item', 1, { id: 'one' })).toBe('duplicate')
    for (const value of [null, 3]) expect(await cluster.signal('item', value)).toBe('accepted')
    await cluster.signal('stop', 'unused')
    await cluster.signal('go')
    expect(await cluster.run()).toEqual([1, null, { name: 'item', value: 3 }])
    expect((await cluster.settles('completed')).unusedSignals).toEqual({ stop: 'unused' })
    expect(cluster.logs.join()).toContain('without receiving')
    expect(await cluster.signal('item', 4)).toBe('late')
  }))

test('[WF8] a signal that commits just before the suspension wakes the run', () =>
  withCluster(async cluster => {
    const Self: Workflow = flow(async ctx => {
      await ctx.transaction('send', tx => tx.signal(Self, ctx.key, 'go', 7))
      return ctx.receive('go')
    })
    cluster.deploy(Self)
    await cluster.start()
    expect(await cluster.run()).toBe(7)
    expect(await cluster.run('deferred-start')).toBe(7)
  }))

test('[WF8] a full inbox rejects the sender, but not the awaited signal', () =>
  withCluster(async cluster => {
    const large = 'x'.repeat(30_000)
    cluster.deploy(flow(ctx => ctx.receive('go')))
    await cluster.start()
    await cluster.settles('waiting')
    for (const _ of range(4)) await cluster.signal('noise', large)
    await expect(cluster.signal('noise', large)).rejects.toThrow('unreceived signals')
    await cluster.signal('go', large)
    expect(await cluster.run()).toBe(large)
  }))

test('[WF10] a stream has the values of all attempts in order, and resumes after a crash', () =>
  withCluster(async cluster => {
    const Chat = flow(ctx =>
      ctx.step('model', async ({ emit, attempt }) => {
        for (const token of 'ab') void emit(token)
        if (attempt === 1) await hang()
      }),
    )
    cluster.deploy(Chat)
    const live = cluster.follower.stream(Chat, 'a')[Symbol.asyncIterator]()
    const first = live.next()
    await cluster.start()
    expect((await first).value).toEqual({ index: 0, step: 'model#1', attempt: 1, value: 'a' })
    await live.next()
    cluster.restart()
    const rest = await collect(cluster.connect({ worker: false }).stream(Chat, 'a', { after: 0 }))
    expect(rest.map(({ index, attempt, value }) => [index, attempt, value])).toEqual([
      [1, 1, 'b'],
      [2, 2, 'a'],
      [3, 2, 'b'],
    ])
  }))

test('[WF10] a burst that exceeds one commit precedes the outcome of its step', () =>
  withCluster(async cluster => {
    const Chat = flow(ctx =>
      ctx.step('model', async ({ emit }) => {
        for (const n of range(600)) await emit([n, 'x'.repeat(500)])
      }),
    )
    cluster.deploy(Chat)
    await cluster.run()
    const emitted = await collect(cluster.app.stream<[number]>(Chat, 'a'))
    expect(emitted.map(({ value }) => value[0])).toEqual(range(600))
  }))

test('[OT5] operations and children stay in the trace of their run, and a replay adds no spans', async () => {
  const sdk = registerSdk()
  const Parent = workflow({
    type: 'parents',
    async run(ctx) {
      await ctx.step('plan', () => 1)
      await ctx.receive('go')
      await ctx.child('order', Order)
    },
  })
  await withCluster(
    async cluster => {
      cluster.deploy(Parent, Order)
      await cluster.start()
      await cluster.settles('waiting')
      cluster.restart()
      await cluster.signal('go')
      const { traceId } = await cluster.settles('completed')
      const traces = ['parents.plan', 'flows.book', 'flows.charge'].map(name =>
        sdk.named(name).map(span => span.spanContext().traceId),
      )
      expect(traces).toEqual([[traceId], [traceId, traceId], [traceId]])
    },
    { spanAttributes: {} },
  )
  expect(sdk.paths().join('\n')).toContain('flows.charge > bank')
})

test('[WF8] arguments, results and signals have inferred types, and signals are validated', () =>
  withCluster(async cluster => {
    const Double = workflow({ type: 'doubles', run: async (_, { n }: { n: number }) => 2 * n })
    const Typed = workflow({
      type: 'typed',
      signals: { approval: z.boolean(), note: z.string().transform(text => text.length) },
      async run(ctx, { n }: { n: number }) {
        const text = await ctx.step('text', async () => String(n), {
          undo: result => expectTypeOf(result).toEqualTypeOf<string>(),
        })
        const entries = await ctx.transaction('read', tx => tx.get(Ledger, 'a').read())
        const doubled = await ctx.child('double', Double, { n })
        const approval = await ctx.receive('approval', { timeoutMs: 0 })
        return { text, entries, doubled, approval, note: await ctx.receive('note') }
      },
    })
    cluster.deploy(Typed, Double)
    const { app } = cluster
    // @ts-expect-error: the value has the wrong type.
    await expect(app.transaction(tx => tx.signal(Typed, 'a', 'approval', 1))).rejects.toThrow('approval')
    // @ts-expect-error: the signal is not declared.
    await expect(app.transaction(tx => tx.signal(Typed, 'a', 'other', true))).rejects.toThrow('no signal')
    await app.transaction(tx => tx.signal(Typed, 'a', 'note', 'abc'))
    const result = await app.run(Typed, 'a', { n: 2 })
    expectTypeOf(result).toEqualTypeOf<{
      text: string
      entries: string[]
      doubled: number
      approval: boolean | undefined
      note: number
    }>()
    expect(result).toEqual({ text: '2', entries: [], doubled: 4, note: 3 })
    // @ts-expect-error: the argument has the wrong type.
    await expect(app.run(Typed, 'a', { n: '2' })).rejects.toThrow('other arguments')
  }))

test('[WF6] a helper that fails before it is awaited is no unhandled rejection', () =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(async ctx => {
        const helper = ctx.step('charge', () => 1).then(decline)
        await ctx.sleep(1_000)
        return helper.catch(error => error.message)
      }),
    )
    expect(await cluster.run()).toBe('declined')
  }))

test('[WF7] sleeps that have lost a race block neither steps nor shorter sleeps', () =>
  withCluster(async cluster => {
    overrideLimits(workflowLimits, { openOperations: 4 })
    cluster.deploy(
      flow(async ctx => {
        const startMs = ctx.now()
        for (let round = 0; round < 6; round++)
          await Promise.race([ctx.step('work', () => 1), ctx.sleep(60_000)])
        await ctx.sleep(100)
        return ctx.now() - startMs
      }),
    )
    expect(await cluster.run()).toBeLessThan(60_000)
  }))

test.each([
  [3, false],
  [20, true],
])('[WF16] a history of %i entries reads in order; it has rows: %s', (count, hasRows) =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(async ctx => {
        for (const at of range(count)) await ctx.step('work', () => at)
      }),
    )
    await cluster.run()
    for (const after of [-1, count - 2]) {
      const { steps } = await cluster.app.sagas.history(flows, 'a', { after })
      expect(steps.map(({ result }) => result)).toEqual(range(count).slice(after + 1))
    }
    expect(cluster.app.wiring.groups.all[0].changeStream.snapshot('a/flows#').length > 0).toBe(hasRows)
  }),
)
