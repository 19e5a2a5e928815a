import { expect, test, vi } from 'vitest'
import type { WorkflowContext } from '../../index.ts'
import { decline, flow, flows, withCluster } from './workflows.fixture.ts'

type Program = (ctx: WorkflowContext, mail: () => Promise<unknown>) => Promise<unknown>

const after = (_unawaited: unknown, next: Promise<unknown>): Promise<unknown> => next

test.each<[string, Program]>([
  ['directly', async (_, mail) => void mail()],
  ['in forEach', async (_, mail) => [1].forEach(async () => await mail())],
  ['in Promise.all', async (_, mail) => void Promise.all([mail()])],
  ['in an awaited helper', (_, mail) => Promise.all([(async () => void mail())()])],
  ['before continueAs', (ctx, mail) => after(mail(), ctx.continueAs({}))],
])('[WF28] a step that is requested %s without await parks the run, until the code awaits it', (_, program) =>
  withCluster(async cluster => {
    const send = vi.fn()
    cluster.deploy(flow(ctx => program(ctx, () => ctx.step('mail', send))))
    await cluster.start()
    expect((await cluster.settles('parked')).waitingFor).toContain('without awaiting mail#1')
    cluster.deploy(flow(ctx => ctx.step('mail', send)))
    await cluster.settles('completed')
    expect(send).toHaveBeenCalledOnce()
  }),
)

test.each([
  ['skip', 'completed'],
  ['cancel', 'compensated'],
] as const)('[WF28] a failed step that nothing awaits parks the run until %s', (command, state) =>
  withCluster(async cluster => {
    cluster.deploy(flow(ctx => after(ctx.step('charge', decline), ctx.sleep(500))))
    await cluster.start()
    expect((await cluster.settles('parked')).waitingFor).toMatch(/without handling the error.*declined/)
    await cluster.app.sagas[command](flows, 'a')
    await cluster.settles(state)
  }),
)

/** Runs one task at a time, and starts the next before the caller sees the outcome. */
function limiter(): (task: () => Promise<unknown>) => Promise<unknown> {
  let last: Promise<unknown> = Promise.resolve()
  return task =>
    new Promise(resolve => {
      const before = last
      last = (async () => {
        await before
        const result = task()
        resolve(result)
        await result.catch(() => undefined)
      })()
    })
}

test.each<[string, Program]>([
  ['catches the error', ctx => after(ctx.step('charge', decline).catch(String), ctx.sleep(500))],
  ['races a step with a constant', (_, mail) => Promise.race([mail(), 1])],
  ['races a step with a function that returns', (ctx, mail) => ctx.race([() => mail(), async () => 1])],
  [
    'leaves a background loop',
    (ctx, mail) => {
      void (async () => {
        for (;;) await ctx.sleep(100).then(mail)
      })()
      return ctx.sleep(450)
    },
  ],
  [
    'takes the first result of a limiter',
    (_, mail) => {
      const limit = limiter()
      return Promise.any([limit(mail), limit(mail), limit(mail)])
    },
  ],
  [
    'catches the first error of a limiter',
    (ctx, mail) => {
      const limit = limiter()
      return Promise.all([limit(() => ctx.step('charge', decline)), limit(mail)]).catch(() => 0)
    },
  ],
])('[WF28] a function completes if it %s', (_, program) =>
  withCluster(async cluster => {
    cluster.deploy(flow(async ctx => void (await program(ctx, () => ctx.step('mail', () => 1)))))
    expect(await cluster.run()).toBeUndefined()
  }),
)
