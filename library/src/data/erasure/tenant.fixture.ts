/** A tenant with every kind of row. Its keys and values all contain its name. */

import type { App } from '../../application/application.ts'
import { saga } from '../../runs/journal/definition.ts'
import { collection } from '../collections/model/collection.ts'
import { counter } from '../model/actors/counter.ts'
import { actor } from '../model/actors/definition.ts'

export const Account = actor({
  type: 'accounts',
  state: () => ({ note: '', ticks: 0, credit: counter(0), history: collection<string>() }),
  timers: {
    tick(account, { timer }) {
      account.ticks += 1
      timer('tick', 1)
    },
  },
  on: {
    write(account, note: string) {
      account.note = note
      account.credit.add(1)
      account.history.append(note)
    },
    tickIn: (_account, ms: number, { timer }) => timer('tick', ms),
    read: ({ note, ticks, credit }) => ({ note, ticks, credit }),
  },
})

export const empty = { note: '', ticks: 0, credit: 0 }

export const Signup = saga({
  type: 'signups',
  steps: { greet: { call: async ({ note }: { note: string }) => note } },
})

export const Checkout = saga({ type: 'checkouts', steps: { paid: { wait: 'paid', timeoutMs: 3_600_000 } } })

export const definitions = { actors: [Account], runs: [Signup, Checkout] }

/** Resolves to the number of rows. */
export async function populate(app: App, tenant: string): Promise<number> {
  const note = `${tenant}-value`
  await app.get(Account, tenant).write(note)
  await app.get(Account, `${tenant}/a`).write(note)
  await app.get(Account, `${tenant}/a`).tickIn(3_600_000)
  await app.once(`${tenant}/payment`, async () => note)
  await app.run(Signup, `${tenant}/signup`, { note })
  await app.transaction(tx => tx.signal(Checkout, `${tenant}/early`, 'paid', note))
  return 9
}
