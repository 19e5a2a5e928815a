/** The data folder of a node at its start: the map that it was created with, and the backup that it may restore. */
import { rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ShardMap, withChangeListener } from '@synod/actors'
import { monotonicMs, StorageError } from '@synod/runtime/host'
import { Budget, errorMessage, nodeId } from '@synod/runtime/protocol'
import { findRestorePoint, latestTimeline, NoBackups, rejectRepeatedRestore } from '../backup/catalog.ts'
import { readBackup } from '../backup/file.ts'
import { waitForPreviousWriter } from '../backup/previous-writer.ts'
import {
  discardUnusedStore,
  hasStore,
  type Restore,
  requireKeyspaces,
  restoreNode,
  type StagedBackup,
  stageBackup,
  stagingFolder,
} from '../backup/restore.ts'
import { Scratch } from '../backup/scratch.ts'
import { securityWarnings } from '../backup/security.ts'
import { namesObject } from '../backup/storage/storage.ts'
import { formatTimestamp } from '../backup/time-format.ts'
import { newTimeline } from '../backup/timeline.ts'
import { isBucket } from '../config/backup.ts'
import type { NodeConfig } from '../config/config.ts'
import type { RestoredTimeline } from '../config/history.ts'
import { mapOf } from '../config/shard-map.ts'
import {
  deleteLayout,
  ensureLayout,
  readLayout,
  type StoredFacts,
  storeFacts,
} from '../config/stored-layout.ts'
import { codeOf, Failure } from '../process/failure.ts'
import { ActivityLog } from './capacity/activity-log.ts'
import type { Log } from './logging/log.ts'

/** A backup that is restored unless the cluster exists, or the reason why it cannot be. */
export interface PendingRestore {
  readonly staged?: StagedBackup
  readonly problem?: string
}

export interface OpenData {
  readonly folder: string
  /** Whether the node has nothing stored yet, not even a backup. */
  readonly isNew: boolean
  /** [ME15] Whether it must give joined nodes the time to contact it before it creates a cluster. */
  readonly awaitsContact: boolean
  readonly map: ShardMap & StoredFacts
  readonly timeline: RestoredTimeline | undefined
  /** Returns it only once, so that its memory can be freed. */
  takeRestore(): PendingRestore | undefined
  /** Removes the staged files that were not installed. */
  discardRestore(): void
}

/**
 * Throws `Failure` if the folder has other keyspaces or members than the configuration, or if the only node of a cluster
 * cannot restore its backup.
 */
export async function openData(
  config: NodeConfig,
  log: Log,
  restore: Restore | undefined,
  mayHaveUnlistedPeers = false,
): Promise<OpenData> {
  const { data, node, members, later = [] } = config
  const awaitsContact = mayHaveUnlistedPeers && members.length + later.length === 1
  if (readLayout(data)?.mayBeEmpty) resetIfUnused(data)
  const mayRestore = restore !== undefined && !hasStore(data) && members.some(({ id }) => id === node)
  // [BU39] What a killed restore has left.
  rmSync(stagingFolder(data), { recursive: true, force: true })
  const scratch = new Scratch({ folder: stagingFolder(data) })
  const pending: (PendingRestore | undefined)[] = []
  try {
    if (mayRestore) pending.push(await prepareRestore(config, log, restore, awaitsContact, scratch))
  } catch (error) {
    throw scratch.explain(error)
  } finally {
    if (pending[0]?.staged === undefined) scratch.close()
  }
  const isNew = !hasStore(data)
  const first = mapOf(config)
  if (isNew) {
    // An empty node learns its timeline from its peers. [LV8] Its folder may be a copy, so it proposes a new ID.
    const { isNamed } = ensureLayout(data, first)
    storeFacts(data, { mayBeEmpty: true }, [
      'proposedId',
      'upgradedFrom',
      ...(isNamed ? [] : (['id', 'timeline'] as const)),
    ])
  }
  const map = ensureLayout(data, first)
  return {
    folder: data,
    isNew,
    awaitsContact,
    map,
    timeline: readLayout(data)?.timeline,
    takeRestore: () => pending.pop(),
    discardRestore: scratch.close,
  }
}

/** [BU33] A node that was stopped while it waited or restored is still empty. */
function resetIfUnused(data: string): void {
  try {
    discardUnusedStore(data)
  } catch (error) {
    throw error instanceof StorageError ? new Failure(error.message) : error
  }
  if (hasStore(data)) storeFacts(data, {}, ['mayBeEmpty'])
}

/** A node that can have no peers restores at once. */
async function prepareRestore(
  config: NodeConfig,
  log: Log,
  restore: Restore,
  awaitsContact: boolean,
  scratch: Scratch,
): Promise<PendingRestore | undefined> {
  const { cluster, data, node, members, later = [] } = config
  const { path, atMs, carried } = restore
  const isAlone = members.length + later.length === 1
  const prefix = namesObject(path) ? path.slice(0, path.lastIndexOf('/')) : path
  const isOwnBucket = isBucket(prefix) && prefix === config.backup?.folder
  // [BU87] This configuration stays the same through any number of lost machines.
  const followsOwnBucket =
    isOwnBucket &&
    path === prefix &&
    atMs === undefined &&
    (restore.timeline ?? latestTimeline) === latestTimeline
  const map = mapOf(config)
  const lines = new ActivityLog(log)
  const work = new Budget({
    nowMs: monotonicMs,
    onProgress: activity => lines.observe(activity),
    onEnd: (activity, failure) => lines.onEnd(activity, failure),
  }).of(node)
  let staged: StagedBackup
  try {
    if (isOwnBucket && atMs !== undefined && restore.lacksDate) {
      throw new Failure(
        `"at" needs a date, or a later restore with this setting would select another day; use "${formatTimestamp(atMs)}"`,
      )
    }
    if (followsOwnBucket && isAlone) {
      await waitForPreviousWriter(path, {
        latestPoint: () =>
          findRestorePoint(path, undefined, latestTimeline, {
            checksFrames: true,
            identity: restore.identity,
          }),
        wallMs: Date.now,
        sleep,
        log,
      })
    }
    log('info', 'reading the backup', { path })
    const copies = await readBackup(path, atMs, followsOwnBucket ? latestTimeline : restore.timeline, {
      identity: restore.identity,
      scratch,
      indexesOf(group, machine) {
        if (!map.groups[group]?.members.includes(nodeId(node))) return undefined
        const listener = restore.changes?.(group)
        return (listener ? withChangeListener(machine, listener) : machine).indexes
      },
      onProgress: progress => work.progress('restore', progress),
      onBegin: begin => requireKeyspaces(begin, map),
    })
    if (isOwnBucket && !followsOwnBucket) await rejectRepeatedRestore(prefix, copies.begin, restore)
    for (const warning of copies.warnings) log('warn', warning, {})
    staged = await stageBackup(copies, scratch, map, carried)
    work.release('restore')
  } catch (cause) {
    if (cause instanceof NoBackups && followsOwnBucket && isAlone && config.isApplication) {
      log('warn', 'the bucket has no backup under this prefix, so the application starts empty', { path })
      return undefined
    }
    const error = scratch.explain(cause)
    work.release('restore', errorMessage(error))
    if (isAlone || !(error instanceof Failure || codeOf(error) !== undefined)) throw error
    const problem = (error as Error).message
    log('warn', 'the backup cannot be restored, so this node can only get its data from other nodes', {
      problem,
    })
    return { problem }
  }
  // It describes a store that is gone.
  deleteLayout(data)
  if (!isAlone || awaitsContact) return { staged }
  const timeline = newTimeline(staged.begin, Date.now())
  log('info', 'restoring from a backup', {
    of: formatTimestamp(staged.begin.madeMs),
    timeline: timeline.name,
  })
  for (const warning of securityWarnings(staged.begin, config)) log('warn', warning, {})
  restoreNode(staged, { cluster, data, node: nodeId(node), map, timeline })
  return undefined
}
