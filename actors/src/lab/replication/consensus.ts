/**
 * Consensus among three machines. The leader pays only after a majority has stored the change. A candidate first needs
 * another machine's state, and its promise to ignore the previous leader. Any two majorities intersect, so no payment is
 * lost. A change that only the old leader has is rolled back and retried.
 */
import type { ActorType, Address, Outbox } from '@synod/runtime/protocol'
import { isFirst, opening, patienceMs, type Setting, type Take } from './account.ts'

/** The amount paid to each customer. The later term wins, and within a term the longer ledger. */
interface Ledger {
  readonly term: number
  readonly paid: Readonly<Record<string, number>>
}
type Message =
  | Take
  | { readonly type: 'promise?'; readonly term: number }
  | { readonly type: 'promise'; readonly term: number; readonly book: Ledger }
  | { readonly type: 'change' | 'accepted'; readonly book: Ledger }

interface Member extends Setting {
  readonly place: number
  promised: number
  book: Ledger
  leads: boolean
  /** Whether a majority has stored the ledger. */
  isSafe: boolean
  /** Withdrawals without a response. */
  waiting: Take[]
}

const balanceOf = ({ paid }: Ledger) => Object.values(paid).reduce((rest, amount) => rest - amount, opening)
const length = ({ paid }: Ledger) => Object.keys(paid).length
const blocked = { held: 'blocked by a promise' }

export const consensusReplication: ActorType<Member, Message, Setting> = {
  type: 'third-machine',
  start({ config, self }, rows, out) {
    const book = (rows.get('book') as Ledger | undefined) ?? { term: 0, paid: {} }
    const leads = isFirst(self) && length(book) === 0
    if (!leads) out.setTimer('silence', patienceMs)
    const place = [self, ...config.others].sort().indexOf(self)
    const promised = Number(rows.get('promised') ?? 0)
    return { ...config, place, promised, book, leads, isSafe: leads, waiting: [] }
  },
  describe: ({ book, leads, isSafe, waiting }) => ({
    step: balanceOf(book),
    serves: leads && isSafe,
    waiting: waiting.length,
  }),

  receive(member, event, out) {
    if (event.kind === 'timer') {
      out.note('times out, starts an election and asks for a promise')
      promise(member, (Math.floor(member.promised / 3) + 1) * 3 + member.place, out)
      for (const other of member.others) out.send(other, { type: 'promise?', term: member.promised })
    }
    if (event.kind !== 'message') return
    const { from, message } = event
    switch (message.type) {
      case 'take':
        member.waiting.push({ customer: from, ...message })
        if (member.leads) return respond(member, out)
        out.note('forwards the request to the first machine')
        return forward(member, member.others[0], out)
      case 'promise?':
        if (message.term <= member.promised) return out.note('ignores the outdated ballot', blocked)
        out.note('promises to ignore the previous leader and reports its state')
        promise(member, message.term, out)
        return out.send(from, { type: 'promise', term: message.term, book: member.book })
      case 'promise': {
        if (message.term !== member.promised || member.leads) return
        const [own, other] = [member.book, message.book]
        const isNewer = other.term > own.term || (other.term === own.term && length(other) > length(own))
        out.note('has promises from a majority and becomes leader with their latest state')
        member.leads = true
        return change(member, (isNewer ? other : own).paid, out)
      }
      case 'change':
        if (message.book.term < member.promised) return out.note('ignores the outdated proposal', blocked)
        out.note('stores the change and acknowledges it')
        promise(member, message.book.term, out)
        member.book = message.book
        out.save('book', member.book)
        out.send(from, { type: 'accepted', book: message.book })
        return forward(member, from, out)
      case 'accepted':
        if (!member.leads || message.book.term !== member.book.term) return
        if (length(message.book) !== length(member.book)) return
        member.isSafe = true
        return respond(member, out)
    }
  },
}

/** A leader steps down when it promises a later term. */
function promise(member: Member, term: number, out: Outbox): void {
  if (term > member.promised) member.leads = false
  member.promised = term
  out.save('promised', term)
  out.setTimer('silence', patienceMs)
}

function change(member: Member, paid: Ledger['paid'], out: Outbox<Message>): void {
  member.book = { term: member.promised, paid }
  member.isSafe = false
  out.save('book', member.book)
  out.cancelTimer('silence')
  for (const other of member.others) out.send(other, { type: 'change', book: member.book })
}

/** Customers see only what a majority has stored. */
function respond(member: Member, out: Outbox): void {
  while (member.isSafe) {
    const [next] = member.waiting
    if (next?.customer === undefined) return
    const { customer, who, amount } = next
    const isPaid = who in member.book.paid
    if (!isPaid && amount <= balanceOf(member.book)) {
      out.note(`records ${who}’s withdrawal of ${amount} and replicates it`)
      change(member, { ...member.book.paid, [who]: amount }, out)
      return
    }
    out.note(
      isPaid
        ? `pays ${who} ${amount}: a majority has stored the withdrawal`
        : `rejects the withdrawal by ${who}: insufficient funds`,
    )
    member.waiting.shift()
    out.send(customer, isPaid ? { type: 'paid', amount } : { type: 'refused' })
  }
}

function forward(member: Member, leader: Address | undefined, out: Outbox): void {
  if (leader !== undefined) for (const take of member.waiting) out.send(leader, take)
  member.waiting = []
}
