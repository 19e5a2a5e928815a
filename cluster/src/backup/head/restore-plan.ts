/** Decides what empty data folders restore, and what the new timeline may replace in its backup prefix. */
import { setTimeout as sleep } from 'node:timers/promises'
import { quoted } from '../../config/command.ts'
import type { Takeover } from '../../config/history.ts'
import { Failure, failureFrom } from '../../process/failure.ts'
import { latestTimeline } from '../catalog.ts'
import { LegacyPrefix } from '../compat/legacy-prefix.ts'
import { waitForPreviousWriter } from '../compat/previous-writer.ts'
import { type BackupReader, withReader } from '../reader.ts'
import type { Restore } from '../restore.ts'
import { isScheduledName, listSegments } from '../segments.ts'
import { ignoring, namesObject, within } from '../storage/storage.ts'
import { formatTimestamp } from '../time-format.ts'
import type { LocalData } from './claim.ts'
import { isBehind, isNewRequest } from './decision.ts'
import { hashOf } from './folder-record.ts'
import type { BackupPrefix } from './prefix.ts'
import type { Head, Point } from './record.ts'
import { fullBackupHeaders, rejectSharedHead, rootsOf } from './shared-prefix.ts'

export interface RestorePlan {
  /** Undefined if the cluster starts empty. */
  readonly source: Pick<Restore, 'path' | 'atMs' | 'timeline'> | undefined
  /** Whether the source is the backup with the current point. */
  readonly isCurrentPoint?: boolean
  readonly takeover?: Takeover
}

export interface PlanOptions {
  /** Undefined for `--fresh` without a backup. */
  readonly restore: Restore | undefined
  /** A member only reads the head, because its peers may have the data. Their cluster claims when it runs. */
  readonly hasPeers: boolean
  /** With `--fresh`, a request is new even if it was fulfilled before. */
  readonly isFresh?: boolean
}

/** Identifies a request both by its meaning and by its spelling. The first changes with the date or the working directory. */
export function requestHashes(restore: Restore | undefined, prefix: string | undefined): string[] {
  if (restore === undefined) return []
  const { path, atMs, timeline = latestTimeline, spelling } = restore
  if (path === prefix && atMs === undefined && timeline === latestTimeline) return []
  return [hashOf([path, atMs, timeline]), ...(spelling === undefined ? [] : [hashOf([spelling, timeline])])]
}

/** For a drill, and for a cluster that has no backups in a bucket. */
export function planWithoutHead(restore: Restore, backupFolder: string | undefined): RestorePlan {
  if (!restore.isDrill) return { source: restore }
  const isAutomatic = requestHashes(restore, backupFolder).length === 0
  return {
    source: isAutomatic ? { ...restore, timeline: latestTimeline } : restore,
    takeover: { prefix: hashOf(backupFolder ?? restore.path), requests: [], isDrill: true },
  }
}

/** A single process holds the claim afterwards, unless it is a side timeline. Throws `Failure` if the head is unreadable. */
export async function planRestore(prefix: BackupPrefix, options: PlanOptions): Promise<RestorePlan> {
  const { restore, hasPeers, isFresh = false } = options
  const { claim, url } = prefix
  const { log, settings } = prefix.options
  const requests = requestHashes(restore, url)
  if (restore !== undefined && requests.length === 0) await checkForOtherClusters(prefix)
  const empty = { timeline: undefined, hasPeers, mayClaim: !hasPeers, isLeader: !hasPeers, requests }
  prefix.data = (): LocalData => ({ ...empty, isEmpty: true, takeover: undefined })
  await prefix.step()
  await prefix.waitForWriter(() => !hasPeers || claim.activity !== 'active')
  // Without a lease, credentials that may only read can still restore. The step has reported that nothing is stored.
  if (prefix.error !== undefined && (claim.state === 'unknown' || settings.leaseMs !== undefined)) {
    if (settings.leaseMs !== undefined || `${restore?.path}/`.startsWith(`${url}/`))
      throw new Failure(prefix.error)
    // Another source must stay usable in an outage. Its data will replace nothing, because the request may be an old one.
    prefix.data = () => undefined
    return { source: restore }
  }

  const { head } = claim
  const legacy = head.timeline === undefined ? await LegacyPrefix.read(url, restore?.identity) : undefined
  const isNew =
    isFresh ||
    restore === undefined ||
    (isNewRequest(requests, head.requests) && !(await legacy?.hasFulfilled(restore)))
  const isLegacyActive = legacy !== undefined && (await hasActiveWriter(prefix, legacy, hasPeers || isNew))
  if (!isNew && (isLegacyActive || claim.state === 'wait')) throw prefix.activeWriterError()
  const isForeign =
    isNew && !isFresh && restore !== undefined && (await restoresOtherCluster(prefix, restore))
  const isSide = isLegacyActive || isForeign || (isNew && (claim.state === 'side' || claim.state === 'wait'))
  const hasWholeParent = !isNew && head.point !== undefined && (claim.predecessor ?? head).isComplete
  const takeover: Takeover = {
    prefix: hashOf(url),
    requests,
    ...(!isSide && { mark: head.mark }),
    ...(claim.activity === 'silent' && { silentSince: head.renewed }),
    ...(hasWholeParent && { hasWholeParent }),
    // Without a lease, the released folder may have served again during an outage, which the head does not show.
    ...(hasWholeParent &&
      head.isLeased &&
      !hasPeers &&
      settings.leaseMs !== undefined && { isSeamless: true }),
    ...(legacy && { legacyTimelines: legacy.formerTimelines() }),
  }
  // From here on, the process may claim only while the current point is the one that it has planned for.
  prefix.data = (): LocalData => ({ ...empty, isEmpty: false, takeover })
  if (isSide) await claim.release(claim.predecessor?.isComplete === true).then(() => prefix.step())
  if (isNew) {
    if (!isSide) reportReplacement(prefix, head.timeline ?? legacy?.currentTimeline(), head.point)
    return { source: restore, takeover }
  }
  if (requests.length > 0) {
    const message =
      `the restore options have already taken effect once, so the current data in ${url} is used instead. ` +
      'To repeat that restore deliberately, change "at" by a second, or give its backup another name'
    log('warn', message, {})
  }
  if (head.point !== undefined) {
    reportCrash(prefix, claim.predecessor)
    return {
      source: { path: await currentBackup(prefix, head, head.point, restore.identity) },
      isCurrentPoint: true,
      takeover,
    }
  }
  if (legacy?.isEmpty) {
    log('warn', 'the bucket has no backup under this prefix, so a new cluster starts empty', { path: url })
    return { source: undefined, takeover }
  }
  legacy?.requireOneTimeline(prefix.promoteCommand(undefined))
  return { source: { path: url, timeline: head.timeline ?? latestTimeline }, takeover }
}

/** Runs before the claim, so that a rejected start asks no other application for a handover (HD21). */
async function checkForOtherClusters({ claim, storage, url, options }: BackupPrefix): Promise<void> {
  await claim.read().catch((error: Error) => Promise.reject(failureFrom(error)))
  const { head } = claim
  if (head.timeline === undefined) return
  const headers = await fullBackupHeaders(storage, url, options.cluster)
  rejectSharedHead(url, head, headers)
  if (rootsOf(headers).length <= 1) return
  const message =
    `${url} has backups of unrelated clusters with the same name, and this restore selects the current timeline, ${head.timeline}. ` +
    `If that belongs to another application, stop this one, and restore it with "timeline": backup --list ${quoted(url)} shows them`
  options.log('warn', message, {})
}

/** Applications with the same name may share a prefix, and the restore of one must not displace the other (HD20). */
async function restoresOtherCluster(
  { claim, url, options }: BackupPrefix,
  restore: Restore,
): Promise<boolean> {
  const { timeline } = claim.head
  if (timeline === undefined) return false
  const backups = await LegacyPrefix.read(url, restore.identity)
  if (!(await backups.selectsOtherCluster(restore, options.cluster, timeline))) return false
  // The head does not record the requests of a side timeline.
  if (!(await backups.hasFulfilled(restore))) return true
  throw new Failure(
    'the restore options may be left over from an earlier restore, whose timeline has later data; nothing was changed. ' +
      `Set "timeline" to the one that you need: backup --list ${quoted(url)} shows them`,
  )
}

function hasActiveWriter(
  { url, options }: BackupPrefix,
  legacy: LegacyPrefix,
  returnsEarly: boolean,
): Promise<boolean> {
  const latestPoint = (): ReturnType<LegacyPrefix['latestPoint']> =>
    legacy.latestPoint(options.cluster, options.settings.momentsMs)
  return waitForPreviousWriter(url, { latestPoint, wallMs: Date.now, sleep, log: options.log }, returnsEarly)
}

function reportReplacement(
  prefix: BackupPrefix,
  timeline: string | undefined,
  point: Point | undefined,
): void {
  if (timeline === undefined) return
  const until = point === undefined ? '' : `, which has writes up to ${formatTimestamp(point.atMs)}`
  const message =
    `the new data replaces the current timeline of ${prefix.url}${until}. Its backups are kept. ` +
    `To undo this, run the following command, and then restore into empty folders: ${prefix.promoteCommand(timeline)}`
  prefix.options.log('warn', message, {})
}

function reportCrash({ options }: BackupPrefix, previous: Head | undefined): void {
  if (previous?.point === undefined || previous.isComplete || previous.isReplicated) return
  const time = formatTimestamp(previous.point.atMs)
  options.log(
    'warn',
    `the previous process did not shut down cleanly, so its writes since ${time} may be missing`,
    {},
  )
}

/** Later segments of the same backup extend the current point, so the restore reads the backup to its end. */
async function currentBackup(
  prefix: BackupPrefix,
  head: Head,
  point: Point,
  identity: string | undefined,
): Promise<string> {
  const file = within(prefix.url, point.file)
  if (point.segments === 0 && !prefix.claim.predecessor?.isComplete)
    return (await newerManualBackup(prefix, head, point, identity)) ?? file
  const { segments } = await listSegments(prefix.storage, file)
  if (segments.length >= point.segments) return file
  throw new Failure(
    `${file}.log/ lacks segment ${segments.length}, so the writes up to ${formatTimestamp(point.atMs)} cannot be restored; ` +
      `nothing was changed. Put the missing objects back, or set "at" to a time that backup --list ${quoted(prefix.url)} shows`,
  )
}

/** Without restore points, a manual backup before a shutdown is how an application saves its last writes. */
async function newerManualBackup(
  prefix: BackupPrefix,
  head: Head,
  point: Point,
  identity: string | undefined,
): Promise<string | undefined> {
  const { storage, url } = prefix
  const { files } = await storage.list(url)
  // The times of the server only limit which objects are read. Log slots decide which backup is the newest.
  const storedMs = files.find(({ name }) => name === point.file)?.mtimeMs ?? 0
  const candidates = files
    .filter(
      ({ name, mtimeMs }) => mtimeMs >= storedMs && namesObject(within(url, name)) && !isScheduledName(name),
    )
    .sort((a, b) => a.mtimeMs - b.mtimeMs)
  let newest: { readonly file?: string; readonly slots: Point['slots'] } = { slots: point.slots }
  for (const { name } of candidates) {
    const file = within(url, name)
    const slots = await withReader(url, identity, async reader => {
      const outline = await reader.outline(file).catch(ignoring('ENOENT', 'EACCES'))
      return outline?.begin?.clusterId === head.timeline
        ? slotsOf(reader, file, Object.keys(point.slots))
        : undefined
    })
    if (slots !== undefined && !isBehind(slots, newest.slots)) newest = { file, slots }
  }
  return newest.file
}

/** Reads a backup only until it has found the cuts of these groups. */
async function slotsOf(
  reader: BackupReader,
  file: string,
  groups: readonly string[],
): Promise<Point['slots']> {
  const slots: Record<string, number> = {}
  for await (const frame of reader.frames(file, { appendedPoints: 0, segments: 0 })) {
    if (frame.type === 'group') slots[frame.group] = frame.cut
    if (groups.every(group => group in slots)) break
  }
  return slots
}
