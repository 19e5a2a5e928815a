import { expect, test, vi } from 'vitest'
import { type UndoContext, type WorkflowContext, workflow } from '../../index.ts'
import { newWorkflow, workflowLimits } from './model/state.ts'
import { Replay, type Run } from './replay.ts'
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

type Program = (ctx: WorkflowContext) => Promise<unknown>

test('[WF25] a race between stored signals loses none, and keeps their order', () =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(async ctx => {
        const values: unknown[] = []
        for (const _ of range(4)) values.push(await ctx.race([ctx.receive('a'), ctx.receive('b')]))
        return values
      }),
    )
    for (const value of ['a1', 'b1', 'b2', 'a2']) await cluster.signal(value.charAt(0), value)
    expect(await cluster.run()).toEqual(['a1', 'a2', 'b1', 'b2'])
  }))

test('[WF26] a receive that has lost Promise.race still times out', () =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(async ctx => {
        const timeout = ctx.receive('never', { timeoutMs: 1_000 }).then(() => true)
        while (!(await Promise.race([timeout, ctx.sleep(200)]))) await ctx.sleep(10)
      }),
    )
    await cluster.start()
    await cluster.settles('completed')
  }))

test.each<[string, Program]>([
  ['its timeout', ctx => ctx.receive('event', { timeoutMs: 300 })],
  ['a sleep', ctx => Promise.race([ctx.receive('event'), ctx.sleep(300)])],
  [
    'a timeout before an undo',
    ctx =>
      ctx
        .receive('event', { timeoutMs: 300 })
        .finally(() => void ctx.undo(ctx.step('a', () => 1, { undo() {} }))),
  ],
])('[WF8] a signal is received or late if %s ends the run at that moment', (_, program) =>
  withCluster(async cluster => {
    cluster.deploy(flow(program))
    const outcomes = range(30).map(async n => {
      const key = `k${n}`
      await cluster.start(key)
      await cluster.sleep(250 + (n * n) / 3)
      return `${await cluster.signal('event', true, { key })} ${await cluster.run(key)}`
    })
    expect(new Set(await Promise.all(outcomes))).toEqual(new Set(['accepted true', 'late undefined']))
  }),
)

test('[WF8] a signal that arrives as the last step returns is received or late', () =>
  withCluster(async cluster => {
    const outcomes = new Set<string>()
    let sent: Promise<string> | undefined
    cluster.deploy(
      flow((ctx, { ms }: { ms: number }) => {
        const work = () => {
          sent = cluster.sleep(ms).then(() => cluster.signal('stop', true, { key: ctx.key }))
          return cluster.sleep(10)
        }
        return Promise.race([ctx.receive('stop'), ctx.step('work', work)])
      }),
    )
    for (const ms of range(20)) {
      const result = await cluster.run(`k${ms}`, { ms }, cluster.follower)
      outcomes.add(`${await sent} ${result}`)
    }
    expect(outcomes).toEqual(new Set(['accepted true', 'late undefined']))
  }))

test('[WF7, WF8] a stop signal overtakes a fan-out, and a further one is late', () => {
  overrideLimits(workflowLimits, { openOperations: 3 })
  return withCluster(async cluster => {
    cluster.deploy(
      flow(ctx =>
        Promise.race([
          Promise.all(
            range(9).map(() => ctx.step('work', step => aborted(step).finally(() => cluster.sleep(1_000)))),
          ),
          ctx.receive('stop'),
        ]),
      ),
    )
    await cluster.start()
    await cluster.signal('stop', 'stopped')
    await cluster.sleep(500)
    expect([await cluster.signal('stop'), await cluster.run()]).toEqual(['late', 'stopped'])
  })
})

test.each([TypeError, SyntaxError])('[WF19] an error in a background loop is reported (%o)', Kind =>
  withCluster(async cluster => {
    const version = (isBroken: boolean) =>
      flow(async ctx => {
        void (async () => {
          for (await 1; await ctx.receive('move'); ) if (isBroken) throw new Kind('no address')
        })()
        await ctx.receive('ship')
      })
    cluster.deploy(version(true))
    await cluster.signal('move')
    await cluster.start()
    await cluster.settles('waiting')
    expect(cluster.logs.join()).toMatch(/background task.*no address/)
    await cluster.signal('ship')
    await cluster.settles('parked')
    cluster.deploy(version(false))
    await cluster.settles('completed')
  }),
)

test.each<[string, (ctx: WorkflowContext, name: Promise<string>) => Promise<unknown>, string]>([
  ['catches it', (_, name) => name.catch(() => 'customer'), 'completed'],
  ['catches it in a combinator', (_, name) => Promise.allSettled([name]).then(() => 1), 'completed'],
  ['rethrows it', (_, name) => name, 'parked'],
  ['fails', ctx => ctx.step('ship', decline), 'parked'],
  ['continues as a new run', ctx => ctx.continueAs({}), 'parked'],
  ['waits for nothing else', () => new Promise(() => undefined), 'parked'],
])('[WF19] after a TypeError in a branch, the function later %s', (_, finish, state) =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(async ctx => {
        const name = ctx
          .step('profile', () => null)
          .then(profile => (profile as never as { name: string }).name)
        await ctx.receive('go')
        return finish(ctx, name)
      }),
    )
    await cluster.start()
    await cluster.settles('waiting')
    cluster.restart()
    await cluster.signal('go')
    const status = await cluster.settles(state as 'parked')
    expect(JSON.stringify(status).includes('threw TypeError')).toBe(state === 'parked')
  }),
)

test.each([
  ['succeeds', () => 'ticket', false, [['ticket', 'flows/a/primary#1']]],
  ['is rejected', decline, false, []],
  ['is in doubt', loseResponse, true, [[undefined, 'flows/a/primary#1']]],
])(
  '[WF21] the loser of a race is compensated before the run completes, if it %s',
  (_, outcome, byKey, calls) =>
    withCluster(async cluster => {
      const undo = vi.fn()
      cluster.deploy(
        flow(async ctx => {
          const primary = ctx.step('primary', () => cluster.sleep(500).then<unknown>(outcome), {
            undo,
            maxAttempts: 1,
            undoOptions: { byKey },
          })
          await Promise.race([primary, ctx.sleep(10)])
          void ctx.undo(primary)
          return 'fallback'
        }),
      )
      expect(await cluster.run()).toBe('fallback')
      expect(undo.mock.calls.map(([result, { key }]) => [result, key])).toEqual(calls)
    }),
)

test('[WF21] a failure does not repeat the compensation, and a restart repeats it with its operation', () =>
  withCluster(async cluster => {
    const finish = vi.fn().mockImplementationOnce(decline)
    cluster.deploy(
      flow(async ctx => {
        const held = book(ctx, 'x')
        await Promise.all([ctx.undo(held), ctx.undo(held)])
        await ctx.step('finish', finish)
      }),
    )
    await cluster.start()
    await cluster.settles('compensated')
    await cluster.app.sagas.restart(flows, 'a')
    await cluster.settles('completed')
    expect(await cluster.ledger()).toEqual(['x', '-x', 'x', '-x'])
  }))

test('[WF21] an undo gets the keys of its step, which differ between steps', () =>
  withCluster(async cluster => {
    const keys: Record<string, string[]> = {}
    const note = (name: string, { key, idempotencyKey }: UndoContext): void => {
      keys[name] = [key, idempotencyKey]
    }
    cluster.deploy(
      flow(async ctx => {
        for (const name of ['a', 'b']) {
          const undo = (_: unknown, context: UndoContext) => note(`undo ${name}`, context)
          await ctx.undo(ctx.step('charge', context => note(name, context), { undo }))
        }
      }),
    )
    await cluster.start()
    await cluster.settles('completed')
    expect([keys['undo a'], keys['undo b']]).toEqual([keys.a, keys.b])
    expect(new Set(Object.values(keys).flat()).size).toBe(4)
  }))

test('[WF21] a compensation with one attempt is not repeated when its outcome is unknown', () =>
  withCluster(async cluster => {
    const undo = vi.fn(loseResponse)
    cluster.deploy(
      flow(ctx => ctx.undo(ctx.step('charge', () => 1, { undo, undoOptions: { maxAttempts: 1 } }))),
    )
    await cluster.start()
    expect((await cluster.settles('parked')).waitingFor).toMatch(
      /no attempts are left: the response was lost/,
    )
    expect(undo).toHaveBeenCalledOnce()
  }))

test('[WF19] an error of a background task is logged if the run then fails', () =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(ctx => {
        void ctx.step('read', () => 1).then(() => Promise.reject(new SyntaxError('no address')))
        return ctx.step('ship', () => cluster.sleep(100).then(decline))
      }),
    )
    await cluster.start()
    await cluster.settles('compensated')
    expect(cluster.logs.filter(line => /background task.*no address/.test(line))).toHaveLength(1)
  }))

test('[WF4, WF9] a parent signals its child, and a transaction reads the time', () =>
  withCluster(async cluster => {
    const Child = workflow({ type: 'children', run: ctx => ctx.receive('go') })
    cluster.deploy(
      flow(async ctx => {
        const child = ctx.child('child', Child, {}, { id: 'one' })
        await ctx.signal(child, 'go', 7)
        return [
          await child,
          await ctx.signal(child, 'go').catch(String),
          ctx.now() === (await ctx.transaction('stamp', () => ctx.now())),
        ]
      }),
      Child,
    )
    expect(await cluster.run()).toEqual([7, expect.stringContaining('late'), true])
  }))

test.each([
  [2, undefined],
  [0, 'TypeError'],
])(
  '[WF19, WF22] a background bug parks no run that has passed it unchecked (checked from: %s)',
  async (checkedFrom, name) => {
    const Flow = flow(async ctx => {
      void ctx.sleep(1).then(() => Promise.reject(new TypeError('a bug')))
      await ctx.receive('ship')
    })
    const run = {
      id: '',
      args: {},
      steps: Flow.specs,
      workflow: { ...newWorkflow(), beganMs: 0, length: 1, checkedFrom },
    }
    const replay = await Replay.start(Flow, 'a', run as Run, 0)
    await replay.deliver({ name: 'sleep#1', kind: 'wait', state: 'done', closedMs: 1 })
    await replay.deliver({ name: 'ship#1', kind: 'wait', accepts: ['ship'], state: 'done', closedMs: 2 })
    expect(replay.problem?.name).toBe(name)
  },
)
