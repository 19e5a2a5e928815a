import { Simulation } from '@synod/runtime/simulation'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { type Cluster, keyIn, play, playGroups } from '../app.fixture.ts'
import type { App } from '../application/application.ts'
import type { Transaction as WithQueries } from '../index.ts'
import { counter } from '../model/actors/counter.ts'
import { type Actor, actor } from '../model/actors/definition.ts'
import { collection } from '../model/collections/collection.ts'
import type { Transaction } from '../model/transaction.ts'
import { Courier } from '../queries/courier.fixture.ts'
import { nodesFor, Process, type ProcessOptions } from '../simulation/process.ts'
import { Store } from '../store/store.ts'
import { predicateOf } from './compat/predicates.ts'

const Stock = actor({
  type: 'stock',
  state: () => ({ count: counter() }),
  on: {
    add: ({ count }) => count.add(1),
    exact: ({ count }) => count.validatedValue,
    next({ count }) {
      count.add(1)
      return count.validatedValue
    },
    requireSome({ count }) {
      if (count.validatedValue === 0) throw new Error('none')
    },
  },
})
const actors = [Courier, Stock]
const takeFree = (tx: Transaction, zone = 'north') => tx.take(Courier, 'free', zone, { validate: true })

type Program = (
  cluster: Pick<Cluster, 'environment'> & { apps: readonly [App, App, App, ...App[]] },
) => Promise<void>

/** Runs `work` while each of `writers` is called in a loop. */
async function during<Result>(
  writers: ((round: number) => Promise<unknown>)[],
  work: () => Promise<Result>,
): Promise<Result> {
  let isOver = false
  await Promise.all(writers.map(write => write(0)))
  const loops = writers.map(async write => {
    for (let round = 1; !isOver; round++) await write(round)
  })
  try {
    return await work()
  } finally {
    isOver = true
    await Promise.all(loops)
  }
}

/** Runs `interfere` between the body of the first attempt and its commit. */
function interrupted<Result>(
  app: App,
  body: (tx: Transaction) => Promise<Result>,
  interfere: () => Promise<unknown>,
): Promise<Result> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const done = promise.then(interfere)
  return app.transaction(tx =>
    body(tx).finally(() => {
      resolve()
      return done
    }),
  )
}

/** The members report cluster version 5, so a validated take uses tracked predicates. `later`: the code of all but the first. */
function playAtVersion5(
  program: Program,
  { replicas, later = actors }: { replicas?: number; later?: ProcessOptions['actors'] } = {},
): Promise<void> {
  const sim = new Simulation({ seed: 1, nodes: nodesFor(replicas) })
  return sim.play(environment => {
    const apps = sim.nodes.map((node, at) => {
      const options = { actors: at === 0 ? actors : later, replicas, level: () => 5 }
      return new Process({ sim, node, environment, asleepMs: () => 0 }, options).application
    })
    return program({ environment, apps: apps as unknown as Cluster['apps'] })
  })
}

afterEach(() => void vi.restoreAllMocks())

describe.each<[string, (program: Program) => Promise<void>]>([
  ['one group', program => play(actors, program)],
  ['five groups', program => playGroups(() => actors, program)],
  ['one group at cluster version 5', program => playAtVersion5(program)],
  ['five groups at cluster version 5', program => playAtVersion5(program, { replicas: 3 })],
])('with %s', (_, run) => {
  test('[VD1] concurrent calls read distinct values, and a read before an error is validated', () =>
    run(async ({ apps }) => {
      const values = await Promise.all([...apps, ...apps].map(app => app.get(Stock, 'a').next()))
      expect(values.toSorted((a, b) => a - b)).toEqual(values.map((_, at) => at + 1))
      const restock = (tx: Transaction) =>
        tx
          .get(Stock, 'b')
          .requireSome()
          .catch(() => tx.get(Stock, 'c').add())
      await interrupted(apps[0], restock, () => apps[1].get(Stock, 'b').add())
      expect(await apps[0].get(Stock, 'c').exact()).toBe(0)
    }))

  test('[VD2] [TX46] a slow reader commits while calls and transactions keep adding', () =>
    run(async ({ apps: [a, b, c], environment }) => {
      const add = async (tx: Transaction): Promise<void> => {
        await tx.get(Stock, keyIn(1)).add()
        await tx.get(Stock, keyIn(0)).add()
      }
      let attempts = 0
      await during(
        [() => a.transaction(add), () => b.transaction(add), () => c.get(Stock, keyIn(0)).add()],
        () =>
          a.transaction(async tx => {
            expect(++attempts).toBeLessThan(5)
            await tx.get(Stock, keyIn(0)).next()
            await environment.sleep(60)
          }),
      )
      expect(attempts).toBeGreaterThan(1)
    }))

  test('[VD3] concurrent transactions create exactly the missing actors', () =>
    run(async ({ apps }) => {
      const hire = (app: App, at: number): Promise<void> =>
        app.transaction(async tx => {
          if (!((await takeFree(tx)) && (await takeFree(tx))))
            await tx.get(Courier, `c${at}`).start({ zone: 'north' })
        })
      await Promise.all([...apps, ...apps].map(hire))
      expect(await apps[0].find(Courier, 'free', 'north')).toHaveLength(2)
    }))

  test('[VD2] transactions that read two counters and add to one all commit, in some order', () =>
    run(async ({ apps }) => {
      const total = (app: App, at: number): Promise<number> =>
        app.transaction(async tx => {
          const sum = (await tx.get(Stock, keyIn(0)).exact()) + (await tx.get(Stock, keyIn(1)).exact())
          await tx.get(Stock, keyIn(at % 2)).add()
          return sum
        })
      const sums = await Promise.all([...apps, ...apps, ...apps].map(total))
      expect(sums.toSorted((a, b) => a - b)).toEqual(sums.map((_, at) => at))
    }))

  test('[VD3] a plain call that creates a match restarts a body that has thrown', () =>
    run(async ({ apps: [a, b] }) => {
      const body = async (tx: Transaction): Promise<string> =>
        (await takeFree(tx))?.key ?? Promise.reject(new Error('none'))
      expect(await interrupted(a, body, () => b.get(Courier, 'ann').start({ zone: 'north' }))).toBe('ann')
    }))

  test('[VD4] writes with other values cause no retry', () =>
    run(async ({ apps }) => {
      const move = (tx: Pick<Transaction, 'get'>, round: number) =>
        tx.get(Courier, 'hot').start({ zone: `south${round}` })
      let attempts = 0
      const hire = (app: App, at: number): Promise<void> =>
        app.transaction(async tx => {
          attempts++
          if (!(await takeFree(tx, `z${at}`))) await tx.get(Courier, `c${at}`).start({ zone: `z${at}` })
        })
      await during(
        [round => move(apps[0], round), round => apps[1].transaction(tx => move(tx, -round))],
        () => Promise.all(apps.map(hire)),
      )
      expect(attempts).toBe(apps.length)
    }))

  test('[VD5] a read-only transaction finishes although its actor keeps changing', () =>
    run(async ({ apps: [a, b] }) => {
      let attempts = 0
      await during([() => b.get(Stock, 'a').add()], () =>
        a.transaction(async tx => {
          expect(++attempts).toBeLessThan(3)
          await tx.get(Stock, 'a').exact()
          expect(await takeFree(tx)).toBeUndefined()
        }),
      )
    }))
})

test('[VD5] a retry takes a match of its snapshot that has since left the index', () =>
  playAtVersion5(async ({ apps: [a, b], environment }) => {
    const ann = b.get(Courier, 'ann')
    await ann.start({ zone: 'north' })
    const gates = [() => b.get(Stock, 'a').add(), () => ann.assign({ order: 'o' })].map(write => {
      const { promise, resolve } = Promise.withResolvers<void>()
      const done = promise.then(write).then(() => environment.sleep(300))
      return (): Promise<void> => {
        resolve()
        return done
      }
    })
    let attempts = 0
    const [wasTaken, isFree] = await a.transaction(async tx => {
      if (++attempts === 2) await gates[1]?.()
      const taken = await takeFree(tx)
      await takeFree(tx)
      await tx.get(Stock, 'a').exact()
      const state = await tx.get(Courier, 'ann').look()
      if (attempts === 1) await gates[0]?.()
      return [taken !== undefined, state.isFree]
    })
    expect(wasTaken).toBe(isFree)
  }))

test.each([{}, { free: (): string => 'elsewhere' }])(
  '[VD4] a match is detected if its writer has the indexes %o',
  async index => {
    const Other = actor({ ...Courier.definition, index } as never) as Actor as typeof Courier
    const program: Program = async ({ apps: [a, b] }) => {
      const taken = await interrupted(a, takeFree, () => b.get(Other, 'ann').start({ zone: 'north' }))
      expect(taken?.key).toBe('ann')
    }
    await play([Courier], program, [Other])
    await playAtVersion5(program, { later: [Other] })
  },
)

test('[VD3] [TQ6] at cluster version 5, an empty take checks a predicate, and a query is refused', () =>
  playAtVersion5(async ({ apps: [app] }) => {
    const commit = vi.spyOn(Store.prototype, 'commitAlone')
    expect(await app.transaction(takeFree)).toBeUndefined()
    expect(commit.mock.lastCall?.[0]).toMatchObject([
      { op: 'check', predicate: predicateOf(Courier, 'free', 'north') },
    ])
    await expect(app.transaction(tx => (tx as WithQueries).find(Courier, 'free', 'north'))).rejects.toThrow(
      /queries in transactions .* need cluster version 6.*synod upgrade --confirm/,
    )
  }))

test('[VD6] below cluster version 4, only a validated take is rejected', () => {
  const sim = new Simulation({ seed: 1, nodes: ['n1'] })
  const commit = vi.spyOn(Store.prototype, 'commitAlone')
  let level = 3
  return sim.play(async environment => {
    const [app] = sim.nodes.map(
      node =>
        new Process({ sim, node, environment, asleepMs: () => 0 }, { actors, level: () => level })
          .application,
    ) as unknown as [App]
    await app.get(Courier, 'ann').start({ zone: 'north' })
    expect(await app.transaction(tx => tx.get(Stock, 'a').next())).toBe(1)
    expect(JSON.stringify(commit.mock.calls.map(([operations]) => operations))).not.toMatch(/labels|yields/)
    await expect(app.transaction(takeFree)).rejects.toThrow('validated takes need cluster version 4')
    level = 4
    expect(await app.transaction(tx => takeFree(tx, 'south'))).toBeUndefined()
  })
})

test('[VD6] [AP110] take, counter and collection report wrong options', () =>
  play(actors, async ({ apps: [app] }) => {
    const warn = vi.spyOn(console, 'warn').mockReturnValue()
    const take = (options: object) => app.transaction(tx => tx.take(Courier, 'free', 'north', options))
    counter(0, { maximum: 1 } as object)
    await take({ validated: true })
    expect(warn.mock.calls.join()).toMatch(/counter .*"maximum".*max.*take .*"validated".*validate/s)
    Reflect.apply(collection, undefined, [[1]])
    expect(warn).toHaveBeenLastCalledWith(expect.stringContaining('collection ignores its argument'))
    await expect(take({ validate: 'yes' })).rejects.toThrow('validate must be true or false')
  }))

test('[VD4] the label of a value is stable, because releases compare each other’s labels', () => {
  expect(predicateOf(Courier, 'free', ['north', 1, true]).value).toBe(2140685638)
})
