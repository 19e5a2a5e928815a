/**
 * Deleted keys are kept, because an older value could come back from another replica. They are forgotten when that has
 * become impossible (RG9). The first member leads through three steps, and each needs an answer from every member:
 *
 * 1. `close`: no write up to the bound changes anything any longer. So the entries up to there are final.
 * 2. `catchUp`: each member gets those entries from all others.
 * 3. `forget`: nobody has an older value of a deleted key. A late message with one is ignored, because of its counter.
 */
import type { Address, NodeId, Outbox } from '@synod/runtime/protocol'
import { mergeLives } from '../replicated/incarnations.ts'
import { beginPasses, tellCaughtUp } from './anti-entropy.ts'
import type { Forgetting } from './messages.ts'
import { isTold } from './quorum.ts'
import { forgetKey, heldOf, type ReplicaState, voteOf } from './replica-state.ts'

/** Deleted keys that are looked at in one turn. */
const mostErased = 1_000

/**
 * Begins a round. One that has not ended by now begins again, because a member may have lost its memory after it had
 * answered the first step.
 */
export function onForgetTimer(state: ReplicaState, out: Outbox): void {
  const bound = state.round?.bound ?? state.counterBefore
  state.counterBefore = state.counter
  // [RG13] Where it matters that writes are complete, these rounds make it known for good.
  if ((state.deleted.size > 0 || isTold(state.config)) && bound > state.forgotten) {
    state.round = { bound, step: 'close', answers: new Map() }
  }
  askStep(state, out)
  out.setTimer('forget', state.tuning.forgetMs)
}

function askStep({ round, members }: ReplicaState, out: Outbox): void {
  if (round === undefined) return
  const question: Forgetting = { type: round.step, bound: round.bound }
  for (const { node, replica } of members) if (!round.answers.has(node)) out.send(replica, question)
}

export function onClose(state: ReplicaState, from: Address, bound: number, out: Outbox): void {
  if (state.isRecovering) return
  if (bound > state.closed) {
    state.closed = bound
    out.save('closed', bound)
  }
  const answer: Forgetting = { type: 'closed', bound, ...voteOf(state) }
  out.send(from, answer)
}

export function onCatchUp(state: ReplicaState, bound: number, nowMs: number, out: Outbox): void {
  if (state.isRecovering || state.closed < bound) return
  state.catchingUp = { bound, since: nowMs }
  beginPasses(state, nowMs, out)
  tellCaughtUp(state, out)
}

type StepDone = Extract<Forgetting, { type: 'closed' | 'caughtUp' }>

/** An answer from an earlier life does not count: what its member knew is lost (RG8). */
export function onStepDone(state: ReplicaState, node: NodeId, answer: StepDone, out: Outbox): void {
  const { round, members } = state
  const step = answer.type === 'closed' ? 'close' : 'catchUp'
  if (round === undefined || answer.bound !== round.bound || step !== round.step) return
  state.lives = mergeLives(state.lives, answer.lives)
  round.answers.set(node, answer.life)
  for (const [other, life] of round.answers) if (life < (state.lives[other] ?? 1)) round.answers.delete(other)
  if (round.answers.size < members.length) return
  if (round.step === 'close') {
    state.round = { bound: round.bound, step: 'catchUp', answers: new Map() }
    askStep(state, out)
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
  eraseSome(state, out)
}

export function eraseSome(state: ReplicaState, out: Outbox): void {
  let looked = 0
  let erased = 0
  for (const key of state.deleted) {
    if (++looked > mostErased) break
    const held = heldOf(state, key)
    if (held === undefined || held.counter > state.forgotten) continue
    forgetKey(state, key, out)
    erased += 1
  }
  if (looked > mostErased && erased > 0) out.setTimer('erase', 0)
}
