/** The worker's side of the leases of queues (../queues/SPEC.md, QU15 and QU16). */
import type { Log } from '../../node/logging/log.ts'
import type { WorkItem, WorkQuery, WorkResponse } from '../groups/remote/client-protocol.ts'
import { actorIn } from '../model/actors/keys.ts'
import type { Registry } from '../model/actors/registry.ts'
import type { Environment } from '../model/environment.ts'
import {
  claimEvents,
  fenceOf,
  isSimpleJob,
  type LeasedJob,
  mayBeLeased,
  type QueueLease,
} from '../model/queues/leases.ts'
import { messageOf } from '../model/sagas/errors.ts'
import type { StoredJournal } from '../model/sagas/journal-format.ts'
import { preview } from '../model/sagas/transitions.ts'
import type { QueueStore } from '../queues/queue-store.ts'
import { lastJournalForm } from '../upgrade/journals.ts'
import type { SagaEngine } from './engine.ts'
import type { JournalStore, SagaName } from './journal-store.ts'
import { queuesOf } from './start-request.ts'

export interface LeasedJobPorts {
  readonly engine: Pick<SagaEngine, 'assign' | 'canRun' | 'claimFor' | 'leaseMs'>
  readonly registry: Registry
  readonly journals: JournalStore
  readonly queues: Pick<QueueStore, 'depart'>
  readonly environment: Environment
  readonly log: Log
}

/** How long a poll or a shutdown waits for requests about leases. If those fail, the leases expire. */
const maxWaitMs = 1_000

export class LeasedJobs {
  readonly #ports: LeasedJobPorts
  /** By queue: the sequence number of the latest lease. */
  readonly #received = new Map<string, number>()
  readonly #pending = new Set<Promise<unknown>>()
  #worker: string | undefined
  #hasLeft = false

  constructor(ports: LeasedJobPorts) {
    this.#ports = ports
  }

  /** It identifies this process in polls, leases and announcements. */
  get workerId(): string {
    this.#worker ??= this.#ports.environment.unique()
    return this.#worker
  }

  /** The fields of a poll. */
  request(): Pick<WorkQuery, 'worker' | 'leasing' | 'journalVersion'> {
    const { engine, environment } = this.#ports
    const leasing = { nowMs: environment.nowMs(), durationMs: engine.leaseMs, received: [...this.#received] }
    return { worker: this.workerId, leasing, journalVersion: lastJournalForm }
  }

  /** Starts the jobs of the new leases. It resolves when they occupy their slots, so that the next poll is accurate. */
  async receive({ leases = [], items }: WorkResponse): Promise<void> {
    if (leases.length === 0 || this.#hasLeft) return
    const rows = new Map(items.map(item => [item.row, item]))
    const requests: Promise<unknown>[] = []
    for (const { queue, lease } of leases) {
      if (lease.sequence <= (this.#received.get(queue) ?? 0)) continue
      this.#received.set(queue, lease.sequence)
      for (const job of lease.jobs) {
        const name = actorIn(job[0]) as SagaName
        const item = rows.get(job[0])
        const journal = this.#ports.journals.locate(name).group.journals.decode(job[0], item?.kept)
        if (journal?.id !== job[1] || !this.#start(lease, name, journal, item))
          requests.push(this.#track(queue, this.#startOrDecline(lease, name, job)))
      }
    }
    await this.#waitFor(requests)
  }

  /** Returns the leases that this process has not received, so that their jobs lose neither time nor an attempt. */
  async leave(): Promise<void> {
    const { registry, queues, environment } = this.#ports
    const worker = this.#worker
    this.#hasLeft = true
    if (worker === undefined) return
    const used = [...registry.sagas.values()].filter(({ workflow }) => !workflow).flatMap(queuesOf)
    const caller = { dueAt: environment.nowMs() + maxWaitMs }
    // The last member of a cluster has no quorum for this, which is no reason for a warning.
    for (const queue of new Set(used.map(({ name }) => name)))
      void this.#track(queue, queues.depart(queue, worker, this.#received.get(queue) ?? 0, caller), 'debug')
    await this.#waitFor([...this.#pending])
  }

  #start(lease: QueueLease, name: SagaName, stored: StoredJournal, item?: WorkItem): boolean {
    const { engine, registry, journals } = this.#ports
    const saga = registry.sagas.get(name.type)
    if (saga === undefined || !mayBeLeased(stored) || this.#hasLeft) return false
    const { owner } = fenceOf(lease)
    const unrecorded = claimEvents(lease, stored, engine.claimFor(saga, owner))
    const journal = preview(stored, ...unrecorded)
    // The code of this process may need the claim in the journal, for example with `maxAttempts: 1`.
    if (!journal?.lease || !isSimpleJob(journal) || !engine.canRun(saga, journal.lease.task)) return false
    engine.assign({ saga, key: name.key, journal, owner, sinceMs: lease.sinceMs, unrecorded })
    if (item?.leasedVersion !== undefined)
      journals.remember(item.row, { row: item.kept, version: item.leasedVersion })
    return true
  }

  /** A declined job keeps its slot, and waits for any worker. If a cancellation has recorded the claim, its attempt ends. */
  async #startOrDecline(lease: QueueLease, name: SagaName, [, id]: LeasedJob): Promise<void> {
    const { journals } = this.#ports
    const journal = await journals.read(name)
    if (journal?.id !== id || this.#start(lease, name, journal)) return
    const steps = journal.steps.map(step => step.name)
    const message = 'its worker could not start it'
    await journals.apply(name, {
      id,
      deferred: [claimEvents(lease, journal)[0]],
      events: [{ type: 'failed', kind: 'interrupted', steps, message, backoffMs: 0, ...fenceOf(lease) }],
    })
  }

  #track(queue: string, request: Promise<void>, level: 'warn' | 'debug' = 'warn'): Promise<unknown> {
    const tracked = request
      .catch((error: unknown) =>
        this.#ports.log(
          level,
          `jobs of queue ${queue} may wait until their lease expires: ${messageOf(error)}`,
          { queue },
        ),
      )
      .then((): boolean => this.#pending.delete(tracked))
    this.#pending.add(tracked)
    return tracked
  }

  async #waitFor(requests: readonly Promise<unknown>[]): Promise<void> {
    if (requests.length === 0) return
    const timeout = Promise.withResolvers<void>()
    const cancel = this.#ports.environment.schedule(maxWaitMs, timeout.resolve)
    await Promise.race([Promise.all(requests), timeout.promise])
    cancel()
  }
}
