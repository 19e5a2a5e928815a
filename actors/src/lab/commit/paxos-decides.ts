/**
 * Paxos decides. The shop asks whether all are ready, as in the other protocols. Whether it is paid is then a decision
 * of two of the three machines, whichever they are.
 *
 * Any machine may propose, with a number of its own. After the shop's first proposal, a machine must ask the others
 * before: they promise to ignore older proposals, and say what they have accepted. If that is to pay, it may be decided
 * already, so the new proposal is the same. Any two of three have one in common: there are never two decisions.
 */
import type { ActorType, Outbox } from '@synod/runtime/protocol'
import {
  answer,
  ask,
  become,
  begin,
  hear,
  isComplete,
  isOver,
  type Party,
  type Purchase,
  patienceMs,
  tellAll,
} from './party.ts'

interface Proposal {
  readonly number: number
  readonly outcome: 'paid' | 'cancelled'
}
type Message =
  | { readonly type: 'buy' | 'prepare' | 'yes' | 'no' | 'paid' | 'cancelled' }
  | { readonly type: 'promise?' | 'accepted'; readonly number: number }
  | { readonly type: 'promise'; readonly number: number; readonly accepted: Proposal | undefined }
  | ({ readonly type: 'accept?' } & Proposal)

interface Voter extends Party {
  /** Its place among the three, so that nobody else uses its numbers. */
  readonly place: number
  promised: number
  accepted: Proposal | undefined
  proposed: Proposal | undefined
}

/** For readers of the lesson: here it could have gone wrong. */
const blocked = { held: 'blocked by a promise' }

export const paxosDecides: ActorType<Voter, Message, Purchase> = {
  type: 'paxos-decides',
  start(start, rows, out) {
    const party = begin(start, rows, out)
    const accepted = rows.get('accepted') as Proposal | undefined
    if (accepted !== undefined && !isOver(party)) out.setTimer('silence', patienceMs)
    const place = [start.self, ...party.others].sort().indexOf(start.self)
    return { ...party, place, promised: Number(rows.get('promised') ?? 0), accepted, proposed: undefined }
  },
  describe: ({ step, promised }) => ({ step, promised }),

  receive(party, event, out) {
    if (event.kind === 'timer') {
      out.note('times out, starts a new ballot and asks for a promise')
      promise(party, (Math.floor(party.promised / 3) + 1) * 3 + party.place, out)
      tellAll(party, { type: 'promise?', number: party.promised }, out)
      return out.setTimer('silence', patienceMs)
    }
    if (event.kind !== 'message') return
    const { from, message } = event
    switch (message.type) {
      case 'buy':
        return ask(party, out)
      case 'prepare':
        return answer(party, from, out)
      case 'yes':
        if (party.step !== 'asking') return
        if (!isComplete(party, from)) return out.note('receives the first yes vote')
        if (party.promised > 0) return out.note('has all yes votes, but a newer ballot exists')
        out.note('has all yes votes and asks a majority to accept the commit')
        return propose(party, { number: 0, outcome: 'paid' }, out)
      case 'promise?':
        if (message.number < party.promised) return out.note('ignores the outdated ballot', blocked)
        out.note('promises to ignore older proposals')
        promise(party, message.number, out)
        return out.send(from, { type: 'promise', number: message.number, accepted: party.accepted })
      case 'promise': {
        const { number, accepted } = message
        if (party.promised !== number || party.accepted?.number === number) return
        const known = [party.accepted, accepted].filter(one => one !== undefined)
        const newest = known.sort((one, other) => other.number - one.number)[0]
        out.note(`has promises from a majority and proposes: ${newest?.outcome ?? 'cancelled'}`)
        return propose(party, { number, outcome: newest?.outcome ?? 'cancelled' }, out)
      }
      case 'accept?':
        if (message.number < party.promised) return out.note('ignores the outdated proposal', blocked)
        out.note(`accepts: ${message.outcome}`)
        accept(party, message, out)
        return out.send(from, { type: 'accepted', number: message.number })
      case 'accepted':
        if (isOver(party) || party.proposed?.number !== message.number) return
        out.note(`learns that a majority accepted the outcome: ${party.proposed.outcome}`)
        become(party, party.proposed.outcome, out)
        return tellAll(party, { type: party.proposed.outcome }, out)
      default:
        return hear(party, message.type, out)
    }
  },
}

function promise(party: Voter, number: number, out: Outbox): void {
  party.promised = number
  out.save('promised', number)
}

function accept(party: Voter, { number, outcome }: Proposal, out: Outbox): void {
  promise(party, number, out)
  party.accepted = { number, outcome }
  out.save('accepted', party.accepted)
}

/** Its own vote is the first of the two that it needs. */
function propose(party: Voter, proposal: Proposal, out: Outbox): void {
  party.proposed = proposal
  accept(party, proposal, out)
  tellAll(party, { type: 'accept?', ...proposal }, out)
}
