import { expect, test, vi } from 'vitest'
import { Batch } from './batch.ts'
import { newWorkflow, workflowLimits } from './model/state.ts'
import { Replay, type Run } from './replay.ts'
import {
  type Cluster,
  decline,
  flow,
  flows,
  loseResponse,
  overrideLimits,
  range,
  withCluster,
} from './workflows.fixture.ts'

type Context = Parameters<Parameters<typeof flow>[0]>[0]
type Program = (ctx: Context) => Promise<unknown>
const identity = (value: unknown) => value
const helper = async (ctx: Context) => identity(await ctx.receive('event'))

/** Each takes the signal `event` if it wins, and resolves to it. */
const receivers: Record<string, Program> = {
  'a receive': ctx => ctx.receive('event'),
  'a callback': ctx => ctx.receive('event').then(identity).finally(Math.random),
  'a combinator': ctx => Promise.all([ctx.receive('event'), 1]).then(([value]) => value),
  'a nested race': ctx => ctx.race([ctx.receive('event'), ctx.sleep(600_000)]),
  'a receive that a callback returns': ctx => ctx.sleep(1).then(() => ctx.receive('event')),
  'an async function': helper,
  'a receive with a catch': ctx => ctx.receive('event').catch(identity),
  'a receive beside an unused catch': ctx => {
    const promise = ctx.receive('event')
    promise.catch(identity)
    return promise
  },
}

const recording: Program = async ctx => {
  const value = await ctx.receive('event')
  return await ctx.step('record', () => value)
}

type Race = (ctx: Context, receiver: Program, timeoutMs: number) => Promise<unknown>
const plain: Race = (ctx, receiver, ms) => Promise.race([receiver(ctx), ctx.sleep(ms)])
const declared: Race = (ctx, receiver, ms) => ctx.race([() => receiver(ctx), () => ctx.sleep(ms)])

async function expectParked(cluster: Cluster): Promise<void> {
  expect((await cluster.settles('parked')).waitingFor).toMatch(
    /event#1 has lost a race.*ctx\.race.*call each helper inside a function.*use skip/,
  )
}

test.each(Object.entries(receivers).flatMap(([name, one]) => [0, 5_000].map(ms => [name, ms, one] as const)))(
  '[WF26] %s that has lost Promise.race parks the run, and ctx.race recovers the signal (next receive after %i ms)',
  (_, pauseMs, receiver) =>
    withCluster(
      async cluster => {
        const version = (race: Race) =>
          flow(async ctx => {
            await race(ctx, receiver, 200)
            await ctx.sleep(pauseMs)
            return [await ctx.receive('event'), await ctx.receive('event', { timeoutMs: 500 })]
          })
        cluster.deploy(version(plain))
        await cluster.start()
        await cluster.sleep(2_000)
        expect(await cluster.signal('event', 'yes')).toBe('accepted')
        await expectParked(cluster)
        cluster.deploy(version(declared))
        await cluster.settles('completed')
        expect(await cluster.run()).toEqual(['yes', undefined])
      },
      { verifiesReplay: true },
    ),
)

test.each([false, true])(
  '[WF26] ctx.race withdraws a receive that has a catch, until its result is awaited: %s',
  isAwaited =>
    withCluster(async cluster => {
      cluster.deploy(
        flow(async ctx => {
          const answer = ctx.receive('event')
          const caught = answer.catch(identity)
          await ctx.race([answer, ctx.sleep(200)])
          await ctx.sleep(5_000)
          return isAwaited ? await caught : await ctx.receive('event', { timeoutMs: 500 })
        }),
      )
      await cluster.start()
      await cluster.sleep(2_000)
      await cluster.signal('event', 'yes')
      expect(await cluster.run()).toBe('yes')
    }),
)

test('[WF26] a loser of Promise.any starts no step because of a signal, until skip confirms that', () =>
  withCluster(async cluster => {
    const pay = vi.fn()
    cluster.deploy(
      flow(async ctx => {
        await Promise.any([ctx.receive('event').then(() => ctx.step('pay', pay)), ctx.sleep(10)])
        await ctx.receive('go')
      }),
    )
    await cluster.start()
    await cluster.sleep(1_000)
    await cluster.signal('event')
    await expectParked(cluster)
    expect(pay).not.toHaveBeenCalled()
    await cluster.app.sagas.skip(flows, 'a')
    await cluster.until(() => pay.mock.calls.length > 0)
  }))

test.each<[string, Race]>([
  ['a sleep', plain],
  ['another function', (ctx, ask, ms) => Promise.race([ask(ctx), (async () => await ctx.sleep(ms))()])],
])(
  '[WF26] a function with steps that has lost to %s does not take the signal of a later receive',
  (_, race) =>
    withCluster(async cluster => {
      const record = vi.fn()
      const ask = async (ctx: Context) => {
        await ctx.step('ask', () => 1)
        const answer = await helper(ctx)
        await ctx.step('record', record)
        return answer
      }
      const version = (kind: Race) =>
        flow(async ctx => {
          await kind(ctx, ask, 500)
          return await helper(ctx)
        })
      cluster.deploy(version(race))
      await cluster.start()
      await cluster.sleep(2_000)
      await cluster.signal('event', 'yes')
      await expectParked(cluster)
      cluster.deploy(version(declared))
      await cluster.settles('completed')
      expect([await cluster.run(), record.mock.calls]).toEqual(['yes', []])
    }),
)

test('[WF26] consumers of one signal continue beside functions that have lost a race', () =>
  withCluster(async cluster => {
    const consume = async (ctx: Context) => {
      const values: unknown[] = []
      for (const _ of range(3)) {
        values.push(await helper(ctx))
        await Promise.race([(async () => await ctx.sleep(60_000))(), ctx.sleep(10)])
      }
      return values
    }
    cluster.deploy(flow(ctx => Promise.all(range(2).map(() => consume(ctx)))))
    await cluster.start()
    for (const value of range(6)) await cluster.sleep(300).then(() => cluster.signal('event', value))
    expect(await cluster.run()).toEqual([
      [0, 2, 4],
      [1, 3, 5],
    ])
  }))

const timed: Program = ctx => ctx.receive('event', { timeoutMs: 5_000 })

test.each<[string, Program]>([
  ['a later receive', timed],
  ['continueAs', ctx => ctx.continueAs({ isNext: true })],
  [
    'a receive after a restart',
    ctx => ctx.step('finish', ({ key }) => key.includes('~') || decline()).then(() => timed(ctx)),
  ],
])('[WF26] %s parks if a losing helper has used the signal, and ctx.race recovers it', (name, next) =>
  withCluster(
    async cluster => {
      const record = vi.fn()
      const ask: Program = async ctx => {
        await ctx.receive('event')
        await ctx.step('record', record)
        await ctx.sleep(60_000)
      }
      const version = (race: Race) =>
        flow(async (ctx, { isNext }: { isNext?: true }) => {
          if (isNext) return timed(ctx)
          await race(ctx, ask, 200)
          await ctx.sleep(3_000)
          return next(ctx)
        })
      cluster.deploy(version(plain))
      await cluster.start()
      await cluster.sleep(1_500)
      await cluster.signal('event', 'yes')
      if (name.includes('restart'))
        await cluster.settles('compensated').then(() => cluster.app.sagas.restart(flows, 'a'))
      expect((await cluster.settles('parked')).waitingFor).toMatch(
        /event#1 .* has consumed .* is kept.*ctx\.race/,
      )
      cluster.deploy(version(declared))
      await cluster.settles('completed')
      expect([await cluster.run(), record.mock.calls.length]).toEqual(['yes', 1])
    },
    { verifiesReplay: true },
  ),
)

test.each(range(3))(
  '[WF26] a losing helper that awaits a constant is still a loser (position %i)',
  position =>
    withCluster(async cluster => {
      const ask: Program = async ctx => {
        if (position === 0) await undefined
        await ctx.step('ask', () => 1)
        if (position === 1) await undefined
        await ctx.receive('event')
        await ctx.step('record', () => 1)
        if (position === 2) await undefined
      }
      cluster.deploy(
        flow(ctx =>
          plain(ctx, ask, 500)
            .then(() => ctx.sleep(3_000))
            .then(() => timed(ctx)),
        ),
      )
      await cluster.start()
      await cluster.sleep(1_500).then(() => cluster.signal('event'))
      await expectParked(cluster)
    }),
)

test('[WF20, WF26] a cleanup parks if a losing helper has used its signal', () =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(ctx =>
        plain(ctx, recording, 200)
          .then(() => ctx.sleep(60_000))
          .finally(() => timed(ctx)),
      ),
    )
    await cluster.start()
    await cluster.sleep(1_500).then(() => cluster.signal('event'))
    await cluster.sleep(500).then(() => cluster.app.sagas.cancel(flows, 'a'))
    await expectParked(cluster)
  }))

test('[WF26] a step that a loser has started finishes under ctx.race, and no further one starts', () =>
  withCluster(async cluster => {
    const [record, next] = [vi.fn(loseResponse), vi.fn()]
    const ask: Program = async ctx => {
      await ctx.receive('event')
      await ctx.step('record', record)
      await ctx.step('next', next)
    }
    const version = (race: Race) => flow(ctx => race(ctx, ask, 200).then(() => ctx.sleep(20_000)))
    cluster.deploy(version(plain))
    await cluster.start()
    await cluster.sleep(1_500).then(() => cluster.signal('event'))
    await cluster.until(() => record.mock.calls.length > 0)
    cluster.deploy(version(declared))
    record.mockReset().mockResolvedValue(undefined as never)
    await cluster.settles('completed')
    expect([record.mock.calls.length, next.mock.calls.length]).toEqual([1, 0])
  }))

test('[WF26] awaiting one losing helper does not hide the signal that another has used', () =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(async ctx => {
        const first = recording(ctx)
        await Promise.race([first, ctx.sleep(100)])
        await plain(ctx, recording, 100)
        await ctx.sleep(4_000)
        return [await first, await ctx.receive('event', { timeoutMs: 5_000 })]
      }),
    )
    await cluster.start()
    for (const value of ['a', 'b']) await cluster.sleep(1_000).then(() => cluster.signal('event', value))
    expect((await cluster.settles('parked')).waitingFor).toMatch(/event#2 .* has consumed/)
  }))

test.each(['skip', 'a deployment'])(
  '[WF26] a losing listener parks continueAs until %s confirms its signals',
  remedy =>
    withCluster(async cluster => {
      const version = (isRaced: boolean) =>
        flow(async (ctx, { seen }: { seen?: unknown[] }) => {
          if (seen !== undefined) return [...seen, await ctx.receive('event', { timeoutMs: 100 })]
          const values: unknown[] = []
          const listener = (async () => {
            for (;;) values.push(await ctx.receive('event'))
          })()
          await (isRaced
            ? Promise.race([listener, ctx.sleep(100)])
            : ctx.race([() => listener, ctx.sleep(100)]))
          await ctx.sleep(4_000)
          return ctx.continueAs({ seen: values })
        })
      cluster.deploy(version(true))
      await cluster.start()
      for (const value of range(4)) await cluster.sleep(500).then(() => cluster.signal('event', value))
      await expectParked(cluster)
      if (remedy === 'skip') await cluster.app.sagas.skip(flows, 'a')
      else cluster.deploy(version(false))
      await cluster.settles('completed')
      expect(await cluster.run()).toEqual([...range(4), undefined])
    }),
)

test.each<[string, (ctx: Context, helpers: Promise<unknown>[]) => Promise<unknown>]>([
  ['Promise.race', (ctx, helpers) => Promise.race([...helpers, ctx.sleep(100)])],
  ['a nested race', async (ctx, helpers) => await Promise.race([Promise.all(helpers), ctx.sleep(100)])],
  ['ctx.race', (ctx, helpers) => ctx.race([...helpers.map(one => () => one), ctx.sleep(100)])],
])('[WF26] the caller of helpers that later lose %s is no loser', (_, race) =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(async (ctx, { seen }: { seen?: unknown }) => {
        if (seen !== undefined) return seen
        const helpers = range(2).map(async () => await ctx.sleep(60_000))
        await ctx.step('prepare', () => 1)
        await race(ctx, helpers)
        const value = await ctx.receive('event')
        return ctx.continueAs({ seen: await ctx.step('record', () => value) })
      }),
    )
    await cluster.start()
    await cluster.sleep(1_000).then(() => cluster.signal('event', 'yes'))
    expect(await cluster.run()).toBe('yes')
  }),
)

test('[WF26] a callback that the function awaits again parks between both waits, and ctx.race continues it', () =>
  withCluster(async cluster => {
    const version = (isDeclared: boolean) =>
      flow(async ctx => {
        const recorded = ctx.receive('event').then(value => ctx.step('record', () => value))
        const elements = [recorded, ctx.sleep(200)]
        await (isDeclared ? ctx.race(elements) : Promise.race(elements))
        return ctx.sleep(3_000).then(() => recorded)
      })
    cluster.deploy(version(false))
    await cluster.start()
    await cluster.sleep(1_500).then(() => cluster.signal('event', 'yes'))
    await expectParked(cluster)
    cluster.deploy(version(true))
    await cluster.settles('completed')
    expect(await cluster.run()).toBe('yes')
  }))

test.each<[string, Program]>([
  [
    'a losing helper is awaited later',
    async ctx => {
      const asked = recording(ctx)
      await Promise.race([asked, ctx.sleep(200)])
      await ctx.sleep(3_000)
      return [await asked, await ctx.receive('event')]
    },
  ],
  [
    'a losing helper takes both signals itself',
    async ctx => {
      const both = (async () => [await ctx.receive('event'), await ctx.receive('event')])()
      await Promise.race([both, ctx.sleep(200)])
      await ctx.sleep(9_000)
      return await both
    },
  ],
  [
    'a second helper is called between a helper and its race',
    async ctx => {
      const other = (async () => await ctx.receive('other'))()
      const first = recording(ctx)
      await Promise.race([other, ctx.sleep(200)])
      return [await first, await ctx.receive('event')]
    },
  ],
  [
    'a receive is requested between a helper and its race',
    async ctx => {
      const other = (async () => await ctx.receive('other'))()
      const first = ctx.receive('event')
      await Promise.race([other, ctx.sleep(200)])
      return [await first, await ctx.receive('event')]
    },
  ],
  [
    'a listener that ctx.race has left running ends with its signal',
    async ctx => {
      const values: unknown[] = []
      const listener = (async () => values.push(await ctx.receive('event')))()
      await ctx.race([() => listener, ctx.sleep(200)])
      await ctx.sleep(3_000)
      return [...values, await ctx.receive('event')]
    },
  ],
  [
    'the function and a loser await the same receive',
    async ctx => {
      const event = ctx.receive('event')
      const loser = () => (async () => [await event, await ctx.sleep(60_000)])()
      void ctx.sleep(10).then(() => plain(ctx, loser, 200))
      return [await event, await ctx.receive('event')]
    },
  ],
])('[WF26] a run does not park if %s', (_, program) =>
  withCluster(async cluster => {
    cluster.deploy(flow(program))
    await cluster.start()
    for (const value of ['a', 'b']) {
      await cluster.sleep(2_500)
      await cluster.signal('event', value)
    }
    expect(await cluster.run()).toEqual(['a', 'b'])
  }),
)

test('[WF13, WF26] continueAs does not leave a signal with a loser', () =>
  withCluster(async cluster => {
    const version = (race: Race) =>
      flow(async (ctx, { isNext }: { isNext?: true }) => {
        if (isNext) return ctx.receive('event')
        await race(ctx, helper, 10)
        await ctx.sleep(3_000)
        return ctx.continueAs({ isNext: true })
      })
    cluster.deploy(version(plain))
    await cluster.start()
    await cluster.sleep(1_000)
    await cluster.signal('event', 'yes')
    await expectParked(cluster)
    cluster.deploy(version(declared))
    await cluster.settles('completed')
    expect(await cluster.run()).toBe('yes')
  }))

test('[WF12, WF26] a run that has parked with a signal can be cancelled', () =>
  withCluster(async cluster => {
    cluster.deploy(flow(ctx => plain(ctx, helper, 10).then(() => ctx.receive('event'))))
    await cluster.start()
    await cluster.sleep(1_000)
    await cluster.signal('event')
    await expectParked(cluster)
    await cluster.app.sagas.cancel(flows, 'a')
    await cluster.settles('compensated')
  }))

/** Each gets a promise for the next signal, and resolves to its value. */
const consumers: Record<string, (ctx: Context, event: Promise<unknown>) => Promise<unknown>> = {
  'raced again': async (ctx, event) => {
    for (;;) {
      const value = await Promise.race([event, ctx.sleep(50)])
      if (value !== undefined) return value
      await ctx.step('work', () => 1).then(() => ctx.sleep(300))
    }
  },
  'mapped and raced again': async (ctx, event) => {
    for (;;) {
      const winner = await Promise.race([event.then(value => ({ value })), ctx.sleep(200)])
      if (winner) return winner.value
      await ctx.sleep(200)
    }
  },
  'awaited later': async (ctx, event) => {
    await Promise.race([event, ctx.sleep(10)])
    await ctx.sleep(700)
    return event
  },
  polled: async (ctx, event) => {
    while ((await Promise.race([event, undefined])) === undefined) await ctx.sleep(200)
    return event
  },
  'part of Promise.all': async (ctx, event) => {
    const both = Promise.all([event, ctx.sleep(400)])
    await Promise.any([both, ctx.sleep(10)])
    await ctx.sleep(700)
    return (await both)[0]
  },
  'beside a race of steps': async (ctx, event) => {
    await Promise.race(range(2).map(n => ctx.step('work', () => n)))
    return event
  },
}

test.each(range(3))('[WF8, WF26] losers that the function awaits again park no run (seed %i)', seed =>
  withCluster(
    async cluster => {
      const below = (limit: number) => Math.floor(cluster.random() * limit)
      const [sources, uses] = [Object.values(receivers), Object.values(consumers)]
      const Flow = flow(async (ctx, { rounds }: { rounds: [number, number][] }) => {
        const values: unknown[] = []
        for (const [source, use] of rounds)
          values.push(await uses[use]?.(ctx, sources[source]?.(ctx) as Promise<unknown>))
        return values
      })
      cluster.deploy(Flow)
      const client = cluster.connect({ worker: false })
      const runs = range(uses.length).map(async at => {
        const key = `k${at}`
        const rounds = range(4).map((round): [number, number] => [
          below(sources.length),
          (at + round) % uses.length,
        ])
        await cluster.start(key, { rounds }, client)
        for (const value of range(rounds.length)) {
          await cluster.sleep(below(1_500))
          await client.transaction(tx => tx.signal(Flow, key, 'event', value))
        }
        return { key, rounds }
      })
      await cluster.sleep(below(3_000)).then(() => cluster.restart())
      for (const { key, rounds } of await Promise.all(runs))
        expect(await cluster.run(key, { rounds }), JSON.stringify(rounds)).toEqual(range(4))
      expect(cluster.logs.filter(line => line.includes('lost a race'))).toEqual([])
    },
    { verifiesReplay: true },
    seed + 1,
  ),
)

test.each(range(4))(
  '[WF8, WF26] random races deliver each signal once and in order, or park (seed %i)',
  seed =>
    withCluster(
      async cluster => {
        const below = (limit: number) => Math.floor(cluster.random() * limit)
        const kinds = Object.values(receivers)
        type Round = { readonly kind: number; readonly timeoutMs: number; readonly pauseMs: number }
        const version = (race: Race) =>
          flow(async (ctx, { rounds }: { rounds: Round[] }) => {
            const values: unknown[] = []
            for (const { kind, timeoutMs, pauseMs } of rounds) {
              values.push(await race(ctx, kinds[kind] as Program, timeoutMs))
              await ctx.sleep(pauseMs)
            }
            await ctx.receive('end')
            do values.push(await ctx.receive('event', { timeoutMs: 0 }))
            while (values.at(-1) !== undefined)
            return values.filter(value => value !== undefined)
          })
        cluster.deploy(version(plain))
        const runs = range(8).map(async at => {
          const key = `k${at}`
          const rounds = range(4).map(() => ({
            kind: below(kinds.length),
            timeoutMs: 100 + below(600),
            pauseMs: below(1_500),
          }))
          await cluster.start(key, { rounds })
          for (const value of range(5))
            await cluster.sleep(below(1_200)).then(() => cluster.signal('event', value, { key }))
          await cluster.signal('end', true, { key })
          return { key, rounds, outcome: await cluster.run(key, { rounds }) }
        })
        const ended = await Promise.all(runs)
        const parked = ended.filter(({ outcome }) => outcome instanceof Error)
        expect(parked).not.toEqual([])
        for (const { key } of parked) expect((await cluster.status(key))?.waitingFor).toContain('ctx.race')
        cluster.deploy(version(declared))
        for (const { key, rounds } of ended) {
          await cluster.until(async () => (await cluster.status(key))?.state === 'completed')
          expect(await cluster.run(key, { rounds }), JSON.stringify(rounds)).toEqual(range(5))
        }
      },
      { verifiesReplay: true },
      seed + 1,
    ),
)

test.each<[string, Program, number]>([
  [
    'its callback sets a flag',
    async ctx => {
      const stops: unknown[] = []
      await Promise.race([ctx.receive('event').then(value => stops.push(value)), ctx.sleep(10)])
      while (stops.length === 0) await ctx.sleep(200)
    },
    1,
  ],
  ['the function ends without the signal', ctx => plain(ctx, helper, 10).then(() => ctx.sleep(2_000)), 1],
  [
    'a handler resolves a promise that has lost',
    async ctx => {
      const condition = Promise.withResolvers<unknown>()
      void (async () => {
        for (;;) condition.resolve(await ctx.receive('event'))
      })()
      await Promise.race([condition.promise, ctx.sleep(10)])
      await ctx.sleep(2_000)
    },
    0,
  ],
])('[WF26] a run completes after a lost race if %s', (_, program, warnings) =>
  withCluster(async cluster => {
    cluster.deploy(flow(program))
    await cluster.start()
    await cluster.sleep(800)
    expect(await cluster.signal('event')).toBe('accepted')
    await cluster.settles('completed')
    expect(cluster.logs.filter(line => line.includes('lost a race'))).toHaveLength(warnings)
  }),
)

test('[WF7, WF26] the losers of a long loop leave places for its steps', () => {
  overrideLimits(workflowLimits, { openOperations: 6, lostReceives: 2 })
  return withCluster(
    async cluster => {
      cluster.deploy(
        flow(async ctx => {
          const events = range(20).map(identity)
          for (const at of range(20)) {
            events[at] = ctx.receive(`event ${at}`).then(identity)
            await Promise.race([events[at], ctx.step('work', () => 1)])
          }
          return events[10]
        }),
      )
      await cluster.start()
      await cluster.settles('waiting')
      await cluster.signal('event 10', 'yes')
      expect(await cluster.run()).toBe('yes')
    },
    { verifiesReplay: true },
  )
})

test.each([
  ['withdrawn', []],
  ['given a signal', ['ignored']],
])('[WF26] a stored history continues if its loser was %s', async (_, consumed) => {
  const Flow = flow(ctx => plain(ctx, receivers['a receive'] as Program, 1).then(() => ctx.receive('event')))
  const received = { kind: 'wait', accepts: ['event'], state: 'done', received: 'event' } as const
  const open = [{ ...received, name: 'event#2', result: 'yes' }]
  const workflow = { ...newWorkflow(), beganMs: 0, checkedFrom: 0, length: 1 + consumed.length, open }
  const run = { id: '', args: {}, failure: null, steps: Flow.specs, workflow } as unknown as Run
  const replay = await Replay.start(Flow, 'a', run, 0)
  await replay.deliver({ name: 'sleep#1', kind: 'wait', state: 'done', closedMs: 1 })
  for (const result of consumed) await replay.deliver({ ...received, name: 'event#1', result, closedMs: 2 })
  replay.checkOpen(open)
  await new Batch(run, replay, { nowMs: 3 }).plan(false)
  expect([replay.problem, replay.ending]).toEqual([undefined, { type: 'complete', result: 'yes' }])
})
