/** A backup from the folder of one stopped member, for a cluster that has lost its majority (SPEC.md, BU8). */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  dataGroups,
  decodeBatch,
  defaultReplication,
  type GroupConfig,
  type GroupCopy,
  logName,
  machineOf,
  quorumReplicaType,
  replications,
  type ShardMap,
  storedReplica,
} from '@synod/actors'
import { actorId } from '@synod/runtime/protocol'
import type { Learned } from '../config/kept-map.ts'
import { codeOf, exitCode, Failure } from '../process/failure.ts'
import { type BackupFrame, backupFormat, encodeFrame, guardFrames, type Salvage } from './format.ts'
import { Scratch } from './scratch.ts'
import { StoppedNode } from './stopped-node.ts'

export interface Salvaged extends Salvage {
  /** When the last value was proposed, in Unix milliseconds by the clock of its leader. 0 if that is unknown. */
  readonly lastMs: number
  /** The backup, in pieces. */
  readonly pieces: AsyncIterable<Uint8Array>
}

const keysPerFrame = 100

/** Throws `Failure` if the folder has no store of a stopped node. */
export function salvaged(folder: string): Salvaged {
  const kept = mapIn(folder)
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
    stopped = new StoppedNode(folder, scratch)
    const { frames, ...found } = contentsOf(folder, stopped, kept)
    return { ...found, pieces: pieces(frames) }
  } catch (error) {
    stopped?.close()
    throw scratch.explain(error)
  }
}

function contentsOf(
  folder: string,
  stopped: StoppedNode,
  { present: latest, timeline, ...first }: ShardMap & Learned,
): Omit<Salvaged, 'pieces'> & { readonly frames: Iterable<BackupFrame> } {
  const map = latest ?? first
  const { storage } = stopped
  const identity = storage.identity()
  if (identity === undefined) throw new Failure(`${folder}: its node has never joined a cluster`)
  const { node, cluster } = identity
  const all = dataGroups(map)
  const own = all.filter(({ members }) => members.includes(node))
  const copies = own.map(group => storedGroup(stopped, map, group))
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
      ...(timeline && { timeline }),
    }
    yield* guardFrames(storage.level())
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
  return { ...salvage, lastMs, frames: frames() }
}

/** The stored state of a group, and the log entries that follow it. */
function storedGroup(
  stopped: StoppedNode,
  map: ShardMap,
  { group, protocol = defaultReplication }: GroupConfig,
): { readonly copy: GroupCopy; readonly values: readonly Uint8Array[]; readonly lastMs: number } {
  const config = map.groups[group]
  const log = replications[protocol]
  if (config === undefined || log?.stored === undefined) throw new Failure(`${group}: its log cannot be read`)
  const machine = machineOf(map, config)
  const copy = stopped.group(group, machine)
  // The node may have missed the last change of members.
  const present = machine.groupIn?.(copy.store, group) ?? config
  const { slot } = copy.position
  const rows = stopped.storage.rows(actorId(log.log, logName(present)))
  const values = log.stored(rows, slot)
  const last = values.at(-1) ?? log.stored(rows, slot - 1).at(-1)
  return { copy, values, lastMs: last === undefined ? 0 : decodeBatch(last).wallMs }
}

function mapIn(folder: string): ShardMap & Learned {
  try {
    return JSON.parse(readFileSync(join(folder, 'map.json'), 'utf8')) as ShardMap & Learned
  } catch (error) {
    if (codeOf(error) !== 'ENOENT' && codeOf(error) !== 'ENOTDIR') throw error
    throw new Failure(`${folder} is not the data folder of one node, such as .synod/n1`, exitCode.usage)
  }
}
