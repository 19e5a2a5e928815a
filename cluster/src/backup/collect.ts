/**
 * Collects a backup from a running cluster. A member of each group captures its state. Then all leaders take part in one
 * cut, and the few values that were chosen in between are added. Nobody waits for it.
 */
import { isDeepStrictEqual } from 'node:util'
import {
  type CutAnswer,
  coordinatorType,
  dataGroups,
  encodeBatch,
  type GroupConfig,
  type GroupLog,
  type ScanAnswer,
  type ShardMap,
} from '@synod/actors'
import { type Activities, address, errorMessage, type NodeId } from '@synod/runtime/protocol'
import { Failure } from '../process/failure.ts'
import { type BackupFrame, type Begin, backupFormat } from './format.ts'
import { type Asking, answerMs, ask, askForData, maxTries, pauseMs } from './requests.ts'
import { openSnapshot, type SnapshotOptions, type SnapshotReader } from './snapshot-reader.ts'

export interface About extends Pick<Begin, 'cluster' | 'keyspaces' | 'madeMs'> {
  /** As the directory has it now. Throws `Failure` if nobody can tell. */
  map(): Promise<ShardMap>
}

export interface CollectOptions {
  /** [BU132] The consumer has its own timeouts, and closes the stream. One part of an upload can outlast `maxIdleMs`. */
  readonly hasTimeouts?: boolean
  /** Of this backup alone. */
  readonly work?: Activities | undefined
}

const activity = 'backup'
/** For one decoded chunk of rows or log entries. Blocks and frames are outside the heap. */
const heapBytes = 4 << 20
const maxHeapWaitMs = 60_000
/** Of each group's log between its snapshot and the cut. */
const maxLogBytes = 32 << 20
const maxPageKeys = 1_000
const keepAliveMs = 5_000
/** A backup whose consumer takes no frame for this long gives up its snapshots. */
const maxIdleMs = 300_000
/** Well below the time for which messages carry the name of a cut. */
const maxCutMs = 5_000

/** Throws `Failure` if a group cannot take part. */
export async function* collect(
  asker: Asking,
  about: About,
  { hasTimeouts = false, work }: CollectOptions = {},
): AsyncGenerator<BackupFrame> {
  let stopTimer: (() => void) | undefined
  let failure: string | undefined = 'its output was closed'
  try {
    if (work !== undefined) await reserveHeap(asker, work)
    // `join` always uses this cluster name.
    const cut = await begin(asker, about, { redacts: about.cluster === 'app' })
    const snapshots = cut.parts.map(({ snapshot }) => snapshot)
    const total = snapshots.reduce((sum, { first }) => sum + (first.blockBytes ?? 0), 0) || undefined
    let lastFrameMs = asker.outside.nowMs()
    // [BU46] The snapshots stay while the backup advances, however slowly.
    stopTimer = asker.every?.(keepAliveMs, () => {
      for (const snapshot of snapshots) void snapshot.keepAlive()
      if (hasTimeouts || asker.outside.nowMs() - lastFrameMs < maxIdleMs) return
      stopTimer?.()
      work?.release(activity, 'its output is stalled')
    })
    for await (const frame of framesOf(asker, about, cut, total)) {
      const done = snapshots.reduce((sum, { receivedBytes }) => sum + receivedBytes, 0)
      work?.progress(activity, { done, total: total && Math.max(done, total), unit: 'bytes' })
      lastFrameMs = asker.outside.nowMs()
      if (frame.type === 'end') failure = undefined
      yield frame
    }
  } catch (error) {
    failure = errorMessage(error)
    throw error
  } finally {
    stopTimer?.()
    work?.release(activity, failure)
  }
}

async function reserveHeap({ outside }: Asking, work: Activities): Promise<void> {
  const untilMs = outside.nowMs() + maxHeapWaitMs
  while (!work.reserve(activity, { heapBytes })) {
    if (outside.nowMs() >= untilMs)
      throw new Failure(
        'other background work uses the memory budget of this node (see status): try again later',
      )
    await outside.sleep(500)
  }
}

async function* framesOf(
  asker: Asking,
  about: About,
  { map, parts }: Cut,
  estimatedBytes: number | undefined,
): AsyncGenerator<BackupFrame> {
  const groups = dataGroups(map)
  const id = asker.outside.unique()
  yield { type: 'begin', format: backupFormat, id, ...about, map, ...(estimatedBytes && { estimatedBytes }) }
  for (const { snapshot, cut, values } of parts) {
    const { group, hasBlocks } = snapshot
    const { slot, index, timeMs, digest } = snapshot.first
    yield { type: 'group', group, slot, index, timeMs, digest, cut, ...(hasBlocks && { hasBlocks }) }
    yield { type: 'values', group, values }
  }
  // Interleaved, so that each replica reads ahead while the others send.
  for (let open = parts.map(({ snapshot }) => snapshot); open.length > 0; ) {
    for (const snapshot of open) yield await snapshot.next()
    open = open.filter(({ isEnded }) => !isEnded)
  }
  for (const keyspace of Object.keys(map.registers ?? {})) yield* keysOf(asker, groups, keyspace)
  yield { type: 'end', groups: groups.map(({ group }) => group) }
}

/** [BU3] The keys of a keyspace on quorums, as a client reads them. */
async function* keysOf(
  asker: Asking,
  groups: readonly GroupConfig[],
  keyspace: string,
): AsyncGenerator<Extract<BackupFrame, { type: 'keys' }>> {
  const nodes = [...new Set(groups.flatMap(({ members }) => members))]
  const local = Math.max(0, nodes.indexOf(asker.localNode as NodeId))
  for (let after: string | undefined, more = true, tries = 0, limit = maxPageKeys; more; ) {
    const node = nodes[(local + tries) % nodes.length] as NodeId
    const scan = { type: 'scan', keyspace, prefix: '', limit, deadlineMs: answerMs } as const
    const request = { ...scan, ...(after !== undefined && { after }) }
    const startedMs = asker.outside.nowMs()
    const answer = await asker.ask(address(node, coordinatorType, 'main'), request, answerMs + pauseMs)
    // [BU46] A page must cross a slow link within its deadline.
    const isSlow = asker.outside.nowMs() - startedMs > answerMs / 3
    limit = isSlow ? Math.ceil(limit / 4) : Math.min(maxPageKeys, 2 * limit)
    const page = answer.outcome === 'answered' ? (answer.result as ScanAnswer) : undefined
    if (page?.status === 'ok') {
      yield { type: 'keys', keyspace, entries: page.entries }
      after = page.entries.at(-1)?.key
      more = page.more
      tries = 0
    } else if (++tries === maxTries)
      throw new Failure(`${keyspace} cannot be read: ${page?.detail ?? 'no response'}`)
  }
}

/** A group's state, as a member has captured it, and what was chosen from there to the cut. */
interface Part {
  readonly snapshot: SnapshotReader
  readonly cut: number
  readonly values: readonly Uint8Array[]
}

interface Cut {
  readonly map: ShardMap
  readonly parts: readonly Part[]
}

async function begin(asker: Asking, about: About, options: SnapshotOptions): Promise<Cut> {
  for (let tries = 1; ; tries++) {
    try {
      return await tryToBegin(asker, about, options)
    } catch (error) {
      if (!(error instanceof Failure) || tries === maxTries) throw error
      await asker.outside.sleep(pauseMs * tries)
    }
  }
}

async function tryToBegin(asker: Asking, about: About, options: SnapshotOptions): Promise<Cut> {
  const before = await about.map()
  const groups = dataGroups(before)
  const captured = await Promise.all(groups.map(group => openSnapshot(asker, group, options)))
  const cuts = await cutThrough(asker, groups)
  const parts = await Promise.all(
    captured.map(async (snapshot, at) => {
      const cut = cuts[at] ?? 0
      return { snapshot, cut, values: await valuesBetween(asker, snapshot, cut) }
    }),
  )
  const after = await about.map()
  if (!hasSameGroups(before, after))
    throw new Failure('replication groups are being created or removed: try again')
  // A keyspace may have begun or ended during the cut. Then the backup has one that is empty, or about to be.
  return { map: { ...before, keyspaces: { ...after.keyspaces, ...before.keyspaces } }, parts }
}

/** [BU14] Whether no group with data has begun or ended between two maps. */
function hasSameGroups(one: ShardMap, other: ShardMap): boolean {
  const [first, second] = [one, other].map(map => [dataGroups(map).map(({ group }) => group), map.ended])
  return isDeepStrictEqual(first, second)
}

/** The slot of each group. Throws `Failure` if a leader changed meanwhile (RP10). */
export async function cutThrough(asker: Asking, groups: readonly GroupConfig[]): Promise<readonly number[]> {
  const [only] = groups
  // Every prefix of a single log is a consistent cut, so the last member to stop needs no majority.
  const last = only && groups.length === 1 ? (await asker.lastSlots?.())?.[only.group] : undefined
  return last === undefined ? cutAtLeaders(asker, groups) : [last]
}

async function cutAtLeaders(asker: Asking, groups: readonly GroupConfig[]): Promise<readonly number[]> {
  const leaders = new Map(groups.map(({ group, preferred }) => [group, preferred]))
  const all = (cut: number) => Promise.all(groups.map(group => takePart(asker, group, cut, leaders)))
  const beganMs = asker.outside.nowMs()
  const first = await all(0)
  const cut = 1 + Math.max(...first.map(part => part.cut))
  const [parts, last] = [await all(cut), await all(cut)]
  const isOne = parts.every(
    (part, at) => part.cut === cut && part.side === first[at]?.side && isDeepStrictEqual(part, last[at]),
  )
  if (isOne && asker.outside.nowMs() - beganMs < maxCutMs) return parts.map(({ slot }) => slot)
  throw new Failure('group leadership keeps changing: try again when the cluster is stable')
}

type Taken = Extract<CutAnswer, { slot: number }>

/** `leaders`: who led each group when last asked. */
async function takePart(
  asker: Asking,
  { group, members, preferred }: GroupConfig,
  cut: number,
  leaders: Map<string, NodeId>,
): Promise<Taken> {
  let next = leaders.get(group) ?? preferred
  for (let tries = 0; tries < 2 * members.length; tries++) {
    const answer = await ask<CutAnswer>(asker, next, group, { type: 'group.cut', cut })
    if (answer !== undefined && 'slot' in answer) {
      leaders.set(group, next)
      return answer
    }
    const hinted = members.find(member => member === answer?.leader && member !== next)
    if (hinted === undefined) await asker.outside.sleep(pauseMs)
    next = hinted ?? members[(members.indexOf(next) + 1) % members.length] ?? next
  }
  throw new Failure(`${group} has no leader`)
}

/** Throws `Failure` if this member no longer has them all, or has captured its state after the cut. */
async function valuesBetween(
  asker: Asking,
  { group, node, first }: SnapshotReader,
  to: number,
): Promise<readonly Uint8Array[]> {
  const values: Uint8Array[] = []
  const next = () => first.slot + values.length + 1
  for (let tries = 0, bytes = 0; next() <= to && bytes < maxLogBytes; ) {
    const log = await askForData<GroupLog>(asker, node, group, { type: 'group.log', from: next(), to })
    if (log === undefined || log.base >= next() || tries === maxTries) break
    const chosen = log.slots.filter(one => one.chosen && one.slot >= next())
    for (const batch of chosen) {
      const value = encodeBatch(batch)
      values.push(value)
      bytes += value.length
    }
    tries = chosen.length === 0 ? tries + 1 : 0
    if (chosen.length === 0) await asker.outside.sleep(pauseMs)
  }
  if (next() === to + 1) return values
  throw new Failure(`${node} is lagging in ${group}: try again when it has caught up`)
}
