/**
 * Keeps the shard map that a node's data was created with. A configuration with a different map is refused, because
 * groups would get other members, or keys other places, than their rows have. Members change through the directory,
 * and the first map stays the one to compare.
 *
 * Settings that a configuration leaves out are not taken from here, although the start of a whole cluster takes them
 * from its folder. A node that lost its folder has nothing to take them from, and must get the same map as the
 * others.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { familyOf, quorums, type ReplicaSet, replicaSetsOf, type ShardMap } from '@synod/actors'
import { withSpareDescriptors } from '@synod/runtime/descriptors'
import { writeDurably } from '../process/durable-file.ts'
import { exitCode, Failure } from '../process/failure.ts'
import { clusterLine } from './command.ts'
import type { RestoredTimeline } from './history.ts'
import { changedSettings, type KeyspaceSettings, written } from './keyspaces.ts'

/** Returns the map with what was learned. Throws `Failure` if the data was created with a different map. */
export function keepMap(data: string, map: ShardMap): ShardMap & Learned {
  const path = join(data, 'map.json')
  const kept = keptMap(data)
  if (kept === undefined) {
    writeDurably(path, `${JSON.stringify(map)}\n`)
    return map
  }
  const difference = differenceOf(kept, map)
  if (difference !== undefined)
    throw new Failure(`the data in ${data} was created ${difference}`, exitCode.usage)
  const { id, isNamed, held, written: level, present } = kept
  return {
    ...map,
    ...(present && { present }),
    ...(id !== undefined && { id }),
    ...(isNamed && { isNamed }),
    ...(held !== undefined && { held }),
    ...(level !== undefined && { written: level }),
  }
}

/** Undefined if the folder is new. */
export function keptMap(data: string): (ShardMap & Learned) | undefined {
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

export function forgetMap(data: string): void {
  rmSync(join(data, 'map.json'), { force: true })
}

const sameOrOther = 'use the same configuration, or another data folder'

/** How the data was created, and which settings fit it. */
function differenceOf(kept: ShardMap, asked: ShardMap): string | undefined {
  const [nodes, wanted] = [nodesOf(kept).join(', '), nodesOf(asked).join(', ')]
  if (nodes !== wanted) return `with groups on ${nodes}, not on ${wanted}; ${sameOrOther}`
  return keyspaceDifference(kept, asked) ?? placeDifference(kept, asked)
}

export function nodesOf({ groups }: ShardMap): string[] {
  return [...new Set(Object.values(groups).flatMap(({ members }) => members))].sort()
}

/** Names the difference in the terms of a configuration. */
function keyspaceDifference(kept: ShardMap, asked: ShardMap): string | undefined {
  const strange = keyspacesOf(asked).find(name => !keyspacesOf(kept).includes(name))
  if (strange !== undefined) {
    const later = clusterLine('keyspace', 'add', strange)
    return `without keyspace ${strange}; leave it out (${later} adds it later), or use another data folder`
  }
  const changed = keyspacesOf(kept)
    .map(name => [name, changedSettings(settingsOf(kept, name), settingsOf(asked, name))] as const)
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
  const said = Object.keys(weights).length > 0 && { weights }
  return { groups, replicas: Object.keys(votes).length, replication: quorums, read, write, ...said }
}

/**
 * Differences that remain with equal settings: other nodes, another order of keyspaces, or shards that were moved.
 */
function placeDifference(kept: ShardMap, asked: ShardMap): string | undefined {
  const [made, wanted] = [placesOf(kept), placesOf(asked)]
  for (const place of new Set([...made.keys(), ...wanted.keys()])) {
    const [was, would] = [made.get(place), wanted.get(place)]
    if (was !== would) return `with ${place} ${was ?? 'nowhere'}, not ${would ?? 'nowhere'}; ${sameOrOther}`
  }
  return undefined
}

/** Facts about the cluster that the node learns later. `held`, `written`: see ../node/cluster-version. */
export interface Learned {
  /** Whether a release before 0.3.0 created this folder (BU20). */
  readonly isUpgraded?: boolean
  readonly id?: string
  /** The id came to a running cluster (LV8), and not with the backup with which it began. */
  readonly isNamed?: true
  /** Present if the cluster was restored. Only `keptMap` returns it. */
  readonly timeline?: RestoredTimeline
  /** The node started empty, and was not yet known to take part. Only `keptMap` returns it. */
  readonly mayBeEmpty?: true
  /** The cluster is new, and its nodes have not all met yet (LV6). Only `keptMap` returns it. */
  readonly isBootstrapping?: boolean
  /** The cluster ID that this node proposed during bootstrap (LV8). Only `keptMap` returns it. */
  readonly proposedId?: string
  /** The unresolved mismatch between replicas (VF13). Only `keptMap` returns it. */
  readonly mismatch?: { readonly id: string; readonly detail: string; readonly sinceMs: number }
  readonly held?: number
  readonly written?: number
  /** The latest map, once the cluster has another than its first one. */
  readonly present?: ShardMap
}

/** Adds to what `keepMap` has kept, and removes the `obsolete` facts. */
export function learn(data: string, facts: Learned, obsolete: readonly (keyof Learned)[] = []): void {
  const path = join(data, 'map.json')
  const kept = JSON.parse(withSpareDescriptors(() => readFileSync(path, 'utf8')))
  for (const name of obsolete) delete kept[name]
  writeDurably(path, `${JSON.stringify({ ...kept, ...facts })}\n`)
}

/** The placement of each group and shard. The handshake digest hashes these texts, so they must not change. */
export function placesOf({ groups, keyspaces, registers = {} }: ShardMap): Map<string, string> {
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
