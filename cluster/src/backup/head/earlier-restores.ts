/** Infers from the backups in a prefix what its head does not record (SPEC.md, HD19 and HD20). */
import {
  type Entry,
  entriesIn,
  findWith,
  historyOf,
  lastSeenMs,
  NoBackups,
  timelineIdOf,
} from '../catalog.ts'
import { isStream } from '../file.ts'
import type { BackupHeader } from '../format.ts'
import { type BackupReader, withReader } from '../reader.ts'
import type { Restore } from '../restore.ts'
import { rootOf } from './shared-prefix.ts'

export function entriesOrNone(reader: BackupReader, url: string): Promise<readonly Entry[]> {
  return entriesIn(reader, url, true).catch((error: unknown) => {
    if (error instanceof NoBackups) return []
    throw error
  })
}

export async function readPrefix(url: string, identity: string | undefined): Promise<readonly Entry[]> {
  // A first start has no backup to decrypt, and so needs no key.
  const entries = await withReader(url, undefined, reader => entriesOrNone(reader, url))
  if (!entries.some(({ lacksKey }) => lacksKey)) return entries
  return withReader(url, identity, reader => entriesOrNone(reader, url))
}

/** Whether a timeline may stem from an earlier restore with these options. */
export async function hasFulfilled(entries: readonly Entry[], restore: Restore): Promise<boolean> {
  const source = entries.some(({ begin }) => begin?.timeline) ? await sourceOf(restore) : undefined
  if (source === undefined) return false
  const { timelineId } = historyOf(source.begin)
  const present = new Set(entries.map(timelineIdOf))
  return entries.some(entry => {
    const { begin } = entry
    if (begin?.timeline === undefined || begin.timeline.id === timelineId) return false
    const { parent, forkedAtMs = 0 } = begin.timeline
    // Retention may have deleted the timelines in between.
    if (parent !== timelineId)
      return rootOf(begin) === rootOf(source.begin) && !present.has(parent) && forkedAtMs >= source.atMs
    if (forkedAtMs === source.atMs) return true
    return restore.atMs === undefined && forkedAtMs < source.atMs && lastSeenMs(entry) >= source.atMs
  })
}

/** Whether the source belongs to a cluster of this name that has scheduled backups here, and is unrelated to `timeline`. */
export async function selectsOtherCluster(
  entries: readonly Entry[],
  restore: Restore,
  cluster: string,
  timeline: string,
): Promise<boolean> {
  const headers = entries.flatMap(({ begin }) =>
    begin?.cluster === cluster && begin.sequence !== undefined ? [begin] : [],
  )
  const current = headers.find(header => historyOf(header).timelineId === timeline)
  const others = current ? headers.map(rootOf).filter(root => root !== rootOf(current)) : []
  const source = others.length > 0 ? await sourceOf(restore) : undefined
  return source !== undefined && others.includes(rootOf(source.begin))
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
