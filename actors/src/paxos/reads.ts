/** Linearizable reads without leases: one quorum round for all read points of a turn (PX14). */
import { type Address, assert, nodeOf, type Outbox } from '@synod/runtime/protocol'
import { sameBallot } from './ballot.ts'
import type { ProposerMessage } from './messages.ts'
import { type Leading, type ProposerState, toReplica } from './proposer-state.ts'
import { awaitQuorum, recordQuorum, sendToQuorum } from './thrifty-quorum.ts'

type Of<Type extends ProposerMessage['type']> = Extract<ProposerMessage, { type: Type }>

/** All read points that were requested in this turn share a round. */
export function startReadRound(state: ProposerState, phase: Leading, out: Outbox): void {
  if (phase.tokens.length === 0) return
  const round = ++phase.confirmRound
  phase.reads.push({ round, side: phase.side, tokens: phase.tokens, chosen: phase.chosen })
  phase.tokens = []
  sendToQuorum(state, phase, { type: 'confirm', ballot: phase.ballot, round }, out)
}

/** An acceptor had promised nothing above our ballot when it received this round. */
export function onConfirmed(
  state: ProposerState,
  from: Address,
  message: Of<'confirmed'>,
  out: Outbox,
): void {
  const { phase } = state
  if (phase.name !== 'leading' || !sameBallot(message.ballot, phase.ballot)) return
  const node = nodeOf(from)
  const round = Math.max(message.round, phase.heard.get(node)?.round ?? 0)
  phase.heard.set(node, { round, vouched: message.vouched, tick: phase.ticks, delays: message.delays })
  const confirmed = quorumRound(phase, state.place.majority)
  const isConfirmed = () => (phase.reads[0]?.round ?? Number.POSITIVE_INFINITY) <= confirmed
  if (!isConfirmed()) return
  while (isConfirmed()) {
    const read = phase.reads.shift()
    assert(read !== undefined, 'a read round exists')
    const { side, tokens, chosen } = read
    toReplica(state, { type: 'log.confirmed', side, tokens, chosen }, out)
  }
  // [PX32] Votes say more, because they wait for the disks.
  if (phase.sinceBeat.accept === 0) {
    recordQuorum(state, phase, member => (phase.heard.get(member)?.round ?? 0) >= confirmed, out)
  }
  awaitQuorum(state, phase, out)
}

/** The highest round that a majority has answered, counting answers to later rounds. */
function quorumRound(phase: Leading, majority: number): number {
  const rounds = [...phase.heard.values()].map(heard => heard.round).sort((left, right) => right - left)
  return rounds[majority - 1] ?? 0
}
