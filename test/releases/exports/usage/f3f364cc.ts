/** Instantiates the generic types of 0.1.0, which had no `synod` entry point. */
import {
  type Application,
  actor,
  type Context,
  counter,
  simulate,
  type Transaction,
} from '@synod/cluster/app'
import type { Client } from '@synod/cluster/client'

declare const app: Application
declare const tx: Transaction
declare const client: Client

const Account = actor({
  type: 'accounts',
  state: () => ({ owner: '', balance: counter() }),
  on: {
    rename(account, { owner }: { owner: string }, context) {
      context.timer('remind', 1)
      return { from: account.owner, to: owner }
    },
    close: (_account, _reason: string, context: Context) => context.cancelTimer('remind'),
    balance: account => account.balance,
    all: account => account,
  },
  timers: { remind: (account, context) => context.timer('remind', account.owner.length) },
  version: 2,
  migrate: (old: { name: string }) => ({ owner: old.name, balance: counter() }),
})

type Note = { text: string }
export const defineNote = actor<Note, { write(note: Note, text: string): number }>

export const ref = app.get(Account, 'a')
export const transactionRef = tx.get(Account, 'a')
export const transaction = app.transaction<Note>
export const listed = (await app.list(Account, ''))[0]
export const updates = app.watch(Account, 'a')
export const simulation = simulate<Note>

export const clientGet = client.get<Note>
export const clientPut = client.put('kv', 'a', { text: '' })
export const clientTransaction = client.transaction<Note>
