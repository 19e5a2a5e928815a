/**
 * [WT3] Orders rows by their next date, on the wall clock. The timer scheduler admits a date once it is due, and from then on
 * treats it as a delay that has just ended. So retries and takeovers follow the group's clock.
 */
import { type Due, DueHeap } from '@synod/runtime/host'
import type { ClusterTime } from '../../model/environment.ts'
import { describeRequest, type Scheduled } from './timers.ts'

interface Entry extends Due {
  readonly row: string
  /** `sinceMs`: when the date was admitted, by the clock of the group. */
  admitted: readonly { readonly name: string; readonly atMs: number; readonly sinceMs: number }[]
}

export class DateQueue {
  #heap = new DueHeap<Entry>()
  readonly #entries = new Map<string, Entry>()

  /** The earliest date that has not been admitted, or infinity. */
  get nextMs(): number {
    return this.#heap.next
  }

  /** Call `update` with the time for the row that it returns. */
  takeDue(wallMs: number): string | undefined {
    return this.#heap.takeDue(wallMs)?.row
  }

  /** Whether the clock has gone back behind an admitted date of the row. `update` with the time withdraws it. */
  isEarly(row: string, wallMs: number): boolean {
    return this.#entries.get(row)?.admitted.some(({ atMs }) => atMs > wallMs) ?? false
  }

  /** Admits the dates that are due at `now`, if given. Returns `sinceMs` of all admitted dates of the row, by name. */
  update(row: string, stored: Scheduled | undefined, now?: ClusterTime): Record<string, number> | undefined {
    const known = this.#entries.get(row)
    if (known !== undefined) this.#heap.remove(known)
    if (stored?.dates === undefined && stored?.outbox === undefined) {
      this.#entries.delete(row)
      return undefined
    }
    const entry: Entry = known ?? { row, admitted: [], due: 0, place: -1, order: 0 }
    let nextMs = Number.POSITIVE_INFINITY
    entry.admitted = datesIn(stored).flatMap(([name, atMs]) => {
      const earlier = entry.admitted.find(one => one.name === name && one.atMs === atMs)
      if (earlier !== undefined && (now === undefined || atMs <= now.wallMs)) return [earlier]
      if (now !== undefined && atMs <= now.wallMs) return [{ name, atMs, sinceMs: now.earliestMs }]
      nextMs = Math.min(nextMs, atMs)
      return []
    })
    this.#entries.set(row, entry)
    if (Number.isFinite(nextMs)) this.#heap.add(entry, nextMs)
    return Object.fromEntries(entry.admitted.map(({ name, sinceMs }) => [name, sinceMs]))
  }

  clear(): void {
    this.#heap = new DueHeap()
    this.#entries.clear()
  }
}

/** A request in the outbox is due at once, whatever the clock shows. */
export function datesIn({ dates = {}, outbox = [] }: Scheduled): (readonly [name: string, atMs: number])[] {
  return [
    ...Object.entries(dates).map(([name, { atMs }]) => [name, atMs] as const),
    ...outbox.map(request => [describeRequest(request), 0] as const),
  ]
}
