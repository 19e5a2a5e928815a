/** Archives the groups' logs in the newest backup, with a restore point every few seconds (SPEC.md, BU9 to BU11). */
import { dataGroups, type GroupConfig } from '@synod/actors'
import { getOrCreate } from '@synod/runtime/lookup'
import { serialQueue } from '../process/async.ts'
import { Failure } from '../process/failure.ts'
import type { ArchiveLog, LogCursor } from './archive-log.ts'
import { cutThrough } from './collect.ts'
import { DiskShortage } from './disk-space.ts'
import { chosenAfter, endOf, isHistory, positionsNow, RangeEnded } from './follow.ts'
import { encodeFrame, type Moment, type Position, type Positions, pack } from './format.ts'
import type { Point } from './head/record.ts'
import type { Asking } from './requests.ts'
import { maxClockSkewMs } from './scheduled/retention.ts'
import { logLimits, maxSegments } from './scheduled/schedule.ts'
import { layoutOf } from './segments.ts'
import type { ClusterAccess } from './source.ts'
import { BucketError } from './storage/storage.ts'
import { nextSecond } from './time-format.ts'

export interface RestorePointPorts {
  readonly log: ArchiveLog
  /** The interval between restore points. */
  readonly everyMs: number
  /** The newest backup of this cluster and timeline. */
  newest(): string | undefined
  /** In the backup folder. */
  freeBytes(): number
  wallMs(): number
  /** Throws `Failure` if the cluster cannot take a cut. */
  cluster(): Promise<ClusterAccess>
  /** [BU105] Returns whether it is recorded elsewhere that no write has followed the point. If so, no new point is stored. */
  confirmIdle?(point: Point, untilMs: number): boolean
}

/** The log that is being appended to. */
interface Archive {
  end: LogCursor
  /** The time of the last restore point. */
  atMs: number
  readonly layout: string
  /** Of the last restore point that recorded the tokens. */
  tokensVersion?: number
  /** By group: the last slot that is written or buffered. */
  readonly positions: Map<string, Position>
  readonly buffered: Map<string, { readonly slot: number; readonly values: Uint8Array[] }>
  bufferedBytes: number
}

/** The end of a restore point in an archive. */
export interface Mark {
  readonly archive: Archive
  readonly cursor: LogCursor
}

/** The slot that a restore uses is in no log. */
const unknownChecksum = 0
const maxBufferedBytes = 1 << 20

export class RestorePointWriter {
  readonly #ports: RestorePointPorts
  #archive: Archive | undefined
  #last: Point | undefined
  /** Monotonic. */
  #dueMs = 0
  /** The calls of `requestPoint`, and how many of them a restore point in a backup covers. */
  #requests = 0
  #storedRequests = 0
  readonly #serially = serialQueue()

  constructor(ports: RestorePointPorts) {
    this.#ports = ports
  }

  /** The last restore point that this node wrote to a backup. */
  get last(): Point | undefined {
    return this.#last
  }

  get layout(): string | undefined {
    return this.#archive?.layout
  }

  /** The backup that receives the restore points. */
  get file(): string | undefined {
    const end = this.#archive?.end
    return end === undefined || isSpool(end) ? undefined : end.file
  }

  get needsBackup(): boolean {
    const end = this.#archive?.end
    if (end === undefined) return false
    return isSpool(end) || end.logBytes > this.#limits(end).rotateBytes || end.segments > maxSegments
  }

  /** Makes the last restore point before a shutdown due. The result tells whether a backup has one that started after this call. */
  requestPoint(): () => boolean {
    const request = ++this.#requests
    return () => this.#storedRequests >= request
  }

  /** Archives what was chosen since the last call, and adds a restore point if one is due. */
  async poll(): Promise<void> {
    await this.#serially(() => this.#poll(false))
  }

  /** Like `poll`, for a node that takes no full backup. Throws `Failure` instead of starting a spool, which would need one. */
  async pollNewest(): Promise<void> {
    await this.#serially(() => this.#poll(false, false))
  }

  /** Call it when another node takes over. */
  detach(): void {
    this.#archive = undefined
  }

  /** Marks the log, then runs the `cut` of a backup. The backup matters more, so it starts even without a mark. */
  markBefore<Result>(
    cut: () => Promise<Result>,
  ): Promise<{ readonly mark: Mark | undefined; readonly result: Result }> {
    return this.#serially(async () => {
      // If the error persists, the next poll reports it.
      const archive = await this.#poll(true).catch(() => undefined)
      return { mark: archive && { archive, cursor: archive.end }, result: await cut() }
    })
  }

  /** Switches to a new backup, and copies to it what was archived since its mark. */
  async continueIn(file: string, mark: Mark | undefined): Promise<void> {
    const { log } = this.#ports
    let copied: { readonly source: LogCursor; readonly target: LogCursor } | undefined
    const copyUpTo = async (source: LogCursor, { cursor }: Mark): Promise<LogCursor> => {
      const target = await log.copy(
        copied?.target ?? (await log.start(file)),
        copied?.source ?? cursor,
        source,
      )
      copied = { source, target }
      return target
    }
    // Polls continue during most of a slow copy, because the log of a busy group holds only seconds.
    const [bulk] = await Promise.allSettled([log.isImmutable && mark && copyUpTo(mark.archive.end, mark)])
    await this.#serially(async () => {
      const archive = this.#archive
      // If the switch fails, the next poll asks for another backup.
      this.#archive = undefined
      if (bulk.status === 'rejected') throw bulk.reason
      if (mark === undefined || archive?.end.file !== mark.cursor.file) return
      if (isSpool(archive.end) && archive !== mark.archive) return
      this.#archive = { ...archive, end: await copyUpTo(archive.end, mark) }
      await log.removeSpool()
      await this.#poll(true)
    })
  }

  /** Starts the log of a delta after these slots. `layout` is that of its header. */
  continueAfter(file: string, slots: Point['slots'], layout: string): Promise<void> {
    return this.#serially(async () => {
      const cuts = Object.fromEntries(
        Object.entries(slots).map(([group, slot]) => [group, [slot, unknownChecksum] as const]),
      )
      this.#archive = emptyArchive(await this.#ports.log.start(file), layout, cuts)
    })
  }

  #limits({ backupBytes }: LogCursor): ReturnType<typeof logLimits> {
    return logLimits(backupBytes, this.#ports.freeBytes())
  }

  async #poll(isForced: boolean, maySpool = true): Promise<Archive> {
    const cluster = await this.#ports.cluster()
    const { asker, map } = cluster
    const archive =
      this.#archive?.layout === layoutOf(cluster.map, cluster.clusterVersion)
        ? this.#archive
        : await this.#open(cluster, maySpool)
    this.#archive = archive
    try {
      for (const group of dataGroups(map)) await this.#readLog(archive, asker, group)
      const isRequested = this.#requests > this.#storedRequests && !isSpool(archive.end)
      if (isForced || isRequested || asker.outside.nowMs() >= this.#dueMs)
        await this.#addRestorePoint(archive, cluster, isForced || isRequested)
    } catch (error) {
      // After an I/O error, the content of the file is unknown.
      if (
        !(error instanceof Failure) ||
        [RangeEnded, DiskShortage, BucketError].some(kind => error instanceof kind)
      )
        this.#archive = undefined
      throw error
    }
    return archive
  }

  async #addRestorePoint(
    archive: Archive,
    { asker, map }: ClusterAccess,
    isRequired: boolean,
  ): Promise<void> {
    const { cluster, wallMs, everyMs } = this.#ports
    const requests = this.#requests
    const groups = dataGroups(map)
    const slots = await cutThrough(asker, groups)
    // The file may lack a keyspace or a group that was created before the cut.
    const { tokens, ...current } = await cluster()
    if (layoutOf(current.map, current.clusterVersion) !== archive.layout)
      throw new Failure('the shard map has just changed')
    const nowMs = wallMs()
    if (nowMs < archive.atMs - maxClockSkewMs) throw new RangeEnded('the system clock moved backwards')
    for (const [at, group] of groups.entries()) await this.#readLog(archive, asker, group, slots[at])
    const atMs = Math.max(nextSecond(nowMs), archive.atMs)
    const hasNewTokens = tokens !== undefined && tokens.version !== archive.tokensVersion
    if (!isRequired && !hasNewTokens && this.#confirmIdle(archive, atMs)) {
      this.#dueMs = asker.outside.nowMs() + everyMs
      return
    }
    const cuts = Object.fromEntries(archive.positions)
    const point: Moment = { type: 'moment', atMs, cuts, ...(hasNewTokens && { tokens }) }
    const isAlone = new Set(Object.values(map.groups).flatMap(({ members }) => members)).size === 1
    const nextInMs = requests > 0 ? 0 : everyMs
    await this.#flush(archive, point, isAlone ? nextInMs : undefined)
    archive.atMs = atMs
    if (hasNewTokens) archive.tokensVersion = tokens.version
    if (!isSpool(archive.end)) {
      this.#last = pointOf(archive)
      this.#storedRequests = requests
    }
    this.#dueMs = asker.outside.nowMs() + everyMs
  }

  #confirmIdle({ end, buffered }: Archive, untilMs: number): boolean {
    const last = this.#last
    const isUnchanged = last?.file === end.file && last.segments === end.segments && buffered.size === 0
    return isUnchanged && this.#ports.confirmIdle?.(last, untilMs) === true
  }

  async #open(cluster: ClusterAccess, maySpool: boolean): Promise<Archive> {
    const { log, newest } = this.#ports
    const file = newest()
    const resumed = file === undefined ? undefined : await this.#resume(file, cluster)
    if (resumed !== undefined) {
      await log.removeSpool()
      return resumed
    }
    if (!maySpool) throw new Failure('the log of this node does not continue the newest backup')
    const spool = await log.createSpool()
    return emptyArchive(
      spool,
      layoutOf(cluster.map, cluster.clusterVersion),
      await positionsNow(cluster.asker, dataGroups(cluster.map)),
    )
  }

  /** [BU11] Undefined unless the file is intact, has the same history, and the logs still hold what follows. */
  async #resume(file: string, cluster: ClusterAccess): Promise<Archive | undefined> {
    const { log, wallMs } = this.#ports
    const end = await log.findEnd(file)
    if (end?.layout !== layoutOf(cluster.map, cluster.clusterVersion)) return undefined
    const { cursor, atMs, cuts } = end
    if (cursor.logBytes > this.#limits(cursor).maxBytes || wallMs() < atMs - maxClockSkewMs) return undefined
    if (!(await isHistory(cluster.asker, dataGroups(cluster.map), cuts))) return undefined
    await end.trim?.()
    return { ...emptyArchive(cursor, end.layout, cuts), atMs }
  }

  /** Buffers what a group has chosen, up to slot `to` if given. */
  async #readLog(archive: Archive, asker: Asking, config: GroupConfig, to?: number): Promise<void> {
    const { group } = config
    const [from] = archive.positions.get(group) ?? [0]
    if (to !== undefined && from > to) throw new Failure(`the leader of ${group} has yet to catch up`)
    for await (const chosen of chosenAfter(asker, config, from, to)) {
      const { slot, values } = chosen
      getOrCreate(archive.buffered, group, () => ({ slot, values: [] })).values.push(...values)
      archive.positions.set(group, endOf(chosen))
      archive.bufferedBytes += values.reduce((sum, { length }) => sum + length, 0)
      if (archive.bufferedBytes > maxBufferedBytes) await this.#flush(archive)
    }
  }

  /** Writes the buffered log, and then the restore point. */
  async #flush(archive: Archive, point?: Moment, nextInMs?: number): Promise<void> {
    const { end } = archive
    if (end.logBytes > this.#limits(end).maxBytes)
      throw new RangeEnded(`${end.file} is too large for more restore points`)
    const frames = await Promise.all(
      [...archive.buffered].map(async ([group, { slot, values }]) =>
        encodeFrame({ type: 'log', group, slot, packed: await pack(values) }),
      ),
    )
    const state = point ?? { atMs: archive.atMs, cuts: Object.fromEntries(archive.positions) }
    archive.end = await this.#ports.log.append(end, Buffer.concat(frames), state, nextInMs)
    archive.buffered.clear()
    archive.bufferedBytes = 0
  }
}

function emptyArchive(end: LogCursor, layout: string, cuts: Positions): Archive {
  const positions = new Map(Object.entries(cuts))
  return {
    end,
    atMs: 0,
    layout,
    positions,
    buffered: new Map(),
    bufferedBytes: 0,
  }
}

function pointOf({ end, atMs, positions }: Archive): Point {
  const slots: Record<string, number> = {}
  const checksums: Record<string, number> = {}
  for (const [group, [slot, checksum]] of positions) {
    slots[group] = slot
    if (checksum !== unknownChecksum) checksums[group] = checksum
  }
  return { file: end.file, segments: end.segments, atMs, slots, checksums }
}

function isSpool({ backupBytes }: LogCursor): boolean {
  return backupBytes === 0
}
