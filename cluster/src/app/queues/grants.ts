/** Writes a planned admission: each slot goes into a lease, or into the journal of its step (QU15). */
import {
  claimEvents,
  type LeasedJob,
  leaseLimits,
  mayBeLeased,
  type QueueLease,
} from '../model/queues/leases.ts'
import type { QueueUpdate } from '../model/queues/queue-actor.ts'
import type { SagaEvent } from '../model/sagas/events.ts'
import type { StoredJournal } from '../model/sagas/journal-format.ts'
import { storedSizeOf } from '../model/values/tags.ts'
import type { WaitingStep } from '../replica/run-index.ts'
import type { Admission } from './admission.ts'
import type { Lessee } from './worker-polls.ts'

/** The operations of one transaction. */
export interface GrantPorts {
  read(row: string): Promise<StoredJournal | undefined>
  /** Resolves to whether the first event has applied. */
  apply(row: string, id: string, events: readonly SagaEvent[]): Promise<boolean>
  admit(step: WaitingStep): Promise<boolean>
  update(update: QueueUpdate): Promise<boolean>
  /** The ID of the `TicketSource` that has the row. */
  sourceOf(row: string): string
}

/** Resolves to the new leases. With undefined, the queue or a journal has changed, and the transaction must abort. */
export async function grant(
  { steps, expired, update }: Admission,
  lessees: readonly Lessee[],
  wallMs: number,
  ports: GrantPorts,
): Promise<QueueLease[] | undefined> {
  const shares = new Shares(lessees, leaseLimits.bytes - storedSizeOf(update.leases ?? []))
  // The transaction validates these reads, so a job that is cancelled first is not leased.
  const journals = await Promise.all(
    steps.map(step => (shares.wants(step) ? ports.read(step.row) : undefined)),
  )
  const admitted = steps.filter((step, at) => !shares.add(step, journals[at]))
  if ((await Promise.all(admitted.map(ports.admit))).includes(false)) return undefined
  await Promise.all(expired.flatMap(lease => lease.jobs.map(job => recordExpiry(lease, job, ports))))
  const usage = update.usage && { ...update.usage }
  for (const row of [
    ...admitted.map(step => step.row),
    ...expired.flatMap(({ jobs }) => jobs.map(job => job[0])),
  ]) {
    const source = ports.sourceOf(row)
    if (usage?.[source])
      usage[source] = { ...usage[source], admitted: usage[source].admitted + 1, lastRow: row }
  }
  const added = shares.leases(update.sequence + 1, wallMs)
  const leases = [...(update.leases ?? []), ...added]
  return (await ports.update({ ...update, usage, leases: leases.length > 0 ? leases : undefined }))
    ? added
    : undefined
}

/** The journal gets an expired lease, so that the usual takeover counts the attempt (QU17). */
async function recordExpiry(lease: QueueLease, [row, id]: LeasedJob, ports: GrantPorts): Promise<void> {
  const journal = await ports.read(row)
  if (journal !== undefined) await ports.apply(row, id, [...claimEvents(lease, journal), { type: 'wake' }])
}

interface Share {
  readonly lessee: Lessee
  readonly jobs: LeasedJob[]
  /** By lane. */
  readonly free: Map<string, number>
}

/** Gives each job to the worker with the most free slots. */
class Shares {
  readonly #shares: readonly Share[]
  #freeBytes: number

  constructor(lessees: readonly Lessee[], freeBytes: number) {
    this.#shares = lessees.map(lessee => ({ lessee, jobs: [], free: new Map() }))
    this.#freeBytes = freeBytes
  }

  wants({ isLeasable }: WaitingStep): boolean {
    return isLeasable === true && this.#shares.length > 0
  }

  /** Returns false if the slot must be recorded in the journal. */
  add({ row, queuedAt, lane }: WaitingStep, journal: StoredJournal | undefined): boolean {
    const step = journal?.steps[0]
    if (!journal || !mayBeLeased(journal) || step?.queuedAt !== queuedAt || this.#freeBytes <= 0) return false
    const freeOf = ({ lessee, free }: Share): number => {
      if (!free.has(lane)) free.set(lane, lessee.freeSlots(lane))
      return free.get(lane) as number
    }
    const share = this.#shares.reduce((best, one) => (freeOf(one) > freeOf(best) ? one : best))
    if (!(freeOf(share) >= 1)) return false
    const job: LeasedJob = [row, journal.id, step.queue?.key ?? '']
    share.free.set(lane, freeOf(share) - 1)
    share.jobs.push(job)
    this.#freeBytes -= storedSizeOf(job)
    return true
  }

  leases(sequence: number, wallMs: number): QueueLease[] {
    return this.#shares.flatMap(({ lessee: { worker, sinceMs, durationMs }, jobs }) =>
      jobs.length === 0
        ? []
        : { worker, sequence, sinceMs, durationMs, startedAtMs: Math.floor(wallMs), jobs },
    )
  }
}
