/** Where the changes of a group go, as its leader sees them. For readers and the balancer only (../SPEC.md, TX39). */
import type { Mark } from '../messages.ts'

export interface Heat {
  /** The present period, and the one before. */
  periods: readonly Period[]
}

/** A sample of the changes since a moment. */
interface Period {
  readonly sinceMs: number
  count: number
  /** A change is in the sample if its lot is less. */
  limit: number
  kept: (readonly [keyspace: string, at: number, lot: number])[]
}

const periodMs = 30_000
const mostKept = 1_024
/** A shorter look says little. */
const leastMs = 1_000
const lots = 2 ** 32

export const noHeat = (): Heat => ({ periods: [] })

/** `at`: the `placement` of the key. */
export function noteChange(heat: Heat, keyspace: string, at: number, nowMs: number): void {
  let period = heat.periods[0]
  if (period === undefined || nowMs - period.sinceMs > periodMs) {
    period = { sinceMs: nowMs, count: 0, limit: lots, kept: [] }
    heat.periods = [period, ...recent(heat, nowMs).slice(0, 1)]
  }
  // Multiples of the golden ratio: a sample of every n-th change would miss what repeats itself.
  const lot = Math.imul(++period.count, 0x9e3779b9) >>> 0
  if (lot >= period.limit) return
  period.kept.push([keyspace, at, lot])
  if (period.kept.length < mostKept) return
  const limit = period.limit / 2
  period.limit = limit
  period.kept = period.kept.filter(([, , own]) => own < limit)
}

const recent = ({ periods }: Heat, nowMs: number) =>
  periods.filter(({ sinceMs }) => nowMs - sinceMs <= 2 * periodMs)

/** In changes a second. */
export function heatOf(heat: Heat, nowMs: number): Mark[] {
  const periods = recent(heat, nowMs)
  const seconds = Math.max(leastMs, nowMs - (periods.at(-1)?.sinceMs ?? nowMs)) / 1_000
  return periods.flatMap(({ count, kept }) =>
    kept.map(([keyspace, at]): Mark => [keyspace, at, count / kept.length / seconds]),
  )
}
