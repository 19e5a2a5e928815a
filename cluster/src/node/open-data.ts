/** The data folder of a node at its start: the map that it was created with, and the backup that it may restore. */
import { rmSync } from 'node:fs'
import type { ShardMap } from '@synod/actors'
import { StorageError } from '@synod/runtime/host'
import type { DeltaFactory } from '../backup/delta.ts'
import { foundingRefusal } from '../backup/founding-check.ts'
import type { BackupPrefix } from '../backup/head/prefix.ts'
import { discardUnusedStore, hasStore, type Restore, stagingFolder } from '../backup/restore.ts'
import { Scratch } from '../backup/scratch.ts'
import type { NodeConfig } from '../config/config.ts'
import type { RestoredTimeline } from '../config/history.ts'
import { mapOf } from '../config/shard-map.ts'
import { ensureLayout, readLayout, type StoredFacts, storeFacts } from '../config/stored-layout.ts'
import { Failure, failureFrom } from '../process/failure.ts'
import { type OlderFolder, olderFolder } from '../upgrade/node/older-folder.ts'
import type { Log } from './logging/log.ts'
import { checkFolder, isDrill, openPrefix } from './open-prefix.ts'
import { type PendingRestore, prepareRestore, type RestoreRequest } from './prepare-restore.ts'
import { replaceStaleFolder } from './stale-folder.ts'

export interface OpenData {
  readonly folder: string
  /** Whether the node has nothing stored yet, not even a backup. */
  readonly isNew: boolean
  /** [LV14] Set if the folder is below the oldest cluster version. */
  readonly older: OlderFolder | undefined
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
 * cannot restore its backup, would start empty beside its backups, or has outdated data that it cannot replace.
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
  const { data, node, members, later = [] } = config
  // [HD34] Only the restore pauses the runs.
  if (drill && hasStore(data) && !stored?.takeover?.isDrill)
    throw new Failure(
      `${data} has data that no drill has restored, so a drill there would continue its runs, and end its backups; ` +
        'nothing was changed. Use an empty data folder for a drill, or remove the drill option',
    )
  const isAlone = members.length + later.length === 1
  const awaitsContact = mayHaveUnlistedPeers && isAlone
  const mayFound = !hasStore(data) && members.some(({ id }) => id === node)
  const refusal = mayFound && restore === undefined ? await foundingRefusal(config) : undefined
  // Only its peers can tell a member whether it merely replaces a lost disk.
  if (refusal !== undefined && isAlone && !awaitsContact) throw new Failure(refusal)
  let prefix = drill ? undefined : openPrefix(config, log)
  try {
    const mayRestore = restore !== undefined && mayFound
    let request: RestoreRequest | undefined = mayRestore ? { restore, prefix } : undefined
    if (!mayRestore && prefix && (await checkFolder(prefix, config, restore, awaitsContact)) === 'stale') {
      request = await replaceStaleFolder(prefix, config, restore)
      prefix = request.prefix
    }
    const opened = await openFolder(config, log, awaitsContact, request, refusal)
    return { ...opened, restore, isDrill: drill, prefix }
  } catch (error) {
    await prefix?.abandon()
    throw error
  }
}

async function openFolder(
  config: NodeConfig,
  log: Log,
  awaitsContact: boolean,
  request: RestoreRequest | undefined,
  refusal: string | undefined,
): Promise<Omit<OpenData, 'restore' | 'isDrill' | 'prefix'>> {
  const { data } = config
  // [BU39] What a killed restore has left.
  rmSync(stagingFolder(data), { recursive: true, force: true })
  const scratch = new Scratch({ folder: stagingFolder(data) })
  const pending: (PendingRestore | undefined)[] = refusal === undefined ? [] : [{ refusal }]
  try {
    if (request) pending.push(await prepareRestore({ ...request, config, log, awaitsContact, scratch }))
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
    storeFacts(data, { mayBeEmpty: true, awaitsVersion: true }, [
      'proposedId',
      'written',
      ...(isNamed ? [] : (['id', 'timeline'] as const)),
    ])
  }
  const map = ensureLayout(data, first)
  return {
    folder: data,
    isNew,
    older: olderFolder(readLayout(data) ?? {}),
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
