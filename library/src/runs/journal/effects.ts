/** Applies the effects of a transition to the timers of a journal's row. */
import { type RetentionMark, retain } from '../../data/idempotency/model/periods.ts'
import type { RecordSettings } from '../../data/idempotency/model/records.ts'
import type { Context } from '../../data/model/actors/definition.ts'
import type { Row, TreeRow } from '../../data/model/actors/row.ts'
import type { ClusterTime } from '../../data/model/environment.ts'
import { Agenda, userDelay } from '../../data/timers/model/agenda.ts'
import { dueTimers } from '../../data/timers/model/timers.ts'
import { timerNames } from './journal-format.ts'
import { encodeShortJournal, type ShortEffects, type ShortJournal } from './short-journal.ts'

export function effectsOn(
  state: RetentionMark,
  timers: Pick<Context, 'timer' | 'cancelTimer'>,
  now: ClusterTime,
  settings: RecordSettings,
): ShortEffects {
  const wallMs = Number.isFinite(now.wallMs) ? Math.floor(now.wallMs) : undefined
  return {
    setTimer: (name, due, isLease) =>
      timers.timer(timerNames[name], typeof due === 'number' && !isLease ? userDelay(due) : due),
    cancelTimer: name => timers.cancelTimer(timerNames[name]),
    retain: period => retain(state, timers, period, settings),
    wallMs,
    nowMs: Math.floor(now.earliestMs),
    order: () => settings.order(wallMs ?? 0),
  }
}

/** [JB83] The row after a transition of its short journal. */
export function shortRowAfter(
  before: Row | undefined,
  now: ClusterTime,
  settings: RecordSettings,
  change: (out: ShortEffects) => ShortJournal,
): TreeRow {
  const agenda = new Agenda(before, () => now, true)
  const mark: RetentionMark = {}
  const timers: Pick<Context, 'timer' | 'cancelTimer'> = {
    timer: (name, due) => agenda.set(name, due),
    cancelTimer: name => agenda.cancel(name),
  }
  const state = encodeShortJournal(change(effectsOn(mark, timers, now, settings)))
  return { state: mark.isRetained ? { ...state, ...mark } : state, ...agenda.scheduled }
}

/** A draft fires a due timer before any other event, so such a row needs one. */
export function hasDueTimer(row: Row | undefined, now: ClusterTime): boolean {
  return dueTimers(row, () => now).length > 0
}
