import assert from 'node:assert/strict'
import { ErasureBlocked, KeyErased } from '@synod/library'
import type { Feature } from '../case.ts'
import { Account } from './calls.ts'
import { Ledger } from './collections.ts'
import { Show } from './counters.ts'
import { Approval } from './sagas.ts'

export const erasure: Feature = {
  actors: [],
  cases: {
    async 'erase deletes all data of one tenant, and rejects late retries'({ app, other }) {
      await other.once('acme/signup', async tx => {
        for (const key of ['acme/main', 'acme2/main']) await tx.get(Account, key).add({ cents: 1 })
        await tx.get(Ledger, 'acme/main').append()
        await tx.get(Show, 'acme/main').sell()
      })
      await app.erase('acme/')
      assert.equal((await other.list(Account, 'acme/')).length, 0)
      assert.deepEqual((await other.entries(Ledger, 'acme/main', 'lines')).entries, [])
      assert.equal(await other.get(Show, 'acme/main').remaining(), 10)
      assert.equal(await other.get(Account, 'acme2/main').balance(), 1)
      await assert.rejects(
        other.once('acme/signup', async () => 1),
        KeyErased,
      )
    },
    async 'an unfinished saga blocks erase until it is cancelled'({ app, other }) {
      await other.transaction(tx => tx.run(Approval, 'globex/loan'))
      await assert.rejects(app.erase('globex/'), ErasureBlocked)
      await app.erase('globex/', { cancelSagas: true })
      await assert.rejects(other.run(Approval, 'globex/loan'), KeyErased)
    },
  },
}
