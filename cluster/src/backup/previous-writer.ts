/** Keeps a replacement from restoring while the process that it replaces still accepts writes (SPEC.md, BU94). */
import type { Log } from '@synod/runtime/host'
import { Failure } from '../process/failure.ts'
import type { RestorePoint } from './catalog.ts'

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

/** Resolves when the writer has shut down, or missed a restore point. Throws `Failure` if it keeps running. */
export async function waitForPreviousWriter(path: string, ports: WriterPorts): Promise<void> {
  let seenAtMs: number | undefined
  let overdueMs = 0
  for (let waitedMs = 0; ; waitedMs += pollMs) {
    const nowMs = ports.wallMs()
    const { atMs, nextInMs = 0 } = await ports.latestPoint()
    if (nextInMs === 0 || nextInMs > maxIntervalMs) return
    if (atMs !== seenAtMs) {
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
    if (waitedMs >= overdueMs) return
    if (waitedMs === 0)
      ports.log('info', 'waiting until the previous process has stopped writing backups', { path })
    await ports.sleep(pollMs)
  }
}
