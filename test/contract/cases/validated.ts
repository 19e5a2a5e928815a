import assert from 'node:assert/strict'
import { actor, counter } from '@synod/library'
import { type Feature, range, sorted, until } from '../case.ts'

const Driver = actor({
  type: 'drivers',
  state: () => ({ zone: '', trips: counter() }),
  index: { zone: driver => driver.zone },
  on: {
    move: (driver, { zone }: { zone: string }) => void Object.assign(driver, { zone }),
    drive: driver => driver.trips.add(1),
    trips: driver => driver.trips.validatedValue,
    view: (driver, _, { key }) => ({ key, ...driver }),
  },
})

/** Its own type, because other cases may write before their process labels its writes. */
const Mover = actor({
  type: 'movers',
  state: () => ({ zone: '' }),
  index: { zone: mover => mover.zone },
  on: { move: (mover, { zone }: { zone: string }) => void Object.assign(mover, { zone }) },
})

export const validated: Feature = {
  actors: [Driver, Mover],
  cases: {
    async 'concurrent empty takes create one actor'({ app, other }) {
      const hires = [app, other, app, other].map((caller, at) =>
        caller.transaction(async tx => {
          const found = await tx.take(Driver, 'zone', 'north', { validate: true })
          if (found === undefined) await tx.get(Driver, `hired${at}`).move({ zone: 'north' })
          return found?.key ?? `hired${at}`
        }),
      )
      assert.equal(new Set(await Promise.all(hires)).size, 1)
    },
    async 'only a matching write restarts an empty take'({ app, other }) {
      // [TX58] In a new cluster, a range conflicts until each group has opened its label window and the caller has seen that.
      await until(async () => {
        let attempts = 0
        await app.transaction(tx => {
          attempts++
          return tx.take(Mover, 'zone', 'east', { validate: true })
        })
        return attempts === 1
      })
      for (const [zone, expected] of [
        ['west', 1],
        ['east', 2],
      ] as const) {
        const searched = Promise.withResolvers<void>()
        const moved = searched.promise.then(() => other.get(Mover, 'mover').move({ zone }))
        let attempts = 0
        await app.transaction(async tx => {
          attempts++
          await tx.take(Mover, 'zone', 'east', { validate: true })
          searched.resolve()
          await moved
        })
        assert.equal(attempts, expected)
      }
    },
    async 'counter reads have no write skew'({ app, other }) {
      const totals = [app, other, app, other].map((caller, at) =>
        caller.transaction(async tx => {
          const [ann, bob] = [tx.get(Driver, 'ann'), tx.get(Driver, 'bob')]
          const total = (await ann.trips()) + (await bob.trips())
          await (at < 2 ? ann : bob).drive()
          return total
        }),
      )
      assert.deepEqual(sorted(await Promise.all(totals)), range(4))
      assert.deepEqual(await app.get(Driver, 'ann').view(), { key: 'ann', zone: '', trips: 2 })
    },
  },
}
