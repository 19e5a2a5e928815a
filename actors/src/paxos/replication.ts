/** Multi-Paxos as a log for replicated groups. Other folders import only this file. */
import type { MessageKind, Replication } from '../replicated/log.ts'
import { toLeadMessages, toLogMessages } from '../replicated/log-messages.ts'
import { acceptor } from './acceptor.ts'
import { type AcceptorState, storedValues } from './acceptor-state.ts'
import type { AcceptorMessage, ProposerMessage } from './messages.ts'
import { proposer } from './proposer.ts'

const log = { reach: 'between nodes', about: 'log' } as const
const election = { reach: 'between nodes', about: 'election', term: 'ballot' } as const
const heartbeat = { reach: 'between nodes', about: 'heartbeat', term: 'ballot' } as const
const local = { reach: 'local', about: 'log' } as const

const toAcceptor: Record<AcceptorMessage['type'], MessageKind> = {
  ...toLogMessages,
  prepare: { ...election, slot: 'from' },
  accept: { ...log, slot: 'slot', term: 'ballot' },
  heartbeat: { ...heartbeat, slot: 'chosen' },
  confirm: { ...heartbeat, about: 'read' },
  endorse: { ...local, about: 'read', call: 'asks' },
  chosen: { ...log, slot: 'chosen', term: 'ballot' },
  preVote: election,
  fetch: { ...log, slot: 'from' },
  fetched: { ...log, slot: 'from' },
  compacted: { ...log, slot: 'base' },
  catchUp: { ...local, slot: 'slot' },
  abstain: { ...local, about: 'election' },
  doYouVote: { ...local, about: 'election' },
  recover: { ...log, slot: 'from' },
  recovery: { ...log, slot: 'from' },
}

const toProposer: Record<ProposerMessage['type'], MessageKind> = {
  ...toLeadMessages,
  flush: local,
  promise: { ...election, slot: 'from' },
  accepted: { ...log, slot: 'slot', term: 'ballot' },
  confirmed: { ...heartbeat, slot: 'vouched' },
  preempted: election,
  preVoted: election,
  heard: { ...heartbeat, reach: 'local' },
  transfer: election,
  voting: { ...local, about: 'election' },
}

export const paxos: Replication = {
  name: 'paxos',
  promise: 'linearizable; durable on a majority before the response; available while a majority is up',
  log: acceptor.type,
  lead: proposer.type,
  endorsesReads: true,
  actors: [acceptor, proposer],
  messages: { [acceptor.type]: toAcceptor, [proposer.type]: toProposer },
  stored: storedValues,
  chosen: state => (state as AcceptorState).claim.chosen,
}
