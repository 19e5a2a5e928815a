import assert from 'node:assert/strict'
import { actor, type Update } from '@synod/library'
import { type Feature, range } from '../case.ts'
import { Account } from './calls.ts'

const Lamp = actor({
  type: 'lamps',
  alwaysStore: true,
  state: () => ({ switches: 0 }),
  on: { toggle: lamp => ++lamp.switches },
})

/** On a slow machine, updates that only change `isStale` can arrive at any time. They repeat the previous cursor. */
async function* withoutMarks<State>(
  updates: AsyncGenerator<Update<State>, void>,
  after?: string,
): AsyncGenerator<Update<State>, void> {
  let last: Partial<Update<State>> = after === undefined ? {} : { cursor: after }
  for await (const update of updates) {
    if (update.cursor !== last.cursor || update.isStale === last.isStale) yield update
    last = update
  }
}

async function next<State>(updates: AsyncGenerator<Update<State>, void>): Promise<Update<State>> {
  const { value } = await updates.next()
  assert(value, 'the subscription has ended')
  return value
}

/** A snapshot may come from a replica that lags. The missing change then follows it. */
async function firstWithBalance(
  updates: AsyncGenerator<Update<{ cents: number }>, void>,
): Promise<Update<{ cents: number }>> {
  const snapshot = await next(updates)
  assert(snapshot.isSnapshot)
  return snapshot.actors.some(({ state }) => state.cents > 0) ? snapshot : next(updates)
}

export const watch: Feature = {
  actors: [Lamp],
  cases: {
    async 'a snapshot is followed by whole commits and deletions'({ app, other }) {
      const keys = ['watched/a', 'watched/b']
      await other.get(Account, 'watched/old').add({ cents: 1 })
      const updates = withoutMarks(app.watch(Account, 'watched/'))
      assert.deepEqual((await firstWithBalance(updates)).actors, [
        { key: 'watched/old', state: { cents: 1 } },
      ])
      await other.transaction(tx => Promise.all(keys.map(key => tx.get(Account, key).add({ cents: 2 }))))
      assert.deepEqual((await next(updates)).actors.map(({ key }) => key).sort(), keys)
      await other.get(Account, 'watched/old').close()
      assert.deepEqual((await next(updates)).actors, [{ key: 'watched/old', state: { cents: 0 } }])
      await updates.return()
    },
    async 'another caller resumes from a cursor, until its signal aborts'({ app, other }) {
      await app.get(Account, 'resumed').add({ cents: 1 })
      const first = withoutMarks(app.watch(Account, 'resumed'))
      const { cursor } = await firstWithBalance(first)
      await first.return()
      await app.get(Account, 'resumed').add({ cents: 1 })
      const controller = new AbortController()
      const second = withoutMarks(
        other.watch(Account, 'resumed', { after: cursor, signal: controller.signal }),
        cursor,
      )
      const { isSnapshot, actors } = await next(second)
      assert.deepEqual([isSnapshot, actors], [false, [{ key: 'resumed', state: { cents: 2 } }]])
      const end = second.next()
      controller.abort()
      assert.equal((await end).done, true)
    },
    async 'a subscription to a type has each change in each group once'({ app, other }) {
      const keys = range(8).map(index => `lamp-${index}`)
      const seen: string[] = []
      for await (const { isSnapshot, actors } of app.watch(Lamp, '')) {
        if (isSnapshot) await Promise.all(keys.map(key => other.get(Lamp, key).toggle()))
        if (seen.push(...actors.map(({ key }) => key)) >= keys.length) break
      }
      assert.deepEqual(seen.sort(), keys)
    },
  },
}
