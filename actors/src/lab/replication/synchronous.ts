/**
 * Synchronous replication. The primary pays only after the backup has acknowledged the new balance. After a timeout, the
 * backup takes over and rejects further copies.
 */
import type { ActorType } from '@synod/runtime/protocol'
import { type Account, begin, patienceMs, type Setting, type Take } from './account.ts'

type Message = Take | { readonly type: 'copy'; readonly balance: number } | { readonly type: 'copied' }

interface Waiting extends Account {
  /** The first withdrawal is paid once the backup has acknowledged it. */
  readonly waiting: Take[]
}

export const synchronousReplication: ActorType<Waiting, Message, Setting> = {
  type: 'copy-first',
  start(start, rows, out) {
    const account = begin(start, rows)
    if (!account.serves) out.setTimer('silence', patienceMs)
    return { ...account, waiting: [] }
  },
  describe: ({ balance, serves, waiting }) => ({ step: balance, serves, waiting: waiting.length }),

  receive(account, event, out) {
    if (event.kind === 'timer') {
      out.note('times out, assumes that the primary has crashed, and takes over')
      account.serves = true
    }
    if (event.kind !== 'message') return
    const { from, message } = event
    const isAlone = account.others.some(other => other.startsWith('first/'))
    const payNext = () => {
      const [next] = account.waiting
      if (next === undefined) return
      if (next.amount > account.balance) {
        out.note(`rejects the withdrawal by ${next.who}: insufficient funds`)
        account.waiting.shift()
        if (next.customer !== undefined) out.send(next.customer, { type: 'refused' })
      } else if (isAlone) pay()
      else {
        out.note('sends a copy to the backup and waits')
        for (const other of account.others)
          out.send(other, { type: 'copy', balance: account.balance - next.amount })
      }
    }
    const pay = () => {
      const next = account.waiting.shift()
      if (next?.customer === undefined) return
      out.note(`pays ${next.who} ${next.amount}`)
      account.balance -= next.amount
      out.save('balance', account.balance)
      out.send(next.customer, { type: 'paid', amount: next.amount })
    }
    switch (message.type) {
      case 'take': {
        const wanted = { customer: from, ...message }
        if (!account.serves) {
          out.note('forwards the request to the first machine')
          for (const first of account.others.slice(0, 1)) out.send(first, wanted)
          return
        }
        account.waiting.push(wanted)
        return account.waiting.length === 1 ? payNext() : undefined
      }
      case 'copy':
        if (account.serves) return out.note('has taken over, so it ignores the copy')
        out.note('stores the copy and acknowledges it')
        account.balance = message.balance
        out.save('balance', account.balance)
        return out.send(from, { type: 'copied' })
      case 'copied':
        pay()
        return payNext()
    }
  },
}
