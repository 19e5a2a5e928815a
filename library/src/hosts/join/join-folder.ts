/** Checks that a member can use its data folder, and explains the remedy in terms of the options of `join`. */

import { existsSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ShardMap } from '@synod/actors'
import { nodesOf, readLayout } from '@synod/cluster/config/stored-layout.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { StoreInUse, tryLockFolder } from '@synod/runtime/host'
import { errorMessage } from '@synod/runtime/protocol'
import { isBuilding } from '../../application/build-phase.ts'
import { environment } from '../../application/releasable-timers.ts'
import type { IdempotencyOptions } from '../../data/idempotency/model/records.ts'

/** Exists while the holder of the lock shuts down. One that is killed leaves it behind for the next holder to delete. */
const leavingFile = 'node.leaving'
const maxLeaveWaitMs = 60_000
/** `pm2 reload` starts the successor a few seconds before it signals the old process. */
const maxLockWaitMs = 10_000
const leavingPollMs = 50
/** An attempt to lock blocks the event loop, so it is repeated less often than the check of the file. */
const lockRetryMs = 2_000

/** [AP115] Adds the lock to `resources`. It waits longer for a holder that is shutting down. */
export async function lockFolder(data: string, resources: { add(release: () => void): void }): Promise<void> {
  const notice = join(data, leavingFile)
  const removeNotice = (): void => {
    if (existsSync(notice)) rmSync(notice)
  }
  const startedAt = environment.nowMs()
  for (;;) {
    const wasLeaving = existsSync(notice)
    const unlock = tryLockFolder(data)
    if (unlock !== undefined) {
      resources.add(unlock)
      resources.add(removeNotice)
      return removeNotice()
    }
    const waitedMs = environment.nowMs() - startedAt
    if (!wasLeaving && !existsSync(notice) && waitedMs >= maxLockWaitMs) throw folderInUse(data)
    if (waitedMs >= maxLeaveWaitMs)
      throw new Failure(
        `the data folder ${data} is in use by another process, which has not finished its shutdown within ` +
          `${maxLeaveWaitMs / 1_000} s. Wait for that process, or kill it.`,
      )
    const retryAt = environment.nowMs() + lockRetryMs
    while (existsSync(notice) === wasLeaving && environment.nowMs() < retryAt)
      await environment.sleep(leavingPollMs)
  }
}

/** [AP115] Lets a successor wait for the folder. A failure, as on a full disk, must not prevent the shutdown. */
export function announceLeaving(data: string, log: Log): void {
  try {
    writeFileSync(join(data, leavingFile), '', { mode: 0o600 })
  } catch (error) {
    log('debug', `another process cannot wait for this shutdown: ${errorMessage(error)}`)
  }
}

/** [AP115] Commands lock only the store. */
export function explainBusyStore(error: unknown, data: string): unknown {
  const cause = error instanceof Failure ? error.cause : error
  return cause instanceof StoreInUse ? folderInUse(data) : error
}

function folderInUse(data: string): Failure {
  const remedy = isBuilding()
    ? "next build prerenders pages in several processes: await connection() from 'next/server' before a page uses the application."
    : 'To share its data among node:cluster workers, PM2 instances or scripts, call join in one process, and ' +
      'connect({ urls, token, actors }) in the others. To replace that process, stop it first.'
  return new Failure(`the data folder ${data} is in use by another process or thread. ${remedy}`)
}

export function requireInitialMembers(data: string, map: ShardMap): void {
  const stored = readLayout(data)
  if (stored === undefined) return
  const [initial, given] = [nodesOf(stored), nodesOf(map)]
  if (initial.join() === given.join()) return
  const added = given.filter(name => !initial.includes(name))
  const addresses = (names: readonly string[]): string =>
    `{ ${names.map(name => `${/^[a-z]\w*$/i.test(name) ? name : `'${name}'`}: 'host:port'`).join(', ')} }`
  const growth = initial.every(name => given.includes(name))
    ? `, and add the others with later: ${addresses(added)}. New members start with empty folders`
    : '. Members keep their names; list any new ones in later'
  throw new Failure(
    `the data in ${data} was created with the members ${initial.join(', ')}, not ${given.join(', ')}. ` +
      `Keep this folder: in every process, use members: ${addresses(initial)}${growth}.`,
    exitCode.usage,
  )
}

const minResultBytes = 32 << 20

/** [IK3, IK6] By default, results and failed runs may each use a tenth of the disk. Free space would shrink the budget as they fill it. */
export function withResultBudget(
  options: IdempotencyOptions | undefined,
  folder: string,
): IdempotencyOptions {
  const { blocks, bsize } = statfsSync(folder)
  const budget = Math.min(
    Math.max(minResultBytes, Math.floor((blocks * bsize) / 10)),
    Number.MAX_SAFE_INTEGER,
  )
  return {
    ...options,
    maxResultBytes: options?.maxResultBytes ?? budget,
    maxFailedBytes: options?.maxFailedBytes ?? budget,
  }
}
