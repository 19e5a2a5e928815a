/** Requests the read points by which subscriptions and live queries know that they are current (SPEC.md, WS1). */

import { detached } from '@synod/cluster/client/tracing.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { errorMessage, type NodeId } from '@synod/runtime/protocol'
import { type Group, type Groups, nowhereIn } from '../groups/groups.ts'
import type { ReadPoints } from '../groups/read-points.ts'
import type { Environment } from '../model/environment.ts'

export interface FreshnessPorts {
  readonly groups: Groups
  readonly readPoints: ReadPoints
  readonly environment: Environment
  readonly log: Log
}

/** A logical time in this process. Unlike a clock, it orders any two events. */
export type Ticket = number

/** Every change that was acknowledged or read before `ticket` is at or below `point`, and `member` has it. */
export interface ReadPoint {
  readonly ticket: Ticket
  readonly requestedMs: number
  readonly point: number
  readonly member: NodeId | undefined
}

const tickMs = 1_000
const staleTicks = 4
const firstRetryMs = 20

export class Freshness {
  readonly #ports: FreshnessPorts
  readonly #probes: ReadonlyMap<Group, Probe>
  readonly #listeners = new Set<() => void>()
  /** Of the latest ticks, oldest first. */
  readonly #tickTickets: Ticket[] = Array(staleTicks).fill(0)
  #ticket: Ticket = 0
  #isTicking = false

  constructor(ports: FreshnessPorts) {
    this.#ports = ports
    this.#probes = new Map(ports.groups.all.map(group => [group, new Probe(ports, this, group)]))
  }

  now(): Ticket {
    return ++this.#ticket
  }

  isStale(currentAt: Ticket): boolean {
    return currentAt < (this.#tickTickets[0] as Ticket)
  }

  probe(group: Group): Probe {
    return this.#probes.get(group) as Probe
  }

  /** Keeps the read points of these groups current, and calls `onTick` once a second. Returns the function that stops both. */
  monitor(groups: readonly Group[], onTick: () => void): () => void {
    this.#listeners.add(onTick)
    for (const group of groups) this.probe(group).retain()
    if (!this.#isTicking) void detached(() => this.#tick())
    return () => {
      if (this.#listeners.delete(onTick)) for (const group of groups) this.probe(group).release()
    }
  }

  async #tick(): Promise<void> {
    this.#isTicking = true
    while (this.#listeners.size > 0 || [...this.#probes.values()].some(({ isActive }) => isActive)) {
      await this.#ports.environment.sleep(tickMs)
      this.#tickTickets.shift()
      this.#tickTickets.push(this.now())
      for (const probe of this.#probes.values()) probe.onTick()
      for (const listener of this.#listeners) listener()
    }
    this.#isTicking = false
  }
}

/** Requests the read points of one group. */
export class Probe {
  latest: ReadPoint | undefined
  /** Called after each new read point. */
  readonly listeners = new Set<() => void>()
  readonly #ports: FreshnessPorts
  readonly #freshness: Freshness
  readonly #group: Group
  #users = 0
  #activeSince: Ticket | undefined
  #wanted: Ticket = 0
  #isRequesting = false
  /** The requests in progress. */
  #attempts = 0
  #hasReachedQuorum = false
  #hasWarned = false
  #lastError: unknown
  #first = Promise.withResolvers<void>()

  constructor(ports: FreshnessPorts, freshness: Freshness, group: Group) {
    this.#ports = ports
    this.#freshness = freshness
    this.#group = group
  }

  get isActive(): boolean {
    return this.#activeSince !== undefined
  }

  /** Until the first read point, this is the time of activation, so that the first request has its full timeout. */
  get currentAt(): Ticket {
    return this.latest?.ticket ?? this.#activeSince ?? Number.POSITIVE_INFINITY
  }

  get isStale(): boolean {
    return this.#freshness.isStale(this.currentAt)
  }

  /** Resolves at the first read point, or when that is overdue. Undefined afterwards. */
  get starting(): Promise<void> | undefined {
    return this.isActive && this.latest === undefined && !this.isStale ? this.#first.promise : undefined
  }

  /** The member to read from. Undefined if the usual order applies, which starts with the local replica. */
  get member(): NodeId | undefined {
    const { latest } = this
    const { isHere, changeStream } = this.#group
    if (latest === undefined || this.isStale) return undefined
    return isHere && changeStream.point >= latest.point ? undefined : latest.member
  }

  retain(): void {
    this.#users += 1
    if (this.isActive) return
    this.#activeSince = this.#freshness.now()
    this.#first = Promise.withResolvers()
    this.request()
  }

  release(): void {
    this.#users -= 1
  }

  onTick(): void {
    if (this.#users === 0 || this.isStale) this.#first.resolve()
    if (this.#users === 0) {
      this.#activeSince = undefined
      this.latest = undefined
      return
    }
    // A member that waits for its peers at the start reports that itself.
    if (this.isStale && !this.#hasWarned && this.#hasReachedQuorum) {
      this.#ports.log('warn', 'subscriptions are stale, because no quorum has responded in time', {
        group: this.#group.name,
        ...(this.#lastError !== undefined && { cause: errorMessage(this.#lastError) }),
      })
    }
    this.#hasWarned = this.isStale
    // If requests waited for each other, a latency of two seconds would already make the group stale.
    if (this.#attempts > 0 && this.#attempts < staleTicks) void this.#attempt()
    else this.request()
  }

  /** A read point with a later ticket will follow. Concurrent requests share it. */
  request(): void {
    this.#wanted = this.#freshness.now()
    if (!this.#isRequesting) void detached(() => this.#requestWanted())
  }

  async #requestWanted(): Promise<void> {
    this.#isRequesting = true
    for (let retryMs = firstRetryMs; this.isActive && (this.latest?.ticket ?? 0) < this.#wanted; ) {
      if (await this.#attempt()) retryMs = firstRetryMs
      else {
        await this.#ports.environment.sleep(retryMs)
        retryMs = Math.min(2 * retryMs, tickMs / 2)
      }
    }
    this.#isRequesting = false
  }

  /** Resolves to whether a member has responded. */
  async #attempt(): Promise<boolean> {
    const [ticket, requestedMs] = [this.#freshness.now(), this.#ports.environment.nowMs()]
    this.#attempts += 1
    const response = await this.#ask().catch((error: unknown) => {
      this.#lastError = error
    })
    this.#attempts -= 1
    if (response === undefined) return false
    this.#hasReachedQuorum = true
    if (ticket > this.currentAt) {
      this.latest = { ticket, requestedMs, point: response.changedAt, member: response.member }
      this.#lastError = undefined
      this.#first.resolve()
      for (const listener of this.listeners) listener()
    }
    return true
  }

  #ask(): ReturnType<ReadPoints['attempt']> {
    const { groups, readPoints } = this.#ports
    const group = this.#group
    const barrier = {
      prefix: nowhereIn(group, groups).key,
      maxAgeMs: 0,
      awaitsPrepared: true,
      subscribes: true,
    }
    return readPoints.attempt(group, barrier, { prefer: this.member })
  }
}
