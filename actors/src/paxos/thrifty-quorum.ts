/**
 * A busy leader is thrifty (rule PX32). The members that its last majority did not need are spares. They get
 * many small slots together, and write them with one commit.
 */
import type { NodeId, Outbox } from '@synod/runtime/protocol'
import type { AcceptorMessage } from './messages.ts'
import type { Leading, ProposerState } from './proposer-state.ts'

export const sparesTimer = 'spares'

/** After each heartbeat, so many questions of a type go to all members at once. They show which are fastest. */
const raced = 8
const mostUnsent = 32

type Question = Extract<AcceptorMessage, { type: 'accept' | 'confirm' }>

/** Call it when the slot or the read round is open. */
export function askMajority(state: ProposerState, phase: Leading, question: Question, out: Outbox): void {
  const { members, tuning } = state.place
  const { spares, unsent } = phase
  for (const member of members) if (!spares.includes(member)) out.send(member.acceptor, question)
  const count = ++phase.sinceBeat[question.type]
  if (spares.length === 0) return
  // The answer to a round confirms the earlier ones, too.
  if (question.type === 'confirm' && unsent.at(-1)?.type === 'confirm') unsent.pop()
  unsent.push(question)
  const isLarge = question.type === 'accept' && question.value.length >= tuning.voteFirstBytes
  if (count <= raced || isLarge || unsent.length === mostUnsent) sendToSpares(phase, out)
  else if (openQuestions(phase) === 1) out.setTimer(sparesTimer, tuning.spareMs)
}

export function sendToSpares({ spares, unsent }: Leading, out: Outbox): void {
  for (const { acceptor } of spares) for (const question of unsent) out.send(acceptor, question)
  unsent.length = 0
}

/** These members have just made a majority. */
export function noteMajority(
  { place }: ProposerState,
  phase: Leading,
  hasAnswered: (node: NodeId) => boolean,
  out: Outbox,
): void {
  if (place.tuning.spareMs === 0) return
  if (place.others.every(member => hasAnswered(member.node) !== phase.spares.includes(member))) return
  sendToSpares(phase, out)
  phase.spares = place.others.filter(({ node }) => !hasAnswered(node))
}

/** A question is closed. The wait for the next answer begins. */
export function awaitMajority({ place }: ProposerState, phase: Leading, out: Outbox): void {
  if (phase.unsent.length > 0 && openQuestions(phase) > 0) out.setTimer(sparesTimer, place.tuning.spareMs)
}

export function onSparesTimer(phase: Leading, out: Outbox): void {
  if (openQuestions(phase) > 0) sendToSpares(phase, out)
}

function openQuestions({ commanders, reads }: Leading): number {
  return commanders.size + reads.length
}
