/** Keeps the results of an endpoint's queries current, and shares them between subscribers (SPEC.md, LQ2 to LQ5). */

import { Unavailable } from '@synod/cluster/client/errors.ts'
import { errorMessage } from '@synod/runtime/protocol'
import type { Wiring } from '../application/wiring.ts'
import { encode } from '../browser/protocol.ts'
import { CallMeter } from '../data/calls/function-stats.ts'
import type { Commit } from '../data/replica/change-stream.ts'
import { bytesOf, Dependencies } from '../data/snapshots/dependencies.ts'
import type { PassPorts } from '../data/snapshots/pass.ts'
import { Source } from '../data/snapshots/source.ts'
import type { Ticket } from '../data/watch/freshness.ts'
import type { EndpointLog } from './endpoint-log.ts'
import { LiveQuery, maxRetryTicks, type Subscriber } from './live-query.ts'
import { type Api, type Call, functionOf, RequestError, subjectOf } from './outcomes.ts'
import { ReadBudget } from './read-budget.ts'
import { Rendezvous } from './rendezvous.ts'
import { nextResult } from './result.ts'
import { type Returned, Run, type RunPorts } from './run.ts'
import { Scheduler, suspectLane, type Work } from './scheduler.ts'
import { type TelemetryPorts, telemetryOf } from './telemetry.ts'
import type { Validations } from './validations.ts'
import { Validity } from './validity.ts'

export interface QueryListener {
  readonly log: EndpointLog
  readonly validations: Validations
  /** `currentAt` of some queries has advanced without a run. */
  onConfirmed(): void
  /** `bytes` has increased. */
  onGrowth(): void
}

/** Estimates of the heap that each takes. */
const queryBytes = 800
export const subscriberBytes = 300
const minExpiryMs = 50

export type QueryPorts = RunPorts & TelemetryPorts & PassPorts['reads'] & Pick<Wiring, 'stats'>

export class LiveQueries {
  bytes = 0
  readonly all = new Set<LiveQuery>()
  readonly sources: readonly Source[]
  readonly rendezvous = new Rendezvous(query => this.#scheduler.promote(query))
  readonly #wiring: QueryPorts
  readonly #api: Api
  readonly #listener: QueryListener
  readonly #ports: PassPorts
  readonly #shared = new Map<string, LiveQuery>()
  readonly #dependencies = new Dependencies<LiveQuery>()
  readonly #scheduler: Scheduler<LiveQuery>
  readonly #runs = new Map<LiveQuery, Run>()
  /** With the ticks until the next attempt. */
  readonly #retries = new Map<LiveQuery, number>()
  readonly #budget: ReadBudget
  #lastVersion = 0
  /** Counts the commits that the sources have delivered. */
  #position = 0

  constructor(wiring: QueryPorts, api: Api, listener: QueryListener) {
    this.#budget = new ReadBudget(api)
    this.#wiring = wiring
    this.#api = api
    this.#listener = listener
    this.sources = wiring.groups.all.map(group => {
      const source: Source = new Source(wiring, group, {
        changed: commit => this.#onCommit(commit),
        lost: () => this.#onLost(source),
        confirmed: () => listener.onConfirmed(),
      })
      source.probe.listeners.add(source.catchUp)
      return source
    })
    this.#ports = {
      reads: wiring,
      maxReadBytes: this.#budget.maxBytes,
      sizeError: () =>
        new RequestError(
          'LIMIT_EXCEEDED',
          `the query reads more than ${this.#budget.maxBytes} bytes, a quarter of maxBytes`,
        ),
      memoryError: pass =>
        this.#budget.canHold(pass, this.#runs.values())
          ? undefined
          : new Unavailable('concurrent queries hold more than a quarter of maxBytes'),
      sources: new Map(this.sources.map(source => [source.group, source])),
    }
    this.#scheduler = new Scheduler(wiring.store.environment, this.#budget.maxBytes, {
      estimate: query => this.#budget.estimate(query),
      start: (query, onWait) => this.#start(query, onWait),
    })
  }

  get isBusy(): boolean {
    return this.#scheduler.hasQueuedTasks || this.#runs.size > 0
  }

  /** Returns the present time. All queries will be current at it soon, unless a quorum is unreachable. */
  confirm(): Ticket {
    const ticket = this.#wiring.freshness.now()
    for (const { probe } of this.sources) probe.request()
    return ticket
  }

  /** `create` builds the subscriber for its query. */
  subscribe<Of extends Subscriber>(call: Call, create: (query: LiveQuery) => Of): Of {
    const key = `${call.name.length} ${call.name}${call.args}`
    const query = this.#shared.get(key) ?? this.#add(call)
    const subscriber = create(query)
    query.sharedKey ??= key
    this.#shared.set(key, query)
    query.subscribers.add(subscriber)
    if (query.subscribers.size === 1 || this.#scheduler.has(query)) this.#schedule(query)
    this.bytes += subscriberBytes
    return subscriber
  }

  unsubscribe(subscriber: Subscriber): void {
    const { query } = subscriber
    this.bytes -= subscriberBytes
    query.subscribers.delete(subscriber)
    if (query.subscribers.size === 0) this.#remove(query)
  }

  /** [LQ30] A shared query has not read any caller. */
  onCallerChanged(subscriber: Subscriber): void {
    if (subscriber.query.sharedKey !== undefined) return
    subscriber.hasNewCaller = true
    this.#invalidate(subscriber.query)
  }

  onTick(): void {
    for (const run of this.#runs.values()) run.onTick()
    for (const source of this.sources) {
      if (this.all.size === 0) source.reset()
      else source.onTick()
    }
    for (const [query, ticks] of this.#retries) {
      this.#retries.set(query, ticks - 1)
      if (ticks <= 1) this.#schedule(query)
    }
    // Only the send buffers account for these copies.
    for (const { result } of this.all)
      for (const [at, { holders }] of result.bodies ?? []) if (holders === 0) result.bodies?.delete(at)
    this.#scheduler.onTick()
  }

  /** After the last subscriber has left. */
  close(): void {
    for (const source of this.sources) {
      source.probe.listeners.delete(source.catchUp)
      source.reset()
    }
  }

  #add(call: Call): LiveQuery {
    const query = new LiveQuery(call)
    this.all.add(query)
    this.#account(query)
    return query
  }

  /** A shared query must not wait for the other queries of one of its subscribers. */
  #schedule(query: LiveQuery): void {
    const [first, second] = query.subscribers
    const lane = first !== undefined && second === undefined ? first.lane : query.name
    // The updates of a small result must not queue behind large or unknown queries, which may never end.
    const isSmall = this.#budget.isSmall(query)
    this.#scheduler.add(query, query.isSuspect ? suspectLane : isSmall ? `small ${lane}` : lane)
  }

  #remove(query: LiveQuery): void {
    this.#unshare(query)
    this.all.delete(query)
    this.#scheduler.delete(query)
    this.#retries.delete(query)
    this.#runs.get(query)?.abandon()
    this.#dependencies.delete(query, query.reads)
    this.bytes -= query.bytes
    clearTimeout(query.expiry)
  }

  #unshare(query: LiveQuery): void {
    if (query.sharedKey !== undefined) this.#shared.delete(query.sharedKey)
    query.sharedKey = undefined
  }

  #account(query: LiveQuery): void {
    const bytes = queryBytes + 3 * query.args.length + query.result.bytes + bytesOf(query.reads)
    this.bytes += bytes - query.bytes
    query.bytes = bytes
  }

  #onCommit(commit: Commit): void {
    for (const { pass } of this.#runs.values()) pass.record(commit)
    for (const change of commit.changes) this.#dependencies.visit(change, this.#invalidate)
    this.#position += 1
  }

  #onLost(source: Source): void {
    for (const run of this.#runs.values())
      run.abort(`the changes of ${source.group.name} are no longer retained`)
    for (const query of this.all) if (query.validity.sources.includes(source)) this.#invalidate(query)
    this.#position += 1
  }

  readonly #invalidate = (query: LiveQuery): void => {
    if (query.validity.isOutdated) return
    query.validity.end(this.#position, this.#wiring.freshness.now())
    if (!this.#runs.has(query)) this.#schedule(query)
  }

  #start(query: LiveQuery, onWait: () => void): Work {
    const [owner] = query.subscribers as Iterable<Subscriber> as [Subscriber]
    const run: Run = new Run(this.#wiring, this.#ports, {
      lane: owner.lane,
      validations: this.#listener.validations,
      position: () => this.#position,
      meet: () => this.rendezvous.meet(query, onWait),
      onWait,
      onReadCaller: () => {
        if (query.sharedKey !== undefined && this.#runs.get(query) === run) this.#reserve(query, owner)
      },
    })
    const finish = async (): Promise<void> => {
      this.#budget.record(query, run.pass)
      await Promise.allSettled(run.pass.loads)
    }
    return {
      done: this.#run(query, run, owner).then(finish),
      bytes: reservedBytes => Math.max(run.pass.heldBytes, run.pass.loads.size > 0 ? reservedBytes : 0),
    }
  }

  async #run(query: LiveQuery, run: Run, owner: Subscriber): Promise<void> {
    this.#retries.delete(query)
    this.#runs.set(query, run)
    const { caller } = owner
    const publish = (returned: Returned, snapshotAt: 'now' | Ticket): void => {
      // Encoding the data of an error can read the caller, so it is part of the run.
      const outcome = this.#outcomeOf(query, returned)
      this.#runs.delete(query)
      if (this.all.has(query)) {
        // [LQ30] The new caller may have other permissions.
        if (query.sharedKey === undefined && owner.caller !== caller) this.#schedule(query)
        else this.#publish(query, run, outcome, snapshotAt)
      }
      // The span and the metrics record it.
      if (typeof returned !== 'string') throw returned.error
    }
    const { stats } = this.#wiring
    const meter = stats && new CallMeter(stats, functionOf(this.#api, 'query', query.name))
    run.usage = meter
    try {
      await telemetryOf(this.#wiring).measure(
        subjectOf(this.#api, 'query', query.name),
        () => run.execute(this.#api, query, caller, publish),
        meter,
      )
    } catch (error) {
      if (this.#runs.get(query) !== run) return
      this.#runs.delete(query)
      if (!this.all.has(query)) return
      this.#listener.log.warn(
        `query ${query.name} has no current result, and will be retried`,
        errorMessage(error),
      )
      query.isSuspect ||= run.hasTimedOut
      this.#retryLater(query, run.hasTimedOut ? maxRetryTicks.timedOut : maxRetryTicks.unavailable)
    }
  }

  /** The result depends on the caller of `owner`, so each other subscriber gets a query of its own. */
  #reserve(query: LiveQuery, owner: Subscriber): void {
    const currentAt = Math.min(query.currentAt, this.#wiring.freshness.now())
    this.#unshare(query)
    for (const subscriber of query.subscribers) {
      if (subscriber === owner) continue
      query.subscribers.delete(subscriber)
      subscriber.query = this.#add(query)
      subscriber.query.subscribers.add(subscriber)
      subscriber.since = Math.max(subscriber.since, currentAt)
      this.#schedule(subscriber.query)
    }
    if (query.subscribers.size === 0) this.#remove(query)
  }

  #publish(query: LiveQuery, run: Run, outcome: string, snapshotAt: 'now' | Ticket): void {
    const { pass } = run
    if (outcome !== query.result.text) query.result = nextResult(query.result, outcome, ++this.#lastVersion)
    this.#dependencies.delete(query, query.reads)
    query.reads = pass.reads
    query.readsExpiry = run.hasReadExpiry
    this.#dependencies.add(query, query.reads)
    const now = this.#wiring.freshness.now()
    query.validity.end(this.#position, now)
    query.validity = new Validity({
      sources: [...pass.sources],
      from: pass.isAsOfStart ? run.startPosition : this.#position,
      readAt: now,
      ...(snapshotAt !== 'now' && { until: run.startPosition, outdatedAt: snapshotAt }),
    })
    query.isSuspect = false
    this.#expireAt(query, pass.expiresAtMs)
    if (snapshotAt !== 'now') this.#schedule(query)
    // The cause of an unexpected error may lie outside the rows that the query has read.
    if (query.errorId === undefined && pass.readBytes <= this.#ports.maxReadBytes) query.failures = 0
    else this.#retryLater(query, maxRetryTicks.thrown)
    this.#account(query)
    for (const subscriber of query.subscribers) subscriber.onRun()
    this.rendezvous.onPublished(query)
    this.#listener.onGrowth()
  }

  /** A separate method, so that the timer does not retain the rows of the run. */
  #expireAt(query: LiveQuery, timeMs: number): void {
    const delayMs = Math.min(Math.max(timeMs - Date.now(), minExpiryMs), 2 ** 31 - 1)
    clearTimeout(query.expiry)
    query.expiry = Number.isFinite(timeMs) ? setTimeout(this.#invalidate, delayMs, query) : undefined
  }

  #outcomeOf(query: LiveQuery, returned: Returned): string {
    if (typeof returned === 'string') {
      query.errorId = undefined
      return returned
    }
    const error = this.#listener.log.failureOf(
      returned.error,
      subjectOf(this.#api, 'query', query.name),
      query.errorId,
    )
    query.errorId = error.id
    return encode({ error })
  }

  #retryLater(query: LiveQuery, maxTicks: number): void {
    this.#retries.set(query, Math.min(2 ** query.failures++, maxTicks))
  }
}
