/** [PG4] Finds out when the writer of restore points no longer needs the current log. */

interface ArchiveStatus {
  /** Identifies the last restore point. */
  readonly atMs?: number
  readonly problem?: string
}

/** A purge does not wait for restore points that are less frequent. Their writer still reads the log every second. */
const maxAwaitedIntervalMs = 15_000

/** Poll the returned function. Only the writer waits, because it can read the log of any member. */
export function watchArchive(
  intervalMs: number,
  isWriter: () => boolean,
  status: () => ArchiveStatus | undefined,
): () => boolean {
  const seen = new Set([status()?.atMs])
  return () => {
    if (intervalMs === 0 || !isWriter()) return true
    if (intervalMs > maxAwaitedIntervalMs) return status()?.problem === undefined
    // The cut of the first new restore point may precede this watch.
    return seen.add(status()?.atMs).size > 2
  }
}
