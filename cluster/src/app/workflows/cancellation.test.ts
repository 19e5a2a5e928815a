import { expect, test } from 'vitest'
import { type WorkflowContext, workflow } from '../index.ts'
import { aborted, book, decline, flows, withCluster } from './workflows.fixture.ts'

const unwinding = (run: (ctx: WorkflowContext) => Promise<unknown>, type: string = flows.type) =>
  workflow({ type, unwindOnCancel: true, run })

test.each(['cancelled', 'deadline'])(
  '[WF20] %s: calls and children end, all branches clean up, and then compensation runs',
  cause =>
    withCluster(
      async cluster => {
        const events: string[] = []
        const clean = (ctx: WorkflowContext, id: string) => ctx.step('clean', () => events.push(id), { id })
        const Child = unwinding(ctx => ctx.receive('never').finally(() => clean(ctx, 'child')), 'children')
        const Flow = unwinding(async ctx => {
          await ctx.step('create', () => undefined, { undo: () => events.push('undo') })
          await Promise.all([
            ctx.step('work', step =>
              aborted(step).catch(() => cluster.sleep(1_000).then(() => events.push('call'))),
            ),
            ctx.child('child', Child).finally(() => clean(ctx, 'first')),
            ctx.sleep(60_000).finally(() => ctx.sleep(100).then(() => clean(ctx, 'second'))),
          ])
          await clean(ctx, 'not reached')
        })
        cluster.deploy(Flow, Child)
        await cluster.app.transaction(tx => tx.run(Flow, 'a', {}, { withinMs: 1_500 }))
        await cluster.sleep(1_000)
        if (cause === 'cancelled') await cluster.app.sagas.cancel(flows, 'a')
        expect((await cluster.settles('compensated')).failure?.cause).toBe(cause)
        expect(events).toEqual(['child', 'call', 'first', 'second', 'undo'])
      },
      { verifiesReplay: true },
    ),
)

test.each([false, true])('[WF20] the cleanup survives a crash and a repeated cancel (force: %s)', force =>
  withCluster(async cluster => {
    cluster.deploy(
      unwinding(async ctx => {
        const name = await ctx.sleep(60_000).catch(error => error.name)
        await ctx.receive('go')
        await book(ctx, name)
      }),
    )
    await cluster.start()
    await cluster.settles('waiting')
    await cluster.app.sagas.cancel(flows, 'a', 'no longer needed')
    await cluster.until(async () => (await cluster.status())?.waitingFor?.includes('go#1'))
    cluster.restart()
    await cluster.app.sagas.cancel(flows, 'a', 'no longer needed', { force })
    await cluster.signal('go')
    expect(await cluster.run()).toMatchObject({ name: 'Undone', message: 'no longer needed' })
    expect(await cluster.ledger()).toEqual(force ? [] : ['Cancelled', '-Cancelled'])
  }),
)

test('[WF20] a cleanup in another branch can await a signal, and its failure is reported', () =>
  withCluster(async cluster => {
    cluster.deploy(
      unwinding(ctx => {
        const loop = async () => {
          for (;;) await ctx.receive('move').catch(() => undefined)
        }
        const clean = () => ctx.receive('drained').then(() => ctx.step('delete', decline))
        return Promise.all([loop(), ctx.sleep(60_000), ctx.sleep(60_000).finally(clean)])
      }),
    )
    await cluster.start()
    await cluster.settles('waiting')
    await cluster.app.sagas.cancel(flows, 'a')
    await cluster.sleep(1_000)
    expect(await cluster.signal('drained')).toBe('accepted')
    expect((await cluster.settles('compensated')).failure?.message).toMatch(/cancelled.*delete#1.*declined/)
  }))

test('[WF20] a cancelled run that stays parked names the remedy', () =>
  withCluster(async cluster => {
    cluster.deploy(unwinding(() => Promise.reject(new TypeError('a bug'))))
    await cluster.run()
    await cluster.app.sagas.cancel(flows, 'a')
    expect((await cluster.settles('parked')).waitingFor).toMatch(/a bug.*force/)
  }))
