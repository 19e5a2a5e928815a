/** Describes a background activity for the log, `synod status` and the dashboard. */
import type { ActivityPause, ActivityProgress, ActivityStatus } from '@synod/runtime/protocol'
import { secondsText } from '../../text/format.ts'

export interface DescribedActivity extends ActivityStatus {
  /** Its state and progress; if it is paused, also the cause and the remedy. */
  readonly detail: string
}

/** Shorter activities, such as most checkpoints, are not listed. */
const listedAfterMs = 1_000

/** Paused ones first. */
export function listedActivities(all: readonly ActivityStatus[]): DescribedActivity[] {
  return all
    .filter(({ elapsedMs, paused }) => elapsedMs >= listedAfterMs || paused?.lacks === 'disk')
    .sort((a, b) => Number(a.paused === null) - Number(b.paused === null))
    .map(activity => ({ ...activity, detail: activityDetail(activity) }))
}

export function activityTitle({ name, owner }: ActivityStatus): string {
  return owner === '' ? name : `${name} (${owner})`
}

export function activityDetail({ elapsedMs, progress, paused }: ActivityStatus): string {
  if (paused === null) return `running for ${secondsText(elapsedMs)}${progressText(progress)}`
  return `paused for ${secondsText(paused.forMs)}${progressText(progress)}: ${pauseText(paused)}`
}

function progressText(progress: ActivityProgress | null): string {
  if (progress === null) return ''
  const { done, total, unit } = progress
  const amounts = total === undefined ? [done] : [done, total]
  if (unit === 'bytes') return `, ${amounts.map(megabytes).join(' of ')} MB done`
  return `, ${amounts.join(' of ')} ${unit} done`
}

function pauseText({ lacks, neededBytes, availableBytes }: ActivityPause): string {
  if (lacks === 'heap')
    return 'other background work uses the memory budget. If this persists, raise --max-old-space-size'
  const missingBytes = neededBytes - availableBytes
  const cause =
    missingBytes > 0 ? `it needs ${megabytes(missingBytes)} MB more disk space` : 'storage is full'
  return `${cause}. Free some space or delete data; it resumes automatically`
}

function megabytes(bytes: number): number {
  return Math.ceil(bytes / 2 ** 20)
}
