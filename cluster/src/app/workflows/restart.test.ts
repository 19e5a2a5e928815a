import { expect, test, vi } from 'vitest'
import { Impossible, type WorkflowContext, workflow } from '../index.ts'
import { Ledger } from '../sagas/sagas.fixture.ts'
import {
  aborted,
  type Cluster,
  decline,
  flow,
  flows,
  loseResponse,
  withCluster,
} from './workflows.fixture.ts'

const note = (ctx: WorkflowContext, entry: string) =>
  ctx.transaction('note', tx => tx.get(Ledger, 'a').append(entry))
const declinesOnce = () => vi.fn<() => Promise<void>>().mockImplementationOnce(decline)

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

test('[WF15] an ID that an error handler has used is not reused for another operation', () =>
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

test('[WF15] a conflict outlasts a further failure, and skip confirms the operation', () =>
  withCluster(async cluster => {
    const charge = declinesOnce().mockImplementationOnce(decline)
    cluster.deploy(flow(ctx => ctx.step('charge', charge).finally(() => note(ctx, 'cleanup'))))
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

test('[WF15] a conflict outlasts cancel and a further restart', () =>
  withCluster(async cluster => {
    const charge = declinesOnce()
    cluster.deploy(flow(ctx => ctx.step('charge', charge).finally(() => note(ctx, 'cleanup'))))
    await failAndRestart(cluster)
    await cluster.settles('parked')
    await cluster.app.sagas.cancel(flows, 'a')
    await failAndRestart(cluster)
    expect((await cluster.settles('parked')).waitingFor).toContain('note#1')
  }))

test('[WF15] a branch whose wait ends earlier now does not take the ID of another branch', () =>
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
