import assert from 'node:assert/strict'
import { actor, counter, OutOfBounds } from '@synod/library'
import { type Feature, repeat } from '../case.ts'
import { Account } from './calls.ts'

export const Show = actor({
  type: 'shows',
  alwaysStore: true,
  state: () => ({ tickets: counter(10) }),
  on: {
    sell: show => void show.tickets.add(-1),
    remaining: show => show.tickets.value,
  },
})

export const counters: Feature = {
  actors: [Show],
  cases: {
    async 'concurrent additions stop exactly at the bound'({ app, other }) {
      const loops = [app, other].map(caller =>
        repeat(4, 2, () =>
          caller
            .get(Show, 'rush')
            .sell()
            .catch((error: unknown) => error),
        ),
      )
      assert.equal((await Promise.all(loops)).flat().filter(error => error instanceof OutOfBounds).length, 6)
      assert.deepEqual((await other.read(Show, 'rush')).state, { tickets: 0 })
    },
    async 'an addition commits together with a hot actor'({ app, other }) {
      const loops = [app, other].map(caller =>
        repeat(2, 2, () =>
          caller.transaction(async tx => {
            await tx.get(Show, 'paid').sell()
            await tx.get(Account, 'box-office').add({ cents: 1 })
          }),
        ),
      )
      await Promise.all(loops)
      assert.equal(await app.get(Show, 'paid').remaining(), 2)
      assert.equal(await app.get(Account, 'box-office').balance(), 8)
    },
  },
}
