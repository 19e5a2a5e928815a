import { expect, onTestFinished, test, vi } from 'vitest'
import { Impossible, saga, type WorkflowContext, workflow } from '../../index.ts'
import { Ledger } from '../worker/sagas.fixture.ts'
import { EarlierRuns } from './earlier-runs.ts'
import { newWorkflow } from './model/state.ts'
import { Replay, type Run } from './replay.ts'
import {
  aborted,
  type Cluster,
  collect,
  decline,
  flow,
  flows,
  loseResponse,
  range,
  withCluster,
} from './workflows.fixture.ts'

const note = (ctx: WorkflowContext, entry: string) =>
  ctx.transaction('note', tx => tx.get(Ledger, 'a').append(entry))
const declinesOnce = () => vi.fn<() => Promise<void>>().mockImplementationOnce(decline)

const chargeAndNote = (ctx: WorkflowContext, charge: () => Promise<void>) =>
  ctx.step('charge', charge).then(
    () => note(ctx, 'cleanup'),
    error => note(ctx, 'cleanup').then(() => Promise.reject(error)),
  )

async function failAndRestart(cluster: Cluster) {
  await cluster.start()
  await cluster.settles('compensated')
  await cluster.app.sagas.restart(flows, 'a')
}

test('[WF15] a handled failure stays, so later transactions keep their IDs', () =>
  withCluster(async cluster => {
    const [charge, finish] = [declinesOnce(), declinesOnce()]
    cluster.deploy(
      flow(async ctx => {
        for (const name of 'AB')
          await ctx.step('charge', charge).then(
            () => note(ctx, name),
            () => undefined,
          )
        await ctx.step('finish', finish)
      }),
    )
    await failAndRestart(cluster)
    await cluster.settles('completed')
    expect(await cluster.ledger()).toEqual(['B'])
  }))

test('[WF17] an ID that an error handler has used is not reused for another operation', () =>
  withCluster(async cluster => {
    const charge = declinesOnce()
    cluster.deploy(
      flow(async ctx => {
        await ctx.step('charge', charge).catch(error => note(ctx, 'failed').then(() => Promise.reject(error)))
        await note(ctx, 'paid')
      }),
    )
    await failAndRestart(cluster)
    expect((await cluster.settles('parked')).waitingFor).toMatch(
      /note#1 took effect before the restart.*charge#1/,
    )
  }))

test('[WF14] a failed child restarts with its parent, and repeats no transaction', () =>
  withCluster(async cluster => {
    const finish = declinesOnce()
    const Child = workflow({
      type: 'children',
      run: ctx => note(ctx, 'once').then(() => ctx.step('finish', finish)),
    })
    cluster.deploy(
      flow(ctx => ctx.child('child', Child)),
      Child,
    )
    await failAndRestart(cluster)
    await cluster.settles('completed')
    expect(await cluster.ledger()).toEqual(['once'])
  }))

test('[WF14] the timeout that failed a run starts again', () =>
  withCluster(async cluster => {
    const call = vi.fn(async _ => 'done').mockImplementationOnce(aborted)
    cluster.deploy(
      flow(async ctx => {
        if (!(await Promise.race([ctx.step('call', call), ctx.sleep(500)]))) throw new Impossible('too slow')
      }),
    )
    await failAndRestart(cluster)
    await cluster.settles('completed')
    expect(call).toHaveBeenCalledTimes(2)
  }))

test('[SG45] a restarted run has its deadline again', () =>
  withCluster(async cluster => {
    const Flow = flow(ctx => ctx.receive('never'))
    cluster.deploy(Flow)
    await cluster.app.transaction(tx => tx.run(Flow, 'a', {}, { withinMs: 500 }))
    await failAndRestart(cluster)
    expect(await cluster.settles('compensated')).toMatchObject({
      restarts: 1,
      failure: { cause: 'deadline' },
    })
  }))

test('[WF17] a conflict outlasts a further failure, and skip confirms the operation', () =>
  withCluster(async cluster => {
    const charge = declinesOnce().mockImplementationOnce(decline)
    cluster.deploy(flow(ctx => chargeAndNote(ctx, charge)))
    await failAndRestart(cluster)
    await failAndRestart(cluster)
    await cluster.settles('parked')
    await cluster.app.sagas.skip(flows, 'a')
    await cluster.settles('completed')
    expect(await cluster.ledger()).toEqual(['cleanup'])
  }))

test('[WF15] a failed child keeps its ID after a handled failure', () =>
  withCluster(async cluster => {
    const [reserve, finish] = [declinesOnce(), declinesOnce()]
    const Pay = workflow({
      type: 'payments',
      run: (ctx, { to }: { to: string }) => note(ctx, to).then(() => ctx.step('finish', finish)),
    })
    cluster.deploy(
      flow(async ctx => {
        for (const to of 'AB')
          await ctx.step('reserve', reserve, { undo() {} }).then(
            () => ctx.child('pay', Pay, { to }),
            () => undefined,
          )
      }),
      Pay,
    )
    await failAndRestart(cluster)
    await cluster.settles('completed')
    expect(await cluster.ledger()).toEqual(['B'])
  }))

test('[WF15] a reused failure is still in doubt, and the cause of Impossible runs again', () =>
  withCluster(async cluster => {
    const finish = declinesOnce()
    cluster.deploy(
      flow(async ctx => {
        const options = { maxAttempts: 1, undo() {}, undoOptions: { byKey: true } }
        await ctx
          .step('charge', loseResponse, options)
          .catch(error => error.isInDoubt || note(ctx, 'declined'))
        await note(ctx, 'pay')
        await ctx.step('finish', finish).catch(async cause => {
          await ctx.step('alert', () => undefined)
          throw new Impossible('not finished', { cause })
        })
      }),
    )
    await failAndRestart(cluster)
    await cluster.settles('completed')
    expect(await cluster.ledger()).toEqual(['pay'])
  }))

test('[WF17] a conflict outlasts cancel and a further restart', () =>
  withCluster(async cluster => {
    const charge = declinesOnce()
    cluster.deploy(flow(ctx => chargeAndNote(ctx, charge)))
    await failAndRestart(cluster)
    await cluster.settles('parked')
    await cluster.app.sagas.cancel(flows, 'a')
    await failAndRestart(cluster)
    expect((await cluster.settles('parked')).waitingFor).toContain('note#1')
  }))

test('[WF17] a branch whose wait ends earlier now does not take the ID of another branch', () =>
  withCluster(async cluster => {
    const finish = declinesOnce()
    cluster.deploy(
      flow(ctx =>
        Promise.all([
          ctx.receive('go').then(() => note(ctx, 'A')),
          ctx
            .step('reserve', () => cluster.sleep(2_000), { undo() {} })
            .then(() => note(ctx, 'B'))
            .then(() => ctx.step('finish', finish)),
        ]),
      ),
    )
    await failAndRestart(cluster)
    await cluster.signal('go')
    await cluster.run()
    expect(await cluster.ledger()).toEqual(['B'])
    expect((await cluster.settles('parked')).waitingFor).toMatch(/note#1.*go#1/)
  }))

test('[WF17] effects and signals that followed another result park the run, once per name', () =>
  withCluster(async cluster => {
    const finish = declinesOnce()
    let reservations = 0
    cluster.deploy(
      flow(async ctx => {
        for (const _ of 'AB')
          await note(ctx, await ctx.step('reserve', () => `r${++reservations}`, { undo() {} }))
        await ctx.receive('approval')
        await ctx.step('finish', finish)
      }),
    )
    await cluster.signal('approval')
    await failAndRestart(cluster)
    for (const id of ['note#1', 'approval#1']) {
      expect((await cluster.settles('parked')).waitingFor).toMatch(
        new RegExp(`${id}.*another result of reserve`),
      )
      await cluster.app.sagas.skip(flows, 'a')
    }
    await cluster.settles('completed')
    expect(await cluster.ledger()).toEqual(['r1', 'r2'])
  }))

/** A service that fails until the restart. Item `n` takes longer than item `n - 1`. */
function outage(cluster: Cluster, fails = (_: number) => true) {
  const service = {
    isDown: true,
    push: (ctx: WorkflowContext, n: number, name = 'push') =>
      ctx.step(
        name,
        () => cluster.sleep(50 + 20 * n).then(() => (service.isDown && fails(n) ? loseResponse() : n)),
        { maxAttempts: 1 },
      ),
    async repair() {
      await cluster.start()
      await cluster.settles('compensated')
      service.isDown = false
      await cluster.app.sagas.restart(flows, 'a')
    },
  }
  return service
}

type Pattern = (
  ctx: WorkflowContext,
  push: (n: number) => Promise<number>,
  report: (id?: number) => Promise<unknown>,
) => Promise<unknown>

test.each<[string, number, Pattern]>([
  [
    'finally',
    1,
    (_, push, report) =>
      push(0)
        .then(() => push(1))
        .finally(report),
  ],
  [
    'finally around a fan-out',
    1,
    async (_, push, report) => {
      try {
        await Promise.all(range(5).map(push))
      } finally {
        await report()
      }
    },
  ],
  [
    'a handler that rethrows',
    2,
    async (_, push, report) => {
      try {
        await Promise.all(range(5).map(push))
      } catch (error) {
        await report()
        await report()
        throw error
      }
    },
  ],
  [
    'finally in each branch',
    5,
    (_, push, report) =>
      Promise.all(
        range(5).map(async n => {
          try {
            return await push(n)
          } finally {
            await report(n)
          }
        }),
      ),
  ],
  [
    'allSettled',
    1,
    async (_, push, report) => {
      const failed = (await Promise.allSettled(range(5).map(push))).find(one => one.status === 'rejected')
      if (failed) await report()
      if (failed) throw new Impossible('some have failed', { cause: failed.reason })
    },
  ],
  ['Promise.any', 1, (_, push, report) => Promise.any(range(5).map(push)).finally(() => report(0))],
])('[WF15, WF17] one restart completes %s', (_, reports, pattern) =>
  withCluster(async cluster => {
    const { push, repair } = outage(cluster)
    const report = vi.fn(() => cluster.sleep(300))
    cluster.deploy(
      flow(ctx =>
        pattern(
          ctx,
          n => push(ctx, n),
          (id = 0) => ctx.step('report', report, { id }),
        ),
      ),
    )
    await repair()
    await cluster.settles('completed')
    expect(report).toHaveBeenCalledTimes(reports)
  }),
)

test('[WF17] a step in finally without an ID parks the restart, until skip confirms it', () =>
  withCluster(async cluster => {
    const { push, repair } = outage(cluster)
    const report = vi.fn()
    cluster.deploy(flow(ctx => push(ctx, 0).finally(() => ctx.step('report', report))))
    await repair()
    expect((await cluster.settles('parked')).waitingFor).toMatch(/report#1 took effect.*push#1.*skip.*an id/)
    await cluster.app.sagas.skip(flows, 'a')
    await cluster.settles('completed')
    expect(report).toHaveBeenCalledOnce()
  }))

test('[WF15] a failure stays if its fallback is followed by the operations of another handler', () =>
  withCluster(async cluster => {
    const { push, repair } = outage(cluster)
    const notify = (ctx: WorkflowContext, id: number, ms: number) =>
      ctx.step('notify', () => cluster.sleep(ms), { id })
    cluster.deploy(
      flow(ctx =>
        Promise.all([
          push(ctx, 0).catch(async () => {
            const result = await ctx.step('fallback', () => 'fallback')
            await notify(ctx, 0, 2_000)
            return result
          }),
          push(ctx, 9).finally(() => notify(ctx, 9, 10)),
        ]),
      ),
    )
    await repair()
    expect(await cluster.run()).toEqual(['fallback', 9])
  }))

test.each([
  [false, 'parked'],
  [true, 'completed'],
] as const)('[WF17] parallel items are billed at most once (with IDs: %s)', (hasIds, state) =>
  withCluster(async cluster => {
    const { push, repair } = outage(cluster, n => n === 0)
    const bill = (ctx: WorkflowContext, n: number) =>
      ctx.transaction('bill', tx => tx.get(Ledger, 'a').append(`${n}`), { id: hasIds ? n : undefined })
    cluster.deploy(flow(ctx => Promise.all([0, 9].map(n => push(ctx, n).finally(() => bill(ctx, n))))))
    await repair()
    await cluster.settles(state)
    expect(await cluster.ledger()).toEqual(['0', '9'])
  }),
)

test('[WF17] a deployment that adds an ID does not repeat the operation', () =>
  withCluster(async cluster => {
    const [mail, finish] = [vi.fn(), declinesOnce()]
    const version = (id?: string) =>
      flow(ctx => ctx.step('mail', mail, { id }).then(() => ctx.step('finish', finish)))
    cluster.deploy(version())
    await cluster.start()
    await cluster.settles('compensated')
    cluster.deploy(version('ann'))
    await failAndRestart(cluster)
    expect((await cluster.settles('parked')).waitingFor).toContain('mail[ann]#1 could repeat mail#1')
    expect(mail).toHaveBeenCalledOnce()
  }))

test('[WF15] a failure stays if a parallel branch has replaced it with a fallback', () =>
  withCluster(async cluster => {
    const { push, repair } = outage(cluster)
    cluster.deploy(
      flow(ctx =>
        Promise.all([push(ctx, 0).catch(() => ctx.step('fallback', () => 'fallback')), push(ctx, 9)]),
      ),
    )
    await repair()
    expect(await cluster.run()).toEqual(['fallback', 9])
  }))

test.each([
  ['rethrow', false, [0, 1, 2]],
  // Up to the failure of the run, this history cannot be told from that of handlers that would rethrow.
  ['are interrupted fallbacks', true, [0, 'handled', 'handled']],
])('[WF15] one restart completes parallel handlers with different names that %s', (_, recovers, result) =>
  withCluster(async cluster => {
    const { push, repair } = outage(cluster)
    const reserve = vi.fn()
    const branch = (ctx: WorkflowContext, n: number) =>
      push(ctx, n, `push ${n}`).catch(async error => {
        const handle = () => cluster.sleep(300 + 500 * n)
        await ctx.step(`handle ${n}`, handle, { id: n, cancellable: recovers })
        if (recovers && n > 0) return 'handled'
        throw error
      })
    cluster.deploy(
      flow(async ctx => {
        await ctx.step('reserve', reserve, { undo() {} })
        return Promise.all(range(3).map(n => branch(ctx, n)))
      }),
    )
    await repair()
    expect([await cluster.run(), reserve.mock.calls.length]).toEqual([result, 2])
  }),
)

test('[WF17] the sleep of an error handler does not become the timeout of a later step', () =>
  withCluster(
    async cluster => {
      const { push, repair } = outage(cluster)
      cluster.deploy(
        flow(async ctx => {
          await push(ctx, 0).catch(async error => {
            await ctx.sleep(10)
            await note(ctx, 'failed')
            throw error
          })
          const winner = await Promise.race([push(ctx, 1, 'second'), ctx.sleep(20_000)])
          await ctx.receive('go')
          return winner
        }),
      )
      await repair()
      await cluster.settles('waiting')
      cluster.restart()
      await cluster.signal('go')
      expect(await cluster.run()).toBe(1)
    },
    { verifiesReplay: true },
  ))

test('[WF14] from runs a step again with a new key', () =>
  withCluster(async cluster => {
    const stock = vi.fn(({ key }) => key).mockReturnValueOnce(false)
    cluster.deploy(
      flow(async ctx => {
        await note(ctx, 'A')
        await note(ctx, 'B')
        const result = (await ctx.step('stock', stock)) || (await decline())
        await ctx.receive('go')
        return result
      }),
    )
    await failAndRestart(cluster)
    await cluster.settles('compensated')
    for (const from of ['note', 'unknown'])
      await expect(cluster.app.sagas.restart(flows, 'a', { from })).rejects.toThrow(
        `operations named ${from}`,
      )
    await cluster.app.sagas.restart(flows, 'a', { from: 'stock' })
    await cluster.signal('go')
    expect([await cluster.run(), await cluster.ledger()]).toEqual(['flows/a/stock#1~1', ['A', 'B']])
  }))

test('[SG45] from also applies to the step of a saga', () =>
  withCluster(async cluster => {
    const stock = vi.fn((_: object, key: string) => key).mockReturnValueOnce('')
    cluster.deploy(
      saga({
        ...flows,
        steps: {
          stock: { call: stock },
          ship: { call: (input: { stock: string }) => input.stock || decline() },
        },
      }),
    )
    await cluster.start()
    await cluster.settles('compensated')
    await cluster.app.sagas.restart(flows, 'a', { from: 'stock' })
    expect(await cluster.run()).toMatchObject({ ship: 'flows/a/stock~1' })
  }))

test('[WF10] the attempts in a stream continue after a restart', () =>
  withCluster(async cluster => {
    const finish = declinesOnce()
    const Flow = flow(ctx => ctx.step('model', ({ emit }) => emit('text').then(finish)))
    cluster.deploy(Flow)
    await failAndRestart(cluster)
    expect((await collect(cluster.app.stream(Flow, 'a'))).map(({ attempt }) => attempt)).toEqual([1, 2])
  }))

test('[WF14] restarting a fan-out looks up each rank twice', () =>
  withCluster(async cluster => {
    const [rank, finish] = [vi.spyOn(EarlierRuns.prototype, 'rank'), declinesOnce()]
    onTestFinished(() => rank.mockRestore())
    cluster.deploy(
      flow(ctx =>
        Promise.all(range(50).map(n => ctx.step('load', () => n))).then(() => ctx.step('finish', finish)),
      ),
    )
    await failAndRestart(cluster)
    await cluster.settles('completed')
    expect(rank).toHaveBeenCalledTimes(2 * 51)
  }))

test('[WF17] the signals of parallel items to one child are not confused', () =>
  withCluster(async cluster => {
    const { push, repair } = outage(cluster, n => n === 9)
    const Child = workflow({
      type: 'children',
      run: ctx => Promise.all(range(2).map(() => ctx.receive('item'))),
    })
    const slowOnce = vi.fn(async _ => undefined).mockImplementationOnce(aborted)
    cluster.deploy(
      flow(ctx => {
        const child = ctx.child('child', Child)
        const items = [push(ctx, 9), ctx.step('other', slowOnce)]
        return Promise.all([
          child,
          ...items.map((item, at) => item.finally(() => ctx.signal(child, 'item', at))),
        ])
      }),
      Child,
    )
    await repair()
    expect(await cluster.run()).toMatchObject({ message: expect.stringContaining('signal item') })
  }))

test.each([
  ['one name', () => 'ship'],
  ['unique names', (item: string) => `ship ${item}`],
])('[WF17] the error handler of one item is not reused for the next (%s)', (_, nameFor) =>
  withCluster(async cluster => {
    const calls = { A: declinesOnce(), B: decline }
    cluster.deploy(
      flow(async ctx => {
        for (const [item, call] of Object.entries(calls))
          try {
            await ctx.step(nameFor(item), call)
          } catch (error) {
            await note(ctx, `refund ${item}`)
            if (item === 'A') throw error
          }
      }),
    )
    await failAndRestart(cluster)
    expect(await cluster.run()).toMatchObject({ name: 'SagaParked' })
  }),
)

test('[WF14] from outlasts an execution that fails before it reaches the step', () =>
  withCluster(async cluster => {
    const [reserve, stock] = [vi.fn(), vi.fn(() => true).mockReturnValueOnce(false)]
    cluster.deploy(
      flow(async ctx => {
        await ctx.step('reserve', reserve, { undo() {} })
        return (await ctx.step('stock', stock, { id: 'book' })) || decline()
      }),
    )
    await cluster.start()
    await cluster.settles('compensated')
    reserve.mockImplementationOnce(decline)
    await cluster.app.sagas.restart(flows, 'a', { from: 'stock' })
    await failAndRestart(cluster)
    expect(await cluster.run()).toBe(true)
  }))

test('[WF17] a child that restarts with other arguments does not confuse its items', () =>
  withCluster(async cluster => {
    const [list, finish] = [vi.fn(() => 'BA').mockReturnValueOnce('A'), declinesOnce()]
    const Child = workflow({
      type: 'children',
      async run(ctx, { items }: { items: string }) {
        for (const item of items) await note(ctx, item)
        await ctx.step('finish', finish)
      },
    })
    cluster.deploy(
      flow(async ctx =>
        ctx.child('child', Child, { items: await ctx.step('list', list, { undo() {} }) }, { id: 1 }),
      ),
      Child,
    )
    await failAndRestart(cluster)
    await cluster.sleep(2_000)
    expect(await cluster.ledger()).toEqual(['A'])
    expect(cluster.logs.join()).toMatch(/note#1.*other arguments/)
  }))

test.each([
  ['B', 'parked', ['B']],
  ['BC', 'parked', ['B', 'C']],
  ['BC', 'completed', ['B', 'C', 'A']],
] as const)(
  '[WF17] an item that falls due before the restart does not displace %s (%s)',
  (items, state, ledger) =>
    withCluster(async cluster => {
      const finish = declinesOnce()
      let firstMs: number | undefined
      cluster.deploy(
        flow(async ctx => {
          firstMs ??= ctx.now()
          for (const item of ctx.now() > firstMs ? `A${items}` : items)
            await ctx.transaction('bill', tx => tx.get(Ledger, 'a').append(item), {
              id: state === 'completed' ? item : undefined,
            })
          await ctx.step('finish', finish)
        }),
      )
      await failAndRestart(cluster)
      await cluster.settles(state)
      expect(await cluster.ledger()).toEqual(ledger)
    }),
)

test('[WF17] one skip confirms that the time selects no items', () =>
  withCluster(async cluster => {
    const [mail, finish] = [vi.fn(), declinesOnce()]
    cluster.deploy(
      flow(async ctx => {
        const startMs = ctx.now()
        for (const item of 'AB') await note(ctx, item).then(() => ctx.step('mail', mail))
        await ctx.step('finish', finish)
        return ctx.now() - startMs
      }),
    )
    await failAndRestart(cluster)
    expect((await cluster.settles('parked')).waitingFor).toContain('ctx.now() has changed')
    await cluster.app.sagas.skip(flows, 'a')
    await cluster.settles('completed')
    expect([await cluster.ledger(), mail.mock.calls.length]).toEqual([['A', 'B'], 2])
  }))

test.each([
  [6, undefined],
  [0, 'park'],
])(
  '[WF17, WF22] the clock parks no restarted run that has reused its results unchecked (checked from: %s)',
  async (checkedFrom, decision) => {
    const Flow = flow(async ctx => {
      const startMs = ctx.now()
      for (const item of 'AB') await note(ctx, item)
      await ctx.step('finish', () => startMs)
      await note(ctx, 'C')
    })
    const state = { ...newWorkflow(), beganMs: 1, start: 3, length: 5, failedStep: 'finish#1', checkedFrom }
    const run = { id: '', args: {}, steps: Flow.specs, restarts: 1, workflow: state }
    const replay = await Replay.start(Flow, 'a', run as Run, 1)
    const noted = (at: number) =>
      ({ name: `note#${at + 1}`, kind: 'change', state: 'done', closedMs: 0 }) as const
    const finish = { name: 'finish#1', kind: 'call', closedMs: 1 } as const
    const thrown = { name: 'Impossible', message: 'declined' }
    for (const at of range(2)) await replay.deliver({ ...noted(at), requestedAt: at })
    await replay.deliver({ ...finish, state: 'rejected', thrown, requestedAt: 2 })
    for (const at of range(2)) await replay.deliver({ ...noted(at), execution: 1, isReused: true })
    expect(replay.decisions.size).toBe(0)

    await replay.deliver({ ...finish, state: 'done', execution: 1 })
    expect([replay.problem, replay.summary]).toEqual([undefined, 'requests transaction note#3'])
    expect(replay.decisions.get('note#3')?.type).toBe(decision)
  },
)

test('[WF17] partial results of allSettled are not taken for the complete ones', () =>
  withCluster(async cluster => {
    const { push, repair } = outage(cluster, n => n === 1)
    cluster.deploy(
      flow(async ctx => {
        const results = await Promise.allSettled(range(2).map(n => push(ctx, n)))
        await note(ctx, results.map(({ status }) => status).join())
        for (const result of results) if (result.status === 'rejected') throw result.reason
      }),
    )
    await repair()
    expect((await cluster.settles('parked')).waitingFor).toContain("from: 'note#1'")
    await cluster.app.sagas.cancel(flows, 'a')
    await cluster.settles('compensated')
    await cluster.app.sagas.restart(flows, 'a', { from: 'note#1' })
    await cluster.settles('completed')
    expect(await cluster.ledger()).toEqual(['fulfilled,rejected', 'fulfilled,fulfilled'])
  }))
