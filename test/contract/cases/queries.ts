import assert from 'node:assert/strict'
import { type Application, actor } from '@synod/cluster/app'
import { type Feature, inBackend, range, repeat, type TaskContext } from '../case.ts'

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

/** The keys for which this process has run the index function of `User`. */
const indexedKeys = new Set<string>()

const User = actor({
  type: 'users',
  alwaysStore: true,
  state: () => ({ email: '' }),
  index: {
    email(user, key) {
      indexedKeys.add(key)
      return user.email
    },
  },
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
      const ranked = await other.find(Courier, 'ranked', { prefix: ['north'], gte: 2 }, { limit: 3 })
      assert.deepEqual(keysOf(ranked), ['north4', 'north3', 'north2'])
    },
    async 'find uses the index if the members define it'({ app, variant, warnings }) {
      await app.transaction(tx =>
        Promise.all(
          range(200).map(index => tx.get(User, `u${index}`).set({ email: `${index}@example.org` })),
        ),
      )
      indexedKeys.clear()
      assert.deepEqual(keysOf(await app.find(User, 'email', '7@example.org')), ['u7'])
      if (variant.workers === 'client') return
      assert.deepEqual(
        warnings.filter(message => /\busers\b/.test(message)),
        [],
      )
      // A member also runs the function to maintain its own index.
      if (variant.caller === 'client') assert(indexedKeys.size < 200, 'the client scanned all actors')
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
  },
}
