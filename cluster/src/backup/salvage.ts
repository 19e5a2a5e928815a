/** A backup from the folder of one stopped member, for a cluster that has lost its majority (SPEC.md, BU8). */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  dataGroups,
  decodeBatch,
  defaultReplication,
  GroupCopy,
  logName,
  machineOf,
  replicaType,
  replications,
  type ShardMap,
} from '@synod/actors'
import { openSqlite, StorageError } from '@synod/runtime/host'
import { actorId } from '@synod/runtime/protocol'
import type { Learned } from '../config/kept-map.ts'
import { codeOf, exitCode, Failure } from '../process/failure.ts'
import { type BackupFrame, backupFormat, encodeFrame, guardFrames } from './format.ts'

export interface Salvaged {
  readonly node: string
  /** When the last value was proposed, in Unix milliseconds by the clock of its leader. 0 if that is unknown. */
  readonly lastMs: number
  /** The groups of which this member had no replica. */
  readonly missing: readonly string[]
  /** The backup, in pieces. */
  readonly pieces: AsyncIterable<Uint8Array>
}

/** Throws `Failure` if the folder has no store of a stopped node. */
export function salvaged(folder: string): Salvaged {
  const map = mapIn(folder)
  const storage = storeIn(folder)
  const identity = storage.identity()
  if (identity === undefined) throw new Failure(`${folder}: its node has never taken part in a cluster`)
  const { node, cluster } = identity
  const all = dataGroups(map)
  const own = all.filter(({ members }) => members.includes(node))
  const copies = own.map(({ group, protocol = defaultReplication }) => {
    const config = map.groups[group]
    const log = replications[protocol]
    if (config === undefined || log?.stored === undefined)
      throw new Failure(`${group}: its log cannot be read`)
    const machine = machineOf(map, config)
    const copy = GroupCopy.ofRows(group, machine, storage.rows(actorId(replicaType, group)))
    // The node may have missed the last change of members.
    const present = machine.groupIn?.(copy.store, group) ?? config
    const { slot } = copy.position
    const rows = storage.rows(actorId(log.log, logName(present)))
    const values = log.stored(rows, slot)
    const last = values.at(-1) ?? log.stored(rows, slot - 1).at(-1)
    return { copy, values, lastMs: last === undefined ? 0 : decodeBatch(last).wallMs }
  })
  function* frames(): Iterable<BackupFrame> {
    yield { type: 'begin', format: backupFormat, id: crypto.randomUUID(), cluster, madeMs: Date.now(), map }
    yield* guardFrames(storage.level())
    for (const { copy, values } of copies) {
      const { group, position } = copy
      yield { type: 'group', group, ...position, cut: position.slot + values.length }
      yield { type: 'values', group, values }
      for (const entries of copy.entries()) yield { type: 'entries', group, entries }
    }
    yield { type: 'end', groups: own.map(({ group }) => group) }
  }
  async function* pieces(): AsyncGenerator<Uint8Array> {
    try {
      for (const frame of frames()) yield encodeFrame(frame)
    } finally {
      storage.close()
    }
  }
  const missing = all.filter(one => !own.includes(one)).map(({ group }) => group)
  return { node, lastMs: Math.max(0, ...copies.map(copy => copy.lastMs)), missing, pieces: pieces() }
}

function mapIn(folder: string): ShardMap {
  try {
    const kept = JSON.parse(readFileSync(join(folder, 'map.json'), 'utf8')) as ShardMap & Learned
    return kept.present ?? kept
  } catch (error) {
    if (codeOf(error) !== 'ENOENT' && codeOf(error) !== 'ENOTDIR') throw error
    throw new Failure(`${folder} is not the data folder of one node, such as .synod/n1`, exitCode.usage)
  }
}

function storeIn(folder: string): ReturnType<typeof openSqlite> {
  try {
    // Like a start, it first brings in what the last turns left beside the store.
    return openSqlite(folder)
  } catch (error) {
    throw error instanceof StorageError ? new Failure(error.message) : error
  }
}
