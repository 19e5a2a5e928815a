/** Actors with every kind of stored data. `synod app call --module` can load this file. */
import { actor, collection, counter, saga } from '../../index.ts'

export const Receipt = saga({ type: 'receipts', steps: { send: { call: () => 'sent' } } })

export const Wallet = actor({
  type: 'wallets',
  state: () => ({ balance: 0, ledger: collection<{ amount: number; note: string }>(), points: counter(0) }),
  timers: { remind: () => undefined, statement: () => undefined },
  on: {
    deposit(state, { amount, note = 'top-up' }: { amount: number; note?: string }, { timer }) {
      if (state.balance + amount < 0) throw new Error('insufficient funds')
      state.balance += amount
      state.ledger.append({ amount, note })
      timer('remind', 3_600_000)
      return state.balance
    },
    subscribe: (_state, _args, { timer }) => timer('statement', { cron: '0 6 1 1 *', timeZone: 'UTC' }),
    reward: (state, points: number) => void state.points.add(points),
    sendReceipt: (_state, _args, { run, key }) => run(Receipt, key),
  },
})

export const Note = actor({
  type: 'notes',
  state: () => ({ text: '' }),
  on: {
    write(state, text: string) {
      state.text = text
    },
  },
})
