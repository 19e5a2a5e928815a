/** The data folder of a node at its start: the map that it was created with, and the backup that it may restore. */
import { rmSync } from 'node:fs'
import { type ShardMap, withChangeListener } from '@synod/actors'
import { monotonicMs, StorageError } from '@synod/runtime/host'
import { Budget, errorMessage, nodeId } from '@synod/runtime/protocol'
import { findRestorePoint } from '../backup/catalog.ts'
import { DeltaBuilder, type DeltaFactory } from '../backup/delta.ts'
import { type Backup, readBackup } from '../backup/file.ts'
import type { BackupPrefix } from '../backup/head/prefix.ts'
import { planRestore, planWithoutHead, type RestorePlan } from '../backup/head/restore-plan.ts'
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
import { formatTimestamp } from '../backup/time-format.ts'
import { newTimeline } from '../backup/timeline.ts'
import { recipientsOf } from '../config/backup.ts'
import type { NodeConfig } from '../config/config.ts'
import type { RestoredTimeline, Takeover } from '../config/history.ts'
import { mapOf } from '../config/shard-map.ts'
import {
  deleteLayout,
  ensureLayout,
  readLayout,
  type StoredFacts,
  storeFacts,
} from '../config/stored-layout.ts'
import { codeOf, Failure, failureFrom } from '../process/failure.ts'
import { ActivityLog } from './capacity/activity-log.ts'
import type { Log } from './logging/log.ts'
import { checkFolder, isDrill, openPrefix } from './open-prefix.ts'

/** A backup that is restored unless the cluster exists, or the reason why it cannot be. */
export interface PendingRestore {
  readonly staged?: StagedBackup
  readonly problem?: string
  readonly takeover?: Takeover | undefined
  readonly delta?: DeltaFactory | undefined
}

type StagedRestore = PendingRestore & { readonly staged: StagedBackup }

export interface OpenData {
  readonly folder: string
  /** Whether the node has nothing stored yet, not even a backup. */
  readonly isNew: boolean
  /** [ME15] Whether it must give joined nodes the time to contact it before it creates a cluster. */
  readonly awaitsContact: boolean
  readonly map: ShardMap & StoredFacts
  readonly timeline: RestoredTimeline | undefined
  /** The restore options, whether or not they were used. */
  readonly restore: Restore | undefined
  readonly isDrill: boolean
  /** The node's claim on its backups in a bucket. The caller must close it. */
  readonly prefix: BackupPrefix | undefined
  readonly delta: DeltaFactory | undefined
  /** Returns it only once, so that its memory can be freed. */
  takeRestore(): PendingRestore | undefined
  /** Removes the staged files that were not installed. */
  discardRestore(): void
}

/**
 * Throws `Failure` if the folder has other keyspaces or members than the configuration, or if the only node of a cluster
 * cannot restore its backup or has data that is not current.
 */
export async function openData(
  config: NodeConfig,
  log: Log,
  restore: Restore | undefined,
  mayHaveUnlistedPeers = false,
): Promise<OpenData> {
  if (readLayout(config.data)?.mayBeEmpty) resetIfUnused(config.data)
  const stored = hasStore(config.data) ? readLayout(config.data)?.timeline : undefined
  const drill = restore?.isDrill === true || isDrill(config, stored)
  const prefix = drill ? undefined : openPrefix(config, log)
  try {
    return {
      ...(await openFolder(config, log, restore, mayHaveUnlistedPeers, prefix)),
      restore,
      isDrill: drill,
      prefix,
    }
  } catch (error) {
    await prefix?.abandon()
    throw error
  }
}

async function openFolder(
  config: NodeConfig,
  log: Log,
  restore: Restore | undefined,
  mayHaveUnlistedPeers: boolean,
  prefix: BackupPrefix | undefined,
): Promise<Omit<OpenData, 'restore' | 'isDrill' | 'prefix'>> {
  const { data, node, members, later = [] } = config
  const awaitsContact = mayHaveUnlistedPeers && members.length + later.length === 1
  const mayRestore = restore !== undefined && !hasStore(data) && members.some(({ id }) => id === node)
  // [BU39] What a killed restore has left.
  rmSync(stagingFolder(data), { recursive: true, force: true })
  const scratch = new Scratch({ folder: stagingFolder(data) })
  const pending: (PendingRestore | undefined)[] = []
  try {
    if (mayRestore) pending.push(await prepareRestore(config, log, restore, awaitsContact, scratch, prefix))
    else if (prefix !== undefined) await checkFolder(prefix, config, restore, awaitsContact)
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
    delta: pending[0]?.delta,
    takeRestore: () => (isNew ? pending.pop() : undefined),
    discardRestore: scratch.close,
  }
}

/** [BU33] A node that was stopped while it waited or restored is still empty. */
function resetIfUnused(data: string): void {
  try {
    discardUnusedStore(data)
  } catch (error) {
    throw error instanceof StorageError ? failureFrom(error) : error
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
  prefix: BackupPrefix | undefined,
): Promise<PendingRestore | undefined> {
  const { cluster, data, node, members, later = [] } = config
  const isAlone = members.length + later.length === 1
  const map = mapOf(config)
  // The first member of a cluster that has grown is configured like a single process. The plan reports a failed read.
  if (awaitsContact) await Promise.allSettled([prefix?.claim.read()])
  const hasPeers = !isAlone || (awaitsContact && prefix?.claim.head.isReplicated === true)
  let prepared: StagedRestore
  try {
    const plan = prefix
      ? await planRestore(prefix, { restore, hasPeers })
      : planWithoutHead(restore, config.backup?.folder)
    if (plan.source === undefined) return undefined
    prepared = await stage(
      config,
      log,
      { ...restore, atMs: undefined, timeline: undefined, ...plan.source },
      plan,
      scratch,
      prefix,
    )
    if (prefix !== undefined && !hasPeers) await confirmClaim(prefix)
  } catch (cause) {
    const error = scratch.explain(cause)
    if (!hasPeers || !(error instanceof Failure || codeOf(error) !== undefined)) throw error
    const problem = (error as Error).message
    log('warn', 'the backup cannot be restored, so this node can only get its data from other nodes', {
      problem,
    })
    return { problem }
  }
  const { staged, takeover, delta } = prepared
  // It describes a store that is gone.
  deleteLayout(data)
  if (!isAlone || awaitsContact) return prepared
  const timeline = newTimeline(staged.begin, Date.now(), takeover)
  log('info', 'restoring from a backup', {
    of: formatTimestamp(staged.begin.madeMs),
    timeline: timeline.name,
  })
  for (const warning of securityWarnings(staged.begin, config, staged.enabledTokens)) log('warn', warning, {})
  restoreNode(staged, { cluster, data, node: nodeId(node), map, timeline })
  return { delta }
}

async function stage(
  config: NodeConfig,
  log: Log,
  restore: Restore,
  { isCurrentPoint, takeover }: RestorePlan,
  scratch: Scratch,
  prefix: BackupPrefix | undefined,
): Promise<StagedRestore> {
  const { path, atMs, timeline, identity, carried } = restore
  const map = mapOf(config)
  const lines = new ActivityLog(log)
  const work = new Budget({
    nowMs: monotonicMs,
    onProgress: activity => lines.observe(activity),
    onEnd: (activity, failure) => lines.onEnd(activity, failure),
  }).of(config.node)
  let builder = new DeltaBuilder()
  const read = (): Promise<Backup> =>
    readBackup(path, atMs, timeline, {
      identity,
      scratch,
      indexesOf(group, machine) {
        if (!map.groups[group]?.members.includes(nodeId(config.node))) return undefined
        const listener = restore.changes?.(group)
        return (listener ? withChangeListener(machine, listener) : machine).indexes
      },
      onProgress: progress => work.progress('restore', progress),
      onBegin: begin => requireKeyspaces(begin, map),
      onFrame: builder.add,
    })
  try {
    log('info', 'reading the backup', { path })
    let copies = await read()
    // A writer that this process has displaced may have stored its last writes during the download.
    if (isCurrentPoint && prefix?.claim.predecessor?.isComplete === false) {
      const { extent } = await findRestorePoint(path, undefined, undefined, { identity, checksFrames: true })
      if ((extent?.segments ?? 0) > builder.segments) {
        scratch.close()
        builder = new DeltaBuilder()
        copies = await read()
      }
    }
    for (const warning of copies.warnings) log('warn', warning, {})
    const staged = await stageBackup(copies, scratch, map, carried, takeover?.isSeamless)
    work.release('restore')
    const recipients = recipientsOf(config.backup?.encryption)
    return {
      staged,
      takeover,
      delta: isCurrentPoint ? builder.finish(path, staged, map, recipients) : undefined,
    }
  } catch (error) {
    work.release('restore', errorMessage(scratch.explain(error)))
    throw error
  }
}

/** The folder is still empty if this throws, so the next start restores the newer data. */
async function confirmClaim(prefix: BackupPrefix): Promise<void> {
  await prefix.step()
  if (prefix.claim.state !== 'stale' && prefix.claim.state !== 'wait') return
  throw new Failure(
    `another process has claimed ${prefix.url} during the restore; nothing was changed: start again`,
  )
}
