/** Transactions beside others that change the same actors without pause. */
import { expect, test } from 'vitest'
import { play } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { counter } from '../model/actors/counter.ts'
import { actor } from '../model/actors/definition.ts'
import type { Transaction } from '../model/transaction.ts'

const Purse = actor({
  type: 'purses',
  state: () => ({ credit: 0 }),
  on: {
    add(purse, { amount }: { amount: number }) {
      purse.credit += amount
    },
    credit: purse => purse.credit,
  },
})
const Stock = actor({
  type: 'stocks',
  state: () => ({ left: counter(0) }),
  on: {
    add(stock, { amount }: { amount: number }) {
      stock.left.add(amount)
    },
    credit: stock => stock.left.value,
  },
})

/** Moves 40 between `a` and `b` without pause, in one loop or more, while `during` runs. */
async function whileMoving<T>(
  app: Application,
  type: typeof Purse | typeof Stock,
  during: () => Promise<T>,
  loops = 1,
) {
  let isOver = false
  const move = (from: string, to: string) =>
    app.transaction(async tx => {
      await tx.get(type as typeof Purse, from).add({ amount: -40 })
      await tx.get(type as typeof Purse, to).add({ amount: 40 })
    })
  const moves = async () => {
    for (let [from, to] = ['a', 'b']; !isOver; [from, to] = [to, from]) await move(from, to)
  }
  await app.get(type as typeof Purse, 'a').add({ amount: 40 })
  const [found] = await Promise.all([
    during().finally(() => {
      isOver = true
    }),
    ...Array.from({ length: loops }, moves),
  ])
  return found
}

test.each([Purse, Stock])(
  '[AP24] who always has 40 in one of two $type never hears that it is missing',
  type =>
    play([type], ({ apps }) =>
      whileMoving(apps[1], type, async () => {
        const credit = async (tx: Transaction, key: string) => tx.get(type as typeof Purse, key).credit()
        for (let tries = 0; tries < 30; tries++) {
          await apps[0].transaction(async tx => {
            const found = (await credit(tx, 'a')) + (await credit(tx, 'b'))
            if (found !== 40) throw new Error(`${40 - found} more is needed`)
          })
        }
      }),
    ),
)

const outsideCalls: Record<string, (app: Application) => unknown> = {
  get: app => app.get(Purse, 'a').add({ amount: 1 }),
  transaction: app => app.transaction(async tx => tx.get(Purse, 'a').add({ amount: 1 })),
  list: app => app.list(Purse, ''),
  watch: app => app.watch(Purse, 'a').next(),
}
test.each(Object.entries(outsideCalls))('[AP25] app.%s in the body of a transaction is refused', (_, call) =>
  play([Purse], async ({ apps }) => {
    const helper = async (app: Application) => void (await call(app))
    for (const app of apps) {
      const wrong = apps[0].transaction(async tx => {
        await tx.get(Purse, 'a').credit()
        await helper(app)
      })
      await expect(wrong).rejects.toThrow('write tx.get(…) instead of app.get(…)')
    }
    expect(await apps[0].get(Purse, 'a').credit()).toBe(0)
  }),
)

test('[AP25] a body may wait for calls of others, and what it starts may call once it has ended', () =>
  play([Purse], async ({ apps: [app], environment }) => {
    const [asked, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const add = async (when: Promise<void>) => {
      await when
      await app.get(Purse, 'b').add({ amount: 1 })
    }
    const other = add(asked.promise)
    let later: Promise<void> | undefined
    await app.transaction(async tx => {
      later ??= add(ended.promise)
      asked.resolve()
      await environment.awaiting(other)
      await tx.get(Purse, 'a').add({ amount: 1 })
    })
    ended.resolve()
    await later
    expect(await app.get(Purse, 'b').credit()).toBe(2)
  }))

test('[AP18] a transaction whose body never ends fails at its deadline, and then its process can leave', () =>
  play([Purse], async ({ apps: [app], environment }) => {
    const beganAt = environment.nowMs()
    const hangs = app.transaction(async tx => {
      await tx.get(Purse, 'a').add({ amount: 1 })
      await new Promise(() => {})
    })
    const left = hangs.then(
      () => app.wiring.end(),
      () => app.wiring.end(),
    )
    await expect(hangs).rejects.toThrow('the body of the transaction exceeded its deadline of 10000 ms')
    await left
    expect(environment.nowMs() - beganAt).toBeLessThan(11_000)
  }))

test('[AP18] a body that is late hears so, whatever it does then', () =>
  play([Purse], async ({ apps: [app], environment }) => {
    const heard: unknown[] = []
    const slow = app.transaction(async tx => {
      await environment.sleep(10_100)
      await tx
        .get(Purse, 'a')
        .add({ amount: 1 })
        .catch((error: Error) => heard.push(error.message))
    })
    await expect(slow).rejects.toThrow('exceeded its deadline')
    expect(heard).toEqual([expect.stringContaining('exceeded its deadline')])
  }))

test.each([
  ['reads', 'its own process', 0],
  ['reads', 'another process', 1],
  ['changes', 'its own process', 0],
  ['changes', 'another process', 1],
] as const)(
  '[AP12] slow transactions, each of which %s, get through beside busy loops of %s',
  (what, _, busy) =>
    play([Purse], ({ apps, environment }) =>
      whileMoving(
        apps[busy],
        Purse,
        async () => {
          for (let count = 0; count < 20; count++) {
            const beganAt = environment.nowMs()
            await apps[0].transaction(async tx => {
              for (const key of ['a', 'b']) await tx.get(Purse, key).credit()
              await environment.sleep(30)
              if (what === 'changes') await tx.get(Purse, 'a').add({ amount: 1 })
              if (what === 'changes') await tx.get(Purse, 'b').add({ amount: -1 })
            })
            expect(environment.nowMs() - beganAt).toBeLessThan(400)
          }
        },
        2,
      ),
    ),
)
