import { onceType } from './idempotency/records.ts'
import { dedupeType, scheduleType } from './jobs/rows.ts'
import { queueType } from './queues/queue-actor.ts'

/** The types of the library's own rows. An application cannot define them. */
export const internalTypes: readonly string[] = [onceType, queueType, dedupeType, scheduleType]
