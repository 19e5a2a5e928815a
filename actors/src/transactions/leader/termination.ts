/**
 * Termination: a participant in doubt asks the coordinating group. If there is no decision and nobody coordinates the
 * attempt, that group first logs an abort. Answers without a log write are only facts that stay true forever, so a
 * deposed leader cannot give a wrong answer.
 */
import { type Address, getOrCreate } from '@synod/runtime/protocol'
import type { Abort, AbortResult } from '../commands.ts'
import { isExpired } from '../dedup/exactly-once.ts'
import type { Attempt, Inquire, TxKey, Wound } from '../messages.ts'
import { table, txId } from '../rows.ts'
import { close, onClosed } from './coordinator.ts'
import { batchDecision, queueAbort } from './decisions.ts'
import { groupOf, hasEnded, toLeader, turnTo } from './routes.ts'
import type { Turn } from './state.ts'
import { tuning } from './state.ts'

/** [TX9] Asks for the decisions of prepared shares that are overdue, with one message per coordinator. */
export function inquireAll(turn: Turn): void {
  const { state, out, seat } = turn
  const doubts = new Map<string, Attempt[]>()
  for (const share of state.shares.values()) {
    if (share.phase !== 'prepared' || share.inquireAt > state.nowMs) continue
    share.inquireAt = state.nowMs + tuning.inDoubtMs * (1 + out.random() / 4)
    share.inquired = true
    const { coordinator, tx, attempt } = share.prepare
    const attempts = getOrCreate(doubts, coordinator, () => [])
    attempts.push({ tx, attempt })
  }
  for (const [coordinator, attempts] of doubts) {
    if (hasEnded(turn, coordinator)) {
      // [TX38] It owed no commit.
      out.propose({ type: 'finish', coordinator, commit: [], abort: attempts })
      continue
    }
    if (state.silent.has(coordinator)) turnTo(turn, coordinator)
    state.silent.add(coordinator)
    toLeader(turn, coordinator, { type: 'inquire', group: seat.group, attempts })
  }
}

/** The coordinator's leader has become known: repeat the open questions there. */
export function inquireAgain(turn: Turn, coordinator: string): void {
  const { state } = turn
  for (const share of state.shares.values()) {
    if (share.prepare.coordinator === coordinator && share.inquired) share.inquireAt = state.nowMs
  }
  inquireAll(turn)
}

/** The coordinator is electing a leader: ask again as soon as there can be one. */
export function inquireSoon({ state, out }: Turn, coordinator: string): void {
  for (const share of state.shares.values()) {
    if (share.prepare.coordinator !== coordinator || share.phase !== 'prepared') continue
    const soonMs = state.nowMs + tuning.inquireAgainMs * (1 + out.random())
    share.inquireAt = Math.min(share.inquireAt, soonMs)
  }
}

/**
 * [TX9, TX10] An undecided attempt without a coordinator is aborted in the log first. Other responses state facts
 * that stay true.
 */
export function onInquire(turn: Turn, { group, attempts }: Inquire): void {
  const open: Attempt[] = []
  for (const attempt of attempts) if (!answerFromLog(turn, group, attempt)) open.push(attempt)
  abortUnless(turn, group, open)
}

/** Answers from facts in the log. True if nothing more has to be done. */
function answerFromLog(turn: Turn, group: string, { tx, attempt }: Attempt): boolean {
  const { state, seat } = turn
  const unfinished = table.unfinished(seat.store).get(tx)
  const prepared = unfinished?.attempt === attempt ? unfinished.owing[group] : undefined
  if (prepared !== undefined) {
    batchDecision(turn, group, { tx, attempt }, prepared)
    return true
  }
  const record = table.records(seat.store).get(tx)
  const over = record?.outcome !== undefined || unfinished !== undefined || (record?.closed ?? 0) >= attempt
  // The transaction is decided, and this group owes nothing for this attempt. So its share is a late copy, or belongs
  // to a closed attempt.
  if (over || isExpired(seat.store, txId(tx), tx)) {
    batchDecision(turn, group, { tx, attempt }, undefined)
    return true
  }
  // True if the transaction is still running, because its decision will come. A transaction that only waits here has
  // sent no prepares. Its prepared shares elsewhere belong to an older leader and may block others, so their attempt
  // must be closed.
  const running = state.running.get(tx)
  return running?.attempt === attempt && running.asked
}

function abortUnless({ state, out }: Turn, group: string, attempts: readonly Attempt[]): void {
  if (attempts.length === 0) return
  for (const { tx } of attempts) {
    getOrCreate(state.inquirers, tx, () => new Set()).add(group)
  }
  out.propose({ type: 'abort', attempts })
}

/** [TX12] An older transaction waits for this attempt. Close the attempt, unless it is decided or about to be. */
export function onWound(turn: Turn, from: Address, { tx, attempt }: Wound): void {
  const group = groupOf(from)
  if (answerFromLog(turn, group, { tx, attempt })) {
    const running = turn.state.running.get(tx)
    if (running?.attempt === attempt && running.phase.at === 'preparing') close(turn, running, 'retry')
    return
  }
  abortUnless(turn, group, [{ tx, attempt }])
}

/** The log has closed these attempts. */
export function onAborted(turn: Turn, command: Abort, result: AbortResult): void {
  const { state } = turn
  for (const { tx, attempt } of result.closed) {
    tellInquirers(turn, { tx, attempt })
    onClosed(turn, tx, attempt)
  }
  const asked = new Map(command.attempts.map(({ tx, attempt }) => [tx, attempt]))
  for (const tx of result.decided) {
    const groups = state.inquirers.get(tx) ?? []
    state.inquirers.delete(tx)
    for (const group of groups) answerFromLog(turn, group, { tx, attempt: asked.get(tx) ?? 0 })
  }
}

function tellInquirers(turn: Turn, attempt: Attempt): void {
  const groups: ReadonlySet<TxKey> | undefined = turn.state.inquirers.get(attempt.tx)
  if (groups === undefined) return
  turn.state.inquirers.delete(attempt.tx)
  queueAbort(turn, attempt, [...groups])
}
