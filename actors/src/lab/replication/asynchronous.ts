/**
 * Asynchronous replication. The primary responds at once, and sends the new balance to the backup. After a timeout, the
 * backup takes over with the state that it has.
 */
import type { ActorType } from '@synod/runtime/protocol'
import { type Account, begin, patienceMs, type Setting, type Take } from './account.ts'

type Message = Take | { readonly type: 'copy'; readonly balance: number }

export const asynchronousReplication: ActorType<Account, Message, Setting> = {
  type: 'copy-later',
  start(start, rows, out) {
    const account = begin(start, rows)
    if (!account.serves) out.setTimer('silence', patienceMs)
    return account
  },
  describe: ({ balance, serves }) => ({ step: balance, serves }),

  receive(account, event, out) {
    if (event.kind === 'timer') {
      out.note('times out, assumes that the primary has crashed, and takes over')
      account.serves = true
    }
    if (event.kind !== 'message') return
    const { from, message } = event
    switch (message.type) {
      case 'take': {
        const { customer = from, who, amount } = message
        if (!account.serves) {
          out.note('forwards the request to the first machine')
          for (const first of account.others.slice(0, 1)) out.send(first, { ...message, customer })
          return
        }
        if (amount > account.balance) {
          out.note(`rejects the withdrawal by ${who}: insufficient funds`)
          return out.send(customer, { type: 'refused' })
        }
        out.note(`pays ${who} ${amount} and sends a copy of the new balance`)
        account.balance -= amount
        out.save('balance', account.balance)
        for (const other of account.others) out.send(other, { type: 'copy', balance: account.balance })
        return out.send(customer, { type: 'paid', amount })
      }
      case 'copy':
        out.note('stores the copy')
        account.balance = message.balance
        out.save('balance', account.balance)
    }
  },
}
