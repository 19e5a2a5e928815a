/** Waits for a writer of 0.4.0, which makes no claim, by watching its restore points (../head/SPEC.md, HD19). */
import type { Log } from '@synod/runtime/host'
import { Failure } from '../../process/failure.ts'
import type { RestorePoint } from '../catalog.ts'

export interface WriterPorts {
  latestPoint(): Promise<Pick<RestorePoint, 'atMs' | 'nextInMs'>>
  wallMs(): number
  sleep(ms: number): Promise<void>
  readonly log: Log
}

/** For the writer's next tick, and its upload. */
const marginMs = 3_000
const pollMs = 2_000
const maxIntervalMs = 30_000
const maxWaitMs = 45_000

/**
 * Returns false when the writer has shut down, or missed a restore point. With `returnsEarly`, it returns true at the first
 * new restore point. Otherwise it throws `Failure` if the writer keeps running.
 */
export async function waitForPreviousWriter(
  path: string,
  ports: WriterPorts,
  returnsEarly = false,
): Promise<boolean> {
  let seenAtMs: number | undefined
  let overdueMs = 0
  for (let waitedMs = 0; ; waitedMs += pollMs) {
    const nowMs = ports.wallMs()
    const { atMs, nextInMs = 0 } = await ports.latestPoint()
    if (nextInMs === 0 || nextInMs > maxIntervalMs) return false
    if (atMs !== seenAtMs) {
      if (returnsEarly && seenAtMs !== undefined) return true
      if (waitedMs >= maxWaitMs) {
        throw new Failure(
          `another process still writes backups to ${path}, and a restore would lose its later writes: ` +
            'stop it first, or give this process another backup.folder',
        )
      }
      const ageMs = seenAtMs === undefined ? Math.max(0, nowMs - atMs) : 0
      overdueMs = waitedMs + nextInMs + marginMs - ageMs
      seenAtMs = atMs
    }
    if (waitedMs >= overdueMs) return false
    if (waitedMs === 0)
      ports.log('info', 'waiting until the previous process has stopped writing backups', { path })
    await ports.sleep(pollMs)
  }
}
