/**
 * [EO11] Cycles through records, tombstones and sessions, one page at a time, to find rows that have expired. The leader
 * only names candidates. The group's clock decides when the command is applied.
 *
 * An index by expiry would cost each keyed request further writes, and would delete in random key order.
 */

import { clusterVersionOf } from '../../replicated/machine-host.ts'
import type { ReadonlyTable } from '../../replicated/state-machine.ts'
import { extraRetentionMs } from '../../upgrade/day-long-keys.ts'
import { tombstoneMs } from '../apply-forget.ts'
import type { ForgetResult } from '../commands.ts'
import { dedupCapacity, isOversized, mayExpireResult, retainedBytes } from '../dedup/capacity.ts'
import { defaultRetentionMs, expiresAt, maxRetainedSessions } from '../dedup/exactly-once.ts'
import { rowKey, table } from '../rows.ts'
import type { Turn } from './state.ts'

export const sweepLimits = { rows: 1_000, bytes: 4 << 20, candidates: 500 } as const
/** Between pages: in a small table, in a large one, and while pages are full of expired rows. */
const pauseMs = { small: 2_000, large: 200, backlog: 20 } as const
/** The pause shrinks so that a cycle takes this long, until it reaches `pauseMs.large`. */
const cycleMs = 128_000
const pagesPerSavedCursor = 256

export function startSweep(turn: Turn): void {
  const { sweep, idempotency } = turn.state
  sweep.records = (turn.seat.store.get(rowKey.sweep) as string | undefined) ?? ''
  if (sweep.records !== '') idempotency.keysSeen = undefined
  armSweep(turn, false)
}

export function onSweep(turn: Turn): void {
  const { out } = turn
  const { store } = turn.seat
  const { records, results } = sweepRecords(turn)
  const tombstones = olderThan(turn, 'tombstones', tombstoneMs)
  const sessions =
    table.sessions(store).size > maxRetainedSessions ? olderThan(turn, 'sessions', defaultRetentionMs) : []
  const candidates = records.length + results.length + tombstones.length + sessions.length
  const cursor = cursorToSave(turn)
  if (candidates > 0 || cursor !== undefined) {
    out.propose({
      type: 'forget',
      finished: [],
      records,
      tombstones,
      sessions,
      ...(results.length > 0 && { results }),
      ...(cursor !== undefined && { cursor }),
    })
    if (records.length + sessions.length > 0) {
      out.note('expired', { group: turn.seat.group, records: records.length, sessions: sessions.length })
    }
  }
  armSweep(turn, false)
}

/** Only applied removals speed up the sweep, so a leader without a quorum does not pile up commands. */
export function onForgotten(turn: Turn, { forgotten, expiredResults = 0 }: ForgetResult): void {
  turn.state.idempotency.expiredResults += expiredResults
  if (forgotten + expiredResults >= sweepLimits.candidates / 4) armSweep(turn, true)
}

function armSweep({ state, seat: { store }, out }: Turn, hasBacklog: boolean): void {
  state.idempotency.capacityBytes = dedupCapacity(clusterVersionOf(out))
  const rows = Math.max(table.records(store).size, table.tombstones(store).size)
  const pages = Math.max(rows / sweepLimits.rows, Math.min(rows, retainedBytes(store) / sweepLimits.bytes))
  const usualMs = Math.min(pauseMs.small, Math.max(pauseMs.large, cycleMs / pages))
  out.setTimer('sweep', (hasBacklog ? pauseMs.backlog : usualMs) * (0.75 + out.random() / 2))
}

/** A long cycle saves its position, so that frequent elections do not keep it from reaching the last rows. */
function cursorToSave({ state: { sweep }, seat }: Turn): string | undefined {
  sweep.pages = sweep.records === '' ? 0 : sweep.pages + 1
  if (sweep.pages % pagesPerSavedCursor !== 0) return undefined
  return sweep.records === (seat.store.get(rowKey.sweep) ?? '') ? undefined : sweep.records
}

/** [EO5, EO9] Finds expired records and results, and counts the idempotency keys that remain. */
function sweepRecords(turn: Turn): { records: string[]; results: string[] } {
  const { idempotency, sweep } = turn.state
  const { store } = turn.seat
  const context = { timeMs: turn.out.timeMs, clusterVersion: clusterVersionOf(turn.out) }
  const [records, results]: [string[], string[]] = [[], []]
  // Old keys must not take the capacity that new ones need.
  const hasSpareCapacity = retainedBytes(store) <= dedupCapacity(context.clusterVersion) / 2
  let bytes = 0
  for (const [tx, record] of nextPage(turn, 'records', table.records(store))) {
    const untilMs =
      expiresAt(store, record, context.clusterVersion) + (hasSpareCapacity ? extraRetentionMs(record) : 0)
    if (untilMs <= context.timeMs || isOversized(record)) records.push(tx)
    else {
      if (record.retainUntilMs !== undefined && idempotency.keysSeen !== undefined) idempotency.keysSeen += 1
      if (mayExpireResult(store, record, context)) results.push(tx)
    }
    bytes += record.bytes ?? 0
    if (bytes >= sweepLimits.bytes || records.length + results.length >= sweepLimits.candidates) break
  }
  if (sweep.records === '') {
    idempotency.keys = idempotency.keysSeen
    idempotency.keysSeen = 0
  }
  return { records, results }
}

function olderThan(turn: Turn, what: 'tombstones' | 'sessions', ageMs: number): string[] {
  const names: string[] = []
  for (const [name, { timeMs }] of nextPage<{ readonly timeMs: number }>(
    turn,
    what,
    table[what](turn.seat.store),
  )) {
    if (timeMs + ageMs <= turn.out.timeMs && names.push(name) >= sweepLimits.candidates) break
  }
  return names
}

/** Continues after the last row that was consumed. At the end of the table, the cursor returns to its start. */
function* nextPage<Row>(
  { state: { sweep } }: Turn,
  what: 'records' | 'tombstones' | 'sessions',
  rows: ReadonlyTable<Row>,
): Generator<readonly [name: string, row: Row]> {
  let seen = 0
  for (const entry of rows.scan(sweep[what])) {
    sweep[what] = `${entry[0]}\u0000`
    yield entry
    if (++seen >= sweepLimits.rows) return
  }
  sweep[what] = ''
}
