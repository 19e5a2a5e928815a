/**
 * Looks through records, tombstones and sessions, some at a time, for rows that the log may forget. The leader only
 * names candidates. The group's clock decides when the command is applied.
 */
import { rulesFor } from '../../replicated/machine-host.ts'
import type { ReadonlyTable } from '../../replicated/state-machine.ts'
import { tombstoneMs } from '../apply-forget.ts'
import { defaultRetentionMs, expiresAt, sessionsKept } from '../exactly-once.ts'
import { isOversized, mayExpireResult } from '../kept-answers.ts'
import { table } from '../rows.ts'
import { type Turn, tuning } from './state.ts'

export function onSweep(turn: Turn): void {
  const { out } = turn
  const { store } = turn.seat
  const { records, results } = sweepRecords(turn)
  const tombstones = due(turn, 'tombstones', table.tombstones(store), ({ timeMs }) => {
    return timeMs + tombstoneMs <= out.timeMs
  })
  const sessions =
    table.sessions(store).size > sessionsKept
      ? due(
          turn,
          'sessions',
          table.sessions(store),
          ({ timeMs }) => timeMs + defaultRetentionMs <= out.timeMs,
        )
      : []
  if (records.length + results.length + tombstones.length + sessions.length > 0) {
    out.propose({
      type: 'forget',
      finished: [],
      records,
      tombstones,
      sessions,
      ...(results.length > 0 && { results }),
    })
    if (records.length + sessions.length > 0) {
      out.note('expired', { group: turn.seat.group, records: records.length, sessions: sessions.length })
    }
  }
  armSweep(turn)
}

/** [EO5, EO9] Finds expired records and results, and counts the idempotency keys that remain. */
function sweepRecords(turn: Turn): { records: string[]; results: string[] } {
  const { idempotency, sweep } = turn.state
  const { store } = turn.seat
  const context = { timeMs: turn.out.timeMs, rules: rulesFor(turn.out) }
  const results: string[] = []
  const records = due(turn, 'records', table.records(store), (record, tx) => {
    if (expiresAt(store, record, context.rules) <= context.timeMs || isOversized(record)) return true
    if (record.retainUntilMs !== undefined) idempotency.keysSeen += 1
    if (results.length < tuning.sweepFound && mayExpireResult(store, record, context)) results.push(tx)
    return false
  })
  if (sweep.records === '') {
    idempotency.keys = idempotency.keysSeen
    idempotency.keysSeen = 0
  }
  return { records, results }
}

export function armSweep({ out }: Turn): void {
  out.setTimer('sweep', tuning.sweepEveryMs * (0.75 + out.random() / 2))
}

/**
 * The next rows of a kind, starting where the last sweep ended. The sweeps go round and round, and cover all rows
 * within minutes.
 */
function due<Row>(
  { state }: Turn,
  what: 'records' | 'tombstones' | 'sessions',
  rows: ReadonlyTable<Row>,
  isDue: (row: Row, name: string) => boolean,
): string[] {
  const found: string[] = []
  const most = Math.max(tuning.sweepRows, Math.ceil(rows.size / tuning.sweepRounds))
  let seen = 0
  let last = ''
  for (const [name, row] of rows.scan(state.sweep[what])) {
    seen += 1
    last = name
    if (isDue(row, name)) found.push(name)
    if (seen >= most || found.length >= tuning.sweepFound) break
  }
  state.sweep[what] = seen >= most || found.length >= tuning.sweepFound ? `${last}\u0000` : ''
  return found
}
