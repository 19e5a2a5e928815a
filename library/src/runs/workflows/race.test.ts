import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { workflow } from '../../index.ts'
import type { WorkflowContext as Context } from './model/definition.ts'
import { Replay } from './replay.ts'
import { book, type Cluster, flow, flows, range, withCluster } from './workflows.fixture.ts'

type Entrant = Promise<unknown> | (() => unknown)
const identity = (value: unknown) => value
const Slow = workflow({ type: 'children', run: ctx => ctx.sleep(500) })
const helper = async (ctx: Context) => identity(await ctx.receive('event'))

/** Each takes the signal `event` if it wins. */
const receivers: Record<string, (ctx: Context) => Entrant> = {
  'a receive': ctx => ctx.receive('event'),
  'a receive with a timeout': ctx => ctx.receive('event', { timeoutMs: 60_000 }),
  'any callbacks': ctx =>
    ctx
      .receive('event')
      .then(value => identity(value))
      .catch(identity)
      .finally(() => identity(1)),
  'a combinator': ctx =>
    Promise.all([ctx.receive('event').then(value => identity(value)), 1]).then(([value]) => identity(value)),
  'a function': ctx => () => helper(ctx),
  'a receive that a callback returns': ctx => ctx.sleep(1).then(() => ctx.receive('event')),
  'a receive in an async callback': ctx =>
    ctx.sleep(1).then(async () => {
      await ctx.sleep(1)
      return helper(ctx)
    }),
  'an earlier receive that a function awaits': ctx => {
    const event = ctx.receive('event')
    return async () => identity(await event)
  },
  'an earlier callback that a function awaits': ctx => {
    const event = ctx.receive('event').then(identity)
    return async () => identity(await event)
  },
  'a nested race': ctx => ctx.race([ctx.receive('event'), ctx.sleep(60_000)]),
  'a nested race of functions': ctx => ctx.race([() => helper(ctx), () => ctx.sleep(60_000)]),
  'a race in a function': ctx => () => ctx.race([() => helper(ctx), ctx.sleep(60_000)]),
}

/** Sends `event` after the race, and before the next `receive`. Resolves to what that one gets. */
async function signalAfter(cluster: Cluster, race: (ctx: Context) => Promise<unknown>): Promise<unknown> {
  const remind = vi.fn()
  cluster.deploy(
    flow(async ctx => {
      await race(ctx)
      await ctx.step('remind', remind)
      await ctx.receive('go')
      return (await ctx.receive('event', { timeoutMs: 100 })) ?? 'lost'
    }),
  )
  await cluster.start()
  await cluster.until(() => remind.mock.calls.length > 0)
  await cluster.settles('waiting')
  cluster.restart()
  await cluster.signal('event', 'yes')
  await cluster.settles('waiting')
  await cluster.signal('go')
  return cluster.run()
}

const warningsOf = (cluster: Cluster) => cluster.logs.filter(line => line.includes('lost a race'))

test.each(Object.entries(receivers))('[WF25] ctx.race withdraws %s', (_, receiver) =>
  withCluster(async cluster => {
    expect(await signalAfter(cluster, ctx => ctx.race([receiver(ctx), ctx.sleep(500)]))).toBe('yes')
    expect(warningsOf(cluster)).toEqual([])
  }),
)

test('[WF25] a losing sleep never ends, a losing function stops, and requested effects continue', () =>
  withCluster(async cluster => {
    const calls: string[] = []
    const Child = workflow({ type: 'children', run: ctx => ctx.sleep(300).then(() => 'child') })
    cluster.deploy(
      flow(async ctx => {
        const slow = (name: string) =>
          ctx.step(name, () => cluster.sleep(300).then(() => calls.push(name) && name))
        const [step, child] = [slow('step'), ctx.child('child', Child, {})]
        const winner = await ctx.race([
          ctx.step('fast', () => 1),
          step,
          child,
          ctx.sleep(300).then(() => book(ctx, 'escalated')),
          async () => {
            await slow('first')
            void ctx.continueAs()
            await ctx.undo(book(ctx, 'second'))
          },
        ])
        await ctx.sleep(1_000)
        return [winner, await step, await child]
      }),
      Child,
    )
    expect(await cluster.run()).toEqual([1, 'step', 'child'])
    expect([calls.sort(), await cluster.ledger()]).toEqual([['first', 'step'], []])
  }))

test('[WF25] a loser that is raced again resumes with its original date', () =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(async ctx => {
        const deadline = ctx.sleep(2_000).then(() => identity('deadline'))
        const stop = ctx.receive('stop').then(value => identity(value))
        for (;;) {
          const outcome = await ctx.race([deadline, stop, ctx.sleep(200)])
          if (outcome) return outcome
          await ctx.sleep(200)
        }
      }),
    )
    await cluster.start('b')
    await cluster.sleep(700)
    await cluster.signal('stop', 'stopped', { key: 'b' })
    expect([await cluster.run('a'), await cluster.run('b')]).toEqual(['deadline', 'stopped'])
  }))

test('[WF25] ctx.race withdraws a receive that a callback has returned before the race', () =>
  withCluster(async cluster => {
    const race = async (ctx: Context) => {
      const answer = ctx.step('ask', () => 1).then(() => ctx.receive('event'))
      await ctx.sleep(500)
      await ctx.race([answer, ctx.sleep(10)])
    }
    expect(await signalAfter(cluster, race)).toBe('yes')
  }))

test.each<[string, (ctx: Context) => Promise<unknown>, unknown]>([
  ['a signal', ctx => ctx.receive('event'), 'yes'],
  ['a callback', ctx => ctx.sleep(3_000).then(() => identity('late')), 'late'],
  ['a timeout', ctx => ctx.receive('other', { timeoutMs: 3_000 }), undefined],
])('[WF25] the wait of a losing function resumes when other code awaits it: %s', (_, wait, result) =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(async ctx => {
        let shared: Promise<unknown> | undefined
        const get = () => (shared ??= wait(ctx))
        await ctx.race([get, ctx.sleep(10)])
        await ctx.sleep(500)
        return get()
      }),
    )
    await cluster.start()
    await cluster.sleep(1_500)
    await cluster.signal('event', 'yes')
    expect([await cluster.run(), warningsOf(cluster)]).toEqual([result, []])
  }),
)

test('[WF25] a wait that a winning callback has left running continues', () =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(async ctx => {
        let later: Promise<unknown> | undefined
        const start = () => {
          later = (async () => identity(await ctx.sleep(500)))()
          return ctx.sleep(10)
        }
        await ctx.race([ctx.sleep(1).then(start), ctx.receive('event')])
        await ctx.sleep(10)
        return later?.then(() => 'done')
      }),
    )
    expect(await cluster.run()).toBe('done')
  }))

test.each<[string, (ctx: Context) => Promise<unknown>]>([
  [
    'a background task threw TypeError',
    async ctx => {
      await ctx.race([ctx.step('a', () => 1), ctx.sleep(60_000)])
      await new Promise(
        resolve => void ctx.step('b', () => null as never).then(({ value }) => resolve(value)),
      )
    },
  ],
  [
    'step b#1 lost a race',
    async ctx => {
      let queue: Promise<unknown> = Promise.resolve()
      const serial = (task: () => unknown) => (queue = queue.then(task))
      const both = () =>
        Promise.all([serial(() => ctx.child('a', Slow, {})), serial(() => ctx.step('b', () => 1))])
      await ctx.race([both, ctx.sleep(10)])
      await serial(() => ctx.step('c', () => 1))
    },
  ],
  [
    'wait event#1 lost a race',
    async ctx => {
      let shared: Promise<unknown> | undefined
      await ctx.race([() => (shared = helper(ctx)), ctx.sleep(10)])
      await shared
    },
  ],
  [
    'element 0 of ctx.race',
    async ctx => {
      const answer = ctx.sleep(1).then(() => helper(ctx))
      await ctx.sleep(500)
      await ctx.race([answer, ctx.sleep(10)])
    },
  ],
])('[WF3, WF25] a run that cannot continue after a race is parked: %s', (message, run) =>
  withCluster(async cluster => {
    cluster.deploy(flow(run), Slow)
    await cluster.start()
    expect((await cluster.settles('parked')).waitingFor).toContain(message)
  }),
)

test('[WF25] the waits of earlier races are not examined again', () =>
  withCluster(async cluster => {
    const examine = vi.spyOn(Replay.prototype, 'hasLostRace')
    onTestFinished(() => examine.mockRestore())
    const rounds = 60
    cluster.deploy(
      flow(async ctx => {
        for (const _ of range(rounds))
          await ctx.race([ctx.step('work', () => 1), ctx.receive('stop'), ctx.sleep(3_600_000)])
      }),
    )
    await cluster.run()
    expect(examine.mock.calls.length / rounds).toBeLessThan(40)
  }))

test('[WF20, WF25] a cancellation lets every function of a race clean up', () =>
  withCluster(async cluster => {
    const run = (ctx: Context) =>
      ctx.race(
        range(2).map(id => async () => {
          try {
            await ctx.receive('event')
          } finally {
            for (const _ of range(2 * id)) await ctx.step('clean', clean)
          }
        }),
      )
    const clean = vi.fn()
    cluster.deploy(workflow({ ...flows, run }))
    await cluster.start()
    await cluster.settles('waiting')
    await cluster.app.sagas.cancel(flows, 'a')
    await cluster.settles('compensated')
    expect(clean).toHaveBeenCalledTimes(2)
  }))

test.each<[string, (ctx: Context) => unknown[], string]>([
  ['a running async function', ctx => [ctx.sleep(1), helper(ctx)], 'element 1 of ctx.race'],
  ['one in a combinator', ctx => [Promise.all([helper(ctx)]).then(identity)], 'element 0 of ctx.race'],
  ['a value', ctx => [ctx.receive('event'), false], 'element 1 of ctx.race'],
  ['an empty array', () => [], 'at least one'],
])('[WF25] ctx.race rejects %s', (_, entrants, message) =>
  withCluster(async cluster => {
    cluster.deploy(flow(ctx => ctx.race(entrants(ctx) as Entrant[])))
    await cluster.start()
    expect((await cluster.settles('parked')).waitingFor).toContain(message)
  }),
)

test('[WF25] ctx.race accepts a compensation, and a combinator without operations', () =>
  withCluster(async cluster => {
    const typed = (ctx: Context) => ctx.race([ctx.step('a', () => 1), async () => ctx.uuid()])
    expectTypeOf(typed).returns.toEqualTypeOf<Promise<number | string>>()
    cluster.deploy(
      flow(ctx =>
        ctx.race([ctx.undo(book(ctx, 'a')), Promise.all([]), Promise.all([1]), Promise.resolve(1)]),
      ),
    )
    await cluster.start()
    await cluster.settles('completed')
  }))

test.each(range(4))('[WF1, WF8, WF25] random races lose no signal, despite crashes (seed %i)', seed =>
  withCluster(
    async cluster => {
      const below = (limit: number) => Math.floor(cluster.random() * limit)
      const kinds = Object.values(receivers)
      type Round = { readonly receivers: number[]; readonly timeoutMs: number; readonly isStep: boolean }
      const Flow = flow(async (ctx, { rounds }: { rounds: Round[] }) => {
        const values: unknown[] = []
        for (const { receivers, timeoutMs, isStep } of rounds) {
          const timeout = isStep ? ctx.step('work', () => cluster.sleep(timeoutMs)) : ctx.sleep(timeoutMs)
          values.push(await ctx.race([timeout, ...receivers.map(at => kinds[at]?.(ctx) as Entrant)]))
          await ctx.sleep(timeoutMs)
        }
        await ctx.receive('end')
        do values.push(await ctx.receive('event', { timeoutMs: 0 }))
        while (values.at(-1) !== undefined)
        return values.filter(value => value !== undefined)
      })
      cluster.deploy(Flow)
      const client = cluster.connect({ worker: false })
      const runs = range(6).map(async at => {
        const key = `k${at}`
        const rounds = range(6).map(() => ({
          receivers: range(1 + below(3)).map(() => below(kinds.length)),
          timeoutMs: below(300),
          isStep: below(2) === 0,
        }))
        await cluster.start(key, { rounds }, client)
        for (const value of range(6)) {
          await cluster.sleep(below(900))
          await client.transaction(tx => tx.signal(Flow, key, 'event', value))
        }
        await client.transaction(tx => tx.signal(Flow, key, 'end', true))
        return { key, rounds }
      })
      for (const _ of range(2)) await cluster.sleep(below(2_000)).then(() => cluster.restart())
      for (const { key, rounds } of await Promise.all(runs))
        expect(await cluster.run(key, { rounds })).toEqual(range(6))
    },
    { verifiesReplay: true },
    seed + 1,
  ),
)
