import assert from 'node:assert/strict'
import { AccessDenied, type Application, actor } from '@synod/library'
import { range as indexRange } from '../../../library/src/data/model/indexes/range.ts'
import { type Feature, inBackend, range, repeat, type TaskContext } from '../case.ts'
import { Account } from './calls.ts'

const Courier = actor({
  type: 'couriers',
  alwaysStore: true,
  state: () => ({ zone: '', rank: 0, isBusy: false }),
  index: {
    free: courier => (courier.isBusy ? undefined : courier.zone),
    ranked: courier => [courier.zone, courier.rank],
  },
  on: {
    start: (courier, fields: { zone: string; rank: number }) => void Object.assign(courier, fields),
    assign(courier) {
      courier.isBusy = true
    },
  },
})

/** The minifier renames it. */
function normalize(email: string): string {
  return email.trim().toLowerCase()
}

const User = actor({
  type: 'users',
  alwaysStore: true,
  state: () => ({ email: '' }),
  index: { email: user => normalize(user.email) },
  on: { set: (user, fields: { email: string }) => void Object.assign(user, fields) },
})

/** Returns the keys. Their ranks descend. */
async function hire(app: Application, zone: string, count: number): Promise<string[]> {
  const keys = range(count).map(index => `${zone}${index}`)
  await app.transaction(tx =>
    Promise.all(keys.map((key, at) => tx.get(Courier, key).start({ zone, rank: count - at }))),
  )
  return keys
}

function keysOf(actors: readonly { readonly key: string }[]): string[] {
  return actors.map(({ key }) => key)
}

function takeCouriers({ app }: Pick<TaskContext, 'app'>, zone: string): Promise<string[]> {
  return repeat(3, 1, () =>
    app.transaction(async tx => {
      const courier = await tx.take(Courier, 'free', zone)
      await courier?.assign()
      return courier?.key ?? 'none'
    }),
  )
}

export const queries: Feature = {
  actors: [Courier, User],
  tasks: { takeCouriers },
  cases: {
    async 'list pages through a prefix in both directions'({ app, other }) {
      const keys = await hire(app, 'bikes/', 5)
      const first = await other.list(Courier, 'bikes/', { limit: 3 })
      const second = await app.list(Courier, 'bikes/', { limit: 3, after: first.next })
      assert.deepEqual([keysOf([...first, ...second]), second.next], [keys, undefined])
      assert.deepEqual(keysOf(await other.list(Courier, 'bikes/', { reverse: true })), keys.toReversed())
    },
    async 'list merges a whole type in key order'({ app, other }) {
      const keys = await hire(app, 'vans', 8)
      assert.deepEqual(
        keysOf(await other.list(Courier, '')).filter(key => key.startsWith('vans')),
        keys,
      )
    },
    async 'find includes each acknowledged change, and orders a range by value'({ app, other }) {
      const keys = await hire(app, 'north', 6)
      assert.deepEqual(keysOf(await other.find(Courier, 'free', 'north')), keys)
      await app.get(Courier, 'north0').assign()
      assert.deepEqual(keysOf(await other.find(Courier, 'free', 'north')), keys.slice(1))
      const ranked = await other.find(Courier, 'ranked', indexRange({ prefix: ['north'], gte: 2 }), {
        limit: 3,
      })
      assert.deepEqual(keysOf(ranked), ['north4', 'north3', 'north2'])
    },
    async 'find uses the index if the members define it, and warns otherwise'({ app, variant, warnings }) {
      await app.get(User, 'ann').set({ email: 'Ann@example.org' })
      assert.deepEqual(keysOf(await app.find(User, 'email', 'ann@example.org')), ['ann'])
      assert.deepEqual(keysOf(await app.find(Courier, 'free', 'nowhere')), [])
      assert.deepEqual(keysOf(await app.find(Courier, 'ranked', indexRange({ prefix: ['nowhere'] }))), [])
      const scans = warnings.filter(({ code }) => code === 'SYNOD_QUERY_SCAN')
      if (variant.workers === 'member') assert.deepEqual(scans, [])
      else if (variant.caller === 'client') assert.notDeepEqual(scans, [])
    },
    async 'take gives each actor to one of several processes'({ app, other }) {
      const keys = await hire(app, 'east', 7)
      const taken = await Promise.all([
        takeCouriers({ app }, 'east'),
        takeCouriers({ app: other }, 'east'),
        inBackend<string[]>('takeCouriers', 'east'),
      ])
      assert.deepEqual(taken.flat().sort(), [...keys, 'none', 'none'])
    },
    async 'an actor that an aborted transaction took is available again'({ app, other }) {
      await hire(app, 'west', 1)
      const aborted = app.transaction(async tx => {
        await (await tx.take(Courier, 'free', 'west'))?.assign()
        throw new RangeError('too far')
      })
      await assert.rejects(aborted, /too far/)
      assert.deepEqual((await takeCouriers({ app: other }, 'west')).sort(), ['none', 'none', 'west0'])
    },
    async 'a token that may only read is sufficient for queries'({ app, variant, connectReader }) {
      const [keys, reader] = await Promise.all([hire(app, 'south/', 2), connectReader()])
      assert.deepEqual(keysOf(await reader.list(Courier, 'south/')), keys)
      assert.deepEqual(keysOf(await reader.find(Courier, 'free', 'south/')), keys)
      const balances = reader.transaction(tx =>
        Promise.all(['audit-a', 'audit-b'].map(key => tx.get(Account, key).balance())),
      )
      assert.deepEqual(await balances, [0, 0])
      if (variant.token === 'scoped')
        await assert.rejects(takeCouriers({ app: reader }, 'south/'), AccessDenied)
      await reader.close()
    },
  },
  slowCases: {
    async 'a page of more than 1,000 actors never shows half a transaction'({ app, other }) {
      const keys = range(1_100).map(index => `bank/${1_000 + index}`)
      for (const part of [keys.slice(0, 550), keys.slice(550)])
        await app.transaction(tx => Promise.all(part.map(key => tx.get(Account, key).add({ cents: 100 }))))
      const transfers = repeat(1, 12, () =>
        other.transaction(async tx => {
          await tx.get(Account, 'bank/1000').add({ cents: -1 })
          await tx.get(Account, 'bank/2099').add({ cents: 1 })
        }),
      )
      const [pages] = await Promise.all([repeat(1, 6, () => app.list(Account, 'bank/')), transfers])
      for (const page of pages)
        assert.equal(
          page.reduce((sum, { state }) => sum + state.cents, 0),
          110_000,
        )
    },
  },
}
