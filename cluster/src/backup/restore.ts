/** Writes the stores from which the nodes of a new cluster start (SPEC.md, BU5 and BU40). */

import { randomUUID } from 'node:crypto'
import { constants, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { copyFile, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import {
  type ChangeListener,
  counterFloorRow,
  directoryGroup,
  type GroupConfig,
  type GroupCopy,
  placement,
  quorumReplicaType,
  replicaType,
  restoredRow,
  type ShardMap,
} from '@synod/actors'
import { syncDescriptor, withDescriptor } from '@synod/runtime/fsync'
import {
  newestClusterVersion,
  oldestClusterVersion,
  openSqlite,
  openStateFile,
  type Storage,
  stateFilePath,
  type Write,
} from '@synod/runtime/host'
import { type ActorId, actorId, type NodeId } from '@synod/runtime/protocol'
import type { RestoredTimeline, Takeover } from '../config/history.ts'
import { type KeyspaceSettings, written } from '../config/keyspaces.ts'
import { ensureLayout, keyspacesOf, settingsOf, storeFacts } from '../config/stored-layout.ts'
import { syncFolder } from '../process/durable-file.ts'
import { exitCode, Failure } from '../process/failure.ts'
import { syncFile } from './background-sync.ts'
import { DiskReservation } from './disk-space.ts'
import type { Begin } from './format.ts'
import { type GroupStates, type IndexesOf, openCopy } from './group-states.ts'
import type { RebaseValue } from './rebase-clocks.ts'
import { regrouped } from './regrouped.ts'
import type { Scratch } from './scratch.ts'
import { restoredDirectory } from './security.ts'
import { firstIncarnation, highestVersion, versionFloor } from './timeline.ts'

/** What a new cluster begins with. */
export interface Restore {
  /** A backup, or a folder or bucket of them. */
  readonly path: string
  /** The path or text of an age identity file. */
  readonly identity?: string | undefined
  /** In Unix milliseconds. Without it, the last moment counts. */
  readonly atMs?: number | undefined
  /** The source and the time as the operator wrote them. They identify the request on another day or machine. */
  readonly spelling?: readonly [source: string, at: string | number | undefined]
  /** The restored cluster takes no scheduled backups. */
  readonly isDrill?: boolean | undefined
  /** The request takes effect at every start on an empty folder, and not only once (HD5). */
  readonly isRepeated?: boolean | undefined
  /** The id or name of a timeline, if the folder has several. */
  readonly timeline?: string | undefined
  /** For values that name a time by the clock of their group. */
  readonly carried?: RebaseValue | undefined
  /** The listeners of an application's replicas, which define their indexes. */
  readonly changes?: ((group: string) => ChangeListener | undefined) | undefined
}
export interface RestoreTarget {
  readonly cluster: string
  /** The data folder of the node. */
  readonly data: string
  readonly node: NodeId
  /** Of the new cluster. */
  readonly map: ShardMap
  readonly timeline: RestoredTimeline
}

/** A backup in the layout of the new cluster. Installing its groups takes the same time at any size. */
export interface StagedBackup extends Pick<GroupStates, 'begin' | 'keys' | 'indexesOf'> {
  readonly highestVersion: number
  readonly enabledTokens: readonly string[]
  readonly groups: readonly StagedGroup[]
}

interface StagedGroup {
  readonly config: GroupConfig
  readonly position: GroupCopy['position']
  /** Of a closed state file. */
  readonly path: string
}

const storeFile = 'node.db'
const stateFolder = 'state'
const firstFileName = '1'
/** Of a turn: little enough that its rows take no memory to speak of. */
const turnRows = 16

export function hasStore(data: string): boolean {
  return existsSync(join(data, storeFile))
}

/** Removes a store without an identity. No actor has run on it, so it has at most a part of a backup. */
export function discardUnusedStore(data: string): void {
  if (!hasStore(data)) return
  const storage = openSqlite(data)
  const isUnused = storage.identity() === undefined && !storage.isOlderThanState()
  storage.close()
  if (!isUnused) return
  // State files without a store would look like the remains of a node with data.
  rmSync(join(data, stateFolder), { recursive: true, force: true })
  syncFolder(data)
  rmSync(join(data, storeFile))
}

/** Within the data folder of a node, so that its files can be installed by renaming. */
export function stagingFolder(data: string): string {
  return join(data, 'restoring')
}

/**
 * `scratch` holds the copies, in a staging folder. They cannot be read afterwards. Only a single node may set `keepsTokens`,
 * because each call generates other signing keys.
 */
export async function stageBackup(
  copies: GroupStates,
  scratch: Scratch,
  map: ShardMap,
  carried?: RebaseValue,
  keepsTokens = false,
): Promise<StagedBackup> {
  const { begin, keys, indexesOf } = copies
  const highest = highestVersion(copies)
  const data = await scratch.run(regrouped(copies, map, carried, scratch))
  const enabledTokens = keepsTokens ? (begin.tokens?.enabled ?? []) : []
  const directory = restoredDirectory(begin, enabledTokens, () =>
    openCopy(
      map,
      directoryGroup,
      { slot: 0, index: 0, timeMs: 0, digest: 0 },
      scratch.create(directoryGroup),
    ),
  )
  const groups = [...data, ...directory].map(copy => {
    copy.checkpoint()
    const { group, position } = copy
    return { config: map.groups[group] as GroupConfig, position, path: scratch.pathOf(group) }
  })
  scratch.closeFiles()
  for (const { config } of groups) await scratch.sync(config.group)
  return { begin, keys, indexesOf, highestVersion: highest, enabledTokens, groups }
}

/** For another node on this machine: copies the files of its groups to its own staging folder. */
export async function copyStaged(staged: StagedBackup, { data, node }: RestoreTarget): Promise<StagedBackup> {
  mkdirSync(stagingFolder(data), { mode: 0o700 })
  const space = new DiskReservation({ name: 'restore', folder: data })
  const groups: StagedGroup[] = []
  for (const group of staged.groups.filter(({ config }) => config.members.includes(node))) {
    const path = join(stagingFolder(data), basename(group.path))
    await space.take((await stat(group.path)).size)
    await copyFile(group.path, path, constants.COPYFILE_FICLONE)
    await syncFile(path)
    groups.push({ ...group, path })
  }
  return { ...staged, groups }
}

/** Creates the store of a node that has none. */
export function restoreNode(staged: StagedBackup, target: RestoreTarget): void {
  const { data, map } = target
  ensureLayout(data, map)
  // [BU33] After a crash, this makes the next start call `discardUnusedStore`.
  storeFacts(data, { mayBeEmpty: true })
  const storage = openSqlite(data)
  try {
    restoreInto(storage, staged, target)
  } finally {
    storage.close()
  }
  storeFacts(data, {}, ['mayBeEmpty'])
}

/** Fills an empty store, and consumes the staged files. The identity is written last, and marks all as complete. */
export function restoreInto(storage: Storage, staged: StagedBackup, target: RestoreTarget): void {
  const { cluster, data, node, map, timeline } = target
  const floor = versionFloor(staged.highestVersion, timeline)
  for (const group of staged.groups) {
    if (group.config.members.includes(node)) installGroup(storage, group, floor, target, staged.indexesOf)
  }
  rmSync(stagingFolder(data), { recursive: true, force: true })
  syncFolder(data)
  for (const { set, from, to, votes, entries } of setsOf(map, staged.keys)) {
    if (!Object.hasOwn(votes, node)) continue
    const own = entries.filter(({ key }) => placement(key) >= from && placement(key) < to)
    const rows = own.map(({ key, value, version }) => restoredRow(key, value, version))
    writeRows(storage, actorId(quorumReplicaType, set), [...rows, counterFloorRow(floor)])
  }
  const version = restoredVersion(staged.begin, timeline.takeover)
  storage.raise?.(version)
  ensureLayout(data, map)
  storeFacts(data, { id: timeline.id, timeline, written: version })
  const seen = nodesOf(map)
    .filter(member => member !== node)
    .map(member => [member, { incarnation: firstIncarnation(timeline, member), turn: 0 }] as const)
  const incarnation = firstIncarnation(timeline, node)
  storage.setIdentity({ cluster, node, incarnation, amnesiac: false }, new Map(seen))
}

/**
 * [BU106] A restore is how an application in a bucket deploys, so it must not end the rollback window. Any other restore has
 * no earlier release to go back to. A backup that records no version may have data of the newest one.
 */
export function restoredVersion(
  { level: version }: Pick<Begin, 'level'>,
  takeover: Takeover | undefined,
): number {
  const isInBucket = takeover !== undefined && !takeover.isDrill
  return isInBucket && version !== undefined ? Math.max(version, oldestClusterVersion) : newestClusterVersion
}

function installGroup(
  storage: Storage,
  { config, position, path }: StagedGroup,
  floor: number,
  { data, map }: RestoreTarget,
  indexesOf: IndexesOf | undefined,
): void {
  const actor = actorId(replicaType, config.group)
  const file = openStateFile(path, 'write')
  try {
    const budget = { cacheBytes: 0, dirtyBytes: 0 }
    const copy = openCopy(map, config.group, position, { file, budget }, indexesOf)
    copy.countFrom(floor)
    writeRows(storage, actor, [copy.seal(firstFileName, randomUUID())])
  } finally {
    file.close()
  }
  withDescriptor(path, 'r+', syncDescriptor)
  const installed = stateFilePath(data, actor, firstFileName)
  mkdirSync(dirname(installed), { recursive: true, mode: 0o700 })
  renameSync(path, installed)
  syncFolder(dirname(installed))
}

const nodesOf = ({ groups }: ShardMap) => [...new Set(Object.values(groups).flatMap(group => group.members))]

function setsOf({ registers = {} }: ShardMap, keys: GroupStates['keys']) {
  return Object.entries(registers).flatMap(([keyspace, sets]) =>
    sets.map(set => ({ ...set, entries: keys.get(keyspace) ?? [] })),
  )
}

function writeRows(
  storage: Storage,
  actor: ActorId,
  rows: Iterable<readonly [key: string, value: unknown]>,
): void {
  let writes: Write[] = []
  const commit = () => storage.commit(storage.turn() + 1, writes)
  for (const [key, value] of rows) {
    writes.push({ actor, key, value })
    if (writes.length < turnRows) continue
    commit()
    writes = []
  }
  commit()
}

/** [BU5] Only the keyspaces are those of the backup, each with a log or on quorums as before. */
export function requireKeyspaces(begin: Begin, asked: ShardMap): void {
  const made = begin.map
  const isSame = keyspacesOf(made).every(
    name => keyspacesOf(asked).includes(name) && name in made.keyspaces === name in asked.keyspaces,
  )
  if (isSame) return
  const keyspaces = written(layoutOf(begin, nodesOf(asked).length))
  throw new Failure(`the backup has other keyspaces: use ${keyspaces} in the configuration`, exitCode.usage)
}

/** The keyspaces of a backup for a cluster with so many nodes. */
export function layoutOf({ map, keyspaces = {} }: Begin, nodes: number): Record<string, KeyspaceSettings> {
  const settings = keyspacesOf(map).map(name => {
    const made = settingsOf(map, name)
    // No configuration has the keyspaces that have begun since. Their groups are those of another one.
    const { replicas: theirs = made.replicas } = keyspaces[made.groups ?? ''] ?? {}
    const { read, write, weights, eventual, ...own } = {
      shards: map.registers?.[name]?.length ?? 1,
      ...made,
      ...(theirs !== undefined && { replicas: theirs }),
      ...keyspaces[name],
    }
    const { replicas: before = 1 } = own
    const replicas = Math.min(nodes, Math.max(3, before))
    // Votes are for a certain number of replicas. With another one, majorities decide.
    const votes = replicas === before ? { read, write, weights, eventual } : {}
    const said = Object.entries(votes).filter(([, value]) => value !== undefined)
    return [name, { ...own, replicas, ...Object.fromEntries(said) }] as const
  })
  return Object.fromEntries(settings) as Record<string, KeyspaceSettings>
}
