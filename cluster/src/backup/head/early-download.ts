/**
 * [HD26] Downloads a backup before a single process asks for the claim. The previous process serves meanwhile, so a start that
 * fails or is cancelled causes no outage, and a handover only has to wait for the last segments.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { findRestorePoint } from '../catalog.ts'
import type { Backup, ReadOptions } from '../file.ts'
import type { BackupFrame } from '../format.ts'
import type { BackupReader } from '../reader.ts'
import type { Restore } from '../restore.ts'
import { listSegments } from '../segments.ts'
import { within } from '../storage/storage.ts'
import { waitPollMs } from './claim-timing.ts'
import type { BackupPrefix } from './prefix.ts'
import type { Point } from './record.ts'
import { checkRequest, isNewRestore, planRestore, type RestorePlan } from './restore-plan.ts'

/** Discards what an earlier call has loaded. */
export type Load = (
  source: NonNullable<RestorePlan['source']>,
  follow?: ReadOptions['follow'],
) => Promise<Backup>

export interface Download {
  readonly plan: RestorePlan
  /** Undefined if the source of the plan has yet to be loaded. */
  readonly backup?: Backup | undefined
}

/** The head has moved on to another backup during the download. */
class Superseded extends Error {}

const maxDownloads = 3

/** Like `planRestore`. The process holds the claim afterwards, unless it is a side timeline. */
export async function downloadAndClaim(
  prefix: BackupPrefix,
  restore: Restore,
  load: Load,
): Promise<Download> {
  const { claim } = prefix
  const plan = (downloaded?: string): Promise<RestorePlan> =>
    planRestore(prefix, { restore, hasPeers: false, downloaded })
  await checkRequest(prefix, restore, false)
  if (claim.head.timeline !== undefined && isNewRestore(prefix, restore, claim.head.requests)) {
    const { path, atMs, timeline, identity } = restore
    // The latest point of a timeline in this prefix can advance until its writer has stopped.
    const isFixed = atMs !== undefined || !`${path}/`.startsWith(`${prefix.url}/`)
    if (!isFixed) await findRestorePoint(path, atMs, timeline, { identity, checksFrames: true })
    const backup = isFixed ? await load(restore) : undefined
    const planned = await plan()
    return { plan: planned, backup: planned.source === restore ? backup : undefined }
  }
  for (let downloads = 0; downloads < maxDownloads; downloads++) {
    const file = await continuableBackup(prefix)
    if (file === undefined) break
    let planning: Promise<RestorePlan> | undefined
    const claimOnce = (): Promise<RestorePlan> => (planning ??= plan(file))
    try {
      const backup = await load({ path: file }, (reader, segments) =>
        followToClaim(prefix, { reader, file, segments }, claimOnce),
      )
      return { plan: await claimOnce(), backup }
    } catch (error) {
      // Retention may have deleted a backup that is no longer the current one.
      if (planning === undefined && !(error instanceof Superseded)) await claim.read()
      if (!(error instanceof Superseded) && pointIn(prefix, file) !== undefined) throw error
      if (planning !== undefined) return { plan: await planning }
    }
  }
  return { plan: await plan() }
}

/** Undefined if the last point will be in another backup, or if segments are missing, which a handover repairs (BU103). */
async function continuableBackup({
  claim,
  url,
  storage,
  options,
}: BackupPrefix): Promise<string | undefined> {
  const { point } = claim.head
  if (point === undefined || options.settings.momentsMs === 0) return undefined
  const file = within(url, point.file)
  const { segments, hasGap } = await listSegments(storage, file)
  return hasGap || segments.length < point.segments ? undefined : file
}

/** The current point, if it is in this backup. */
function pointIn({ claim: { head }, url }: BackupPrefix, file: string): Point | undefined {
  return head.point && within(url, head.point.file) === file ? head.point : undefined
}

interface Position {
  readonly reader: BackupReader
  readonly file: string
  /** How many have been read. */
  segments: number
}

/** The frames of the segments that are added until this process has the claim. */
async function* followToClaim(
  prefix: BackupPrefix,
  position: Position,
  plan: () => Promise<RestorePlan>,
): AsyncGenerator<BackupFrame> {
  const { reader, file } = position
  const { claim } = prefix
  // It ends when the lag no longer shrinks, because the writer may be as fast as the download.
  for (let previousLag = Number.POSITIVE_INFINITY; ; ) {
    await claim.read()
    const point = pointIn(prefix, file)
    if (point === undefined) throw new Superseded()
    const lag = point.segments - position.segments
    if (lag <= 0 || lag >= previousLag) break
    previousLag = lag
    yield* framesUpTo(position, point.segments)
  }
  const planning = plan()
  const settled = Promise.allSettled([planning])
  while ((await Promise.race([settled, sleep(waitPollMs)])) === undefined)
    yield* framesUpTo(position, pointIn(prefix, file)?.segments ?? 0)
  const { source, isCurrentPoint } = await planning
  if (!isCurrentPoint || source?.path !== file) throw new Superseded()
  // A writer that has crashed may have stored segments that the head does not name yet.
  const end = claim.predecessor?.isComplete ? claim.head.point : (await reader.outline(file)).extent
  yield* framesUpTo(position, end?.segments ?? 0)
}

async function* framesUpTo(position: Position, end: number): AsyncGenerator<BackupFrame> {
  const start = position.segments
  position.segments = Math.max(start, end)
  yield* position.reader.segmentRange(position.file, start, end)
}
