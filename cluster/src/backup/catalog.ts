/** Lists the restore points of a file, folder or bucket, and selects the one to restore (SPEC.md, BU9, BU16 and BU17). */
import { lstat, readdir, stat } from 'node:fs/promises'
import { basename } from 'node:path'
import { isBucket } from '../config/backup.ts'
import { quoted } from '../config/command.ts'
import { codeOf, exitCode, Failure } from '../process/failure.ts'
import { type BackupHeader, salvageWarnings, timelineName } from './format.ts'
import { headsIn } from './head/head-log.ts'
import { type Head, idleTimeOf } from './head/record.ts'
import { rejectSharedHead } from './head/shared-prefix.ts'
import { type BackupReader, type Contents, type Extent, withReader } from './reader.ts'
import { isDeltaName, isScheduledName, logSuffix } from './segments.ts'
import { BucketError, isContentError, namesObject, within } from './storage/storage.ts'
import { supersededTimelines } from './superseded.ts'
import { formatTimestamp, parseTimestamp } from './time-format.ts'

/** The intact restore points of a file. Times are Unix milliseconds. */
export interface RestoreRange {
  readonly file: string
  readonly cluster: string
  /** `original` for a cluster that was never restored. */
  readonly timeline: string
  /** For an original timeline, the ID of the cluster. Older backups may have none. */
  readonly timelineId: string | undefined
  readonly forkedAtMs: number | undefined
  readonly fromMs: number
  readonly toMs: number
  readonly bytes: number
}

export interface Catalog {
  /** Oldest first. */
  readonly ranges: readonly RestoreRange[]
  /** A message for each corrupt or unreadable file. */
  readonly errors: readonly string[]
  /** A message for each truncated tail. */
  readonly warnings: readonly string[]
  /** The IDs of the timelines that a head names. */
  readonly current: readonly string[]
}

export interface RestorePoint {
  readonly file: string
  readonly begin: BackupHeader
  readonly atMs: number
  /** Where it ends in the file. */
  readonly bytes: number
  /** Replaces `bytes` if the backup is not a plain local file. */
  readonly extent?: Extent
  /** Problems that do not prevent the restore. Callers must show them. */
  readonly warnings: readonly string[]
}

/** The folder or prefix was listed successfully, and holds no part of a backup. */
export class NoBackups extends Failure {}

interface FindOptions {
  readonly checksFrames?: boolean
  /** The path or text of an age identity file. */
  readonly identity?: string | undefined
}

/** Selects the current timeline. Without a head, that is the one that has replaced all others (HD18). */
export const latestTimeline = 'latest'

export interface Entry extends Contents {
  readonly file: string
  readonly isSkipped?: true
  /** For an archived object: it cannot hold a restore point after this time. */
  readonly storedMs?: number | undefined
  /** Its last point also stands for the times up to this one (BU105). */
  readonly idleUntilMs?: number
}

/** Checks every byte of a backup, or of those in a folder. Throws `Failure` if there is none. */
export function catalogOf(path: string, timeline?: string, identity?: string): Promise<Catalog> {
  return withReader(path, identity, async reader => {
    const found = await entriesIn(reader, path, false)
    const heads = await headsBeside(reader, path, found)
    const all = withIdleTimes(found, heads)
    const entries = ofTimeline(
      path,
      timeline === latestTimeline ? withoutReplaced(path, all, heads, false) : all,
      timeline,
    )
    return {
      ranges: rangesOf(entries),
      errors: entries.flatMap(errorOf),
      warnings: entries.flatMap(warningOf),
      current: [...heads.values()].flatMap(head => head.timeline ?? []),
    }
  })
}

/** Only the ranges, without a report of corruption. Throws `Failure` if there is no backup file. */
export function rangesIn(path: string): Promise<readonly RestoreRange[]> {
  return withReader(path, undefined, async reader => {
    const entries = await entriesIn(reader, path, true)
    return rangesOf(withIdleTimes(entries, await headsBeside(reader, path, entries)))
  })
}

/**
 * The last restore point up to `atMs`, or the last of all. `timeline` is a timeline's name or ID prefix, or a cluster
 * name. Throws `Failure` if no timeline or several have such a point, or if corruption may hide a later one. With
 * `checksFrames`, the caller checks the base backup, so it is checked here only if another file could replace it.
 */
export function findRestorePoint(
  path: string,
  atMs?: number,
  timeline?: string,
  options: FindOptions = {},
): Promise<RestorePoint> {
  return withReader(path, options.identity, reader => findWith(reader, path, atMs, timeline, options))
}

/** Like `findRestorePoint`, with an open reader. */
export async function findWith(
  reader: BackupReader,
  path: string,
  atMs?: number,
  timeline?: string,
  { checksFrames = false }: FindOptions = {},
): Promise<RestorePoint> {
  let entries = await entriesIn(reader, path, true)
  if (atMs !== undefined) {
    // A corrupt head only hides idle times, and must not prevent a recovery to an earlier time.
    const heads = await headsBeside(reader, path, entries).catch((error: unknown) =>
      isContentError(error) ? new Map<string, Head>() : Promise.reject(error),
    )
    // A new point replaces the idle time in the head, so a listing from before that point would end too early.
    if ([...heads.values()].some(head => isAheadOf(entries, head)))
      entries = await entriesIn(reader, path, true)
    entries = withIdleTimes(entries, heads)
  }
  if (timeline === latestTimeline || (timeline === undefined && atMs === undefined)) {
    const heads = await headsBeside(reader, path, entries)
    const headers = entries.flatMap(({ begin }) => begin ?? [])
    for (const head of heads.values()) rejectSharedHead(path, head, headers)
    entries = withoutReplaced(path, entries, heads, atMs === undefined)
  }
  entries = ofTimeline(path, entries, timeline)
  for (;;) {
    const best = select(path, entries, atMs, timeline)
    const { file, fromMs, toMs } = best
    const outline = entries.find(entry => entry.file === file) as Entry
    const skipBase = checksFrames && entries.length === 1
    // No other backup could replace this one, so a check would only download it twice.
    const isFinal =
      checksFrames && outline.extent !== undefined && (atMs === undefined || (skipBase && atMs === toMs))
    const checked: Contents = isFinal
      ? outline
      : await reader.inspect(file, { untilMs: atMs ?? toMs, skipBase })
    if (checked.lacksKey) throw new Failure(`${file} ${checked.damage?.reason}; nothing was changed`)
    const { bytes, extent, damage } = checked
    const hasNewDamage =
      extent !== undefined && damage !== undefined && damage.reason !== outline.damage?.reason
    if (bytes !== undefined && !hasNewDamage) {
      const torn = entries.filter(
        entry => entry.isSkipped || (atMs === undefined && (entry.file === file || entry.last)),
      )
      const warnings = [
        ...entries.flatMap(errorOf),
        ...torn.flatMap(warningOf),
        ...salvageWarnings(checked.begin?.salvage ? { salvage: checked.begin.salvage } : {}),
      ]
      if (atMs !== undefined && atMs < fromMs) {
        warnings.push(
          `--at matches the name of ${file}, whose first restore point is later: ${formatTimestamp(fromMs)}`,
        )
      }
      if (byHistory(rangesOf(entries)).length > 1) {
        warnings.push(`${path} has several timelines, of which only one covers this time. ${heading(best)}`)
      }
      return {
        file,
        begin: outline.begin as BackupHeader,
        atMs: checked.last?.atMs ?? fromMs,
        bytes,
        ...(extent && { extent }),
        warnings,
      }
    }
    // The corruption is in a part that the first pass did not check.
    const corrupt = {
      file,
      ...checked,
      ...(damage && outline.extent && { damage: { ...damage, lastSeenMs: toMs } }),
    }
    entries = entries.map(entry => (entry === outline ? corrupt : entry))
  }
}

function select(path: string, entries: readonly Entry[], atMs?: number, timeline?: string): RestoreRange {
  const ranges = rangesOf(entries)
  const errors = entries.flatMap(errorOf)
  if (ranges.length === 0) throw new Failure(`${errors.join('\n')}; nothing was changed`)
  const reject = (why: string) =>
    new Failure(
      [`${path} ${why}`, formatRanges(ranges), ...errors, ...entries.flatMap(warningOf)].join('\n'),
      errors.length > 0 ? exitCode.failed : exitCode.usage,
    )
  const covers = (fromMs: number, toMs: number) => atMs === undefined || (fromMs <= atMs && atMs <= toMs)
  const covering = ranges.filter(({ fromMs, toMs }) => covers(fromMs, toMs))
  const isNamed = ({ file, fromMs }: RestoreRange) =>
    atMs !== undefined && atMs < fromMs && stampOf(file) === atMs
  const candidates = covering.length > 0 ? covering : ranges.filter(isNamed)
  if (candidates.length === 0) throw reject(`has no restore point at ${formatTimestamp(atMs ?? 0)}. It has:`)
  // A timeline remains a candidate even if its file is corrupt.
  const rivals = entries.flatMap(entry =>
    entry.begin && covers(entry.begin.madeMs, lastSeenMs(entry)) ? [historyOf(entry.begin)] : [],
  )
  if (byHistory([...rivals, ...candidates]).length > 1) {
    throw reject('has backups of several timelines or clusters: select one with --timeline, or name a file')
  }
  // Of equal candidates, the newest file has the least log to replay.
  const newest = candidates.reduce((one, other) => (other.toMs >= one.toMs ? other : one))
  // [BU88] But a full backup from the second of a shutdown may lack the last writes.
  const closed = new Set(entries.filter(({ last }) => last?.nextInMs === 0).map(({ file }) => file))
  const best = candidates.findLast(({ file, toMs }) => toMs === newest.toMs && closed.has(file)) ?? newest
  if (atMs !== undefined || !entries.some(entry => mayHideLaterPoint(entry, best, timeline))) return best
  const remedy = `To use the last intact restore point, add --at ${quoted(formatTimestamp(best.toMs))}`
  throw new Failure([...errors, 'Later restore points may be lost; nothing was changed.', remedy].join('\n'))
}

/** [BU16] A restore of the latest state must not silently skip a later point in a corrupt file. */
function mayHideLaterPoint(entry: Entry, best: RestoreRange, timeline: string | undefined): boolean {
  const { file, begin, damage } = entry
  if (damage === undefined) return false
  // An unidentified file may belong to the timeline from which the best one forked.
  if (
    begin === undefined &&
    entry.storedMs === undefined &&
    best.forkedAtMs !== undefined &&
    timeline === undefined
  )
    return true
  const fromMs = begin?.madeMs ?? stampOf(file) ?? entry.storedMs
  const bestFromMs = begin === undefined ? (stampOf(best.file) ?? best.fromMs) : best.fromMs
  if (fromMs === undefined || fromMs >= bestFromMs || lastSeenMs(entry) > best.toMs) return true
  // Appending moves on to the next scheduled backup, but continues past a manual one.
  return entry.storedMs === undefined && damage.lastSeenMs === undefined && best.toMs === best.fromMs
}

/** The time in the name of a scheduled backup, which may be shortly before its cut. */
function stampOf(file: string): number | undefined {
  return parseTimestamp(
    basename(file)
      .match(/\d{8}T\d{6}Z/g)
      ?.at(-1) ?? '',
    0,
  )
}

export function lastSeenMs({ begin, last, damage }: Entry): number {
  return Math.max(begin?.madeMs ?? 0, last?.atMs ?? 0, damage?.lastSeenMs ?? 0)
}

export async function entriesIn(
  reader: BackupReader,
  path: string,
  isOutline: boolean,
): Promise<readonly Entry[]> {
  const entries: Entry[] = []
  const files = await filesIn(reader, path)
  for (const file of files) {
    if (file !== path && file.endsWith(logSuffix)) {
      entries.push({ file, damage: { reason: 'has restore points whose base backup is missing' } })
      continue
    }
    try {
      entries.push({ file, ...(await (isOutline ? reader.outline(file) : reader.inspect(file))) })
    } catch (error) {
      // [BU84] Retention may be deleting it, or it is archived. Any other error says nothing about this backup.
      if (error instanceof BucketError && file !== path && ['ENOENT', 'EACCES'].includes(error.code)) {
        const {
          files: [listed],
        } = await reader.storage.list(path, basename(file))
        // Segments can be later than their base backup.
        const storedMs = isScheduledName(file) ? undefined : listed?.mtimeMs
        entries.push({ file, storedMs, damage: { reason: `is unavailable: ${error.message}` } })
        continue
      }
      if (!(error instanceof Error && 'syscall' in error)) throw error
      // Retention may have deleted the file meanwhile. A dangling link is a missing backup.
      if ((await lstat(file).catch(codeOf)) === 'ENOENT') continue
      entries.push({ file, damage: { reason: `cannot be read (${error.message.split(',')[0]})` } })
    }
  }
  if (entries.length === 0) throw new NoBackups(`${path} has no backup files (*.synod)`, exitCode.usage)
  if (isBucket(path) || !reader.keyring.isEmpty || entries.every(({ lacksKey }) => lacksKey)) return entries
  // A copy that an operator has encrypted must not prevent a restore from the plain backups beside it.
  const isCopy = ({ file, lacksKey, begin }: Entry): boolean =>
    lacksKey === true && !begin && file.endsWith('.age')
  return entries.map(entry => (isCopy(entry) ? { file: entry.file, isSkipped: true } : entry))
}

const converted = /\.(age|gz|zst|xz|bz2|zip)$/

/** The backups, and the segment folders that lack theirs. */
async function filesIn({ storage }: BackupReader, path: string): Promise<readonly string[]> {
  if (namesObject(path)) return [path]
  if (isBucket(path)) {
    const { files, folders } = await storage.list(path)
    return backupsAmong(path, [...files.map(({ name }) => name), ...folders])
  }
  try {
    if (!(await stat(path)).isDirectory()) return [path]
  } catch (error) {
    if (codeOf(error) === 'ENOENT') throw new Failure(`there is no file ${path}`, exitCode.usage)
    throw error
  }
  return backupsAmong(path, await readdir(path))
}

function backupsAmong(folder: string, names: readonly string[]): readonly string[] {
  const all = new Set(names)
  const isBackup = (name: string): boolean => {
    if (/Z-[\da-f]{8}\.(synod|delta)(\.age)?\.log$/.test(name))
      return !all.has(name.slice(0, -logSuffix.length))
    if (isDeltaName(name)) return true
    const plain = name.replace(converted, '')
    return plain.endsWith('.synod') && (plain === name || !all.has(plain) || all.has(name + logSuffix))
  }
  // macOS stores metadata in `._NAME` on network shares.
  return names.filter(name => isBackup(name) && !name.startsWith('._')).map(name => within(folder, name))
}

export function rangesOf(entries: readonly Entry[]): readonly RestoreRange[] {
  const ranges = entries.flatMap(({ file, begin, last, bytes, idleUntilMs = 0 }) => {
    if (begin === undefined || bytes === undefined) return []
    const toMs = Math.max(last?.atMs ?? begin.madeMs, idleUntilMs)
    return [{ file, ...historyOf(begin), fromMs: begin.madeMs, toMs, bytes }]
  })
  return ranges.sort((a, b) => a.fromMs - b.fromMs)
}

function errorOf({ file, begin, last, bytes, damage }: Entry): string[] {
  if (damage === undefined) return []
  if (begin === undefined || bytes === undefined) return [`${file} ${damage.reason}`]
  return [
    `${file} ${damage.reason}; it is intact up to --at ${quoted(formatTimestamp(last?.atMs ?? begin.madeMs))}`,
  ]
}

function warningOf(entry: Entry): string[] {
  if (entry.isSkipped) return [`${entry.file} is encrypted, and was skipped: to include it, add --identity`]
  if (entry.tornBytes === undefined) return []
  return [
    `${entry.file} is truncated or still being written: ${entry.tornBytes} bytes of an incomplete restore point ` +
      `follow the last complete one, ${formatTimestamp(lastSeenMs(entry))}`,
  ]
}

type History = Pick<RestoreRange, 'cluster' | 'timeline' | 'timelineId' | 'forkedAtMs'>

export function historyOf({ cluster, clusterId, timeline, map }: BackupHeader): History {
  const timelineId = timeline?.id ?? clusterId ?? map.id
  return { cluster, timeline: timelineName(timeline), timelineId, forkedAtMs: timeline?.forkedAtMs }
}

/** Groups by cluster and timeline. Backups from before a cluster had an ID join its oldest original timeline. */
export function byHistory<Item extends History>(items: readonly Item[]): readonly (readonly Item[])[] {
  const groups = Map.groupBy(items, ({ cluster, timeline, timelineId }) => {
    const isSuccessor = (other: Item) =>
      other.cluster === cluster && other.timeline === timeline && other.timelineId
    return `${cluster} ${timelineId ?? items.find(isSuccessor)?.timelineId}`
  })
  return [...groups.values()]
}

export function timelineIdOf({ begin }: Entry): string | undefined {
  return begin && historyOf(begin).timelineId
}

export function supersededIn(entries: readonly Entry[]): ReadonlySet<string | undefined> {
  return supersededTimelines(
    entries.map(entry => ({
      id: timelineIdOf(entry),
      timeline: entry.begin?.timeline,
      toMs: lastSeenMs(entry),
    })),
  )
}

/** Only a bucket prefix, or a copy of one, has heads. */
async function headsBeside(
  reader: BackupReader,
  path: string,
  entries: readonly Entry[],
): Promise<ReadonlyMap<string, Head>> {
  return entries.some(({ file }) => file !== path && isScheduledName(file))
    ? headsIn(reader.storage, path)
    : new Map()
}

function isAheadOf(entries: readonly Entry[], { point }: Head): boolean {
  if (point === undefined) return false
  const entry = entries.find(({ file }) => basename(file) === point.file)
  return entry === undefined || (entry.extent?.segments ?? 0) < point.segments
}

/** [BU105] The head records how long the current backup has been idle, and the timeline that replaces it takes over that record. */
function withIdleTimes(entries: readonly Entry[], heads: ReadonlyMap<string, Head>): readonly Entry[] {
  const records = [
    ...entries.flatMap(({ begin }) => begin?.timeline?.takeover?.idle ?? []),
    ...[...heads.values()].flatMap(head => idleTimeOf(head) ?? []),
  ]
  return entries.map(entry => {
    // A backup that has lost its last segments lacks the point that was idle.
    const own = records.filter(
      ({ file, segments }) => file === basename(entry.file) && segments <= (entry.extent?.segments ?? 0),
    )
    return own.length === 0
      ? entry
      : { ...entry, idleUntilMs: Math.max(...own.map(({ untilMs }) => untilMs)) }
  })
}

/** Omits the timelines that a head has replaced. For the latest point, the head also selects among the scheduled backups. */
function withoutReplaced(
  path: string,
  entries: readonly Entry[],
  heads: ReadonlyMap<string, Head>,
  isForLatestPoint: boolean,
): readonly Entry[] {
  let remaining = entries
  for (const [cluster, { timeline, point }] of heads) {
    if (timeline === undefined) continue
    const current = isForLatestPoint && entries.find(({ file }) => basename(file) === point?.file)
    remaining = remaining.filter(entry => {
      const isScheduled =
        isScheduledName(entry.file) && basename(entry.file).replace(/-\w+-[\w.]+$/, '') === cluster
      if (current && isScheduled) return entry === current
      return entry.begin?.cluster !== cluster || timelineIdOf(entry) === timeline
    })
  }
  if (remaining.length > 0) return remaining
  throw new Failure(
    `${path} has no backup of its current timeline: select another with --timeline. It has:\n${formatRanges(rangesOf(entries))}`,
  )
}

/** Keeps unidentified files, which may belong to any timeline. */
function ofTimeline(path: string, entries: readonly Entry[], selector: string | undefined): readonly Entry[] {
  if (selector === undefined) return entries
  if (selector === latestTimeline && !entries.some(({ begin }) => begin?.cluster === selector)) {
    const superseded = supersededIn(entries)
    return entries.filter(entry => !superseded.has(timelineIdOf(entry)))
  }
  const own = entries.filter(({ begin }) => begin === undefined || isOfTimeline(begin, selector))
  if (own.length > 0) return own
  throw new Failure(
    `${path} has no timeline ${selector}. It has:\n${formatRanges(rangesOf(entries))}`,
    exitCode.usage,
  )
}

export function isOfTimeline(begin: BackupHeader, selector: string): boolean {
  const { cluster, timeline, timelineId } = historyOf(begin)
  // A very short prefix could match by accident.
  const isPrefix = selector.length >= 4 && timelineId?.startsWith(selector) === true
  return (
    isPrefix ||
    [timeline, timelineId, cluster, `${cluster}/${timeline}`, `${cluster}/${timelineId}`].includes(selector)
  )
}

/** A heading for each timeline, and a line for each of its files. */
export function formatRanges(ranges: readonly RestoreRange[], current: readonly unknown[] = []): string {
  const line = ({ fromMs, toMs, file }: RestoreRange) =>
    `  ${formatTimestamp(fromMs)} to ${formatTimestamp(toMs)}  ${file}`
  return byHistory(ranges)
    .flatMap(group => [
      ...group.slice(-1).map(last => heading(last) + (current.includes(last.timelineId) ? ' (current)' : '')),
      ...group.map(line),
    ])
    .join('\n')
}

function heading({ cluster, timeline, timelineId, forkedAtMs }: History): string {
  const id = timelineId === undefined ? '' : ` (ID ${timelineId.slice(0, 8)})`
  const fork = forkedAtMs === undefined ? '' : `, restored from ${formatTimestamp(forkedAtMs)}`
  return `Cluster ${cluster}, timeline ${timeline}${id}${fork}`
}
