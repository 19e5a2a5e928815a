import type { Environment } from '../model/environment.ts'

const versionWaitMs = 8_000
const pollMs = 50

/** Resolves to whether the version was reached in time. */
export type VersionWait = (isReached: () => boolean, dueAt?: number) => Promise<boolean>

/** [SG29] A new member needs a few seconds to learn the cluster version. Only the first calls wait for that. */
export function versionWait(environment: Environment): VersionWait {
  let endsAt: number | undefined
  return async (isReached, dueAt = Number.POSITIVE_INFINITY) => {
    endsAt ??= environment.nowMs() + versionWaitMs
    while (!isReached()) {
      if (environment.nowMs() + 2 * pollMs >= Math.min(endsAt, dueAt)) return false
      await environment.sleep(pollMs)
    }
    return true
  }
}
