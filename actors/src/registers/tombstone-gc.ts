/**
 * [RG9] A tombstone is collected once no replica can bring back an older value. The first member coordinates three steps,
 * each with all members:
 *
 * 1. `close`: writes up to the bound no longer take effect, so those entries are final.
 * 2. `catchUp`: each member pulls those entries from all others.
 * 3. `forget`: no member has an older value of a deleted key. A late message with one is ignored by its counter.
 */
import type { Address, NodeId, Outbox } from '@synod/runtime/protocol'
import { mergeIncarnations } from '../replicated/incarnations.ts'
import { beginPasses, reportCaughtUp } from './anti-entropy.ts'
import type { Forgetting } from './messages.ts'
import { needsCompletionNotices } from './quorum.ts'
import { forgetKey, heldOf, type ReplicaState, voteOf } from './replica-state.ts'

const maxTombstonesPerTurn = 1_000

/** Starts a round. An unfinished one restarts, because a member may have lost its durable state after the first step. */
export function onTombstoneTimer(state: ReplicaState, out: Outbox): void {
  const bound = state.round?.bound ?? state.counterBefore
  state.counterBefore = state.counter
  // [RG13] Where completed writes are tracked, these rounds record their completion permanently.
  if ((state.deleted.size > 0 || needsCompletionNotices(state.config)) && bound > state.forgotten) {
    state.round = { bound, step: 'close', answers: new Map() }
  }
  requestStep(state, out)
  out.setTimer('forget', state.tuning.forgetMs)
}

function requestStep({ round, members }: ReplicaState, out: Outbox): void {
  if (round === undefined) return
  const request: Forgetting = { type: round.step, bound: round.bound }
  for (const { node, replica } of members) if (!round.answers.has(node)) out.send(replica, request)
}

export function onClose(state: ReplicaState, from: Address, bound: number, out: Outbox): void {
  if (state.isRecovering) return
  if (bound > state.closed) {
    state.closed = bound
    out.save('closed', bound)
  }
  const response: Forgetting = { type: 'closed', bound, ...voteOf(state) }
  out.send(from, response)
}

export function onCatchUp(state: ReplicaState, bound: number, nowMs: number, out: Outbox): void {
  if (state.isRecovering || state.closed < bound) return
  state.catchingUp = { bound, since: nowMs }
  beginPasses(state, nowMs, out)
  reportCaughtUp(state, out)
}

type StepDone = Extract<Forgetting, { type: 'closed' | 'caughtUp' }>

/** [RG8] A response of an earlier incarnation does not count, because that state is lost. */
export function onStepDone(state: ReplicaState, node: NodeId, response: StepDone, out: Outbox): void {
  const { round, members } = state
  const step = response.type === 'closed' ? 'close' : 'catchUp'
  if (round === undefined || response.bound !== round.bound || step !== round.step) return
  state.lives = mergeIncarnations(state.lives, response.lives)
  round.answers.set(node, response.life)
  for (const [other, life] of round.answers) if (life < (state.lives[other] ?? 1)) round.answers.delete(other)
  if (round.answers.size < members.length) return
  if (round.step === 'close') {
    state.round = { bound: round.bound, step: 'catchUp', answers: new Map() }
    requestStep(state, out)
    return
  }
  for (const { node: to, replica } of members) {
    const order: Forgetting = { type: 'forget', bound: round.bound, life: round.answers.get(to) ?? 0 }
    out.send(replica, order)
  }
  state.round = undefined
}

export function onForget(state: ReplicaState, bound: number, life: number, out: Outbox): void {
  if (state.isRecovering || life !== state.life || bound <= state.forgotten) return
  state.forgotten = bound
  out.save('forgotten', bound)
  for (const [by, { to }] of state.completed) if (to <= bound) state.completed.delete(by)
  eraseTombstones(state, out)
}

export function eraseTombstones(state: ReplicaState, out: Outbox): void {
  let visited = 0
  let erased = 0
  for (const key of state.deleted) {
    if (++visited > maxTombstonesPerTurn) break
    const held = heldOf(state, key)
    if (held === undefined || held.counter > state.forgotten) continue
    forgetKey(state, key, out)
    erased += 1
  }
  if (visited > maxTombstonesPerTurn && erased > 0) out.setTimer('erase', 0)
}
