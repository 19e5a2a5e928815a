/** Checks that a member can use its data folder, and explains the remedy in terms of the options of `join`. */

import { statfsSync } from 'node:fs'
import type { ShardMap } from '@synod/actors'
import { StoreInUse, tryLockFolder } from '@synod/runtime/host'
import { nodesOf, readLayout } from '../../config/stored-layout.ts'
import { exitCode, Failure } from '../../process/failure.ts'
import { isBuilding } from '../application/build-phase.ts'
import type { IdempotencyOptions } from '../model/idempotency/records.ts'

/** [AP115] Returns the function that releases the folder. */
export function lockFolder(data: string): () => void {
  const release = tryLockFolder(data)
  if (release === undefined) throw folderInUse(data)
  return release
}

/** [AP115] Earlier releases and commands lock only the store. */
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

/** [AP116] */
export function requireInitialMembers(data: string, map: ShardMap): void {
  const kept = readLayout(data)
  if (kept === undefined) return
  const [initial, given] = [nodesOf(kept), nodesOf(map)]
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

/** [IK3] By default, results may use a tenth of the disk. Free space would shrink the budget as they fill it. */
export function withResultBudget(
  options: IdempotencyOptions | undefined,
  folder: string,
): IdempotencyOptions {
  const { blocks, bsize } = statfsSync(folder)
  const budget = Math.min(
    Math.max(minResultBytes, Math.floor((blocks * bsize) / 10)),
    Number.MAX_SAFE_INTEGER,
  )
  return { ...options, maxResultBytes: options?.maxResultBytes ?? budget }
}
