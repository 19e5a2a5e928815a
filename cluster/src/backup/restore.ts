/** Writes the stores from which the nodes of a new cluster start (SPEC.md, BU5). */
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { placement, quorumReplicaType, replicaType, restoredRow, type ShardMap } from '@synod/actors'
import { newestLevel, openSqlite, type Write } from '@synod/runtime/host'
import { type ActorId, actorId, type NodeId } from '@synod/runtime/protocol'
import { keepMap, keyspacesOf, learn, settingsOf } from '../config/kept-map.ts'
import { type KeyspaceSettings, written } from '../config/keyspaces.ts'
import { syncFolder } from '../process/durable-file.ts'
import { exitCode, Failure } from '../process/failure.ts'
import type { Carried } from './carrying.ts'
import type { Copies } from './copies.ts'
import type { Begin } from './format.ts'
import { regrouped } from './regrouped.ts'

/** What a new cluster begins with. */
export interface Restore {
  /** A backup, or a folder of them. */
  readonly path: string
  /** In Unix milliseconds. Without it, the last moment counts. */
  readonly atMs?: number | undefined
  /** For values that name a time by the clock of their group. */
  readonly carried?: Carried | undefined
}
export interface RestoreTarget {
  readonly cluster: string
  /** The data folder of the node, which has no store yet. */
  readonly data: string
  readonly node: NodeId
  /** Of the new cluster. */
  readonly map: ShardMap
  readonly carried?: Carried | undefined
}

const storeFile = 'node.db'
/** Of a turn: little enough that its rows take no memory to speak of. */
const turnRows = 16

export function hasStore(data: string): boolean {
  return existsSync(join(data, storeFile))
}

/** Throws `Failure` if the new cluster has other keyspaces. */
export function restoreNode(copies: Copies, { cluster, data, node, map, carried }: RestoreTarget): void {
  const { begin, keys } = copies
  refuseOther(begin, map)
  const groups = regrouped(copies, map, carried)
  const draft = join(data, 'restored')
  rmSync(draft, { recursive: true, force: true })
  mkdirSync(draft, { recursive: true })
  const storage = openSqlite(draft)
  try {
    for (const copy of groups) {
      const actor = actorId(replicaType, copy.group)
      if (map.groups[copy.group]?.members.includes(node)) writeRows(storage, actor, copy.rows())
    }
    for (const { set, from, to, votes, entries } of setsOf(map, keys)) {
      const own = entries.filter(({ key }) => placement(key) >= from && placement(key) < to)
      const rows = own.map(({ key, value, version }) => restoredRow(key, value, version))
      if (Object.hasOwn(votes, node)) writeRows(storage, actorId(quorumReplicaType, set), rows)
    }
    const others = nodesOf(map).filter(member => member !== node)
    const seen = others.map(
      member => [member, { incarnation: firstLife(begin.id, member), turn: 0 }] as const,
    )
    const incarnation = firstLife(begin.id, node)
    storage.setIdentity({ cluster, node, incarnation, amnesiac: false }, new Map(seen))
    // There is no earlier release to go back to.
    storage.raise(newestLevel)
  } finally {
    storage.close()
  }
  keepMap(data, { ...map, id: begin.id })
  // The rows may be of the newest level, so the node must not start by writing an older one.
  learn(data, { written: newestLevel })
  // The store appears complete or not at all.
  renameSync(join(draft, storeFile), join(data, storeFile))
  rmSync(draft, { recursive: true })
  syncFolder(data)
}

const nodesOf = ({ groups }: ShardMap) => [...new Set(Object.values(groups).flatMap(group => group.members))]

/**
 * All members know this life of each other. So a member that starts without the backup has lost something, and cannot
 * begin anew with others like it.
 */
function firstLife(id: string, node: NodeId): string {
  return `1-${createHash('sha256').update(`${id} ${node}`).digest('hex').slice(0, 12)}`
}

function setsOf({ registers = {} }: ShardMap, keys: Copies['keys']) {
  return Object.entries(registers).flatMap(([keyspace, sets]) =>
    sets.map(set => ({ ...set, entries: keys.get(keyspace) ?? [] })),
  )
}

function writeRows(
  storage: ReturnType<typeof openSqlite>,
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
function refuseOther(begin: Begin, asked: ShardMap): void {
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
      shards: 1,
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
