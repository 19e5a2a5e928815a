/**
 * A prefix of 0.4.0 has no head. These functions infer from its backups what a head would record (../head/SPEC.md, HD18 and
 * HD19). They are not used once the head names a timeline.
 */
import { supports } from '@synod/runtime/protocol'
import { exitCode, Failure } from '../../process/failure.ts'
import {
  byHistory,
  type Entry,
  entriesIn,
  findWith,
  formatRanges,
  historyOf,
  lastSeenMs,
  NoBackups,
  type RestorePoint,
  rangesOf,
  supersededIn,
  timelineIdOf,
} from '../catalog.ts'
import { Keyring } from '../encryption.ts'
import { isStream } from '../file.ts'
import type { BackupHeader } from '../format.ts'
import type { Standing } from '../head/decision.ts'
import { BackupReader, withReader } from '../reader.ts'
import type { Restore } from '../restore.ts'
import type { ReadableStorage } from '../storage/storage.ts'

/** Each head record repeats them. The folder of an older timeline continues as a side timeline. */
const maxTimelines = 16

function entriesOrNone(reader: BackupReader, url: string): Promise<readonly Entry[]> {
  return entriesIn(reader, url, true).catch((error: unknown) => {
    if (error instanceof NoBackups) return []
    throw error
  })
}

/** `timeline` is undefined for a cluster that is about to start empty. */
export async function legacyStanding(
  storage: ReadableStorage,
  url: string,
  cluster: string,
  timeline: string | undefined,
): Promise<Standing> {
  const all = await entriesOrNone(new BackupReader(storage, await Keyring.open(undefined)), url)
  const entries = all.filter(({ begin }) => begin?.cluster === cluster && begin.sequence !== undefined)
  if (supersededIn(entries).has(timeline)) return 'stale'
  const own = entries.filter(entry => [timeline, undefined].includes(timelineIdOf(entry)))
  // A timeline whose backups all have version 5 would have claimed if it had ever been current.
  const predatesHeads = own.some(({ begin }) => !supports(begin?.level ?? 0, 'backupHead'))
  return predatesHeads || own.length === entries.length ? 'current' : 'side'
}

export class LegacyPrefix {
  readonly #url: string
  readonly #identity: string | undefined
  #entries: readonly Entry[] = []
  #hasReportedPoint = false

  private constructor(url: string, identity: string | undefined) {
    this.#url = url
    this.#identity = identity
  }

  static async read(url: string, identity: string | undefined): Promise<LegacyPrefix> {
    const prefix = new LegacyPrefix(url, identity)
    await prefix.#refresh()
    return prefix
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0
  }

  /** Undefined unless exactly one timeline is not superseded. */
  currentTimeline(): string | undefined {
    const [only, other] = byHistory(rangesOf(this.#remaining()))
    return other === undefined ? only?.at(-1)?.timelineId : undefined
  }

  /** Oldest first. */
  formerTimelines(): string[] {
    return [...supersededIn(this.#entries), this.currentTimeline()]
      .flatMap(id => id ?? [])
      .slice(-maxTimelines)
  }

  requireOneTimeline(promoteCommand: string): void {
    const ranges = rangesOf(this.#remaining())
    if (byHistory(ranges).length <= 1) return
    throw new Failure(
      `${this.#url} has backups of several timelines or clusters, and does not record which is current; nothing was changed. ` +
        `Select one: ${promoteCommand}\n${formatRanges(ranges)}`,
      exitCode.usage,
    )
  }

  /** A cluster of several members did not record its interval, so it is taken to be `defaultIntervalMs`. */
  async latestPoint(
    cluster: string,
    defaultIntervalMs: number,
  ): Promise<Pick<RestorePoint, 'atMs' | 'nextInMs'>> {
    if (this.#hasReportedPoint) await this.#refresh()
    this.#hasReportedPoint = true
    const points = this.#remaining().flatMap(({ begin, last }) =>
      begin?.cluster === cluster && last && !supports(begin.level ?? 0, 'backupHead')
        ? [{ atMs: last.atMs, nextInMs: last.nextInMs ?? defaultIntervalMs }]
        : [],
    )
    return points.sort((a, b) => b.atMs - a.atMs || a.nextInMs - b.nextInMs)[0] ?? { atMs: 0 }
  }

  /** Whether a timeline may stem from an earlier restore with these options. */
  async hasFulfilled({ path, atMs, timeline }: Restore): Promise<boolean> {
    if (!this.#entries.some(({ begin }) => begin?.timeline) || path === '-' || (await isStream(path)))
      return false
    return withReader(path, this.#identity, async reader => {
      const point = await findWith(reader, path, atMs, timeline, { checksFrames: true })
      const { begin } = await reader.outline(point.file)
      return begin !== undefined && this.#continues(begin, point.atMs, atMs !== undefined)
    })
  }

  #continues(source: BackupHeader, pointMs: number, hasTime: boolean): boolean {
    const { timelineId } = historyOf(source)
    const present = new Set(this.#entries.map(timelineIdOf))
    const rootOf = (header: BackupHeader): string | undefined =>
      header.timeline?.origin ?? header.timeline?.parent ?? historyOf(header).timelineId
    return this.#entries.some(entry => {
      const { begin } = entry
      if (begin?.timeline === undefined || begin.timeline.id === timelineId) return false
      const { parent, forkedAtMs = 0 } = begin.timeline
      // Retention may have deleted the timelines in between.
      if (parent !== timelineId)
        return rootOf(begin) === rootOf(source) && !present.has(parent) && forkedAtMs >= pointMs
      return forkedAtMs === pointMs || (!hasTime && forkedAtMs < pointMs && lastSeenMs(entry) >= pointMs)
    })
  }

  #remaining(): readonly Entry[] {
    const superseded = supersededIn(this.#entries)
    return this.#entries.filter(entry => !superseded.has(timelineIdOf(entry)))
  }

  async #refresh(): Promise<void> {
    const read = (identity?: string): Promise<readonly Entry[]> =>
      withReader(this.#url, identity, reader => entriesOrNone(reader, this.#url))
    // A first start has no backup to decrypt, and so needs no key.
    const entries = await read()
    this.#entries = entries.some(({ lacksKey }) => lacksKey) ? await read(this.#identity) : entries
  }
}
