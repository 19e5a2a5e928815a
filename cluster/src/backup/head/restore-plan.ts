/** Decides what empty data folders restore, and what the new timeline may replace in its backup prefix. */
import { quoted } from '../../config/command.ts'
import type { Takeover } from '../../config/history.ts'
import { Failure, failureFrom } from '../../process/failure.ts'
import { currentTimeline, formerTimelines, requireOneTimeline } from '../../upgrade/backup/headless-prefix.ts'
import { latestTimeline } from '../catalog.ts'
import { type BackupReader, withReader } from '../reader.ts'
import type { Restore } from '../restore.ts'
import { isScheduledName, listSegments } from '../segments.ts'
import { ignoring, namesObject, within } from '../storage/storage.ts'
import { formatTimestamp } from '../time-format.ts'
import type { LocalData } from './claim.ts'
import { isBehind, isNewRequest } from './decision.ts'
import { hasFulfilled, readPrefix, selectsOtherCluster } from './earlier-restores.ts'
import { hashOf } from './folder-record.ts'
import type { BackupPrefix } from './prefix.ts'
import { type Head, idleTimeOf, type Point } from './record.ts'
import { fullBackupHeaders, rejectSharedHead, rootsOf } from './shared-prefix.ts'

export interface RestorePlan {
  /** Undefined if the cluster starts empty. */
  readonly source: Pick<Restore, 'path' | 'atMs' | 'timeline'> | undefined
  /** Whether the source is the backup with the current point. */
  readonly isCurrentPoint?: boolean
  /** For the current point: the head before this process has claimed it. */
  readonly head?: Head
  readonly takeover?: Takeover
}

export interface PlanOptions {
  /** Undefined for `--fresh` without a backup. */
  readonly restore: Restore | undefined
  /** A member only reads the head, because its peers may have the data. Their cluster claims when it runs. */
  readonly hasPeers: boolean
  /** With `--fresh`, a request is new even if it was fulfilled before. */
  readonly isFresh?: boolean
  /** The backup that the process has been reading since before its claim, and whose segments it has thereby checked. */
  readonly downloaded?: string | undefined
}

/** Identifies a request both by its meaning and by its spelling. The first changes with the date or the working directory. */
export function requestHashes(restore: Restore | undefined, prefix: string | undefined): string[] {
  if (restore === undefined) return []
  const { path, atMs, timeline = latestTimeline, spelling } = restore
  if (path === prefix && atMs === undefined && timeline === latestTimeline) return []
  return [hashOf([path, atMs, timeline]), ...(spelling === undefined ? [] : [hashOf([spelling, timeline])])]
}

/** Whether the options ask for other data than the current point, and must still take effect. */
export function isNewRestore(prefix: BackupPrefix, restore: Restore, fulfilled: readonly string[]): boolean {
  return isNewRequest(requestHashes(restore, prefix.url), restore.isRepeated ? [] : fulfilled)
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

/** Reads the head, and rejects what must not lead to a request for a handover. Call it before `planRestore`. */
export async function checkRequest(prefix: BackupPrefix, restore: Restore, hasPeers: boolean): Promise<void> {
  const { claim, url } = prefix
  if (requestHashes(restore, url).length === 0) return checkForOtherClusters(prefix)
  const read = claim.read()
  // The plan reports the failure, and decides whether the restore can do without the head.
  if (!prefix.wouldBeExclusive(hasPeers)) return void (await Promise.allSettled([read]))
  await read.catch((error: Error) => Promise.reject(failureFrom(error)))
  if (!isNewRestore(prefix, restore, claim.head.requests) || restore.isRepeated) return
  if (await restoresOtherCluster(prefix, restore))
    throw new Failure(
      `the restore selects another application than the one that is current in ${url}, so its writes would be lost at the next start; ` +
        `nothing was changed. Give it its own backup.folder, or make it current: ${prefix.promoteCommand(undefined)}`,
    )
}

/** A single process holds the claim afterwards, unless it is a side timeline. Throws `Failure` if the head is unreadable. */
export async function planRestore(prefix: BackupPrefix, options: PlanOptions): Promise<RestorePlan> {
  const { restore, hasPeers } = options
  const { claim, url } = prefix
  const { log, settings } = prefix.options
  const requests = requestHashes(restore, url)
  const isFresh = options.isFresh === true || (restore?.isRepeated === true && requests.length > 0)
  const empty = { timeline: undefined, hasPeers, mayClaim: !hasPeers, isLeader: !hasPeers, requests }
  prefix.data = (): LocalData => ({ ...empty, isEmpty: true, takeover: undefined })
  await prefix.step()
  await prefix.waitForWriter(() => !hasPeers || claim.activity !== 'active')
  // Without a lease or a handover, credentials that may only read can still restore. The step has reported that nothing is stored.
  const needsClaim = settings.leaseMs !== undefined || prefix.isExclusive
  if (prefix.error !== undefined && (claim.state === 'unknown' || needsClaim)) {
    if (needsClaim || `${restore?.path}/`.startsWith(`${url}/`)) throw new Failure(prefix.error)
    // Another source must stay usable in an outage. Its data will replace nothing, because the request may be an old one.
    prefix.data = () => undefined
    return { source: restore }
  }

  const { head } = claim
  const headless = head.timeline === undefined ? await readPrefix(url, restore?.identity) : undefined
  const isNew =
    isFresh ||
    restore === undefined ||
    (isNewRequest(requests, head.requests) && !(await hasFulfilled(headless ?? [], restore)))
  if (!isNew && claim.state === 'wait') throw prefix.activeWriterError()
  const isForeign =
    isNew && !isFresh && restore !== undefined && (await restoresOtherCluster(prefix, restore))
  const isSide = isForeign || (isNew && (claim.state === 'side' || claim.state === 'wait'))
  if (isSide && prefix.isExclusive) throw prefix.activeWriterError()
  if (!isSide) reportOtherSecret(prefix, claim.predecessor)
  const hasWholeParent = !isNew && head.point !== undefined && (claim.predecessor ?? head).isComplete
  // Without a lease, the previous folder may have served again during an outage, which the head does not show.
  const followsLease = !isNew && head.point !== undefined && head.isLeased && !head.isReplicated
  const isSeamless = followsLease && !hasPeers && settings.leaseMs !== undefined
  const idle = idleTimeOf(head)
  const takeover: Takeover = {
    prefix: hashOf(url),
    requests,
    ...(!isSide && { mark: head.mark }),
    ...(claim.activity === 'silent' && { silentSince: head.renewed }),
    ...(hasWholeParent && { hasWholeParent }),
    ...(isSeamless && { isSeamless }),
    ...(idle && { idle }),
    ...(headless && { legacyTimelines: formerTimelines(headless) }),
  }
  // From here on, the process may claim only while the current point is the one that it has planned for.
  prefix.data = (): LocalData => ({ ...empty, isEmpty: false, takeover })
  if (isSide) await claim.release(claim.predecessor?.isComplete === true).then(() => prefix.step())
  if (isNew) {
    if (!isSide) reportReplacement(prefix, head.timeline ?? currentTimeline(headless ?? []), head.point)
    return { source: restore, takeover }
  }
  if (requests.length > 0) {
    // Advice to repeat a recovery of this prefix would rewind it at every deployment.
    const repetition = `${restore.path}/`.startsWith(`${url}/`)
      ? ''
      : '. To repeat it at every start on an empty folder, as for staging, use alwaysRestore of join, synod node --always-restore, or synod start --fresh'
    const message =
      `the restore options have already taken effect once, so the current data in ${url} is used instead. ` +
      `To repeat that restore once, change "at" by a second, or give its backup another name${repetition}`
    log('warn', message, {})
  }
  if (head.point !== undefined) {
    const file = within(url, head.point.file)
    const isChecked = file === options.downloaded && claim.predecessor?.isComplete === true
    return {
      source: { path: isChecked ? file : await currentBackup(prefix, head, head.point, restore.identity) },
      isCurrentPoint: true,
      head: claim.predecessor ?? head,
      takeover,
    }
  }
  if (headless?.length === 0) {
    log('warn', 'the bucket has no backup under this prefix, so a new cluster starts empty', { path: url })
    return { source: undefined, takeover }
  }
  if (headless) requireOneTimeline(headless, url, prefix.promoteCommand(undefined))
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
  const backups = await readPrefix(url, restore.identity)
  if (!(await selectsOtherCluster(backups, restore, options.cluster, timeline))) return false
  // The head does not record the requests of a side timeline.
  if (!(await hasFulfilled(backups, restore))) return true
  throw new Failure(
    'the restore options may be left over from an earlier restore, whose timeline has later data; nothing was changed. ' +
      `Set "timeline" to the one that you need: backup --list ${quoted(url)} shows them`,
  )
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

/** A process that has stopped cannot check its successor, and a recovery must be possible without its secret (HD24). */
function reportOtherSecret({ options, secrets, url }: BackupPrefix, previous: Head | undefined): void {
  if (previous === undefined || !secrets.lacksSecretOf({ id: previous.mark.writer, proofs: previous.proofs }))
    return
  const message =
    `the previous writer of ${url} had another secret. If it belongs to another environment, stop this process, ` +
    'and give it its own backup.folder: that environment cannot start while this one runs, and will restore its writes'
  options.log('warn', message, {})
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
