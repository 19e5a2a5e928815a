/** [LV10] Imports the segments, in which releases before 0.3.0 stored the applied state, into state files. */

import { setTimeout as pause } from 'node:timers/promises'
import { bytesToImport, importSegments, machineOf, replicaType, type ShardMap } from '@synod/actors'
import { freeBytesAt } from '@synod/runtime/disk-space'
import { type DiskStorage, monotonicMs } from '@synod/runtime/host'
import { type ActorId, actorId } from '@synod/runtime/protocol'
import { inMb } from '../../node/capacity/messages.ts'
import type { Log } from '../../node/logging/log.ts'
import { markConversion, unmarkConversion } from '../../process/conversion-marker.ts'
import { Failure } from '../../process/failure.ts'

interface Folder {
  readonly folder: string
  readonly map: ShardMap
}

type Store = Pick<DiskStorage, 'actors' | 'rows' | 'files'>

interface PendingGroup {
  readonly actor: ActorId
  /** The size of its segments. */
  readonly bytes: number
}

const prefix = actorId(replicaType, '')
/** State files have partly filled pages. */
const sizeFactor = 1.6
/** Of one transaction of the import. */
const maxWalBytes = 256 << 20
/** Between two steps. A health check needs several iterations of the event loop. */
const pauseMs = 5
const reportIntervalMs = 10_000

/**
 * Throws `Failure` if the disk is too small. It commits no turn, so peers notice nothing. Call it at every start, because a
 * node can stop between raising its version and erasing its segments.
 */
export async function convertData(
  storage: Store,
  { folder, map }: Folder,
  log: Log,
  freeBytes: (folder: string) => number = freeBytesAt,
): Promise<void> {
  const pending = storage
    .actors()
    .filter(actor => actor.startsWith(prefix))
    .map(actor => ({ actor, bytes: bytesToImport(storage.rows(actor), storage.files(actor)) }))
    .filter(({ bytes }) => bytes > 0)
  if (pending.length === 0) return
  // Empty the stale files, so that their space counts as free.
  for (const files of pending.map(({ actor }) => storage.files(actor))) {
    for (const name of files.names()) files.create(name)
  }
  const totalBytes = bytesOf(pending)
  requireSpace(folder, sizeFactor * totalBytes + Math.min(maxWalBytes, totalBytes), freeBytes(folder))
  log('info', 'converting the data to state files', { groups: pending.length, bytes: totalBytes })
  try {
    await importGroups(storage, { folder, map }, pending, log)
  } finally {
    unmarkConversion(folder)
  }
  log('info', 'conversion complete', {})
}

async function importGroups(
  storage: Store,
  { folder, map }: Folder,
  pending: readonly PendingGroup[],
  log: Log,
): Promise<void> {
  const totalBytes = bytesOf(pending)
  let doneBytes = 0
  let reportedMs = monotonicMs()
  for (const { actor, bytes } of pending) {
    const machine = machineOf(map, { group: actor.slice(prefix.length) })
    const steps = importSegments(storage.rows(actor), storage.files(actor), machine, crypto.randomUUID())
    for (const readBytes of steps) {
      markConversion(folder)
      await pause(pauseMs)
      if (monotonicMs() - reportedMs < reportIntervalMs) continue
      reportedMs = monotonicMs()
      log('info', 'conversion in progress', {
        percent: Math.floor((100 * (doneBytes + readBytes)) / totalBytes),
      })
    }
    doneBytes += bytes
  }
}

function bytesOf(groups: readonly PendingGroup[]): number {
  return groups.reduce((sum, { bytes }) => sum + bytes, 0)
}

function requireSpace(folder: string, neededBytes: number, freeBytes: number): void {
  if (freeBytes >= neededBytes) return
  throw new Failure(
    `${folder}: converting the data to state files needs about ${Math.max(1, inMb(neededBytes))} MB, but the disk has ${inMb(freeBytes)} MB left; ` +
      'no data was lost: free some space and start the node again',
  )
}
