/**
 * `map.json`: the shard map that a node's data was created with. A configuration with another map is rejected, because
 * its members or key placement would not match the rows. Membership changes do not alter this initial map. Unlike the
 * launcher, a node takes no omitted settings from its folder: it must get the same map after losing it.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { familyOf, quorums, type ReplicaSet, replicaSetsOf, type ShardMap } from '@synod/actors'
import { withSpareDescriptors } from '@synod/runtime/descriptors'
import { writeDurably } from '../process/durable-file.ts'
import { exitCode, Failure } from '../process/failure.ts'
import { clusterLine } from './command.ts'
import type { Origin, RestoredTimeline } from './history.ts'
import { changedSettings, type KeyspaceSettings, written } from './keyspaces.ts'

/** Stores the map in a new folder, or adds the stored facts to it. Throws `Failure` if the stored map differs. */
export function ensureLayout(data: string, map: ShardMap): ShardMap & StoredFacts {
  const path = join(data, 'map.json')
  const stored = readLayout(data)
  if (stored === undefined) {
    writeDurably(path, `${JSON.stringify(map)}\n`)
    return map
  }
  const difference = differenceOf(stored, map)
  if (difference !== undefined)
    throw new Failure(`the data in ${data} was created ${difference}`, exitCode.usage)
  const { id, isNamed, written: version, present } = stored
  return {
    ...map,
    ...(present && { present }),
    ...(id !== undefined && { id }),
    ...(isNamed && { isNamed }),
    ...(version !== undefined && { written: version }),
  }
}

/** Undefined if the folder is new. */
export function readLayout(data: string): (ShardMap & StoredFacts) | undefined {
  const path = join(data, 'map.json')
  if (!existsSync(path)) return undefined
  const text = withSpareDescriptors(() => readFileSync(path, 'utf8'))
  try {
    return JSON.parse(text)
  } catch (error) {
    throw new Failure(
      `${path} is not valid JSON (${(error as Error).message}); if other nodes have the data, move the data folder aside and start again. ` +
        'Otherwise, move only this file away, and start with the configuration that created the data',
    )
  }
}

export function deleteLayout(data: string): void {
  rmSync(join(data, 'map.json'), { force: true })
}

const remedy = 'use the same configuration, or another data folder'

/** How the data was created, and which settings fit it. */
function differenceOf(stored: ShardMap, configured: ShardMap): string | undefined {
  const [nodes, wanted] = [nodesOf(stored).join(', '), nodesOf(configured).join(', ')]
  if (nodes !== wanted) return `with groups on ${nodes}, not on ${wanted}; ${remedy}`
  return keyspaceDifference(stored, configured) ?? placementDifference(stored, configured)
}

export function nodesOf({ groups }: ShardMap): string[] {
  return [...new Set(Object.values(groups).flatMap(({ members }) => members))].sort()
}

/** Names the difference in the terms of a configuration. */
function keyspaceDifference(stored: ShardMap, configured: ShardMap): string | undefined {
  const unknownKeyspace = keyspacesOf(configured).find(name => !keyspacesOf(stored).includes(name))
  if (unknownKeyspace !== undefined) {
    const later = clusterLine('keyspace', 'add', unknownKeyspace)
    return `without keyspace ${unknownKeyspace}; leave it out (${later} adds it later), or use another data folder`
  }
  const changed = keyspacesOf(stored)
    .map(name => [name, changedSettings(settingsOf(stored, name), settingsOf(configured, name))] as const)
    .filter(([, settings]) => Object.keys(settings).length > 0)
  if (changed.length === 0) return undefined
  const settings = written(Object.fromEntries(changed))
  return `with other settings; use ${settings} in the configuration of every node, or another data folder`
}

export function keyspacesOf({ keyspaces, registers = {} }: ShardMap): string[] {
  return [...Object.keys(keyspaces), ...Object.keys(registers)]
}

/** The settings from which a map makes this keyspace. */
export function settingsOf(map: ShardMap, name: string): Partial<KeyspaceSettings> {
  const { keyspaces, groups } = map
  const [set] = replicaSetsOf(map, name) ?? []
  if (set !== undefined) return quorumSettingsOf(set, replicaSetsOf(map, name)?.length ?? 0)
  const shards = keyspaces[name]?.shards ?? []
  const [first] = shards
  if (first === undefined) return {}
  const host = keyspaces[name]?.home ?? first.group.slice(0, first.group.indexOf('.'))
  const own = Object.values(groups).filter(
    ({ group, since }) => familyOf(group) === name && since === undefined,
  ).length
  const count = new Set(shards.map(({ shard }) => shard)).size
  const group = groups[first.group]
  return {
    shards: Math.max(count, own),
    groups: own > 0 ? own : host,
    ...(group && { replicas: group.members.length, replication: group.protocol }),
  }
}

function quorumSettingsOf({ votes, read, write }: ReplicaSet, groups: number): Partial<KeyspaceSettings> {
  const weights = Object.fromEntries(Object.entries(votes).filter(([, own]) => own !== 1))
  const weighted = Object.keys(weights).length > 0 && { weights }
  return { groups, replicas: Object.keys(votes).length, replication: quorums, read, write, ...weighted }
}

/** Differences that remain with equal settings: other nodes, another order of keyspaces, or moved shards. */
function placementDifference(stored: ShardMap, configured: ShardMap): string | undefined {
  const [made, wanted] = [placementTexts(stored), placementTexts(configured)]
  for (const place of new Set([...made.keys(), ...wanted.keys()])) {
    const [was, would] = [made.get(place), wanted.get(place)]
    if (was !== would) return `with ${place} ${was ?? 'nowhere'}, not ${would ?? 'nowhere'}; ${remedy}`
  }
  return undefined
}

/** Facts that the node stores later. */
export interface StoredFacts {
  /** Whether this folder is older than cluster IDs (BU20). */
  readonly isUpgraded?: boolean
  readonly id?: string
  /** The running cluster generated the ID (LV8); it did not come from a restore. */
  readonly isNamed?: true
  /** Present if the cluster was restored. Only `readLayout` returns it. */
  readonly timeline?: RestoredTimeline
  /** The node started empty, and was not yet known to be ready. Only `readLayout` returns it. */
  readonly mayBeEmpty?: true
  /** The node started empty, and is new until `written` is stored (LV6). Only `readLayout` returns it. */
  readonly awaitsVersion?: true
  /** The cluster ID that this node proposed during bootstrap (LV8). Only `readLayout` returns it. */
  readonly proposedId?: string
  /** The unresolved mismatch between replicas. Only `readLayout` returns it. */
  readonly mismatch?: { readonly id: string; readonly detail: string; readonly sinceMs: number }
  /** By group, the last request that a completed purge has covered (PG3). Only `readLayout` returns it. */
  readonly purged?: Readonly<Record<string, number>>
  /** Only `readLayout` returns it. */
  readonly origin?: Origin
  /** The node was replaced while it was unreachable (ME23). Only `readLayout` returns it. */
  readonly isReplaced?: boolean
  /** The cluster version that the node writes (LV1). */
  readonly written?: number
  /** The latest map, if it differs from the initial one. */
  readonly present?: ShardMap
}

/** Durably adds facts to the stored layout, and removes the `obsolete` ones. */
export function storeFacts(
  data: string,
  facts: StoredFacts,
  obsolete: readonly (keyof StoredFacts)[] = [],
): void {
  const path = join(data, 'map.json')
  const stored = JSON.parse(withSpareDescriptors(() => readFileSync(path, 'utf8')))
  for (const name of obsolete) delete stored[name]
  writeDurably(path, `${JSON.stringify({ ...stored, ...facts })}\n`)
}

/** The placement of each group and shard. The handshake digest hashes these texts, so they must not change. */
export function placementTexts({ groups, keyspaces, registers = {} }: ShardMap): Map<string, string> {
  const shards = Object.values(keyspaces).flatMap(keyspace => keyspace.shards)
  const sets = Object.values(registers).flat()
  return new Map([
    ...sets.map(({ set, from, to, votes, read, write }) => {
      const members = Object.entries(votes).map(([node, own]) => `${node}: ${own}`)
      const needed = `${read} votes to read, ${write} to write`
      return [`replicas of ${set}`, `on ${members.join(', ')}, ${from} to ${to}, ${needed}`] as const
    }),
    ...Object.values(groups).flatMap(({ group, members, protocol }) => [
      [`group ${group}`, `on ${members.join(', ')}`] as const,
      [`the log of ${group}`, `by ${protocol}`] as const,
    ]),
    ...shards.map(
      ({ shard, group, from, to }) => [`shard ${shard}`, `in ${group}, ${from} to ${to}`] as const,
    ),
  ])
}
