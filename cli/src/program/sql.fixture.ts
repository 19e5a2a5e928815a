/** A module for `synod sql --module`. */
import { actor, collection, counter } from '@synod/library'

type Deposit = { amount: number; at: Date }

export const Account = actor({
  type: 'accounts',
  version: 2,
  state: () => ({ credit: 0, deposits: counter(), ledger: collection<Deposit>() }),
  migrations: { 2: { from: ['euros'], to: ['credit'], run: ({ euros }) => ({ credit: euros * 100 }) } },
  on: {
    deposit(account, deposit: Deposit) {
      account.credit += deposit.amount
      account.deposits.add(1)
      account.ledger.append(deposit)
    },
    reset(account) {
      account.credit = 0
      account.ledger.clear()
    },
  },
})
