/** [PX32] Thrifty quorums. The members outside a busy leader's last quorum, its spares, get many small slots per commit. */
import type { NodeId, Outbox } from '@synod/runtime/protocol'
import type { AcceptorMessage } from './messages.ts'
import type { Leading, ProposerState } from './proposer-state.ts'

export const sparesTimer = 'spares'

/** Broadcasts show which members are fastest. */
const broadcastsPerHeartbeat = 8
const maxUnsent = 32

type QuorumRequest = Extract<AcceptorMessage, { type: 'accept' }>

/** The slot must already be open. */
export function sendToQuorum(
  state: ProposerState,
  phase: Leading,
  request: QuorumRequest,
  out: Outbox,
): void {
  const { members, tuning } = state.place
  const { spares, unsent } = phase
  for (const member of members) if (!spares.includes(member)) out.send(member.acceptor, request)
  const count = ++phase.sinceBeat.accept
  if (spares.length === 0) return
  unsent.push(request)
  const isLarge = request.value.length >= tuning.voteFirstBytes
  if (count <= broadcastsPerHeartbeat || isLarge || unsent.length === maxUnsent) sendToSpares(phase, out)
  else if (phase.commanders.size === 1) out.setTimer(sparesTimer, tuning.spareMs)
}

export function sendToSpares({ spares, unsent }: Leading, out: Outbox): void {
  for (const { acceptor } of spares) for (const request of unsent) out.send(acceptor, request)
  unsent.length = 0
}

/** The members that have responded have just formed a quorum. */
export function recordQuorum(
  { place }: ProposerState,
  phase: Leading,
  hasResponded: (node: NodeId) => boolean,
  out: Outbox,
): void {
  if (place.tuning.spareMs === 0) return
  if (place.others.every(member => hasResponded(member.node) !== phase.spares.includes(member))) return
  sendToSpares(phase, out)
  phase.spares = place.others.filter(({ node }) => !hasResponded(node))
}

/** Restarts the timer after a request has completed. */
export function awaitQuorum({ place }: ProposerState, phase: Leading, out: Outbox): void {
  if (phase.unsent.length > 0 && phase.commanders.size > 0) out.setTimer(sparesTimer, place.tuning.spareMs)
}

export function onSparesTimer(phase: Leading, out: Outbox): void {
  if (phase.commanders.size > 0) sendToSpares(phase, out)
}
