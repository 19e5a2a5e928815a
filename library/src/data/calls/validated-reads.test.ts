import { afterEach, describe, expect, test, vi } from 'vitest'
import { type Cluster, keyIn, play, playGroups } from '../../app.fixture.ts'
import type { App } from '../../application/application.ts'
import { counter } from '../model/actors/counter.ts'
import { type Actor, actor } from '../model/actors/definition.ts'
import type { Transaction } from '../model/transaction.ts'
import { Courier } from '../queries/courier.fixture.ts'

const Stock = actor({
  type: 'stock',
  state: () => ({ count: counter() }),
  on: {
    add: ({ count }) => count.add(1),
    exact: ({ count }) => count.value,
    next({ count }) {
      count.add(1)
      return count.value
    },
    addAndReport(stock) {
      stock.count.add(1)
      return { ...stock, estimate: stock.count.estimate }
    },
    requireSome({ count }) {
      if (count.value === 0) throw new Error('none')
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

afterEach(() => void vi.restoreAllMocks())

describe.each<[string, (program: Program) => Promise<void>]>([
  ['one group', program => play(actors, program)],
  ['five groups', program => playGroups(() => actors, program)],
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

  test('[VD1] a limit that a transaction reads in one method holds for its add in another', () =>
    run(async ({ apps }) => {
      const book = async (tx: Transaction): Promise<void> => {
        if ((await tx.get(Stock, 'a').exact()) < 2) await tx.get(Stock, 'a').add()
      }
      await Promise.all(apps.flatMap((app, at) => [app.transaction(book), app.once(`${at}`, book)]))
      expect(await apps[0].get(Stock, 'a').exact()).toBe(2)
    }))

  test('[VD4] transactions that add and report the counter do not conflict', () =>
    run(async ({ apps, environment }) => {
      await apps[0].get(Stock, 'a').add()
      await environment.sleep(500)
      let attempts = 0
      const calls = [...apps, ...apps].flatMap(app => [
        app.get(Stock, 'a').addAndReport(),
        app.get(Stock, 'a').exact(),
        app.transaction(tx =>
          tx
            .get(Stock, 'a')
            .addAndReport()
            .finally(() => attempts++),
        ),
      ])
      await Promise.all(calls)
      expect([attempts, await apps[0].get(Stock, 'a').exact()]).toEqual([
        2 * apps.length,
        4 * apps.length + 1,
      ])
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

  test('[VD3] writes with other values cause no retry', () =>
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

  test('[VD2] a read-only transaction finishes although its actor keeps changing', () =>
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

test.each([{}, { free: (): string => 'elsewhere' }])(
  '[VD3] a match is detected if its writer has the indexes %o',
  async index => {
    const Other = actor({
      ...Courier.definition,
      index,
      indexVersions: 'free' in index ? { free: 2 } : {},
    } as never) as Actor as typeof Courier
    const program: Program = async ({ apps: [a, b] }) => {
      const taken = await interrupted(a, takeFree, () => b.get(Other, 'ann').start({ zone: 'north' }))
      expect(taken?.key).toBe('ann')
    }
    await play([Courier], program, [Other])
  },
)

test('[AP110] take rejects a validate that is not a boolean', () =>
  play(actors, async ({ apps: [app] }) => {
    const take = app.transaction(tx => tx.take(Courier, 'free', 'north', { validate: 'yes' as never }))
    await expect(take).rejects.toThrow(/validate is .*: use true or false/)
  }))
