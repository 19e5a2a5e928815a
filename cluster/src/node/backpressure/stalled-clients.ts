/** Finds clients with unread responses or incomplete frames. Periodic checks cost active clients nothing. */
import type { ByteBudget } from './byte-budget.ts'

export const stallCheckMs = 1_000
/** Checks before a stalled client is disconnected: `max` in any case, `min` under memory pressure. */
const stallLimit = { max: 60, min: 5 } as const

/** One direction of a connection. */
export class Flow {
  bytes = 0
  /** Consecutive checks without progress. */
  stalledChecks = 0
  #frames = -1

  /** `frames`: the number of frames transferred in this direction. */
  check(bytes: number, frames: number): void {
    this.stalledChecks = bytes > 0 && frames === this.#frames ? this.stalledChecks + 1 : 0
    this.bytes = bytes
    this.#frames = frames
  }
}

/** The clients to disconnect. Under memory pressure, those that have stalled longest go first. */
export function stalledClients<Client>(
  clients: readonly Client[],
  flowOf: (client: Client) => Flow,
  budget: Pick<ByteBudget, 'bytes' | 'isWanted'>,
): Client[] {
  let bytes = 0
  let longest = 0
  for (const client of clients) {
    const flow = flowOf(client)
    bytes += flow.bytes
    longest = Math.max(longest, flow.stalledChecks)
  }
  const isUnderPressure = budget.isWanted || bytes > budget.bytes
  const max = isUnderPressure ? Math.min(Math.max(longest, stallLimit.min), stallLimit.max) : stallLimit.max
  return clients.filter(client => flowOf(client).stalledChecks >= max)
}
