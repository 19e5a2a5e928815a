/** Keeps a stream of debounced requests from postponing their run beyond `maxWaitMs` (../jobs/SPEC.md, JB19). Pure. */
import { assert } from '@synod/runtime/protocol'
import { valuesEqual } from '../../data/model/values/value.ts'
import type { RunEffects, Start } from './events.ts'
import type { Journal } from './journal.ts'
import type { StoredJournal } from './journal-format.ts'
import { transition } from './transitions.ts'

const never = Number.POSITIVE_INFINITY

/** Shortens the delay of a request, or moves its date, to the earliest limit of the requests that its run has merged. */
export function limitWait<Request extends Start>(
  request: Request,
  earlier: Journal | undefined,
  wallMs: number | undefined,
): Request & Pick<Journal, 'dueByMs'> {
  const { atMs, delayMs, maxWaitMs } = request
  if ((maxWaitMs ?? earlier?.dueByMs) === undefined) return request
  assert(wallMs !== undefined, 'a process knows the clock of a row that it has read')
  const dueByMs = Math.min(wallMs + (maxWaitMs ?? never), earlier?.dueByMs ?? never)
  if (dueByMs <= wallMs) return { ...request, dueByMs, atMs: undefined, delayMs: undefined }
  if (atMs !== undefined) return { ...request, dueByMs, atMs: Math.min(atMs, dueByMs) }
  return { ...request, dueByMs, delayMs: delayMs && Math.min(delayMs, dueByMs - wallMs) }
}

/** Otherwise each request would send the run to the end of its queue or lane, and a backlog would postpone it for ever. */
export function keepPlaceIfOverdue(journal: StoredJournal, earlier: StoredJournal, out: RunEffects): void {
  if (journal.dueByMs === undefined || journal.dueByMs > (out.wallMs ?? 0)) return
  journal.readyAt = earlier.readyAt
  const [[step], [before]] = [journal.steps, earlier.steps]
  if (step?.queuedAt === undefined || before?.queuedAt === undefined) return
  if (!valuesEqual(step.queue, before.queue)) return
  step.queuedAt = before.queuedAt
  if (before.slot === 'admitted') transition(journal, { type: 'admit', queuedAt: step.queuedAt }, out)
}
