/**
 * Sends decisions to the participants: one `finish` per group and turn, repeated until the group has replicated it. If
 * an abort is lost, the participant finds out by asking.
 */
import type { Address } from '@synod/runtime/protocol'
import { retransmissionMs } from '../../retransmission-timer.ts'
import type { Attempt, Finished } from '../messages.ts'
import { table } from '../rows.ts'
import { observePriority } from './priority-clock.ts'
import { hasEnded, heardFrom, isSilentSince, toLeader, turnTo } from './routes.ts'
import { armFlush, armTick, attemptKey, type Owed, type Turn, tuning } from './state.ts'

const finishPatience = { firstMs: tuning.finishAgainMs, maxMs: 4 * tuning.finishAgainMs }

/** Registers an abort to be sent to these groups. */
export function queueAbort(turn: Turn, attempt: Attempt, groups: readonly string[]): void {
  put(
    turn,
    attempt,
    false,
    groups.map(group => [group, 0] as const),
  )
}

/** Registers a commit, as recorded in the log, for the groups that have not finished it yet. */
export function oweCommit(turn: Turn, tx: string): void {
  const unfinished = table.unfinished(turn.seat.store).get(tx)
  if (unfinished === undefined) return
  put(turn, { tx, attempt: unfinished.attempt }, true, Object.entries(unfinished.owing))
}

function put(
  turn: Turn,
  { tx, attempt }: Attempt,
  commit: boolean,
  groups: readonly (readonly [group: string, prepared: number])[],
): void {
  const entry: Owed = { attempt: { tx, attempt }, commit, groups: new Map() }
  for (const [group, prepared] of groups) entry.groups.set(group, { prepared, saidAt: 0, dueAt: 0, sends: 0 })
  turn.state.owed.set(attemptKey(entry.attempt), entry)
  for (const group of entry.groups.keys()) enlist(turn, entry, group)
}

/** Adds the decision to the group's next `finish`. */
function enlist(turn: Turn, { attempt, commit, groups }: Owed, group: string): void {
  const debt = groups.get(group)
  if (debt === undefined) return
  const { nowMs, answerTimes } = turn.state
  debt.sends += 1
  debt.saidAt = nowMs
  // Each copy becomes a command in the participant's log. So do not repeat the message before an answer can have
  // arrived.
  debt.dueAt = nowMs + retransmissionMs(answerTimes, group, debt.sends, finishPatience)
  batchDecision(turn, group, attempt, commit ? debt.prepared : undefined)
  armTick(turn)
}

/** Tells one group the decision. If `prepared` is undefined, it is an abort. */
export function batchDecision(
  turn: Turn,
  group: string,
  { tx, attempt }: Attempt,
  prepared: number | undefined,
): void {
  const { finishes } = turn.state
  const batch = finishes.get(group) ?? { commit: [], abort: [] }
  finishes.set(group, batch)
  if (prepared === undefined) batch.abort.push({ tx, attempt })
  else batch.commit.push({ tx, attempt, prepared })
  armFlush(turn)
}

export function flushFinishes(turn: Turn): void {
  const { finishes } = turn.state
  const coordinator = turn.seat.group
  for (const [group, { commit, abort }] of finishes) {
    toLeader(turn, group, { type: 'finish', coordinator, commit, abort })
  }
  finishes.clear()
}

export function onFinished(turn: Turn, from: Address, { group, attempts, ageMs }: Finished): void {
  const { state } = turn
  heardFrom(turn, from, group)
  observePriority(turn, ageMs)
  for (const { tx, attempt } of attempts) {
    const key = attemptKey({ tx, attempt })
    const entry = state.owed.get(key)
    if (entry === undefined || !entry.groups.delete(group)) continue
    if (entry.commit) state.paid.push({ tx, attempt, group })
    if (entry.groups.size === 0) state.owed.delete(key)
  }
  if (state.paid.length > 0) armTick(turn)
}

export function sendOwedAgain(turn: Turn): void {
  const { state } = turn
  const silent = new Set<string>()
  for (const [key, entry] of state.owed) {
    for (const [group, debt] of entry.groups) {
      if (debt.dueAt > state.nowMs) continue
      if (!entry.commit && debt.sends >= tuning.abortSends) entry.groups.delete(group)
      else if (hasEnded(turn, group)) {
        // [TX38] It had nothing prepared, so only its answer was lost.
        entry.groups.delete(group)
        if (entry.commit) state.paid.push({ ...entry.attempt, group })
      } else {
        if (isSilentSince(turn, group, debt.saidAt)) silent.add(group)
        enlist(turn, entry, group)
      }
    }
    if (entry.groups.size === 0) state.owed.delete(key)
  }
  for (const group of silent) turnTo(turn, group)
}

/** Called when the group's leader has become known. */
export function sendOwedTo(turn: Turn, group: string): void {
  for (const entry of turn.state.owed.values()) if (entry.groups.has(group)) enlist(turn, entry, group)
}

/** [TX8] Runs lazily, in batches, because nobody waits for it. */
export function forgetPaid(turn: Turn): void {
  const { state, out } = turn
  const due = state.nowMs >= state.forgetAt || state.paid.length >= tuning.forgetBatch
  if (state.paid.length === 0 || !due) return
  state.forgetAt = state.nowMs + tuning.forgetEveryMs
  const finished = state.paid.splice(0, state.paid.length)
  out.propose({ type: 'forget', finished, records: [], tombstones: [], sessions: [] })
}
