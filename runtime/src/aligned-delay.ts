/**
 * The delay until the next run of periodic work. It is up to 10% shorter than the interval, until the runs fall on round
 * times of the wall clock. Timers then share wake-ups and frames, which cost an idle process more than their work does.
 */
export function alignedDelayMs(intervalMs: number, wallMs: number): number {
  if (!Number.isFinite(wallMs)) return intervalMs
  // A timer can fire up to a millisecond early.
  const lateMs = ((wallMs + 1) % Math.min(intervalMs, 1_000)) - 1
  return intervalMs - Math.min(lateMs, intervalMs / 10)
}
