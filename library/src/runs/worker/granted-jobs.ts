/** The worker's side of the grants of queues (../queues/SPEC.md, QU15 and QU16). */
import type { Log } from '@synod/cluster/node/logging/log.ts'
import type { WorkItem, WorkQuery, WorkResponse } from '../../data/groups/remote/client-protocol.ts'
import { actorIn } from '../../data/model/actors/keys.ts'
import type { Registry } from '../../data/model/actors/registry.ts'
import type { Defer, Environment } from '../../data/model/environment.ts'
import { lastJournalForm } from '../../upgrade/journals.ts'
import { chunkIn, chunkKeyIn, jobKey, placeOf } from '../jobs/model/chunks.ts'
import type { Saga } from '../journal/definition.ts'
import { messageOf } from '../journal/errors.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { holdsLease } from '../journal/transitions.ts'
import { fenceOf, type Grant, type GrantedRow, isGrantable } from '../queues/model/grants.ts'
import type { QueueStore } from '../queues/queue-store.ts'
import type { RunEngine } from './engine.ts'
import type { JournalStore, RunName } from './journal-store.ts'
import type { OutcomeSender } from './outcome-sender.ts'
import { queuesOf } from './start-request.ts'

export interface GrantedJobPorts {
  readonly engine: Pick<RunEngine, 'assign' | 'canRun' | 'leaseChunk' | 'leaseMs' | 'shortRuns' | 'shutdown'>
  readonly registry: Registry
  readonly journals: JournalStore
  readonly queues: Pick<QueueStore, 'depart'>
  readonly outcomes: OutcomeSender
  readonly environment: Environment
  readonly defer: Defer
  readonly log: Log
}

/** How long a poll waits for requests about grants, and a shutdown for its departure. If those fail, the leases expire. */
const maxWaitMs = 1_000

export class GrantedJobs {
  readonly #ports: GrantedJobPorts
  /** By queue: the sequence number of the latest grant. */
  readonly #received = new Map<string, number>()
  readonly #pending = new Set<Promise<unknown>>()
  #worker: string | undefined
  #hasLeft = false

  constructor(ports: GrantedJobPorts) {
    this.#ports = ports
  }

  /** It identifies this process in polls, grants and announcements. */
  get workerId(): string {
    this.#worker ??= this.#ports.environment.unique()
    return this.#worker
  }

  /** The fields of a poll. */
  request(): Pick<WorkQuery, 'worker' | 'grantee' | 'journalVersion'> {
    const { engine, environment } = this.#ports
    const grantee = { nowMs: environment.nowMs(), durationMs: engine.leaseMs, received: [...this.#received] }
    return { worker: this.workerId, grantee, journalVersion: lastJournalForm }
  }

  /** Starts the jobs of the new grants. It resolves when the next poll would report the free slots accurately. */
  async receive({ grants = [], items }: WorkResponse): Promise<void> {
    if (grants.length === 0) return
    const rows = new Map(items.map(item => [item.row, item]))
    const requests = grants.flatMap(({ queue, grant }) => this.#accept(queue, grant, rows))
    // Jobs that return at once have then freed their slots.
    if (requests.length === 0) await undefined
    await (requests.length === 0 ? new Promise<void>(this.#ports.defer) : this.#waitFor(requests))
  }

  /** Declines the grants that this process has not received, so that their jobs lose neither time nor an attempt. */
  async leave(): Promise<void> {
    const { engine, registry, queues, environment } = this.#ports
    const worker = this.#worker
    this.#hasLeft = true
    if (worker === undefined) return
    const used = [...registry.runTypes.values()].filter(({ workflow }) => !workflow).flatMap(queuesOf)
    const depart = async (queue: string): Promise<void> => {
      const grants = await queues.depart(queue, worker, { dueAt: environment.nowMs() + maxWaitMs })
      for (const grant of grants) this.#accept(queue, grant, new Map())
    }
    // The last member of a cluster has no quorum for this, which is no reason for a warning.
    for (const queue of new Set(used.map(({ name }) => name))) void this.#track(queue, depart(queue), 'debug')
    await this.#waitFor([...this.#pending])
    // A grant can have hundreds of jobs, and each takes a commit. They get the time that running calls have (SG10).
    await this.#waitFor([...this.#pending], engine.shutdown.leavingCallsMs)
  }

  /** Returns the requests for the jobs that could not start from `items`. */
  #accept(queue: string, grant: Grant, items: ReadonlyMap<string, WorkItem>): Promise<unknown>[] {
    if (grant.sequence <= (this.#received.get(queue) ?? 0)) return []
    this.#received.set(queue, grant.sequence)
    const others = grant.rows.flatMap(granted => {
      const item = items.get(granted[0])
      if (granted[2] !== undefined) return this.#startChunk(queue, grant, granted, item)
      const name = actorIn(granted[0]) as RunName
      if (item !== undefined && this.#startShort(grant, name, item)) return []
      const journal = this.#ports.journals.locate(name).group.journals.decode(granted[0], item?.kept)
      return journal !== undefined && this.#start(grant, name, journal, item) ? [] : name
    })
    return others.map(name => this.#track(queue, this.#startOrDecline(grant, name)))
  }

  /** Returns the jobs that have not started. */
  #startChunk(
    queue: string,
    grant: Grant,
    [row, type = '', positions = []]: GrantedRow,
    item?: WorkItem,
  ): RunName[] {
    const { engine, outcomes } = this.#ports
    const [chunkKey, chunk, fence] = [chunkKeyIn(row) as string, chunkIn(item?.kept), fenceOf(grant)]
    const runType = this.#runnable(type)
    const held = new Set(chunk?.leases.find(({ owner }) => owner === fence.owner)?.positions)
    const leased =
      runType &&
      chunk &&
      engine.leaseChunk({ runType, chunkKey, chunk, fence }, grant, one => outcomes.add(queue, one))
    return positions.flatMap((position, at) => {
      const args = item?.args?.[at]
      return args && held.has(position) && leased?.start(position, args)
        ? []
        : { type, key: jobKey(chunkKey, position) }
    })
  }

  /** The code of this process may differ from that which has started the job, for example with `maxAttempts: 1`. */
  #runnable(type: string): Saga | undefined {
    const { engine, registry } = this.#ports
    const runType = registry.runTypes.get(type)
    const step = runType?.specs[0]
    if (runType === undefined || step === undefined || !isGrantable(step) || this.#hasLeft) return undefined
    return engine.canRun(runType, { type: 'execute', steps: [step.name] }) ? runType : undefined
  }

  #startShort(
    grant: Grant,
    { type, key }: RunName,
    { kept: row, grantedVersion: version = 0 }: WorkItem,
  ): boolean {
    const { shortRuns } = this.#ports.engine
    const runType = this.#runnable(type)
    const run = runType && shortRuns.reserve(runType)
    const claim = { key, stored: { row, version }, owner: fenceOf(grant).owner, sinceMs: grant.sinceMs }
    return run !== undefined && shortRuns.tryStart(run, claim)
  }

  #start(grant: Grant, { type, key }: RunName, journal: StoredJournal, item?: WorkItem): boolean {
    const { engine, journals } = this.#ports
    const [runType, fence] = [this.#runnable(type), fenceOf(grant)]
    if (runType === undefined || !holdsLease(journal, fence) || journal.failure !== null) return false
    const isInChunk = item === undefined && placeOf(key) !== undefined
    engine.assign({ runType, key, journal, owner: fence.owner, sinceMs: grant.sinceMs, isInChunk })
    if (item?.grantedVersion !== undefined)
      journals.remember(item.row, { row: item.kept, version: item.grantedVersion })
    return true
  }

  /** A declined job keeps its slot, and waits for any worker. */
  async #startOrDecline(grant: Grant, name: RunName): Promise<void> {
    const { journals } = this.#ports
    const journal = await journals.read(name, !this.#hasLeft)
    if (journal === undefined || !holdsLease(journal, fenceOf(grant)) || this.#start(grant, name, journal))
      return
    await journals.command(name, journal, { events: [{ type: 'decline', ...fenceOf(grant) }] })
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

  async #waitFor(requests: readonly Promise<unknown>[], timeoutMs = maxWaitMs): Promise<void> {
    if (requests.length === 0) return
    const timeout = Promise.withResolvers<void>()
    const cancel = this.#ports.environment.schedule(timeoutMs, timeout.resolve)
    await Promise.race([Promise.all(requests), timeout.promise])
    cancel()
  }
}
