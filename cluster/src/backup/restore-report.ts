/** [BU104] Tells the operator which time a restore has reached, and whether later writes may be missing. */
import { basename, dirname } from 'node:path/posix'
import type { Log } from '@synod/runtime/host'
import { isBucket } from '../config/backup.ts'
import { Failure } from '../process/failure.ts'
import { historyOf } from './catalog.ts'
import type { BackupHeader } from './format.ts'
import { HeadLog } from './head/head-log.ts'
import type { Head } from './head/record.ts'
import type { Restore } from './restore.ts'
import { Bucket } from './storage/bucket.ts'
import { formatTimestamp } from './time-format.ts'

export interface RestoreReport {
  readonly message: string
  /** Whether it has every write that the operator can expect. */
  readonly isComplete: boolean
}

interface Restored {
  readonly file: string
  /** Its `madeMs` is the time of the restored point. */
  readonly begin: BackupHeader
}

/** `ownHead`: for the current point of the node's own prefix, the head before the node has claimed it. */
export async function restoreReport(
  backup: Restored,
  { atMs, isDrill, isRepeated }: Pick<Restore, 'atMs' | 'isDrill' | 'isRepeated'>,
  ownHead?: Head,
): Promise<RestoreReport> {
  const reached = `restoring ${formatTimestamp(backup.begin.madeMs)}, from ${backup.file}`
  if (atMs !== undefined)
    return { message: `${reached}; later writes are left out, as requested`, isComplete: true }
  const head = ownHead ?? (await headBeside(backup))
  const point = head?.timeline === historyOf(backup.begin).timelineId ? head?.point : undefined
  const isLast = point?.file === basename(backup.file) && point.atMs <= backup.begin.madeMs
  const time = formatTimestamp(Math.max(backup.begin.madeMs, (isLast && point.idleUntilMs) || 0))
  const incomplete = (why: string): RestoreReport => ({ message: `${reached}; ${why}`, isComplete: false })
  if (head === undefined || point === undefined) return incomplete('any later writes are missing')
  if (ownHead === undefined && head.writer !== undefined) {
    const advice =
      isDrill || isRepeated
        ? ''
        : '. To move an application to another prefix, stop it before you start its successor'
    return incomplete(
      `the writer of ${dirname(backup.file)} has not released it and may still be running, so its writes since ${time} are missing${advice}`,
    )
  }
  if (!isLast) return incomplete('its timeline has later writes, which are missing')
  if (head.isComplete)
    return {
      message: `${reached}; its writer had stopped cleanly, so no write of that process is missing`,
      isComplete: true,
    }
  return incomplete(
    head.isReplicated
      ? `a cluster does not record a clean shutdown, so its writes since ${time} may be missing`
      : `the previous process did not shut down cleanly, so its writes since ${time} may be missing`,
  )
}

export function logRestore(log: Log, { message, isComplete }: RestoreReport, timeline: string): void {
  log(isComplete ? 'info' : 'warn', message, { timeline, ...(isComplete && { isNotice: true }) })
}

/** Undefined if there is no readable head. The report then says that later writes are missing. */
async function headBeside({ file, begin }: Restored): Promise<Head | undefined> {
  if (!isBucket(file)) return undefined
  const storage = new Bucket()
  try {
    return await new HeadLog(storage, dirname(file), begin.cluster, () => undefined).read()
  } catch (error) {
    if (error instanceof Failure) return undefined
    throw error
  } finally {
    storage.close()
  }
}
