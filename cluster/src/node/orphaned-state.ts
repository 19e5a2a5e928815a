/** [LV12, LV13] Protects the state files of a node whose `node.db` is missing, or older than they are. */
import { existsSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { fileRetainedAtStart, replicaType } from '@synod/actors'
import {
  type DiskStorage,
  hasOrphanedState,
  type NodeOptions,
  openThreaded,
  orphanedStates,
  StorageError,
  setAsideOrphanedState,
  setAsideStateFiles,
  stateFilePath,
  stateFilePaths,
} from '@synod/runtime/host'
import { actorId, salvageRemedy } from '@synod/runtime/protocol'
import type { NodeConfig } from '../config/config.ts'
import { readLayout } from '../config/stored-layout.ts'
import { Failure, failureFrom } from '../process/failure.ts'
import type { Log } from './logging/log.ts'

type EmptyStore = Parameters<NonNullable<NodeOptions['initialize']>>[0]
type Node = Pick<NodeConfig, 'data' | 'node' | 'members' | 'later'>

/** Throws `Failure`, and changes nothing, if the node has neither peers nor a backup. */
export function checkOrphanedState(config: Node, hasBackup: boolean, log: Log): void {
  const { data } = config
  if (hasOrphanedState(data)) {
    if (!hasBackup && !hasPeers(config)) {
      throw new Failure(
        `${join(data, 'node.db')} is missing or empty, but ${join(data, 'state')} contains data, and this node has no peers; ` +
          `nothing was changed: put node.db back. Otherwise, ${salvageRemedy(data)}`,
      )
    }
    try {
      setAsideOrphanedState(data)
    } catch (error) {
      throw error instanceof StorageError ? failureFrom(error) : error
    }
  } else if (hasLostStore(data) && !hasBackup && !hasPeers(config)) {
    throw new Failure(
      `${join(data, 'node.db')} was deleted or truncated, and this node has no peers; ` +
        'nothing was changed: put node.db back, or restore a backup into a new data folder. To start empty, delete the whole data folder',
    )
  }
  for (const folder of orphanedStates(data)) log('warn', setAsideWarning, { folder })
}

const setAsideWarning =
  'state files were set aside because node.db was missing or outdated; delete them once this node has recovered'

/** For a node without state files. A short-lived process may never write any. */
function hasLostStore(data: string): boolean {
  const sizeOf = (name: string): number => {
    const path = join(data, name)
    return existsSync(path) ? statSync(path).size : 0
  }
  if (sizeOf('node.db') > 0) return false
  const map = readLayout(data)
  return sizeOf('node.db-wal') > 0 || (sizeOf('node.commit') > 0 && map !== undefined && !map.mayBeEmpty)
}

function hasPeers({ data, node, members, later = [] }: Node): boolean {
  const known = [
    ...[...members, ...later].map(({ id }) => id),
    ...Object.keys(readLayout(data)?.present?.nodes ?? {}),
  ]
  return known.some(id => id !== node)
}

/** [LV13] Opens the store. Throws `Failure` if a start would discard newer state files, and the node has no peers. */
export function openStore(config: Node, log: Log, options?: Parameters<typeof openThreaded>[1]): DiskStorage {
  const { data } = config
  const storage = openThreaded(data, options)
  for (const repair of storage.repairs)
    log('warn', 'the write-ahead log was repaired; check the disk', { repair })
  if (storage.warning !== undefined) log('warn', storage.warning, {})
  let paths: string[] = []
  try {
    if (storage.isOlderThanState()) {
      log('warn', 'node.db is older than the state files, so this node has lost its latest log entries', {})
      paths = discardedFiles(storage, data)
    }
  } catch (error) {
    storage.close()
    throw error
  }
  if (paths.length === 0) return storage
  storage.close()
  if (!hasPeers(config)) {
    if (storage.hole() !== undefined) {
      throw new Failure(
        `${storage.file}-wal was missing or corrupt, so acknowledged writes are lost, and this node has no peers; ${salvageRemedy(data)}`,
      )
    }
    throw new Failure(
      `${storage.file} is older than ${paths.join(', ')}, and this node has no peers; no data was deleted: ` +
        `put the current node.db back, or move these state files away to continue with the older data. Otherwise, ${salvageRemedy(data)}`,
    )
  }
  log('warn', setAsideWarning, { folder: setAsideStateFiles(data, paths) })
  return openThreaded(data, options)
}

function discardedFiles(storage: DiskStorage, data: string): string[] {
  const inUse = storage
    .actors()
    .filter(actor => actor.startsWith(actorId(replicaType, '')))
    .flatMap(actor => {
      const name = fileRetainedAtStart(storage.rows(actor), storage.files(actor))
      return name === undefined ? [] : [stateFilePath(data, actor, name)]
    })
  return stateFilePaths(data).filter(path => !inUse.includes(path))
}

/** A reason to wait, for `NodeOptions.initialize`. */
export function awaitedPeerWithData(
  folder: string,
  { storage, remembering }: EmptyStore,
): string | undefined {
  if (storage.identity() !== undefined || remembering.length > 0) return undefined
  const [orphaned] = orphanedStates(folder)
  return (
    orphaned &&
    `node.db was missing, and no peer with data has responded: start one. Otherwise, stop this node, keep ${orphaned}, and ${salvageRemedy(folder)}`
  )
}
