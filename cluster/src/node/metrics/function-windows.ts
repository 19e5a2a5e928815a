/**
 * [FC7] The recent counts of a member and its clients. A member adds up differences, and never subtracts totals, so no
 * restart can produce a negative or doubled rate. The dashboard needs no state of its own.
 */
import { z } from 'zod'
import { type FunctionCounts, FunctionTable } from './function-counts.ts'

const functionWindowsMs = [60_000, 600_000, 3_600_000] as const
export type FunctionWindowMs = (typeof functionWindowsMs)[number]

/** The query of `GET /admin/functions`, and of the dashboard's view. */
export const functionsQuery = z.strictObject({
  windowMs: z.coerce.number().default(600_000).pipe(z.literal(functionWindowsMs)),
})

/** The response of `GET /admin/functions`. */
export interface FunctionReport {
  /** The period that the counts cover: up to a sixth more than the window, or less after a start. */
  readonly coveredMs: number
  readonly functions: readonly FunctionCounts[]
}

export interface FunctionWindowPorts {
  monotonicMs(): number
  wallMs(): number
  /** [FC8] Returns the part of an error message that viewers may see, if any. */
  visible(message: string): string | undefined
}

const slotsPerWindow = 6

export class FunctionWindows {
  readonly #ports: FunctionWindowPorts
  readonly #startMs: number
  /** For each window, its slots by their number. */
  readonly #slots = new Map(functionWindowsMs.map(ms => [ms, new Map<number, FunctionTable>()]))

  constructor(ports: FunctionWindowPorts) {
    this.#ports = ports
    this.#startMs = ports.monotonicMs()
  }

  add(received: readonly FunctionCounts[]): void {
    const { visible, wallMs } = this.#ports
    const added = received.map(counts => {
      if (counts.lastError === undefined) return counts
      const { name, message } = counts.lastError
      return { ...counts, lastError: { name, message: message && visible(message), atMs: wallMs() } }
    })
    for (const windowMs of functionWindowsMs) {
      const { slots, current } = this.#advance(windowMs)
      slots.set(current, (slots.get(current) ?? new FunctionTable()).add(added))
    }
  }

  report(windowMs: FunctionWindowMs): FunctionReport {
    const { slots, coveredMs } = this.#advance(windowMs)
    const total = new FunctionTable()
    for (const slot of slots.values()) total.add(slot.rows)
    return { coveredMs, functions: total.rows }
  }

  /** Drops the slots that have left the window. */
  #advance(windowMs: FunctionWindowMs): {
    slots: Map<number, FunctionTable>
    current: number
    coveredMs: number
  } {
    const slots = this.#slots.get(windowMs) as Map<number, FunctionTable>
    const slotMs = windowMs / slotsPerWindow
    const uptimeMs = this.#ports.monotonicMs() - this.#startMs
    const current = Math.floor(uptimeMs / slotMs)
    const oldest = Math.max(0, current - slotsPerWindow)
    for (const slot of slots.keys()) if (slot < oldest) slots.delete(slot)
    return { slots, current, coveredMs: uptimeMs - oldest * slotMs }
  }
}
