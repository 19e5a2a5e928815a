/** What compiles, and what does not. */
import { expect, test } from 'vitest'
import type { App } from '../../../application/application.ts'
import { counter } from './counter.ts'
import { actor, type StateOf } from './definition.ts'

const Account = actor({
  type: 'accounts',
  state: () => ({ credit: 0, points: counter(0) }),
  on: {
    // biome-ignore lint/suspicious/noExplicitAny: others write it.
    any(account, args: any) {
      account.credit += args.by
    },
    unknown(account, args: unknown) {
      account.credit += (args as { by: number }).by
    },
    optional(account, { by = 1 }: { by?: number } = {}) {
      account.credit += by
      return account.credit
    },
    given: (account, { by }: { by: number }, { timer }) => {
      account.credit += by
      timer('close', 1)
    },
    look: account => account,
    close(_account, _, { timer, cancelTimer }) {
      timer('close', 1)
      // @ts-expect-error There is no such timer.
      timer('clsoe', 1)
      // @ts-expect-error Nor can it be cancelled.
      cancelTimer('clsoe')
    },
  },
  timers: {
    close(account, { timer }) {
      account.credit = 0
      // @ts-expect-error There is no such timer.
      timer('clsoe', 1)
    },
  },
})
type State = StateOf<typeof Account>

test('[AP9] methods take the arguments that they declare', () => {
  // Never run.
  const _calls = async (app: App): Promise<void> => {
    const account = app.get(Account, 'ann')
    await account.any({ by: 1 })
    await account.unknown({ by: 1 })
    await account.unknown()
    const credit: number = await account.optional()
    await account.optional({ by: credit })
    await account.given({ by: 1 })
    await account.close()
    // @ts-expect-error It has one.
    await account.given()
    // @ts-expect-error It is another one.
    await account.optional({ by: '1' })
    // @ts-expect-error It has none.
    await account.look({ by: 1 })
    // @ts-expect-error Nor has this one.
    await account.close({ by: 1 })
    const states: State[] = (await app.list(Account, '')).map(({ state }) => state)
    const looked: State = await account.look()
    // @ts-expect-error Counters are not told.
    states.push({ ...looked, points: 1 })
  }
  expect(_calls).toBeTypeOf('function')
})

const Courier = actor({
  type: 'couriers',
  state: () => ({ isFree: false, zone: '', size: 1 as 1 | 2, trips: counter(0) }),
  index: {
    free: courier => (courier.isFree ? courier.zone : undefined),
    size: courier => courier.size,
    // @ts-expect-error Counters are not told.
    trips: courier => (courier.trips ? 1 : 0),
  },
  on: { look: courier => courier, key: () => 1 },
})

test('[AP50] the names of indexes and the kind of their values are known', () => {
  // Never run.
  const _calls = async (app: App): Promise<void> => {
    const found: StateOf<typeof Courier>[] = (await app.find(Courier, 'size', 1)).map(({ state }) => state)
    // @ts-expect-error It has a text.
    await app.find(Courier, 'free', 1)
    // @ts-expect-error It has no such number.
    await app.find(Courier, 'size', 3)
    // @ts-expect-error There is no such index.
    await app.find(Courier, 'fere', 'north')
    // @ts-expect-error Nor has this actor any.
    await app.find(Account, 'free', 'north')
    await app.transaction(async tx => {
      const courier = await tx.take(Courier, 'free', 'north')
      // @ts-expect-error There may be none.
      await courier.look()
      const key: string | undefined = courier?.key
      return [key, found]
    })
    // @ts-expect-error An object is no value.
    actor({ type: 'x', state: () => ({ a: {} }), index: { a: ({ a }) => a }, on: {} })
  }
  expect(_calls).toBeTypeOf('function')
})
