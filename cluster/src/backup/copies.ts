/** The groups of a backup, with all transactions finished (SPEC.md, BU2). */
import { createHash } from 'node:crypto'
import { GroupCopy, machineOf, type ShardMap, type ShardPlaces, settle, settleInSteps } from '@synod/actors'
import { Failure } from '../process/failure.ts'
import { type BackupFrame, type Begin, isGuardGroup, type LogPart, type Moment, unpacked } from './format.ts'
import type { Scratch } from './scratch.ts'

export type Keys = Extract<BackupFrame, { type: 'keys' }>['entries']

export interface Copies {
  readonly begin: Begin
  /** By group. */
  readonly groups: ReadonlyMap<string, GroupCopy>
  /** Other than in the map, if shards have moved since it was read. */
  readonly places: ShardPlaces
  /** The keys on quorums, by keyspace. */
  readonly keys: ReadonlyMap<string, Keys>
}

export interface LoadOptions {
  /** Holds the rows, so the copies can be read until it is closed. Without it, they must fit in memory. */
  readonly scratch?: Scratch
  /** Can reject the backup before any row is loaded. */
  readonly onBegin?: (begin: Begin) => void
}

/** The state at the last restore point of the frames. Throws `Failure` if they are not a complete backup. */
export async function copiesIn(
  frames: AsyncIterable<BackupFrame>,
  options: LoadOptions = {},
): Promise<Copies> {
  const { scratch } = options
  try {
    const replayed = await replay(frames, options)
    const { groups, begin } = replayed
    const places = scratch ? await scratch.run(settleInSteps(groups, begin.map)) : settle(groups, begin.map)
    return { ...replayed, places }
  } catch (error) {
    // The caller may try another source.
    scratch?.close()
    throw error
  }
}

/** Like `copiesIn`, but leaves transactions and moves unfinished. */
export async function replay(
  frames: AsyncIterable<BackupFrame>,
  { scratch, onBegin }: LoadOptions = {},
): Promise<Omit<Copies, 'places'>> {
  const groups = new Map<string, GroupCopy>()
  const keys = new Map<string, Keys[number][]>()
  const later = new Map<string, readonly Uint8Array[]>()
  const logs: LogPart[] = []
  let moment: Moment | undefined
  let begin: Begin | undefined
  for await (const frame of frames) {
    if (frame.type === 'group' && isGuardGroup(frame.group)) continue
    await scratch?.pause()
    if (frame.type === 'begin') {
      begin = frame
      onBegin?.(frame)
    } else if (begin === undefined) throw new Failure('the backup does not start with a shard map')
    else if (frame.type === 'group')
      groups.set(frame.group, emptyCopy(begin.map, frame.group, frame, scratch))
    else if (frame.type === 'values') later.set(frame.group, frame.values)
    else if (frame.type === 'keys') {
      const before = keys.get(frame.keyspace)
      if (before === undefined) keys.set(frame.keyspace, [...frame.entries])
      else before.push(...frame.entries)
    } else if (frame.type === 'entries') groups.get(frame.group)?.add(frame.entries)
    else if (frame.type === 'end') {
      for (const copy of groups.values()) copy.complete(later.get(copy.group) ?? [])
      later.clear()
    } else if (frame.type === 'log') logs.push(frame)
    else if (frame.type === 'moment') {
      moment = frame
      for (const part of logs.splice(0)) {
        advance(groups, part, frame)
        await scratch?.pause()
      }
    }
  }
  if (begin === undefined) throw new Failure('the backup contains no shard map')
  if (moment !== undefined) checkReached(groups, moment)
  return { begin: moment === undefined ? begin : momentOf(begin, moment), groups, keys }
}

/** [BU9] Applies what the group lacks, up to the moment. */
function advance(groups: Copies['groups'], part: LogPart, moment: Moment): void {
  const copy = groups.get(part.group)
  const [to = 0] = moment.cuts[part.group] ?? []
  const { slot } = copy?.position ?? { slot: to }
  if (slot >= to) return
  if (part.slot > slot + 1) throw lacking(part.group)
  const own = unpacked(part).slice(slot + 1 - part.slot, to + 1 - part.slot)
  for (const value of own) copy?.next(value)
}

function checkReached(groups: Copies['groups'], { cuts }: Moment): void {
  for (const { group, position } of groups.values()) {
    if (position.slot !== cuts[group]?.[0]) throw lacking(group)
  }
}

const lacking = (group: string) => new Failure(`the file lacks a part of ${group} before this restore point`)

/** [BU12] */
function momentOf(begin: Begin, { atMs, cuts }: Moment): Begin {
  const id = createHash('sha256')
    .update(`${begin.id} ${JSON.stringify(cuts)}`)
    .digest('hex')
    .slice(0, 32)
  return { ...begin, id, madeMs: atMs }
}

export function emptyCopy(
  map: ShardMap,
  group: string,
  position: GroupCopy['position'],
  scratch?: Scratch,
): GroupCopy {
  const config = map.groups[group]
  if (config === undefined) throw new Failure(`the map of this backup has no group ${group}`)
  return new GroupCopy(group, machineOf(map, config), position, scratch?.create(group))
}
