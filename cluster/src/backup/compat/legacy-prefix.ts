/**
 * A prefix of 0.4.0 has no head. These functions infer from its backups what a head would record (../head/SPEC.md, HD18 and
 * HD19). Once the head names a timeline, they serve only the other clusters that share the prefix (HD20).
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
import { rootOf } from '../head/shared-prefix.ts'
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

/** Undefined for a stream, which can be read only once. */
async function sourceOf({
  path,
  atMs,
  timeline,
  identity,
}: Restore): Promise<{ readonly begin: BackupHeader; readonly atMs: number } | undefined> {
  if (path === '-' || (await isStream(path))) return undefined
  return withReader(path, identity, async reader => {
    const point = await findWith(reader, path, atMs, timeline, { checksFrames: true })
    const { begin } = await reader.outline(point.file)
    return begin && { begin, atMs: point.atMs }
  })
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
  async hasFulfilled(restore: Restore): Promise<boolean> {
    const source = this.#entries.some(({ begin }) => begin?.timeline) ? await sourceOf(restore) : undefined
    return source !== undefined && this.#continues(source.begin, source.atMs, restore.atMs !== undefined)
  }

  /** Whether the source belongs to a cluster of this name that has scheduled backups here, and is unrelated to `timeline`. */
  async selectsOtherCluster(restore: Restore, cluster: string, timeline: string): Promise<boolean> {
    const headers = this.#entries.flatMap(({ begin }) =>
      begin?.cluster === cluster && begin.sequence !== undefined ? [begin] : [],
    )
    const current = headers.find(header => historyOf(header).timelineId === timeline)
    const others = current ? headers.map(rootOf).filter(root => root !== rootOf(current)) : []
    const source = others.length > 0 ? await sourceOf(restore) : undefined
    return source !== undefined && others.includes(rootOf(source.begin))
  }

  #continues(source: BackupHeader, pointMs: number, hasTime: boolean): boolean {
    const { timelineId } = historyOf(source)
    const present = new Set(this.#entries.map(timelineIdOf))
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
