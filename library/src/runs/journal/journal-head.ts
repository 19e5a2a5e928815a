/** [SG61] The head of a journal: what each replica needs to know about every write of it. Pure. */
import { awaitsGrant } from '../queues/model/grants.ts'
import { awaitsReporter, hasParkedStep, isFinished, runState, type SagaState } from './journal.ts'
import type { StoredJournal } from './journal-format.ts'
import {
  isReadyForRetry,
  laneAfterAdmission,
  lastAttemptEndMs,
  type QueuedStep,
  readinessOf,
  ticketsOf,
} from './lanes.ts'
import { payloadBytes } from './results.ts'
import { expiresWhole, isUnhandledFailure, periodOfRun } from './retention.ts'
import { stalledSince } from './status.ts'

/** It is stored, so the meaning of a field must not change. */
export interface JournalHead {
  state: SagaState
  /** When the run ended, or else when it started. */
  atMs: number
  /** `wake`: since its timer was due. `parked`: a step is. Absent if the run cannot become stuck. */
  stalledSince?: number | 'wake' | 'parked'
  hasGeneratedKey?: true
  /** [JB15] Another run with this key waits for this one to end. */
  hasSuccessor?: true
  /** It is a workflow, or has a step with a queue. */
  mayUseQueue?: true
  awaitsReporter?: true
  isUnhandledFailure?: true
  ready?: ReadyHead
  tickets?: readonly TicketHead[]
  /** [IK3, IK6] What a finished run adds to a limit in bytes. With `run` and `failure`, its row counts too. */
  retains?: 'result' | 'run' | 'failure'
  retainedBytes?: number
}

interface ReadyHead {
  /** With its version. */
  readonly lane: string
  readonly priority: number
  readonly isRetry: boolean
  readonly order: number
}

interface TicketHead {
  readonly queue: string
  readonly key: string
  readonly status: QueuedStep['status']
  readonly lastAttemptEndMs?: number | undefined
  /** Only while it waits for a slot. */
  readonly waiting?: Omit<ReadyHead, 'isRetry'> & { readonly isGrantable: boolean }
}

export function headOf(type: string, journal: StoredJournal): JournalHead {
  const state = runState(journal)
  const head: JournalHead = { state, atMs: journal.endedAtMs ?? journal.startedAtMs ?? 0 }
  const since = state !== 'parked' && hasParkedStep(journal) ? 'parked' : stalledSince(journal)
  if (since !== undefined) head.stalledSince = since
  if (journal.hasGeneratedKey) head.hasGeneratedKey = true
  if (journal.followedBy !== undefined) head.hasSuccessor = true
  if (journal.workflow !== undefined || journal.steps.some(({ queue }) => queue)) head.mayUseQueue = true
  if (journal.hasOnFailure && awaitsReporter(journal)) head.awaitsReporter = true
  if (isUnhandledFailure(journal)) head.isUnhandledFailure = true
  const [ready, tickets] = [readinessOf(type, journal), ticketsOf(journal)]
  if (ready !== undefined) {
    const admitted = tickets.find(({ status }) => status === 'admitted')
    head.ready = {
      lane: `${ready.lane}@${ready.version}`,
      priority: admitted?.ticket.priority ?? journal.priority ?? 0,
      // An admitted step has had its turn in its queue.
      isRetry: admitted === undefined && journal.attempt > 0 && isReadyForRetry(journal),
      order: journal.readyAt ?? 0,
    }
  }
  if (tickets.length > 0) head.tickets = tickets.map(queued => ticketHead(type, journal, queued))
  if (isFinished(journal)) addRetention(head, journal)
  return head
}

function ticketHead(type: string, journal: StoredJournal, { step, ticket, status }: QueuedStep): TicketHead {
  const head = {
    queue: ticket.name,
    key: ticket.key,
    status,
    lastAttemptEndMs: lastAttemptEndMs(journal, step),
  }
  if (status !== 'waiting') return head
  const waiting = {
    lane: laneAfterAdmission(type, journal, step),
    priority: ticket.priority ?? 0,
    order: step.queuedAt ?? 0,
    isGrantable: awaitsGrant(journal),
  }
  return { ...head, waiting }
}

function addRetention(head: JournalHead, journal: StoredJournal): void {
  const { failure, workflow } = journal
  const historyBytes = (workflow?.bytes ?? 0) + (workflow?.stream?.bytes ?? 0)
  const retain = (kind: NonNullable<JournalHead['retains']>, bytes: number): void => {
    head.retains = kind
    head.retainedBytes = historyBytes + bytes
  }
  if (expiresWhole(journal)) retain('run', 0)
  else if (failure === null) retain('result', payloadBytes(journal))
  else if (periodOfRun(journal) === 'failedRun') retain('failure', workflow?.movedArgs?.heapBytes ?? 0)
}
