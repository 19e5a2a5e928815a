/** Multi-leader replication. Each machine responds at once, and notifies the other of the payment. */
import type { ActorType } from '@synod/runtime/protocol'
import { type Account, begin, type Setting, type Take } from './account.ts'

type Message = Take | { readonly type: 'taken'; readonly amount: number }

export const multiLeaderReplication: ActorType<Account, Message, Setting> = {
  type: 'two-masters',
  start: (start, rows) => ({ ...begin(start, rows), serves: true }),
  describe: ({ balance, serves }) => ({ step: balance, serves }),

  receive(account, event, out) {
    if (event.kind !== 'message') return
    const { from, message } = event
    const subtract = () => {
      account.balance -= message.amount
      out.save('balance', account.balance)
    }
    switch (message.type) {
      case 'take':
        if (message.amount > account.balance) {
          out.note(`rejects the withdrawal by ${message.who}: insufficient funds`)
          return out.send(from, { type: 'refused' })
        }
        out.note(`pays ${message.who} ${message.amount} and notifies the other leader`)
        subtract()
        for (const other of account.others) out.send(other, { type: 'taken', amount: message.amount })
        return out.send(from, { type: 'paid', amount: message.amount })
      case 'taken':
        out.note('applies the withdrawal from the other leader')
        return subtract()
    }
  },
}
