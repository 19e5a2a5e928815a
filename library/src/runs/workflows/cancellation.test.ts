import { applicableCommands } from '@synod/cluster/node/admin/saga-messages.ts'
import { expect, test, vi } from 'vitest'
import { Impossible, type SagaStatus, type WorkflowContext, workflow } from '../../index.ts'
import { Ledger } from '../worker/sagas.fixture.ts'
import { workflowLimits } from './model/state.ts'
import {
  aborted,
  book,
  decline,
  flow,
  flows,
  loseResponse,
  overrideLimits,
  range,
  withCluster,
} from './workflows.fixture.ts'

const unwinding = (run: (ctx: WorkflowContext) => Promise<unknown>, type: string = flows.type) =>
  workflow({ type, run })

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

const bug = (): Promise<never> => Promise.reject(new TypeError('a bug'))

test.each(['cancelled', 'deadline'])('[WF20] %s: a run whose function has thrown ends without force', cause =>
  withCluster(async cluster => {
    const Flow = unwinding(ctx =>
      book(ctx, 'held')
        .then(bug)
        .finally(() => book(ctx, 'cleaned')),
    )
    cluster.deploy(Flow)
    await cluster.app.transaction(tx => tx.run(Flow, 'a', {}, { withinMs: 5_000 }))
    await cluster.settles('parked')
    if (cause === 'cancelled') await cluster.app.sagas.cancel(flows, 'a')
    expect((await cluster.settles('compensated')).failure?.cause).toBe(cause)
    expect(await cluster.ledger()).toEqual(['held', 'cleaned', '-cleaned', '-held'])
  }),
)

test('[WF20] a cancellation that follows the fix of a bug runs the cleanup of the corrected code', () =>
  withCluster(async cluster => {
    const version = (check: () => unknown) =>
      unwinding(ctx =>
        book(ctx, 'held')
          .then(check)
          .then(() => ctx.receive('never').finally(() => book(ctx, 'cleaned'))),
      )
    cluster.deploy(version(bug))
    await cluster.start()
    await cluster.settles('parked')
    cluster.deploy(version(() => undefined))
    await cluster.app.sagas.cancel(flows, 'a')
    await cluster.settles('compensated')
    expect(await cluster.ledger()).toEqual(['held', 'cleaned', '-cleaned', '-held'])
  }))

test.each(['a deployment', 'force'])(
  '[WF20, SG15] a run whose cleanup a bug prevents names the remedy, and ends after %s',
  remedy =>
    withCluster(async cluster => {
      const Original = unwinding(ctx => ctx.sleep(1_000).finally(() => book(ctx, 'cleaned')))
      cluster.deploy(Original)
      await cluster.start()
      await cluster.settles('waiting')
      cluster.deploy(unwinding(bug))
      await cluster.settles('parked')
      await cluster.app.sagas.cancel(flows, 'a')
      expect(await cluster.settles('parked')).toMatchObject({
        isCleaningUp: true,
        waitingFor: expect.stringMatching(/a bug.*force/),
      })
      if (remedy === 'force') await cluster.app.sagas.cancel(flows, 'a', 'broken', { force: true })
      else {
        cluster.deploy(Original)
        await cluster.app.sagas.retry(flows, 'a')
      }
      expect((await cluster.settles('compensated')).isCleaningUp).toBeUndefined()
      expect(await cluster.ledger()).toEqual(remedy === 'force' ? [] : ['cleaned', '-cleaned'])
    }),
)

test('[SG15] skip ends a run whose compensation keeps failing', () =>
  withCluster(async cluster => {
    const undoOptions = { backoff: { initialMs: 60_000 } }
    cluster.deploy(
      unwinding(ctx =>
        book(ctx, 'held')
          .then(() => ctx.step('charge', () => 1, { undo: bug, undoOptions }))
          .then(decline),
      ),
    )
    await cluster.start()
    await cluster.until(async () => (await cluster.status())?.waitingFor?.includes('a bug'))
    expect(applicableCommands(await cluster.settles('compensating'))).toEqual(['retry', 'skip'])
    await cluster.app.sagas.skip(flows, 'a', { steps: ['charge#1'] })
    await cluster.settles('compensated')
    expect(await cluster.ledger()).toEqual(['held', '-held'])
  }))

test('[SG15] a skip that follows a retry does not drop another compensation', () =>
  withCluster(async cluster => {
    const refund = vi.fn(async () => undefined).mockImplementationOnce(decline)
    const undoOptions = { backoff: { initialMs: 60_000 } }
    cluster.deploy(
      unwinding(async ctx => {
        await ctx.step('reserve', () => 1, { undo: bug, undoOptions })
        await ctx.step('charge', () => 1, { undo: refund, undoOptions: { maxAttempts: 1 } })
        await decline()
      }),
    )
    await cluster.start()
    await cluster.until(async () => (await cluster.status())?.waitingFor?.includes('declined'))
    await cluster.app.sagas.retry(flows, 'a')
    await cluster.until(async () => (await cluster.status())?.waitingFor?.includes('a bug'))
    await cluster.settles('compensating')
    for (const steps of [undefined, [], ['charge#1']])
      await expect(cluster.app.sagas.skip(flows, 'a', { steps })).rejects.toThrow('no changes were applied')
    await expect(cluster.app.sagas.skip(flows, 'a', { steps: 'reserve#1' as never })).rejects.toThrow(
      'a list',
    )
    expect((await cluster.settles('compensating')).waitingFor).toContain('reserve#1')
  }))

test('[SG15] the offered commands end a run whose code was removed', () =>
  withCluster(async cluster => {
    const { sagas } = cluster.connect({ runs: [] })
    const state = async () => (await sagas.status(flows, 'a')) as SagaStatus
    cluster.deploy(unwinding(ctx => ctx.receive('never')))
    await cluster.start()
    await cluster.settles('waiting')
    cluster.deploy()
    await sagas.cancel(flows, 'a')
    expect((await state()).isCleaningUp).toBe(true)
    await sagas.cancel(flows, 'a', 'removed', { force: true })
    await cluster.sleep(55_000)
    await cluster.until(async () => applicableCommands(await state()).includes('skip'))
    expect(await sagas.skip(flows, 'a')).toMatchObject({ state: 'compensated' })
  }))

test('[WF20] an error in one branch unwinds the others, and one restart completes them', () =>
  withCluster(
    async cluster => {
      const builds = [decline, aborted].map(first => vi.fn(async _ => 'built').mockImplementationOnce(first))
      const deleted: number[] = []
      cluster.deploy(
        unwinding(ctx =>
          Promise.all(
            builds.map((build, id) =>
              ctx
                .step('build', build, { id })
                .finally(() =>
                  ctx.step(
                    'delete',
                    ({ signal }) => cluster.sleep(100).then(() => signal.aborted || deleted.push(id)),
                    { id },
                  ),
                ),
            ),
          ),
        ),
      )
      await cluster.start()
      expect((await cluster.settles('compensated')).failure).toEqual({
        step: 'build[0]#1',
        cause: 'rejected',
        message: 'declined',
      })
      expect(deleted).toEqual([0, 1])
      await cluster.app.sagas.restart(flows, 'a')
      await cluster.settles('completed')
      expect(deleted).toEqual([0, 1])
    },
    { verifiesReplay: true },
  ))

test.each(['cancel', 'error'])('[WF23] a shielded cleanup runs once, whenever the %s arrives', trigger =>
  withCluster(
    async cluster => {
      const attempts: Record<string, boolean[]> = {}
      cluster.deploy(
        unwinding(ctx => {
          const remove = async ({ signal, attempt }: { signal: AbortSignal; attempt: number }) => {
            await cluster.sleep(100)
            attempts[ctx.key] = [...(attempts[ctx.key] ?? []), signal.aborted]
            if (attempt === 1) await loseResponse()
          }
          const clean = async () => {
            await ctx.step('delete', remove, { cancellable: false })
            await ctx.transaction('note', tx => tx.get(Ledger, ctx.key).append('deleted'), {
              cancellable: false,
            })
          }
          return Promise.all([
            ctx.receive('error').then(decline),
            ctx.step('slow', () => cluster.sleep(600)),
            ctx.sleep(300).finally(clean),
          ])
        }),
      )
      await Promise.all(
        range(12).map(async n => {
          const key = `k${n}`
          await cluster.start(key)
          await cluster.until(async () =>
            (await cluster.status(key))?.steps.some(({ name }) => name === 'error#1'),
          )
          await cluster.sleep(70 * n)
          await (trigger === 'cancel'
            ? cluster.app.sagas.cancel(flows, key)
            : cluster.signal('error', true, { key }))
          await cluster.run(key)
          expect([attempts[key], await cluster.ledger(key)]).toEqual([[false, false], ['deleted']])
        }),
      )
    },
    { verifiesReplay: true },
  ),
)

test('[WF12, WF20] an open run without unwindOnCancel is compensated without its cleanup', () =>
  withCluster(async cluster => {
    const Flow = unwinding(ctx =>
      book(ctx, 'x').then(() => ctx.receive('go').finally(() => book(ctx, 'clean'))),
    )
    cluster.deploy({ ...Flow, specs: Flow.specs.map(({ unwindOnCancel: _, ...spec }) => spec) })
    await cluster.start()
    await cluster.settles('waiting')
    cluster.deploy(Flow)
    await cluster.app.sagas.cancel(flows, 'a')
    await cluster.settles('compensated')
    expect(await cluster.ledger()).toEqual(['x', '-x'])
  }))

test('[WF13] a loop that ignores its cancellation parks at twice the history limit', () => {
  overrideLimits(workflowLimits, { historyEntries: 5 })
  return withCluster(async cluster => {
    cluster.deploy(
      unwinding(async ctx => {
        for (;;) await ctx.sleep(10).catch(() => undefined)
      }),
    )
    await cluster.run()
    await cluster.app.sagas.cancel(flows, 'a')
    expect((await cluster.settles('parked')).waitingFor).toMatch(/10 entries.*rethrow Cancelled.*force/)
  })
})

const shielded = { cancellable: false } as const

test.each<[string, (ctx: WorkflowContext, slow: () => Promise<void>) => Promise<unknown>]>([
  ['shielded steps', (ctx, slow) => ctx.step('a', slow, shielded).then(() => ctx.step('b', slow, shielded))],
  ['an undo', (ctx, undo) => ctx.undo(ctx.step('a', () => undefined, { undo }))],
  ['the step before its undo', (ctx, slow) => ctx.undo(ctx.step('a', slow, { undo() {} }))],
])('[WF23] a branch that awaits %s does not miss its cancellation', (_, wait) =>
  withCluster(
    async cluster => {
      const [slow, charge, clean] = [vi.fn(() => cluster.sleep(1_000)), vi.fn(), vi.fn()]
      cluster.deploy(
        unwinding(ctx =>
          wait(ctx, slow)
            .then(() => ctx.step('charge', charge))
            .finally(() => ctx.step('clean', clean, { id: 1 })),
        ),
      )
      await cluster.start()
      await cluster.until(() => slow.mock.calls.length > 0)
      await cluster.app.sagas.cancel(flows, 'a')
      await cluster.settles('compensated')
      expect([charge.mock.calls.length, clean.mock.calls.length]).toEqual([0, 1])
      await cluster.app.sagas.restart(flows, 'a')
      await cluster.settles('completed')
      expect([charge.mock.calls.length, clean.mock.calls.length]).toEqual([1, 1])
    },
    { verifiesReplay: true },
  ),
)

test('[WF23] a step that was already cancelled stays so when a deployment shields it', () =>
  withCluster(async cluster => {
    const work = vi.fn(aborted)
    const version = (cancellable: boolean) =>
      unwinding(ctx => ctx.step('work', work, { cancellable }).finally(() => ctx.receive('go')))
    cluster.deploy(version(true))
    await cluster.start()
    await cluster.until(() => work.mock.calls.length > 0)
    await cluster.app.sagas.cancel(flows, 'a')
    await cluster.until(async () => (await cluster.status())?.waitingFor?.includes('go#1'))
    cluster.deploy(version(false))
    await cluster.signal('go')
    expect(await cluster.run()).toMatchObject({ name: 'Undone' })
  }))

test('[WF23] a shielded step that uses ctx backs off while a child cleans up', () =>
  withCluster(async cluster => {
    const Child = unwinding(ctx => ctx.receive('never').finally(() => ctx.sleep(2_000)), 'children')
    const misuse = vi.fn((ctx: WorkflowContext) => ctx.sleep(1))
    const remove = (ctx: WorkflowContext) => ctx.step('delete', () => misuse(ctx), shielded)
    cluster.deploy(
      unwinding(ctx => Promise.all([ctx.child('child', Child), ctx.sleep(500).then(() => remove(ctx))])),
      Child,
    )
    await cluster.run()
    await cluster.app.sagas.cancel(flows, 'a')
    await cluster.settles('parked')
    expect(misuse.mock.calls.length).toBeLessThan(5)
  }))

test.each([
  ['the function', new Impossible('no machine'), 0],
  ['another branch', new TypeError('no machine'), 1],
])('[WF20] the failure names an error that the cleanup of %s throws', (_, error, others) =>
  withCluster(async cluster => {
    cluster.deploy(
      unwinding(ctx =>
        Promise.all([
          ...range(others).map(() => ctx.sleep(60_000)),
          ctx.sleep(60_000).finally(() => Promise.reject(error)),
        ]),
      ),
    )
    await cluster.start()
    await cluster.settles('waiting')
    await cluster.app.sagas.cancel(flows, 'a')
    expect((await cluster.settles('compensated')).failure?.message).toMatch(/cancelled.*no machine/)
  }),
)

test.each<[string, (ctx: WorkflowContext, slow: (step: { signal: AbortSignal }) => unknown) => unknown]>([
  ['a shielded step', (ctx, slow) => ctx.step('a', slow, shielded)],
  ['an undo', (ctx, slow) => ctx.undo(ctx.step('a', () => 1, { undo: (_, step) => slow(step) }))],
])('[WF21, WF23] continueAs waits for %s, and keeps the signals that arrive meanwhile', (_, start) =>
  withCluster(
    async cluster => {
      const slow = vi.fn(({ signal }) =>
        cluster
          .signal('go', 7)
          .then(() => cluster.sleep(500))
          .then(() => signal.aborted),
      )
      const run = async (ctx: WorkflowContext, { isLast = false }) => {
        if (isLast) return ctx.receive('go', { timeoutMs: 0 })
        void ctx.receive('go')
        await ctx.sleep(10)
        start(ctx, slow)
        return ctx.continueAs({ isLast: true })
      }
      cluster.deploy(workflow({ ...flows, run }))
      expect(await cluster.run()).toBe(7)
      expect(slow).toHaveResolvedWith(false)
    },
    { verifiesReplay: true },
  ),
)

test('[WF8, WF23] a signal is late while a function that has returned waits for a shielded step', () =>
  withCluster(async cluster => {
    const send = vi.fn(() => cluster.signal('go'))
    cluster.deploy(
      unwinding(async ctx => {
        await Promise.race([ctx.receive('go'), ctx.sleep(10)])
        void ctx.step('send', send, shielded)
      }),
    )
    await cluster.run()
    expect(send).toHaveResolvedWith('late')
  }))

test('[WF23] after a return, other branches start only shielded operations', () =>
  withCluster(
    async cluster => {
      const [late, clean] = [vi.fn(), vi.fn()]
      cluster.deploy(
        unwinding(ctx =>
          Promise.race([
            ctx
              .step('slow', () => cluster.sleep(1_000), shielded)
              .then(() => ctx.step('clean', clean, shielded))
              .then(() => book(ctx, 'late')),
            ctx.sleep(300).then(() => ctx.undo(ctx.step('late', late, { undo: late }))),
            ctx.sleep(10).then(() => 'timeout'),
          ]),
        ),
      )
      expect(await cluster.run()).toBe('timeout')
      expect([await cluster.ledger(), late.mock.calls.length, clean.mock.calls.length]).toEqual([[], 0, 1])
    },
    { verifiesReplay: true },
  ))

test('[WF20, JB20] a restarted run that still waits for its start date is cancelled at once', () =>
  withCluster(async cluster => {
    const Delayed = flow(ctx => ctx.step('work', () => 1))
    cluster.deploy(Delayed)
    await cluster.app.start(Delayed, {}, { key: 'a', delayMs: 86_400_000 })
    await cluster.app.sagas.cancel(flows, 'a')
    await cluster.settles('compensated')
    await cluster.app.sagas.restart(flows, 'a')
    await cluster.app.sagas.cancel(flows, 'a')
    await cluster.settles('compensated')
  }))
