import assert from 'node:assert/strict'
import type { Application, Transaction } from '@synod/library'
import { type Feature, inBackend, range, repeat, sorted, type TaskContext } from '../case.ts'
import { Account, Overdrawn } from './calls.ts'

/** With partitioned data, they are in several groups. */
const ring: readonly string[] = range(4).map(index => `ring-${index}`)

function transactOnHotActor({ app }: Pick<TaskContext, 'app'>): Promise<number[]> {
  return repeat(4, 5, () => app.transaction(tx => tx.get(Account, 'hot').add({ cents: 1 })))
}

async function transferInRing({ app }: Pick<TaskContext, 'app'>, distance: number): Promise<void> {
  const transfer = async (tx: Transaction, from: number): Promise<void> => {
    await tx.get(Account, `ring-${from}`).add({ cents: -1 })
    await tx.get(Account, `ring-${(from + distance) % ring.length}`).add({ cents: 1 })
  }
  await Promise.all(ring.map((_, from) => repeat(1, 2, () => app.transaction(tx => transfer(tx, from)))))
}

function balancesOfRing(app: Application): Promise<number[]> {
  return app.transaction(tx => Promise.all(ring.map(key => tx.get(Account, key).balance())))
}

export const transactions: Feature = {
  actors: [],
  tasks: { transactOnHotActor, transferInRing },
  cases: {
    async 'several processes share a hot actor'({ app, other }) {
      const results = await Promise.all([
        transactOnHotActor({ app }),
        transactOnHotActor({ app: other }),
        inBackend<number[]>('transactOnHotActor'),
      ])
      assert.deepEqual(sorted(results.flat()), range(60))
    },
    async 'opposite transfers neither deadlock nor show a partial result'({ app, other }) {
      await Promise.all(ring.map(key => app.get(Account, key).add({ cents: 100 })))
      const [seen] = await Promise.all([
        repeat(1, 3, () => balancesOfRing(other)),
        transferInRing({ app }, 1),
        inBackend('transferInRing', 3),
      ])
      for (const balances of seen)
        assert.equal(
          balances.reduce((sum, cents) => sum + cents),
          400,
        )
      assert.deepEqual(await balancesOfRing(app), [100, 100, 100, 100])
    },
    async 'a body that throws under contention changes nothing, and releases its claims'({ app, other }) {
      await app.get(Account, 'scarce').add({ cents: 7 })
      const withdraw = async (tx: Transaction): Promise<void> => {
        await tx.get(Account, 'withdrawn').add({ cents: 1 })
        await tx.get(Account, 'scarce').add({ cents: -1 })
      }
      const loops = [app, other].map(caller =>
        repeat(3, 3, () => caller.transaction(withdraw).catch((error: unknown) => error)),
      )
      assert.equal((await Promise.all(loops)).flat().filter(error => error instanceof Overdrawn).length, 11)
      assert.equal(await other.get(Account, 'withdrawn').balance(), 7)
    },
    async 'write skew is prevented'({ app, other }) {
      const claim = (caller: Application, own: string, rival: string): Promise<boolean> =>
        caller.transaction(async tx => {
          const isFree = (await tx.get(Account, rival).balance()) === 0
          if (isFree) await tx.get(Account, own).add({ cents: 1 })
          return isFree
        })
      const [first, second] = await Promise.all([
        claim(app, 'skew-a', 'skew-b'),
        claim(other, 'skew-b', 'skew-a'),
      ])
      assert.notEqual(first, second)
    },
    async 'a call through app inside a body is rejected'({ app }) {
      await assert.rejects(
        app.transaction(() => app.get(Account, 'nested').add({ cents: 1 })),
        TypeError,
      )
    },
    async 'once commits one of its concurrent repetitions, and a failure leaves the key unused'({
      app,
      other,
    }) {
      const pay = (caller: Application, cents: number): Promise<number> =>
        caller.once('payment', tx => tx.get(Account, 'once').add({ cents }))
      await assert.rejects(pay(app, -1), Overdrawn)
      assert.deepEqual(
        await Promise.all([app, other, app, other].map(caller => pay(caller, 5))),
        [0, 0, 0, 0],
      )
      assert.equal(await app.get(Account, 'once').balance(), 5)
    },
  },
}
