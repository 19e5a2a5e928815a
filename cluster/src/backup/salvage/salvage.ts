/** A backup from the folder of one stopped member, after a loss of quorum or damage to its files (../SPEC.md, BU8 and BU70). */

import { existsSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { dataGroups, quorumReplicaType, type ShardMap, storedReplica } from '@synod/actors'
import { type Identity, StoreDamaged } from '@synod/runtime/host'
import { actorId, type NodeId, newestClusterVersion } from '@synod/runtime/protocol'
import { readLayout, type StoredFacts } from '../../config/stored-layout.ts'
import { exitCode, Failure } from '../../process/failure.ts'
import { type BackupFrame, backupFormat, encodeFrame, guardFrames, type Salvage } from '../format.ts'
import { Scratch } from '../scratch.ts'
import { salvagedTokens } from '../security.ts'
import { salvageGroup } from './group.ts'
import type { KeyspaceModel } from './losses.ts'
import { StoppedNode } from './stopped-node.ts'

export interface Salvaged extends Salvage {
  /** When the last value was proposed, in Unix milliseconds by the clock of its leader. 0 if that is unknown. */
  readonly lastMs: number
  /** The backup, in pieces. */
  readonly pieces: AsyncIterable<Uint8Array>
  /** By data group: the last slot of its log. */
  readonly lastSlots: Readonly<Record<string, number>>
  /** For a caller that does not read the pieces. */
  close(): void
}

const keysPerFrame = 100

/** Throws `Failure` if the folder has no store of a stopped node. */
export function salvaged(folder: string, model?: KeyspaceModel): Salvaged {
  return salvageFolder(folder, model, !existsSync(join(folder, 'node.db')))
}

function salvageFolder(folder: string, model: KeyspaceModel | undefined, isStoreDamaged: boolean): Salvaged {
  const storedMap = mapIn(folder)
  const scratch = new Scratch()
  let stopped: StoppedNode | undefined
  async function* pieces(frames: Iterable<BackupFrame>): AsyncGenerator<Uint8Array> {
    try {
      for (const frame of frames) yield encodeFrame(frame)
    } catch (error) {
      throw scratch.explain(error)
    } finally {
      stopped?.close()
    }
  }
  try {
    stopped = new StoppedNode(folder, scratch, isStoreDamaged)
    const { frames, ...found } = contentsOf(folder, stopped, storedMap, model)
    return { ...found, pieces: pieces(frames), close: () => stopped?.close() }
  } catch (error) {
    stopped?.close()
    const isOfLaterRelease = (storedMap.written ?? 0) > newestClusterVersion
    // Other errors, such as a denied permission, must not cause a salvage.
    if (!isStoreDamaged && !isOfLaterRelease && error instanceof StoreDamaged)
      return salvageFolder(folder, model, true)
    throw scratch.explain(error)
  }
}

function contentsOf(
  folder: string,
  stopped: StoppedNode,
  { present: latest, timeline, ...first }: ShardMap & StoredFacts,
  model: KeyspaceModel | undefined,
): Omit<Salvaged, 'pieces' | 'close'> & { readonly frames: Iterable<BackupFrame> } {
  const map = latest ?? first
  const { storage, clusterVersion } = stopped
  const stored = storage.identity()
  const identity = stored ?? (clusterVersion === undefined ? guessedIdentity(folder, map) : undefined)
  if (identity === undefined) throw new Failure(`${folder}: its node has never joined a cluster`)
  const { node, cluster } = identity
  const all = dataGroups(map)
  const own = all.filter(({ members }) => stored === undefined || members.includes(node))
  const copies = own.map(group => salvageGroup(stopped, map, group, cluster === 'app' ? model : undefined))
  const sets = Object.entries(map.registers ?? {}).flatMap(([keyspace, ofKeyspace]) =>
    ofKeyspace.map(({ set, votes }) => ({
      keyspace,
      set,
      isHosted: Object.hasOwn(votes, node),
      ...storedReplica(storage.rows(actorId(quorumReplicaType, set)), identity),
    })),
  )
  const hostedSets = sets.filter(({ isHosted }) => isHosted)
  if (own.length + hostedSets.length === 0) {
    throw new Failure(
      map.nodes?.[node]?.readReplica
        ? `${node} is a read replica, which stores no log: use the data folder of a voter; no backup was written`
        : `${node} hosts no replicas, as after a drain: use the data folder of another node; no backup was written`,
    )
  }
  const damage = [
    ...(clusterVersion === undefined ? [storeDamage(sets.length > 0)] : []),
    ...copies.flatMap(copy => copy.damage),
  ]
  const hasData =
    copies.some(({ isEmpty }) => !isEmpty) || hostedSets.some(({ entries }) => entries.length > 0)
  if (damage.length > 0 && !hasData) {
    throw new Failure(
      `${folder} has no intact data: use the data folder of another node, or restore an earlier backup into a new data folder; no backup was written`,
    )
  }
  const lastMs = Math.max(0, ...copies.map(copy => copy.lastMs))
  const missingSets = sets.filter(({ isHosted }) => !isHosted)
  const missingGroups = all.filter(one => !own.includes(one)).map(({ group }) => group)
  const incomplete = Object.entries(map.keyspaces)
    .filter(([, { shards }]) => shards.some(({ group }) => missingGroups.includes(group)))
    .map(([keyspace]) => keyspace)
  const emptyGroups = copies.filter(({ copy, values }) => copy.position.slot + values.length === 0)
  const salvage: Salvage = {
    node,
    missing: [...missingGroups, ...missingSets.map(({ set }) => set)],
    incompleteKeyspaces: [...new Set([...incomplete, ...missingSets.map(({ keyspace }) => keyspace)])],
    recovering: [
      ...(identity.amnesiac ? emptyGroups.map(({ copy }) => copy.group) : []),
      ...hostedSets.filter(({ isRecovering }) => isRecovering).map(({ set }) => set),
    ],
    ...(damage.length > 0 && { damage }),
    ...(stopped.warning !== undefined && { warning: stopped.warning }),
  }
  function* frames(): Iterable<BackupFrame> {
    yield {
      type: 'begin',
      format: backupFormat,
      id: crypto.randomUUID(),
      cluster,
      // The node may have been down for days, and a restore selects the latest backup of a folder.
      madeMs: lastMs === 0 ? Date.now() : lastMs,
      map,
      clusterId: first.id ?? null,
      salvage,
      ...salvagedTokens(folder, timeline),
      ...(timeline && { timeline }),
    }
    // [BU72] An earlier release would restore it without a warning.
    yield* guardFrames(
      damage.length > 0 || clusterVersion === undefined ? newestClusterVersion : clusterVersion,
    )
    for (const { copy, values } of copies) {
      const { group, position } = copy
      yield { type: 'group', group, ...position, cut: position.slot + values.length }
      yield { type: 'values', group, values }
      for (const entries of copy.entries()) yield { type: 'entries', group, entries }
    }
    for (const { keyspace, entries } of hostedSets) {
      for (let at = 0; at < entries.length; at += keysPerFrame) {
        yield { type: 'keys', keyspace, entries: entries.slice(at, at + keysPerFrame) }
      }
    }
    yield { type: 'end', groups: own.map(({ group }) => group) }
  }
  const lastSlots = Object.fromEntries(
    copies.map(({ copy, values }) => [copy.group, copy.position.slot + values.length]),
  )
  return { ...salvage, lastMs, lastSlots, frames: frames() }
}

function storeDamage(hasQuorumKeyspaces: boolean): string {
  return (
    'node.db was damaged, missing or outdated: writes after the last checkpoint of each group (normally the last seconds) ' +
    `may be missing, also parts of transactions across groups${hasQuorumKeyspaces ? ', and any key of a quorum keyspace' : ''}`
  )
}

/** For a folder whose `node.db` no longer says it. Only `join` creates the keyspace `app`, and names its cluster so. */
function guessedIdentity(folder: string, map: ShardMap): Identity {
  const [only, ...others] = new Set(dataGroups(map).flatMap(({ members }) => members))
  const node = only !== undefined && others.length === 0 ? only : (basename(resolve(folder)) as NodeId)
  return { node, cluster: 'app' in map.keyspaces ? 'app' : 'synod', incarnation: '', amnesiac: false }
}

function mapIn(folder: string): ShardMap & StoredFacts {
  const map = readLayout(folder)
  if (map !== undefined) return map
  if (existsSync(join(folder, 'node.db')))
    throw new Failure(
      `${join(folder, 'map.json')} is missing; start the node once with the configuration that created the data, and try again`,
    )
  throw new Failure(`${folder} is not the data folder of one node, such as .synod/n1`, exitCode.usage)
}
