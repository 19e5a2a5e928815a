/** Combines the results of several rounds. */
import type { Measured } from './figure.ts'

export function rejectedIn(turns: readonly Measured[]): number {
  return turns.reduce((sum, { rejected = 0 }) => sum + rejected, 0)
}

/**
 * Combines turns of equal length by their mean. For percentiles this is an approximation: the exact value cannot be
 * computed from those of the turns.
 */
export function meanOf(turns: readonly Measured[]): Measured {
  const mean = (of: (turn: Measured) => number | undefined) =>
    turns.reduce((sum, turn) => sum + (of(turn) ?? Number.NaN), 0) / turns.length
  const known = (value: number) => (Number.isNaN(value) ? undefined : value)
  return {
    rate: mean(turn => turn.rate),
    p50Ms: mean(turn => turn.p50Ms),
    p99Ms: mean(turn => turn.p99Ms),
    serverCpuUs: known(mean(turn => turn.serverCpuUs)),
    loadCpuUs: known(mean(turn => turn.loadCpuUs)),
    rejected: rejectedIn(turns),
  }
}
