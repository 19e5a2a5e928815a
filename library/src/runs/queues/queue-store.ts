/** Reads and updates the queues of an application, across its groups. */

import type { Found } from '@synod/cluster/client/optimistic-retry.ts'
import type { QueueStatus } from '@synod/cluster/node/admin/saga-messages.ts'
import type { Group, Points } from '../../data/groups/groups.ts'
import type { RecordSettings } from '../../data/idempotency/model/records.ts'
import type { Actor, Ref } from '../../data/model/actors/definition.ts'
import { actorIn, keyspace } from '../../data/model/actors/keys.ts'
import type { Row } from '../../data/model/actors/row.ts'
import type { Caller } from '../../data/model/environment.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { valuesEqual } from '../../data/model/values/value.ts'
import type { QueueCounts } from '../../data/replica/run-index.ts'
import type { Drafts } from '../../data/transactions/drafts.ts'
import { leasedClaim } from '../../upgrade/queue-leases.ts'
import { type ChunkActors, changeChunk } from '../jobs/model/chunk-actor.ts'
import type { ChunkOutcome } from '../jobs/model/chunk-transitions.ts'
import { type Chunk, chunkIn, chunkRow } from '../jobs/model/chunks.ts'
import { Fenced } from '../journal/errors.ts'
import type { JournalActor } from '../journal/journal-actor.ts'
import { parkingEvents, stepsIn } from './abandoned-compensations.ts'
import { type AdmissionPorts, planAdmission, sum } from './admission.ts'
import { admitShort, type Exchanged, grant } from './grants.ts'
import { MissingWorkers } from './missing-workers.ts'
import type { Queue, QueueLimits } from './model/definition.ts'
import type { Grant } from './model/grants.ts'
import { type PublisherRole, publishedLimits } from './model/publications.ts'
import {
  initialState,
  limitsOf,
  type QueueState,
  queueActor,
  queueKey,
  queueRow,
  slotsKey,
  slotsRow,
  stateIn,
} from './model/queue-actor.ts'
import { recordableParts } from './outcome-reports.ts'
import { Publisher } from './publisher.ts'
import type { TicketSource } from './selection.ts'
import { sourceId, type TicketSourcePorts, TicketSources } from './ticket-sources.ts'
import { unavailableGroup, waitReasons } from './wait-reasons.ts'
import type { Grantee, GrantState } from './worker-polls.ts'

export type { QueueStatus }

export interface QueueStorePorts extends TicketSourcePorts {
  /** Whether this process runs steps. */
  readonly isWorker: boolean
  readonly journals: ChunkActors
  readonly settings: RecordSettings
  /** [AP90] The latest registered definition of a queue. It throws for one that conflicts. */
  latest(queue: Queue): Queue
  /** A linearizable read, also from within a transaction. */
  read(row: string): Promise<Row | undefined>
  /** Calls the row of a queue, also from within a transaction. */
  publish(key: string, limits: QueueLimits, role: PublisherRole): Promise<void>
  transact<Result>(body: (tx: Transaction) => Promise<Result>, caller: Caller): Promise<Result>
}

/** What a leader knows about the workers of a queue. */
export interface Workers extends Pick<AdmissionPorts, 'demand' | 'isSettled'> {
  grantees(state: GrantState): readonly Grantee[]
  /** The next outcomes that workers have reported. */
  outcomes(): readonly ChunkOutcome[]
  /** After the calls of `demand`: the lanes of compensations that have had no worker for a minute. */
  abandoned(): readonly string[]
  /** After the calls of `demand`: the lanes that have had no worker for some seconds, or since they were `recorded`. */
  unserved(recorded: readonly string[]): readonly string[]
  /** Receives the lanes of the waiting steps from the leader that admits them. */
  onWaitingLanes(lanes: readonly string[]): void
}

export interface ExchangeResult {
  readonly grants: readonly Grant[]
  /** For each outcome: the part that its chunk has recorded. */
  readonly recorded: readonly ChunkOutcome[]
}

type RefOf<Type> = Type extends Actor<infer On> ? Ref<On> : never

const pagePauseMs = 10
const statusPageSize = 64

export class QueueStore {
  readonly #ports: QueueStorePorts
  readonly #sources: TicketSources
  readonly publisher: Publisher

  constructor(ports: QueueStorePorts) {
    this.#ports = ports
    this.#sources = new TicketSources(ports)
    this.publisher = new Publisher({
      isWorker: ports.isWorker,
      nowMs: () => ports.store.environment.nowMs(),
      store: (queue, role) => this.#storeLimits(queue, role),
    })
  }

  /** [QU6] Undefined if the limits were published recently. */
  publish(queue: Queue): Promise<void> | undefined {
    return this.publisher.publish(this.#ports.latest(queue))
  }

  /** Whether a rate limit is in effect, which an operator may have set. */
  async hasRate(name: string): Promise<boolean> {
    const { read } = this.#ports
    const state = stateIn((await read(slotsRow(name))) ?? (await read(queueRow(name))))
    return state !== undefined && limitsOf(state).rate !== undefined
  }

  missingWorkers(caller: Caller): MissingWorkers {
    return new MissingWorkers(this.#ports.store, caller)
  }

  /** Limits that are already in effect need not wait for the group that lists all queues (QU19). */
  async #storeLimits({ name, limits }: Queue, role: PublisherRole): Promise<void> {
    const { groups, publish, read } = this.#ports
    const written = publish(queueKey(name), limits, role)
    if (groups.all.length === 1) return written
    const inEffect = read(slotsRow(name)).then(row =>
      valuesEqual(stateIn(row)?.limits, limits) ? undefined : written,
    )
    await Promise.any([written, inEffect]).catch(() => written)
  }

  /** The row with the state of a queue. On first use, it takes the state from the row that lists the queue. */
  async slots(tx: Transaction, name: string): Promise<RefOf<typeof queueActor>> {
    const slots = tx.get(queueActor, slotsKey(name))
    const moved = (await slots.sequence()) === 0 && (await tx.get(queueActor, queueKey(name)).moveOut())
    if (!moved) return slots
    const [from, to] = [this.#ports.groups.of(queueRow(name)), this.#ports.groups.of(slotsRow(name))]
    // Each group has its own clock.
    const aheadMs = from === to ? 0 : Math.ceil(to.now().latestMs - from.now().earliestMs)
    await slots.moveIn({ ...moved, log: moved.log.map(([atMs, count]) => [atMs + aheadMs, count]) })
    return slots
  }

  /** Resolves to the grants of the worker. */
  depart(name: string, worker: string, caller: Caller): Promise<readonly Grant[]> {
    return this.#ports.transact(tx => tx.get(queueActor, slotsKey(name)).depart(worker), caller)
  }

  /**
   * One admission by the leader of `group` (QU1). Resolves to undefined if it must be retried. The
   * leaders of other groups only notify the one that has the queue's state.
   */
  async exchange(
    name: string,
    group: Group,
    workers: Workers,
    caller: Caller,
  ): Promise<ExchangeResult | undefined> {
    const { store, groups, remote, transact } = this.#ports
    const nothing = { grants: [], recorded: [] }
    const home = groups.of(slotsRow(name))
    if (home !== group) {
      const query = { type: 'work', types: [], limit: 0, changedQueue: name } as const
      workers.onWaitingLanes((await remote.ask(home, query, caller)).waitingLanes ?? [])
      return nothing
    }
    const key = slotsKey(name)
    const found = await this.#load(name, caller)
    const state = stateIn(found.value)
    if (!state?.limits) return nothing
    if (state.leases !== undefined)
      return transact(tx => this.#recordLease(tx, key), caller).then(() => nothing)
    const sources = await this.#sources.open(name, state, found.version, caller)
    await home.timeFor(undefined, caller)
    const chunkOf = (chunkKey: string): Chunk | undefined =>
      chunkIn(home.changeStream.stored(chunkRow(chunkKey))?.row)
    const recorded = recordableParts(workers.outcomes(), chunkOf, home.now().wallMs, this.#ports.settings)
    const completed = recorded.filter(({ positions }) => positions.length > 0)
    const admission = await planAdmission(
      state,
      timersOf(found),
      { ...sources, ...workers, now: home.now, pause: () => store.environment.sleep(pagePauseMs) },
      completed.reduce((total, { positions }) => total + positions.length, 0),
    )
    const unserved = workers.unserved(state.unserved ?? [])
    if (!valuesEqual(unserved, state.unserved ?? []))
      await transact(tx => tx.get(queueActor, key).setUnserved(unserved), caller)
    const abandoned = workers.abandoned()
    if (abandoned.length > 0)
      await Promise.all(sources.sources.map(one => this.#park(one, abandoned, caller)))
    if (admission === undefined) return nothing
    // The rate log needs the time at which each attempt starts, which only the claim of its worker shows.
    const mayGrant = limitsOf(state).rate === undefined
    const grantees = mayGrant ? workers.grantees({ ...state, grants: admission.update.grants }) : []
    try {
      const exchanged = { ...admission, completed, grantees, wallMs: home.now().wallMs }
      return { grants: await transact(tx => this.#grant(tx, key, exchanged), caller), recorded }
    } catch (error) {
      if (error instanceof Fenced) return undefined
      throw error
    }
  }

  /** [QU25] All leases together may exceed the limits of a transaction. The change of the row starts the next admission. */
  async #recordLease(tx: Transaction, key: string): Promise<void> {
    const state = await tx.get(queueActor, key).takeLease()
    const record = async (ref: RefOf<JournalActor>): Promise<void> => {
      const journal = await ref.read()
      if (journal) await ref.apply({ id: journal.id, events: leasedClaim(journal, state) })
    }
    await Promise.all(
      (state.leases ?? []).flatMap(({ jobs }) => jobs.map(([row]) => record(this.#journal(tx, row)))),
    )
  }

  async #park(source: TicketSource, lanes: readonly string[], caller: Caller): Promise<void> {
    const requests = (await stepsIn(source, lanes)).map(({ row, queuedAt }) =>
      this.#ports.transact(async tx => {
        const ref = this.#journal(tx, row)
        const journal = await ref.read()
        if (journal) await ref.apply({ id: journal.id, events: parkingEvents(journal, queuedAt) })
      }, caller),
    )
    await Promise.all(requests)
  }

  #journal(tx: Transaction, row: string): RefOf<JournalActor> {
    const { type = '', key = '' } = actorIn(row) ?? {}
    return tx.get(this.#ports.journals.actor(type), key)
  }

  /** Reads the row that has the state, after it has received the published limits. */
  async #load(name: string, caller: Caller): Promise<Found> {
    const { store, groups, transact } = this.#ports
    const read = async (key: string): Promise<Found> =>
      groups.all.length === 1 && groups.all[0].isHere
        ? groups.all[0].changeStream.found(key)
        : ((await store.readRows([{ keyspace, key }], caller))[0] as Found)
    const listed = await this.#sources.ifAvailable(groups.of(queueRow(name)), () => read(queueRow(name)))
    const published = stateIn(listed?.value)
    const found = await read(slotsRow(name))
    const { admitted = 0 } = stateIn(found.value) ?? {}
    // An admission must not depend on another group, so its count is copied there about once a second.
    const isApart = groups.of(queueRow(name)) !== groups.of(slotsRow(name))
    if (isApart && published && published.admitted < admitted && !timersOf(found).includes('cleanup'))
      await transact(tx => tx.get(queueActor, queueKey(name)).copyAdmitted(admitted), caller)
    const limits = published && publishedLimits(published)
    if (!limits || valuesEqual(limits, stateIn(found.value)?.limits)) return found
    await transact(async tx => {
      const slots = await this.slots(tx, name)
      // A deposed leader may have read outdated limits.
      await slots.copyLimits((await tx.get(queueActor, queueKey(name)).moveOut())?.limits ?? limits)
    }, caller)
    return read(slotsRow(name))
  }

  async #grant(tx: Transaction, key: string, exchanged: Exchanged): Promise<Grant[]> {
    const { groups, journals, settings } = this.#ports
    const queue = tx.get(queueActor, key)
    // The group of the first row coordinates the commit, so the failure of another group cannot leave this row locked.
    const isCurrent = (await queue.sequence()) === exchanged.update.sequence
    const grants =
      isCurrent &&
      (await grant(exchanged, {
        admit: async (row, admission) =>
          (await (tx as Drafts).rewrite(row, stored =>
            admitShort(stored, admission, groups.of(row).now(), settings),
          )) || this.#journal(tx, row).admit(admission),
        changeChunk: async (chunkKey, change) =>
          (await changeChunk(tx, journals, chunkKey, change)) !== undefined,
        update: update => queue.update(update),
        sourceOf: row => sourceId(groups.of(row)),
      }))
    if (!grants) throw new Fenced('the queue changed during this admission')
    return grants
  }

  /** All queues that were ever used, by name. */
  async statuses(caller: Caller): Promise<QueueStatus[]> {
    const points = await this.#sources.availablePoints(caller)
    const prefix = queueRow('')
    const statuses: QueueStatus[] = []
    for (let [after, more] = [undefined as string | undefined, true]; more; ) {
      const page = await this.#ports.store.scan(prefix, after, caller, statusPageSize)
      const requests = page.entries.flatMap(({ key, value }) => {
        const listed = stateIn(value)
        return listed === undefined ? [] : this.#status(key.slice(prefix.length), listed, points, caller)
      })
      statuses.push(...(await Promise.all(requests)))
      after = page.entries.at(-1)?.key
      more = page.more
    }
    return statuses
  }

  async #status(name: string, listed: QueueState, points: Points, caller: Caller): Promise<QueueStatus> {
    const { store, groups, remote } = this.#ports
    const key = listed.movedAt === undefined ? queueRow(name) : slotsRow(name)
    const home = groups.of(key)
    const isMoved = listed.movedAt !== undefined && points.has(home)
    const [moved] = isMoved ? await store.readRows([{ keyspace, key }], caller) : []
    // The listed row has an outdated copy of the state that has moved, except for the count of admissions.
    const stored =
      stateIn(moved?.value) ??
      (listed.movedAt === undefined ? listed : { ...initialState(), admitted: listed.admitted })
    const state = { ...stored, limits: publishedLimits(listed) }
    const counts = await Promise.all(
      Array.from(points, async ([group, point]) => {
        const query = { type: 'queueCounts', point, queues: [name], withAge: true } as const
        return (await remote.ask(group, query, caller)).items[0] as QueueCounts
      }),
    )
    const clock = points.has(home) ? home : groups.of(queueRow(name))
    await clock.timeFor(undefined, caller)
    const stopsQueue = (group: Group): boolean => group === home || limitsOf(state).perKey !== undefined
    const missing = groups.all.filter(group => !points.has(group))
    const reasons = missing.map(group => unavailableGroup(group.name, stopsQueue(group)))
    const sources = this.#sources.at(points, name, caller)
    if (!missing.some(stopsQueue))
      reasons.push(
        ...(await waitReasons(state, counts, clock.now(), {
          sources,
          pause: () => store.environment.sleep(pagePauseMs),
        })),
      )
    const status = queueStatus(name, state, counts, clock.now().wallMs)
    return reasons.length === 0 ? status : { ...status, waitReasons: reasons }
  }
}

function timersOf({ value }: Found): string[] {
  return Object.keys((value as unknown as Row).timers ?? {})
}

function queueStatus(
  name: string,
  state: QueueState,
  counts: readonly QueueCounts[],
  wallMs: number,
): QueueStatus {
  const { admitted, overrides, isPaused, throttledUntilMs = 0 } = state
  const oldestAgeMs = Math.round(
    Math.max(0, ...counts.map(({ oldestMs }) => (oldestMs === null ? 0 : wallMs - oldestMs))),
  )
  return {
    name,
    limits: structuredClone(limitsOf(state)),
    ...(overrides && { overrides: structuredClone(overrides) }),
    ...(isPaused && { isPaused }),
    ...(throttledUntilMs > 0 && throttledUntilMs > wallMs && { throttledUntil: throttledUntilMs }),
    depth: sum(counts, 'waiting'),
    ready: sum(counts, 'admitted'),
    running: sum(counts, 'running'),
    paused: sum(counts, 'paused'),
    oldestAgeMs,
    admitted,
  }
}
