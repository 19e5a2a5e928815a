/** [WT12] Persistent indexes order rows by their earliest timer on each clock: the group's, the wall clock and the steady one. */
import type { IndexDefinition } from '@synod/actors'
import { isRow, type Row } from '../model/actors/row.ts'
import type { ClusterTime } from '../model/environment.ts'
import { rowIndex } from '../model/indexes/row-index.ts'
import { datesIn } from '../timers/model/date-queue.ts'
import type { ChangeStream } from './change-stream.ts'

export const timerKinds = ['delays', 'dates', 'steady'] as const
export type TimerKind = (typeof timerKinds)[number]

const radix = 36
/** Enough for every safe integer. */
export const sortableLength = 11
/** Two small integers are converted much faster than one large number. */
const lowLength = 5
const lowUnit = radix ** lowLength

/** Text that sorts like the number, rounded down and clamped to the non-negative safe integers. */
export function sortable(number: number): string {
  const clamped = Math.min(Math.max(Math.floor(number), 0), Number.MAX_SAFE_INTEGER)
  const low = clamped % lowUnit
  const high = ((clamped - low) / lowUnit) | 0
  return (
    high.toString(radix).padStart(sortableLength - lowLength, '0') +
    (low | 0).toString(radix).padStart(lowLength, '0')
  )
}

/** The number at the start of an index position. */
export function leadingNumber(position: string): number {
  return Number.parseInt(position.slice(0, sortableLength), radix)
}

/** In whole milliseconds. Undefined if the row has no timer of this kind. */
export function earliestOf(kind: TimerKind, stored: Row | undefined): number | undefined {
  const delays = kind === 'delays' ? stored?.timers : stored?.timers && stored.steady
  const fields = kind === 'dates' ? (stored?.dates ?? stored?.outbox) : delays
  if (fields === undefined || !isRow(stored)) return undefined
  const times = kind === 'dates' ? datesIn(stored).map(([, atMs]) => atMs) : Object.values(delays ?? {})
  const firstMs = Math.floor(Math.min(...times))
  return Number.isFinite(firstMs) ? firstMs : undefined
}

/** Not finite while the time is unknown. */
export function timeOn(kind: TimerKind, now: ClusterTime): number {
  if (kind === 'steady') return now.earliestMs + (now.steadyOffsetMs ?? Number.NEGATIVE_INFINITY)
  return kind === 'delays' ? now.earliestMs : now.wallMs
}

const oneRow = [['rows', 1]] as const

export const timerIndexes: readonly IndexDefinition[] = timerKinds.map(kind =>
  rowIndex({
    name: kind,
    version: 1,
    isForBackgroundWork: true,
    position(row, stored) {
      const dueMs = earliestOf(kind, stored)
      return dueMs === undefined ? undefined : sortable(dueMs) + row
    },
    tally: (_, stored) => (earliestOf(kind, stored) === undefined ? undefined : oneRow),
  }),
)

/** Also true while the index is being built. */
export function hasDelays(changeStream: ChangeStream): boolean {
  return changeStream.index('delays')?.count('rows') !== 0
}

/** When the next timer is due, by the clock of the group: infinity without timers, and now while an index is being built. */
export function nextDueMs(changeStream: ChangeStream, now: ClusterTime): number {
  const remainingMs = timerKinds.map(kind => {
    const index = changeStream.index(kind)
    if (index === undefined) return 0
    const [first] = index.scan({})
    if (first === undefined) return Number.POSITIVE_INFINITY
    return Number.isFinite(timeOn(kind, now)) ? leadingNumber(first) - timeOn(kind, now) : 0
  })
  return now.earliestMs + Math.min(...remainingMs)
}
