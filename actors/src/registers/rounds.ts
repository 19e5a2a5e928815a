/** Rounds: a question to all replicas of a set, repeated until enough votes have answered (RG2). */
import { type Address, batchSteps, linkTimeoutMs, nodeOf, unreachable } from '@synod/runtime/protocol'
import { mergeIncarnations } from '../replicated/incarnations.ts'
import type {
  Ask,
  CoordinatorContext,
  CoordinatorState,
  ReplicaSetQueue,
  Round,
  RoundWork,
} from './coordinator-state.ts'
import type { Question, ReplicaAnswer } from './messages.ts'
import { sumOf } from './quorum.ts'

const patience = { firstMs: 100, maxMs: 1_000 }

/** A round serves many requests. The recording gets the identity of each, here and in `openRound`. */
export function addAsk({ state, out }: CoordinatorContext, ask: Ask): void {
  state.asks.set(ask.number, ask)
  out.concerns?.({ session: state.writer, sequence: ask.number }, ask.number, batchSteps.queued)
}

export function openRound(context: CoordinatorContext, place: ReplicaSetQueue, work: RoundWork): void {
  const { state, out } = context
  const tag = state.nextNumber++
  const round: Round = { tag, place, work, answers: new Map(), sends: 0, sentAt: 0, retryAt: 0 }
  state.rounds.set(tag, round)
  place.open += 1
  for (const sequence of new Set(asksOf(round)))
    out.concerns?.({ session: state.writer, sequence }, tag, batchSteps.called)
  sendRound(context, round)
}

export function closeRound(state: CoordinatorState, { tag, place }: Round): void {
  if (state.rounds.delete(tag)) place.open -= 1
}

/** To all members whose answer is missing. */
export function sendRound({ nowMs, out }: CoordinatorContext, round: Round): void {
  const question = questionOf(round)
  const waitMs = Math.min(patience.firstMs * 2 ** round.sends, patience.maxMs)
  round.sends += 1
  round.sentAt = nowMs
  round.retryAt = nowMs + waitMs * (1 + out.random() / 2)
  for (const { node, replica } of round.place.members)
    if (!round.answers.has(node)) out.send(replica, question)
}

/** [MS50] Whether a busy link explains a missing response. */
export function isInTransit({ nowMs, out }: CoordinatorContext, { place, answers, sentAt }: Round): boolean {
  return place.members.some(({ node }) => !answers.has(node) && nowMs - sentAt < linkTimeoutMs(out, node))
}

function questionOf({ tag, work }: Round): Question {
  switch (work.kind) {
    case 'count':
      return { type: 'askCounter', tag }
    case 'read':
      return { type: 'query', tag, keys: work.reads.map(({ key }) => key) }
    case 'write':
    case 'writeBack':
      return { type: 'store', tag, entries: work.entries }
    case 'scan': {
      const { prefix, after, limit } = work
      return { type: 'queryRange', tag, prefix, limit, ...(after !== undefined && { after }) }
    }
    default:
      return unreachable(work)
  }
}

/** The round that this answer completes, or undefined. */
export function completedBy(
  state: CoordinatorState,
  from: Address,
  answer: ReplicaAnswer,
): Round | undefined {
  const round = state.rounds.get(answer.tag)
  if (round === undefined) return undefined
  const { place, answers } = round
  place.lives = mergeIncarnations(place.lives, answer.lives)
  answers.set(nodeOf(from), answer)
  // [RG8] A replica that has lost its memory since is asked again.
  for (const [node, { life }] of answers) if (life < (place.lives[node] ?? 1)) answers.delete(node)
  return votesFor(round) >= neededFor(round) ? round : undefined
}

/** The votes of the answers, or of some of them. */
export function votesFor(
  { place, answers }: Round,
  agrees: (answer: ReplicaAnswer) => boolean = () => true,
): number {
  return sumOf(
    place.members.filter(({ node }) => {
      const answer = answers.get(node)
      return answer !== undefined && agrees(answer)
    }),
  )
}

function neededFor({ place, work }: Round): number {
  const isSecond = work.kind === 'write' || work.kind === 'writeBack'
  return isSecond ? place.config.write : place.config.read
}

/** Whether anybody still waits for it. */
export function isWanted({ asks }: CoordinatorState, round: Round): boolean {
  return asksOf(round).some(ask => asks.has(ask))
}

function asksOf({ work }: Round): readonly number[] {
  if (work.kind === 'scan') return [work.ask]
  return ('writes' in work ? work.writes : work.reads).map(({ ask }) => ask)
}

/** For the caller of a request that was not answered in time. */
export function troubleOf(state: CoordinatorState, ask: number): string {
  for (const round of state.rounds.values()) {
    if (!asksOf(round).includes(ask)) continue
    const { place, answers } = round
    const silent = place.members.filter(({ node }) => !answers.has(node)).map(({ node }) => node)
    const all = sumOf(place.members)
    return `${place.config.set} needs ${neededFor(round)} of ${all} votes; no response from ${silent.join(', ')}`
  }
  return 'the replicas did not respond in time'
}
