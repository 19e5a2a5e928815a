import { chunkArgsType, chunkType } from '../../runs/jobs/model/chunks.ts'
import { dedupeType, scheduleType } from '../../runs/jobs/model/rows.ts'
import { queueType } from '../../runs/queues/model/queue-actor.ts'
import { keyRateType } from '../../runs/queues/model/rate-limit.ts'
import { fileType } from '../files/model/format.ts'
import { onceType } from '../idempotency/model/records.ts'

/** The types of the library's own rows. An application cannot define them. */
export const internalTypes: readonly string[] = [
  onceType,
  queueType,
  dedupeType,
  scheduleType,
  chunkType,
  chunkArgsType,
  keyRateType,
  fileType,
]

const purposes = new Map([
  [onceType, 'retention of idempotency keys'],
  [queueType, 'queue admission'],
  [keyRateType, 'rate limits of queues'],
  [chunkType, 'leases and retention of jobs'],
  [dedupeType, 'deduplication of runs'],
  [scheduleType, 'schedules'],
  [fileType, 'expiry of uploads'],
])

/** Names the traces of background work on rows of this type. For a run, that is its claim, its lease and its outcome. */
export function purposeOf(type: string): string {
  // These rows are named like `/~initial-state/accounts`.
  if (type.startsWith('~')) return `${type.slice(1)} record`
  return purposes.get(type) ?? (type === '' ? 'background work' : `background work on ${type}`)
}
