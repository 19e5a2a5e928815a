/** Starts and dispatches background work: due timers, resumed runs and erasures, and garbage collection. */

import { currentContext } from '@synod/cluster/client/async-context.ts'
import { detached, inSpan } from '@synod/cluster/client/tracing.ts'
import { usageError } from '@synod/runtime/protocol'
import { inBackground } from '../data/calls/call-runner.ts'
import { GarbageCollector } from '../data/collections/garbage.ts'
import { isMarkerKey } from '../data/collections/model/format.ts'
import type { ErasurePorts } from '../data/erasure/erase.ts'
import { isErasureKey } from '../data/erasure/model/marker-format.ts'
import { ErasureResumer } from '../data/erasure/resumption.ts'
import { FeedDispatcher } from '../data/feeds/dispatcher.ts'
import { fileActor } from '../data/files/model/file-actor.ts'
import { type Group, nowhereIn } from '../data/groups/groups.ts'
import type { WorkItem } from '../data/groups/remote/client-protocol.ts'
import type { TimerFailure } from '../data/model/actors/draft-timers.ts'
import { actorIn } from '../data/model/actors/keys.ts'
import { firstDue, type Row } from '../data/model/actors/row.ts'
import type { Caller, SessionNode } from '../data/model/environment.ts'
import { internalTypes, purposeOf } from '../data/model/internal-types.ts'
import { clockJumpWrites } from '../data/timers/clock-jumps.ts'
import { isCodeError, isRequestError } from '../data/timers/code-errors.ts'
import type { DeliveryPorts } from '../data/timers/delivery.ts'
import { MemberWorkers } from '../data/timers/member-workers.ts'
import { isMessageKey, type Mark } from '../data/timers/model/message-rows.ts'
import { RetryTimes } from '../data/timers/model/retry-times.ts'
import { dueTimers } from '../data/timers/model/timers.ts'
import { moveStoredOutbox } from '../data/timers/outbox.ts'
import { drainOutbox } from '../data/timers/outbox-drain.ts'
import { fireMark } from '../data/timers/pairs.ts'
import { TimerScheduler } from '../data/timers/timer-scheduler.ts'
import { pollForWork, type WorkPollPorts } from '../data/timers/work-poller.ts'
import { changeChunk } from '../runs/jobs/model/chunk-actor.ts'
import { chunkType } from '../runs/jobs/model/chunks.ts'
import { dedupeType, parseScheduleKey, scheduleType } from '../runs/jobs/model/rows.ts'
import { startDueRun } from '../runs/jobs/schedules.ts'
import { messageOf } from '../runs/journal/errors.ts'
import { timerNames } from '../runs/journal/journal-format.ts'
import { restoredSpan } from '../runs/journal/step-spans.ts'
import { QueueExchange } from '../runs/queues/exchange.ts'
import { holdsIdleSlot } from '../runs/queues/idle-slots.ts'
import { queueActor } from '../runs/queues/model/queue-actor.ts'
import { keyRateActor } from '../runs/queues/model/rate-limit.ts'
import { checkDedupeId } from '../runs/worker/dedupe.ts'
import { RunExpiry } from '../runs/worker/expiry.ts'
import { followActiveRuns } from '../runs/worker/handovers.ts'
import type { WorkerDirectory } from '../runs/worker-directory/directory.ts'
import { UnservedWork } from '../runs/worker-directory/unserved-work.ts'
import type { DataAccess } from './wire-data.ts'
import type { Runs } from './wire-runs.ts'

export interface BackgroundPorts
  extends Pick<DataAccess, 'store' | 'groups' | 'remote' | 'registry' | 'actorCalls' | 'retention' | 'once'>,
    Pick<DataAccess, 'calls' | 'begin' | 'fence' | 'budget' | 'stats' | 'log'>,
    Pick<Runs, 'engine' | 'journals' | 'queues' | 'grants' | 'runPause' | 'shortWrites' | 'transact'> {
  readonly node: SessionNode
  /** Absent in a simulation, which reports no missing workers. */
  readonly workers: WorkerDirectory | undefined
  readonly erasure: Omit<ErasurePorts, 'call'>
  /** [AP141] Receives the timer failures that the application's code has caused. */
  readonly onTimerError?: ((type: string, key: string, failure: TimerFailure) => void) | undefined
  /** Whether this process executes the steps of runs. */
  readonly isWorker: boolean
}

const offerAfterMs = 1_000
const sweepIntervalMs = 1_000
const maxPublishWaitMs = 1_000
const timersWithoutCode: readonly string[] = Object.values(timerNames).filter(
  name => name !== timerNames.wake,
)

export class BackgroundWork {
  readonly unserved: UnservedWork | undefined
  readonly #ports: BackgroundPorts
  readonly #delivery: DeliveryPorts
  readonly #memberWorkers: MemberWorkers
  /** A turn of the node can start a poll. In `simulate`, a turn lacks the virtual clock that steps need. */
  readonly #context = detached(currentContext)
  /** The groups that this member has, and whether it acts as their leader. */
  readonly #leads = new Map<Group, () => boolean>()
  #hasStarted = false

  constructor(ports: BackgroundPorts) {
    const { node, groups, store, workers: directory } = ports
    this.#ports = ports
    this.#delivery = this.#deliveryPorts()
    this.#memberWorkers = new MemberWorkers({
      node,
      groups,
      environment: store.environment,
      poll: (group, types) => this.#poll(group, types),
    })
    this.unserved = directory && new UnservedWork({ store, directory })
  }

  /** On a member. */
  schedule(group: Group, mayLead: boolean): void {
    const { store, groups, calls, retention, erasure, log, begin, budget } = this.#ports
    const { changeStream, replica } = group
    // A check would not reach the log (TX50), and so would not record the time.
    const noChange = { op: 'delete', ...nowhereIn(group, groups), version: 0 } as const
    const garbage = new GarbageCollector(
      store,
      batch => calls.background('collect garbage', '', 'garbage collection', batch),
      budget.cleanup,
    )
    const resumer = new ErasureResumer({
      ...erasure,
      call: step => calls.background('erase', '', 'resumed erasure', step),
    })
    const expiry = new RunExpiry(group, store, retention, async () => ({ dueAt: await begin() }))
    const fire = (row: string): Promise<TimerFailure | undefined> => {
      if (isMarkerKey(row)) return garbage.collect(row, () => mayLead && replica.leads)
      if (isErasureKey(row)) return resumer.onTimer(row)
      const deletion = expiry
        .delete(row)
        ?.then(isDeleted => (isDeleted ? undefined : this.#fireOrOffer(group, row)))
      return deletion ?? this.#fireOrOffer(group, row)
    }
    const leads = (): boolean => mayLead && replica.leads && !this.#isFenced
    this.#leads.set(group, leads)
    const dispatch = this.#dispatch(group, leads)
    followActiveRuns(group, {
      leads,
      check: key =>
        detached(() => this.#fireWithJournal(dedupeType, key)).catch((error: unknown) =>
          log('debug', `the next run of ${key} will be examined again: ${messageOf(error)}`),
        ),
    })
    const feeds = new FeedDispatcher(group, {
      ...this.#ports,
      isActive: () => leads() && !this.#ports.runPause.isActive,
      call: body => detached(() => calls.background('start feed', '', 'feeds', body)),
    })
    const scheduler = new TimerScheduler({
      changeStream,
      environment: store.environment,
      now: group.now,
      leads,
      log,
      fire,
      budget,
      skips: (row, due, overdueMs) => this.#skips(group, row, due, overdueMs),
      writeTime: async () => store.commit([noChange], { dueAt: await begin() }),
      isPaused: () => this.#isFenced,
      look: () => {
        this.#interruptIfFenced()
        budget.storage.refresh()
        void this.#ports.runPause.refresh()
        group.offers.expire()
        group.records.sample()
        if (!this.#isFenced) dispatch()
        feeds.look()
        // Otherwise only the next command would report a snapshot, and an idle group may never get one.
        changeStream.notice()
        if (leads()) void retention.trim(group)
        this.unserved
          ?.surveyIfDue(group, leads())
          .catch((error: unknown) => log('debug', `due work will be examined again: ${messageOf(error)}`))
      },
    })
    this.#hasStarted = true
    void detached(() => scheduler.run())
  }

  get #isFenced(): boolean {
    return this.#ports.fence.reason !== undefined
  }

  /** [ND71] These callers have no deadline, and nothing that they wait for happens behind the fence. */
  #interruptIfFenced(): void {
    const { fence, engine } = this.#ports
    const { reason } = fence
    if (reason === undefined || fence.isRenewing) return
    fence.endSubscriptions()
    engine.outcomes.interrupt(reason)
  }

  /** [SG41, SG42, QU1] Finds workers and slots for the runs that have no timer. Call the result about once a second. */
  #dispatch(group: Group, leads: () => boolean): () => void {
    const { store, groups, queues, budget, runPause, log } = this.#ports
    const { environment } = store
    const { changeStream, ready, offers } = group
    const summon = (type: string): void => {
      this.#memberWorkers.invite(group, type)
      this.onWorkerWanted(group, type)
    }
    ready.isPaused = () => runPause.isActive || budget.storage.pauses('sagas')
    offers.isStorageFull = () => budget.storage.rejectsNewData
    ready.onReady = (type, row, isAttended) => {
      if (!leads() || runPause.isActive) return
      offers.wake()
      queueMicrotask(() => {
        summon(type)
        // While the index is being built, as after an upgrade, polls find only what is offered.
        const isIndexed = changeStream.runs !== undefined
        if (!isIndexed) offers.announce([type])
        if (!(isAttended && isIndexed) && !budget.storage.isFull) offers.offer(type, row)
      })
    }
    const exchange = new QueueExchange({
      group,
      groups,
      queues,
      summon,
      environment,
      log,
      isActive: () => leads() && !budget.storage.isFull && !runPause.isActive,
      call: async body => detached(async () => body({ dueAt: await this.#ports.begin() })),
    })
    offers.exchange = exchange
    let sweptMs = Number.NEGATIVE_INFINITY
    return () => {
      if (environment.nowMs() < sweptMs + 0.9 * sweepIntervalMs || !Number.isFinite(group.now().earliestMs))
        return
      sweptMs = environment.nowMs()
      exchange.tick()
      if (leads()) void this.#recordClockJumps(group)
      // A member polls only while there is ready work, but its limits apply only while it publishes them.
      this.#publishQueues()
      const lanes = (leads() && changeStream.runs?.lanes()) || []
      for (const { name } of lanes) summon(name.slice(0, name.indexOf(' ')))
      for (const row of ready.sweep(lanes)) {
        const stored = changeStream.stored(row)?.row
        if (!group.journals.isJournal(row, stored) || stored.timers?.[timerNames.wake] !== undefined) continue
        this.#fireOrOffer(group, row, ready.asDue(row, stored)).catch((error: unknown) =>
          log('warn', `a run without a worker will be examined again: ${messageOf(error)}`, actorIn(row)),
        )
      }
    }
  }

  /** [WT28] A jump since the last sweep must not count as downtime. */
  async leave(): Promise<void> {
    await Promise.all(Array.from(this.#leads, ([group, leads]) => leads() && this.#recordClockJumps(group)))
  }

  async #recordClockJumps(group: Group): Promise<void> {
    const { store, groups, log } = this.#ports
    const writes = clockJumpWrites(group, groups)
    if (writes.length === 0) return
    await store
      .commit(writes, { dueAt: store.environment.nowMs() + sweepIntervalMs })
      .catch((error: unknown) => log('debug', `a clock jump will be recorded again: ${messageOf(error)}`))
  }

  /** In a client. */
  poll(group: Group): void {
    const { actors, runTypes } = this.#ports.registry
    this.#poll(group, () => [...runTypes.keys(), ...actors.keys()])
  }

  /** [CN15] The leader does not run this type, and the other replicas would take over only after a timeout. */
  onWorkerWanted(group: Group, type: string): void {
    if (this.#hasStarted && this.#runs(type)) this.#memberWorkers.accept(group, type)
  }

  #runs(type: string): boolean {
    const { isWorker, registry } = this.#ports
    return (
      internalTypes.includes(type) || registry.actors.has(type) || (isWorker && registry.runTypes.has(type))
    )
  }

  #poll(group: Group, types: WorkPollPorts['types']): void {
    const { store, remote, engine, budget, log, begin } = this.#ports
    const ports: WorkPollPorts = {
      remote,
      environment: store.environment,
      log,
      types: () => {
        this.#publishQueues()
        return types()
      },
      grants: this.#ports.grants,
      lanes: () => engine.lanes(),
      isPaused: () => this.#isFenced,
      onFreeSlot: listener => engine.limiter.onFreeSlot(listener),
      onBacklog: lanes => engine.limiter.setBacklog(group.name, lanes),
      onStorage: isFull => {
        // A member knows its own capacity, and would keep an outdated report when it stops polling.
        if (!this.#hasStarted) budget.storage.isReportedFull = isFull
      },
      activeRuns: () => engine.activeCount,
      fire: async item => {
        await group.timeFor(item.kept, { dueAt: await begin() })
        return this.#fire(item.row, item)
      },
    }
    const poll = async (): Promise<void> => {
      // Otherwise a new worker could receive a backlog under the limits of other code.
      this.#publishQueues()
      const { pending } = this.#ports.queues.publisher
      if (pending.length > 0)
        await Promise.race([Promise.allSettled(pending), store.environment.sleep(maxPublishWaitMs)])
      await pollForWork(group, ports)
    }
    void this.#context.runInAsyncScope(() => detached(poll))
  }

  /** [QU6] A queue has the limits of its workers only while they keep publishing them. */
  #publishQueues(): void {
    const { isWorker, engine, queues, log } = this.#ports
    if (!isWorker) return
    engine.publishQueues()
    for (const renewal of queues.publisher.renew())
      renewal.catch((error: unknown) =>
        log('debug', `the limits of a queue will be published again: ${messageOf(error)}`),
      )
  }

  /** A large row stays due while it waits for a worker or for space, and is not loaded for each retry. */
  #skips(group: Group, row: string, due: readonly string[], overdueMs: number): boolean {
    const { engine, budget, registry, runPause } = this.#ports
    const type = codeTypeOf(row)
    if (runPause.isActive && registry.runTypes.has(type)) return true
    const needsCode = !due.some(name => timersWithoutCode.includes(name))
    if (needsCode && !this.#runs(type) && group.offers.has(type, row)) return true
    if (overdueMs <= offerAfterMs || due.length !== 1 || due[0] !== timerNames.wake) return false
    if (registry.runTypes.has(type) && budget.storage.pauses('sagas')) return true
    if (!engine.hasWorker(row)) return false
    group.offers.offer(type, row)
    return true
  }

  /** [CN6] A row that stays due is offered too, because a client may have newer code or free capacity. */
  async #fireOrOffer(group: Group, row: string, unattended?: Row): Promise<TimerFailure | undefined> {
    const stored = unattended ?? group.changeStream.stored(row)?.row
    if (isMessageKey(row)) {
      const type = (stored as Mark | undefined)?.state?.type
      if (type === undefined) return this.#fireMark(row)
      const offer = (): boolean => group.offers.offer(type, row)
      if (this.#runs(type)) return this.#fireMark(row, offer)
      if (group.replica.leads) this.#memberWorkers.invite(group, type)
      return offer() ? undefined : this.#fireMark(row)
    }
    const type = codeTypeOf(row)
    // [HD32] The row stays due, and no worker receives it.
    const belongsToRun = (): boolean =>
      [scheduleType, chunkType].includes(actorIn(row)?.type ?? '') || group.journals.isJournal(row, stored)
    if (this.#ports.runPause.isActive && belongsToRun()) return undefined
    const isRunDue = (): boolean =>
      group.journals.isJournal(row, stored) &&
      dueTimers(stored, group.now).every(name => name === timerNames.wake)
    const { storage } = this.#ports.budget
    if (storage.isFull && isRunDue() && storage.pauses('sagas')) return undefined
    const woken = this.#ports.shortWrites.fire(row)
    if (woken !== undefined) return (await woken) ? undefined : await this.#fire(row)
    if (
      !unattended &&
      isRunDue() &&
      this.#ports.engine.wakesWithoutWorker(type, group.journals.decode(row, stored))
    )
      return await this.#fire(row)
    if (!this.#ports.engine.hasWorker(row) && holdsIdleSlot(group, row, stored))
      return this.#releaseSlots(group, row, stored)
    const runsHere = this.#runs(type)
    const isOverdue = group.now().earliestMs - firstDue(stored, group.now()) > offerAfterMs
    const needsCode = (): boolean =>
      !group.journals.isJournal(row, stored) || dueTimers(stored, group.now).includes(timerNames.wake)
    if (!runsHere && group.replica.leads && needsCode()) this.#memberWorkers.invite(group, type)
    const hasClient = (!runsHere || isOverdue) && group.offers.offer(type, row)
    if (runsHere || !hasClient) return await this.#fire(row, unattended && { row, kept: unattended })
    // The other timers of a run need no application code. Its wake timer would park it while the clients are busy.
    const needsNoCode =
      group.journals.isJournal(row, stored) &&
      dueTimers(stored, group.now).some(name => name !== timerNames.wake)
    return needsNoCode ? await this.#fire(row) : undefined
  }

  async #releaseSlots(group: Group, row: string, stored: Row | undefined): Promise<undefined> {
    const { type = '', key = '' } = actorIn(row) ?? {}
    const id = group.journals.decode(row, stored)?.id ?? ''
    await this.#ports.journals.apply({ type, key }, { id, events: [{ type: 'release' }] })
  }

  /** These timers depend on a run, so they fire in a transaction that reads its journal. */
  async #fireWithJournal(type: string, key: string): Promise<undefined> {
    const { calls, transact, journals, log } = this.#ports
    const fire = transact<unknown>(tx =>
      type === chunkType
        ? changeChunk(tx, journals, key, {})
        : type === scheduleType
          ? startDueRun(this.#ports, tx, key)
          : checkDedupeId(tx, journals, key),
    )
    const warning = await calls.background(`${type} timer`, key, purposeOf(type), fire)
    if (typeof warning === 'string') log('warn', warning)
  }

  async #fireMark(row: string, offer?: () => boolean): Promise<TimerFailure | undefined> {
    const failure = await fireMark(this.#delivery, row, offer)
    if (failure?.sender && isRequestError(failure.error))
      this.#ports.onTimerError?.(failure.sender.type, failure.sender.key, failure)
    return failure
  }

  /** `offered`: the row, in a client. */
  async #fire(row: string, offered?: WorkItem): Promise<TimerFailure | undefined> {
    const { groups, registry, engine, calls, actorCalls, once, onTimerError } = this.#ports
    const { type = '', key = '' } = actorIn(row) ?? {}
    if (isMessageKey(row)) return this.#fireMark(row)
    if (await engine.onTimer({ type, key }, offered)) return undefined
    if (type === scheduleType || type === dedupeType || type === chunkType)
      return this.#fireWithJournal(type, key)
    const actor =
      [once, queueActor, keyRateActor, fileActor].find(one => one.type === type) ?? registry.actors.get(type)
    if (actor === undefined)
      throw usageError(`this process does not define ${type}: add it to \`actors\` of \`join\``)
    const fire = (caller: Caller) =>
      actorCalls.call(actor, key, undefined, caller) as Promise<TimerFailure | undefined>
    // These run no application code, and need no span.
    if (actor.isInternal) return await calls.background(`${type} timer`, key, purposeOf(type), fire)
    const { changeStream, now, allowsMessageRows } = groups.of(row)
    const stored = offered?.kept ?? changeStream.stored(row)?.row
    const fireTimers = async (): Promise<TimerFailure | undefined> => {
      if (stored?.outbox !== undefined && dueTimers(stored, now).length === 0) return undefined
      const thrown = await calls.runTimer(`${type} timer`, key, fire).catch((error: unknown) => {
        if (isCodeError(error)) onTimerError?.(type, key, { timer: dueTimers(stored, now).join(', '), error })
        throw error
      })
      if (thrown !== undefined) onTimerError?.(type, key, thrown)
      return thrown
    }
    if (stored?.outbox === undefined) return await fireTimers()
    const empty = allowsMessageRows() ? moveStoredOutbox : drainOutbox
    const failure = await empty(this.#delivery, { actor, key }, stored.outbox).catch(
      async (error: unknown) => {
        // [WT9] The requests of an actor must not stop its timers.
        await fireTimers()
        throw error
      },
    )
    if (failure !== undefined && isRequestError(failure.error)) onTimerError?.(type, key, failure)
    return (await fireTimers()) ?? failure
  }

  #deliveryPorts(): DeliveryPorts {
    const { registry, stats, store, groups, log, calls, transact, begin } = this.#ports
    return {
      registry,
      stats,
      store,
      groups,
      log,
      retries: new RetryTimes(),
      caller: async () => ({ dueAt: await begin() }),
      transaction(body, { type, key }, { trace, label } = { trace: undefined, label: undefined }) {
        const parent = trace && restoredSpan(trace)
        const run = transact(body, { yieldsToBacklog: true })
        // A process without an SDK has no span of its own, and passes the trace on.
        const traced = (caller: Caller): ReturnType<typeof run> =>
          run({ ...caller, spans: caller.spans ?? (parent && [parent]) })
        return inSpan(parent, () => calls.run(`${type} outbox`, key, traced, { ...inBackground, label }))
      },
    }
  }
}

/** The type that a process must define to fire the timers of this row. */
function codeTypeOf(row: string): string {
  const { type = '', key = '' } = actorIn(row) ?? {}
  return type === scheduleType ? parseScheduleKey(key).type : type
}
