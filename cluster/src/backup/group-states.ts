/** Loads the state of each group from a backup, with all transactions resolved (SPEC.md, BU2). */

import { createHash } from 'node:crypto'
import {
  type CopyDisk,
  GroupCopy,
  machineOf,
  resolveInDoubt,
  resolveInDoubtInSteps,
  type ShardMap,
  type ShardPlaces,
  type StateMachine,
} from '@synod/actors'
import { MemoryStateFiles } from '@synod/runtime/host'
import { type ActivityProgress, getOrCreate, StateCorrupt } from '@synod/runtime/protocol'
import { Failure } from '../process/failure.ts'
import { type BackupFrame, type Begin, isGuardGroup, type LogPart, type Moment, unpacked } from './format.ts'
import type { Scratch } from './scratch.ts'
import { withTokensOf } from './security.ts'

export type Keys = Extract<BackupFrame, { type: 'keys' }>['entries']

export interface GroupStates {
  readonly begin: Begin
  readonly indexesOf?: IndexesOf | undefined
  /** By group. */
  readonly groups: ReadonlyMap<string, GroupCopy>
  /** Differs from the map if shards have moved since it was read. */
  readonly places: ShardPlaces
  /** The keys of each quorum keyspace. */
  readonly keys: ReadonlyMap<string, Keys>
}

/** The indexes that the replica of a group will have, given those of its machine. */
export type IndexesOf = (group: string, machine: StateMachine) => StateMachine['indexes']

export interface LoadOptions {
  /** [BU45] For a restore. Without it, the states have no indexes. */
  readonly indexesOf?: IndexesOf | undefined
  readonly onProgress?: ((progress: ActivityProgress) => void) | undefined
  /** Holds the rows, so the states can be read until it is closed. Without it, they must fit in memory. */
  readonly scratch?: Scratch
  /** Can reject the backup before any row is loaded. */
  readonly onBegin?: (begin: Begin) => void
  /** Observes the frames of a backup with segments, without those of its base. */
  readonly onFrame?: (frame: BackupFrame) => void
}

/** The state at the last restore point of the frames. Throws `Failure` if they are not a complete backup. */
export async function loadGroupStates(
  frames: AsyncIterable<BackupFrame>,
  options: LoadOptions = {},
): Promise<GroupStates> {
  const { scratch } = options
  try {
    const replayed = await replay(frames, options)
    const { groups, begin } = replayed
    const places = scratch
      ? await scratch.run(resolveInDoubtInSteps(groups, begin.map))
      : resolveInDoubt(groups, begin.map)
    return { ...replayed, places }
  } catch (error) {
    // The caller may try another source.
    scratch?.close()
    throw error
  }
}

/** Like `loadGroupStates`, but leaves transactions and moves unfinished. */
export async function replay(
  frames: AsyncIterable<BackupFrame>,
  { scratch, onBegin, indexesOf, onProgress }: LoadOptions = {},
): Promise<Omit<GroupStates, 'places'>> {
  const groups = new Map<string, GroupCopy>()
  const keys = new Map<string, Keys[number][]>()
  const later = new Map<string, readonly Uint8Array[]>()
  const logs: LogPart[] = []
  const withBlocks = new Set<string>()
  let done = 0
  let point: Moment | undefined
  let begin: Begin | undefined
  for await (const frame of frames) {
    if (frame.type === 'group' && isGuardGroup(frame.group)) continue
    const bytes = dataBytes(frame)
    if (bytes > 0) await scratch?.reserve(bytes)
    if ('group' in frame) scratch?.willWrite(frame.group, bytes)
    await scratch?.pause()
    done += bytes
    onProgress?.({
      done,
      total: begin?.estimatedBytes && Math.max(done, begin.estimatedBytes),
      unit: 'bytes',
    })
    if (frame.type === 'begin') {
      if (frame.base)
        throw new Failure(
          `this backup continues ${frame.base.name}: read it under its own name, from the folder that has both`,
        )
      begin = frame
      onBegin?.(frame)
    } else if (begin === undefined) throw new Failure('the backup does not start with a shard map')
    else if (frame.type === 'group') {
      if (frame.hasBlocks) withBlocks.add(frame.group)
      const disk = scratch?.create(frame.group) ?? (frame.hasBlocks && memoryDisk())
      groups.set(frame.group, openCopy(begin.map, frame.group, frame, disk, indexesOf))
    } else if (frame.type === 'blocks')
      checked(frame.group, () => groups.get(frame.group)?.addBlocks(frame.blocks))
    else if (frame.type === 'values') later.set(frame.group, frame.values)
    else if (frame.type === 'keys') {
      getOrCreate(keys, frame.keyspace, () => []).push(...frame.entries)
    } else if (frame.type === 'entries') groups.get(frame.group)?.add(frame.entries)
    else if (frame.type === 'end') {
      for (const group of withBlocks) checked(group, () => groups.get(group)?.endBlocks())
      for (const copy of groups.values()) copy.complete(later.get(copy.group) ?? [])
      later.clear()
    } else if (frame.type === 'log') logs.push(frame)
    else if (frame.type === 'fork') {
      fork(groups, logs.splice(0), frame)
      point = undefined
    } else if (frame.type === 'moment') {
      point = frame
      begin = withTokensOf(begin, frame)
      for (const part of logs.splice(0)) {
        advance(groups, part, frame)
        await scratch?.pause()
      }
    }
  }
  if (begin === undefined) throw new Failure('the backup contains no shard map')
  if (point !== undefined) checkReached(groups, point)
  return { begin: point === undefined ? begin : headerAt(begin, point), groups, keys, indexesOf }
}

function dataBytes(frame: BackupFrame): number {
  if (frame.type === 'blocks') return frame.blocks.length
  if (frame.type === 'entries') return frame.entries.length
  return frame.type === 'log' ? frame.packed.length : 0
}

function memoryDisk(): CopyDisk {
  const files = new MemoryStateFiles()
  return { file: files.create('1'), budget: files.budget }
}

/** Attributes invalid blocks to the backup, instead of the file that receives them. */
function checked(group: string, load: () => void): void {
  try {
    load()
  } catch (error) {
    if (!(error instanceof StateCorrupt)) throw error
    const { message } = error.cause instanceof Error ? error.cause : error
    throw new Failure(`the backup is corrupt in the state of ${group} (${message}): use another backup`)
  }
}

/** [BU9] Applies the log entries that the group lacks, up to the restore point. */
function advance(groups: GroupStates['groups'], part: LogPart, point: Pick<Moment, 'cuts'>): void {
  const copy = groups.get(part.group)
  const [to = 0] = point.cuts[part.group] ?? []
  const { slot } = copy?.position ?? { slot: to }
  if (slot >= to) return
  if (part.slot > slot + 1) throw missingLog(part.group)
  const own = unpacked(part).slice(slot + 1 - part.slot, to + 1 - part.slot)
  for (const value of own) copy?.next(value)
}

/** Applies the rest of the parent's log, and then does what the restore did. */
function fork(
  groups: GroupStates['groups'],
  logs: readonly LogPart[],
  { slots, versionFloor }: Extract<BackupFrame, { type: 'fork' }>,
): void {
  const cuts = Object.fromEntries(
    Object.entries(slots).map(([group, slot]) => [group, [slot - 1, 0] as const]),
  )
  for (const part of logs) advance(groups, part, { cuts })
  checkReached(groups, { cuts })
  for (const copy of groups.values()) copy.countFrom(versionFloor)
}

function checkReached(groups: GroupStates['groups'], { cuts }: Pick<Moment, 'cuts'>): void {
  for (const { group, position } of groups.values()) {
    if (position.slot !== cuts[group]?.[0]) throw missingLog(group)
  }
}

const missingLog = (group: string) =>
  new Failure(`the file lacks a part of ${group} before this restore point`)

/** [BU12] Each restore point counts as a distinct backup, so it gets its own ID. */
function headerAt(begin: Begin, { atMs, cuts }: Moment): Begin {
  const id = createHash('sha256')
    .update(`${begin.id} ${JSON.stringify(cuts)}${begin.tokens?.version ?? ''}`)
    .digest('hex')
    .slice(0, 32)
  return { ...begin, id, madeMs: atMs }
}

export function openCopy(
  map: ShardMap,
  group: string,
  position: GroupCopy['position'],
  disk?: CopyDisk,
  indexesOf?: IndexesOf,
): GroupCopy {
  const config = map.groups[group]
  if (config === undefined) throw new Failure(`the map of this backup has no group ${group}`)
  const machine = machineOf(map, config)
  return new GroupCopy(group, machine, position, disk && { ...disk, indexes: indexesOf?.(group, machine) })
}
