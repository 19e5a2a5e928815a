/** Archives the groups' logs in the newest backup, with a restore point every few seconds (SPEC.md, BU9 to BU11). */
import { dataGroups, type GroupConfig, type ShardMap } from '@synod/actors'
import { Failure } from '../process/failure.ts'
import { cutThrough } from './collect.ts'
import { type DiskReservation, DiskShortage } from './disk-space.ts'
import { chosenAfter, endOf, isHistory, positionsNow, RangeEnded } from './follow.ts'
import { encodeFrame, type Moment, type Position, type Positions, pack } from './format.ts'
import type { Asking } from './requests.ts'
import type { IsolatedFs } from './scheduled/isolated-fs.ts'
import { maxClockSkewMs } from './scheduled/retention.ts'
import { logLimits } from './scheduled/schedule.ts'
import type { ClusterAccess } from './source.ts'
import { tailIn } from './tail.ts'
import { nextSecond } from './time-format.ts'

export interface RestorePointPorts {
  readonly fs: IsolatedFs
  /** The interval between restore points. */
  readonly everyMs: number
  /** The newest backup of this cluster and timeline. */
  newest(): string | undefined
  /** Receives the log while no backup can be continued. */
  readonly spool: string
  /** For one append. */
  reservation(): Pick<DiskReservation, 'take' | 'release'>
  /** In the backup folder. */
  freeBytes(): number
  wallMs(): number
  /** Throws `Failure` if the cluster cannot take a cut. */
  cluster(): Promise<ClusterAccess>
}

export interface RestorePoint {
  readonly file: string
  /** Unix milliseconds. */
  readonly atMs: number
}

/** The file that is being appended to. */
interface Archive {
  readonly file: string
  /** The size of the full backup at its start. */
  readonly backupBytes: number
  /** The expected size. Any other size means that another process has written. */
  bytes: number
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
  readonly bytes: number
}

const maxBufferedBytes = 1 << 20

export class RestorePointWriter {
  readonly #ports: RestorePointPorts
  #archive: Archive | undefined
  #last: RestorePoint | undefined
  /** Monotonic. */
  #dueMs = 0
  #queue: Promise<unknown> = Promise.resolve()

  constructor(ports: RestorePointPorts) {
    this.#ports = ports
  }

  /** The last restore point that this node wrote to a backup. */
  get last(): RestorePoint | undefined {
    return this.#last
  }

  get layout(): string | undefined {
    return this.#archive?.layout
  }

  get needsBackup(): boolean {
    const archive = this.#archive
    return (
      archive !== undefined &&
      (archive.file === this.#ports.spool || logBytes(archive) > this.#limits(archive).rotateBytes)
    )
  }

  /** Archives what was chosen since the last call, and adds a restore point if one is due. */
  async poll(): Promise<void> {
    await this.#serially(() => this.#poll(false))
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
      return { mark: archive && { archive, bytes: archive.bytes }, result: await cut() }
    })
  }

  /** Switches to a new backup, and copies to it what was archived since its mark. */
  continueIn(file: string, mark: Mark | undefined): Promise<void> {
    return this.#serially(async () => {
      const { fs, spool } = this.#ports
      const archive = this.#archive
      // If the switch fails, the next poll asks for another backup.
      this.#archive = undefined
      if (mark === undefined || archive?.file !== mark.archive.file) return
      if (archive.file === spool && archive !== mark.archive) return
      const backupBytes = await fs.call('size', file)
      let bytes = backupBytes
      for await (const block of fs.blocks(archive.file, mark.bytes, archive.bytes))
        bytes = await this.#append(file, bytes, block)
      if (bytes - backupBytes !== archive.bytes - mark.bytes)
        throw new RangeEnded(`${archive.file} was truncated`)
      this.#archive = { ...archive, file, backupBytes, bytes }
      await fs.call('remove', spool)
      await this.#poll(true)
    })
  }

  #limits({ backupBytes }: Pick<Archive, 'backupBytes'>): ReturnType<typeof logLimits> {
    return logLimits(backupBytes, this.#ports.freeBytes())
  }

  async #append(file: string, size: number, bytes: Uint8Array): Promise<number> {
    const space = this.#ports.reservation()
    try {
      await space.take(bytes.length)
      return await this.#ports.fs.append(file, size, bytes)
    } finally {
      space.release()
    }
  }

  #serially<Result>(operation: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(operation)
    this.#queue = result.catch(() => undefined)
    return result
  }

  async #poll(isForced: boolean): Promise<Archive> {
    const cluster = await this.#ports.cluster()
    const { asker, map } = cluster
    const archive = this.#archive?.layout === layoutOf(cluster) ? this.#archive : await this.#open(cluster)
    this.#archive = archive
    try {
      for (const group of dataGroups(map)) await this.#readLog(archive, asker, group)
      if (isForced || asker.outside.nowMs() >= this.#dueMs) await this.#addRestorePoint(archive, cluster)
    } catch (error) {
      // After an I/O error, the content of the file is unknown.
      if (!(error instanceof Failure) || error instanceof RangeEnded || error instanceof DiskShortage)
        this.#archive = undefined
      throw error
    }
    return archive
  }

  async #addRestorePoint(archive: Archive, { asker, map }: ClusterAccess): Promise<void> {
    const { cluster, wallMs, spool, everyMs } = this.#ports
    const groups = dataGroups(map)
    const slots = await cutThrough(asker, groups)
    // The file may lack a keyspace or a group that was created before the cut.
    const { tokens, ...current } = await cluster()
    if (layoutOf(current) !== archive.layout) throw new Failure('the shard map has just changed')
    const nowMs = wallMs()
    if (nowMs < archive.atMs - maxClockSkewMs) throw new RangeEnded('the system clock moved backwards')
    for (const [at, group] of groups.entries()) await this.#readLog(archive, asker, group, slots[at])
    // The log must be durable before the restore point that refers to it.
    await this.#flush(archive)
    const atMs = Math.max(nextSecond(nowMs), archive.atMs)
    const hasNewTokens = tokens !== undefined && tokens.version !== archive.tokensVersion
    const point: Moment = {
      type: 'moment',
      atMs,
      cuts: Object.fromEntries(archive.positions),
      ...(hasNewTokens && { tokens }),
    }
    archive.bytes = await this.#append(archive.file, archive.bytes, encodeFrame(point))
    archive.atMs = atMs
    if (hasNewTokens) archive.tokensVersion = tokens.version
    if (archive.file !== spool) this.#last = { file: archive.file, atMs }
    this.#dueMs = asker.outside.nowMs() + everyMs
  }

  async #open(cluster: ClusterAccess): Promise<Archive> {
    const { fs, newest, spool } = this.#ports
    const file = newest()
    const resumed = file === undefined ? undefined : await this.#resume(file, cluster)
    await fs.call(resumed === undefined ? 'create' : 'remove', spool)
    return resumed ?? emptyArchive(spool, cluster, await positionsNow(cluster.asker, dataGroups(cluster.map)))
  }

  /** [BU11] Undefined unless the file is intact, has the same history, and the logs still hold what follows. */
  async #resume(file: string, cluster: ClusterAccess): Promise<Archive | undefined> {
    const { fs, wallMs } = this.#ports
    const size = await fs.call('size', file)
    const tail = await tailIn({ size, read: (at, length) => fs.call('read', file, at, length) })
    if (tail?.last === undefined || layoutOf(tail.begin) !== layoutOf(cluster)) return undefined
    const { last, backupBytes, bytes } = tail
    if (size - backupBytes > this.#limits(tail).maxBytes || wallMs() < last.atMs - maxClockSkewMs)
      return undefined
    if (!(await isHistory(cluster.asker, dataGroups(cluster.map), last.cuts))) return undefined
    if (size > bytes) await fs.call('truncate', file, bytes)
    return { ...emptyArchive(file, cluster, last.cuts), backupBytes, bytes, atMs: last.atMs }
  }

  /** Buffers what a group has chosen, up to slot `to` if given. */
  async #readLog(archive: Archive, asker: Asking, config: GroupConfig, to?: number): Promise<void> {
    const { group } = config
    const [from] = archive.positions.get(group) ?? [0]
    if (to !== undefined && from > to) throw new Failure(`the leader of ${group} has yet to catch up`)
    for await (const chosen of chosenAfter(asker, config, from, to)) {
      const { slot, values } = chosen
      const buffered = archive.buffered.get(group)
      if (buffered === undefined) archive.buffered.set(group, { slot, values: [...values] })
      else buffered.values.push(...values)
      archive.positions.set(group, endOf(chosen))
      archive.bufferedBytes += values.reduce((sum, { length }) => sum + length, 0)
      if (archive.bufferedBytes > maxBufferedBytes) await this.#flush(archive)
    }
  }

  async #flush(archive: Archive): Promise<void> {
    if (logBytes(archive) > this.#limits(archive).maxBytes)
      throw new RangeEnded(`${archive.file} is too large for more restore points`)
    const frames = await Promise.all(
      [...archive.buffered].map(async ([group, { slot, values }]) =>
        encodeFrame({ type: 'log', group, slot, packed: await pack(values) }),
      ),
    )
    archive.bytes = await this.#append(archive.file, archive.bytes, Buffer.concat(frames))
    archive.buffered.clear()
    archive.bufferedBytes = 0
  }
}

function emptyArchive(file: string, cluster: ClusterAccess, cuts: Positions): Archive {
  const positions = new Map(Object.entries(cuts))
  return {
    file,
    backupBytes: 0,
    bytes: 0,
    atMs: 0,
    layout: layoutOf(cluster),
    positions,
    buffered: new Map(),
    bufferedBytes: 0,
  }
}

function logBytes({ bytes, backupBytes }: Archive): number {
  return bytes - backupBytes
}

/** [BU14, BU27] What must stay the same within one file. Shards may move, and groups may change their members. */
function layoutOf({ map, level }: { readonly map: ShardMap; readonly level?: number }): string {
  const groups = dataGroups(map).map(({ group }) => group)
  return JSON.stringify([level, groups, map.ended, Object.keys(map.keyspaces).sort()])
}
