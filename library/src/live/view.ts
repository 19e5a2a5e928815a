/** The subscriptions of one connection. It sends their results in batches that form one snapshot (SPEC.md, LQ8, LQ9 and LQ19). */

import type { Wiring } from '../application/wiring.ts'
import type { SubscribeRequest } from '../browser/protocol.ts'
import type { Freshness, Ticket } from '../data/watch/freshness.ts'
import type { Channel, Frame } from './channel.ts'
import type { LiveCaller } from './definition.ts'
import type { LiveQuery, Subscriber } from './live-query.ts'
import { type LiveQueries, subscriberBytes } from './queries.ts'
import { headOf, type Result, type ResultHeader } from './result.ts'
import { behindOthers, neverValid, type Validity } from './validity.ts'

export interface ViewHost {
  readonly wiring: Pick<Wiring, 'freshness'>
  readonly queries: LiveQueries
  resultFrame(header: ResultHeader, result: Result): Frame
}

export interface ViewOwner {
  readonly host: ViewHost
  readonly channel: Channel
  readonly openedAt: Ticket
  readonly caller: LiveCaller | undefined
  readonly view: View
  /** [LQ29] Without it, results wait until `review` is called again. */
  readonly hasAccess: boolean
  checkExpiry(): boolean
  /** Requests a call of `review` after the next read point. */
  awaitReadPoint(): void
  /** `advanceTo` may succeed now. */
  respond(): void
}

/** A state of a subscription that the client can be sent. Without a result, the client keeps its previous one. */
interface Update {
  readonly subscription: Subscription
  readonly result: Result | undefined
  readonly validity: Validity
  readonly isStale: boolean
}

/** An update in the batch that is being sent. */
interface Message extends Update {
  readonly base: number
}

/** How long a query can hold up the others. */
const maxLagMs = 500

class Subscription implements Subscriber {
  readonly id: number
  readonly isBatched: boolean
  query: LiveQuery
  since: Ticket
  /** These three describe what the client has, once the current batch has arrived. */
  isStale = false
  version = 0
  validity = neverValid
  /** Set when it has held up the others. It takes part again after its next run, or when it is current at this time. */
  laggedAt: Ticket = 0
  hasNewCaller = false
  readonly #owner: ViewOwner

  constructor(owner: ViewOwner, { id, isBatched }: SubscribeRequest, query: LiveQuery) {
    this.#owner = owner
    this.id = id
    this.isBatched = isBatched
    this.query = query
    this.since = owner.host.queries.confirm()
  }

  get caller(): LiveCaller {
    return this.#owner.caller as LiveCaller
  }

  get lane(): number {
    return this.#owner.openedAt
  }

  /** The client's result includes every change that was acknowledged before this. */
  get currentAt(): Ticket {
    return (this.version === this.query.result.version ? this.query : this.validity).currentAt
  }

  latest(): Update {
    const { freshness } = this.#owner.host.wiring
    const { currentAt, result, validity } = this.query
    const isLagging = currentAt < this.laggedAt
    if (currentAt >= this.since) {
      const isStale = isLagging || freshness.isStale(currentAt)
      return { subscription: this, result: this.hasNewCaller ? undefined : result, validity, isStale }
    }
    const isStale = isLagging || this.isStale || freshness.isStale(this.since)
    return { subscription: this, result: undefined, validity: neverValid, isStale }
  }

  peers(): readonly LiveQuery[] {
    const { query: own } = this
    const peers: LiveQuery[] = []
    if (!this.isBatched) return peers
    for (const other of this.#owner.view.subscriptions.values()) {
      const { isOutdated, order } = other.query.validity
      if (isOutdated && other.query !== own && order === own.validity.order && isInSnapshot(other.latest()))
        peers.push(other.query)
    }
    return peers
  }

  onRun(): void {
    this.laggedAt = 0
    this.hasNewCaller = false
    this.#owner.view.review([this])
  }
}

function isNews({ subscription, result, isStale }: Update): boolean {
  return isStale !== subscription.isStale || (result !== undefined && result.version !== subscription.version)
}

/** A query that is still loading shows nothing that could contradict the others. */
function isInSnapshot({ subscription, result, isStale }: Update): boolean {
  return subscription.isBatched && !isStale && (result !== undefined || subscription.version !== 0)
}

function isOutdated({ validity }: Update): boolean {
  return validity.isOutdated
}

export class View {
  readonly subscriptions = new Map<number, Subscription>()
  readonly #owner: ViewOwner
  /** A snapshot that only lacks read points. Under steady writes, the latest results would always lack later ones. */
  #candidate: readonly Update[] | undefined
  /** The rest of the batch that is being sent. */
  #batch: Message[] = []
  /** Whether the channel will ask for another batch. */
  #isQueued = false
  #lagTimer: ReturnType<typeof setTimeout> | undefined

  constructor(owner: ViewOwner) {
    this.#owner = owner
  }

  /** Whether it holds back results. */
  get isWaiting(): boolean {
    return this.#lagTimer !== undefined
  }

  /** Its share of the memory of the queries. */
  get queryBytes(): number {
    let bytes = 0
    for (const { query } of this.subscriptions.values())
      bytes += subscriberBytes + query.bytes / query.subscribers.size
    return bytes
  }

  /** Its share of the unsent results that their queries have replaced. */
  get retainedBytes(): number {
    let bytes = 0
    for (const {
      subscription: { query },
      result = query.result,
    } of this.#candidate?.concat(this.#batch) ?? this.#batch)
      if (result !== query.result || query.subscribers.size === 0)
        bytes += result.bytes / (query.subscribers.size || 1)
    return bytes
  }

  subscribe(request: SubscribeRequest): void {
    const owner = this.#owner
    const subscription = owner.host.queries.subscribe(
      request,
      query => new Subscription(owner, request, query),
    )
    this.subscriptions.set(request.id, subscription)
    this.review([subscription])
  }

  unsubscribe(id: number): void {
    const subscription = this.subscriptions.get(id)
    if (subscription === undefined) return
    this.subscriptions.delete(id)
    this.#candidate = this.#candidate?.filter(update => update.subscription !== subscription)
    this.#owner.host.queries.unsubscribe(subscription)
    this.review([])
  }

  close(): void {
    for (const subscription of this.subscriptions.values()) this.#owner.host.queries.unsubscribe(subscription)
    this.subscriptions.clear()
    this.#batch = []
    this.#stopWaiting()
  }

  /** Sends a batch if the client's state differs. */
  review(changed: Iterable<Subscription> = this.subscriptions.values()): void {
    let hasNews = this.isWaiting
    for (const subscription of changed) {
      const update = subscription.latest()
      if (update.result === undefined) this.#owner.awaitReadPoint()
      hasNews ||= isNews(update)
    }
    if (hasNews) this.#queueBatch()
    else this.#owner.respond()
  }

  /** Returns whether each result of the client is current at this time, or is stale. The stale ones then stay so until they are. */
  advanceTo(ticket: Ticket): boolean {
    const behind = [...this.subscriptions.values()].filter(
      ({ currentAt, since }) => Math.max(currentAt, since) < ticket,
    )
    if (behind.length > 0) this.#owner.awaitReadPoint()
    // A query that has recovered is awaited again. Otherwise each mutation would advance `since` before it is reached.
    if (behind.some(({ isStale, query }) => !isStale || !this.#freshness.isStale(query.currentAt)))
      return false
    for (const subscription of behind) subscription.since = ticket
    return true
  }

  isCurrentAt(ticket: Ticket): boolean {
    return [...this.subscriptions.values()].every(({ currentAt }) => currentAt >= ticket)
  }

  get #freshness(): Freshness {
    return this.#owner.host.wiring.freshness
  }

  #queueBatch(): void {
    if (this.#isQueued) return
    this.#isQueued = true
    this.#owner.channel.push({
      frame: () => this.#nextFrame(),
      hasMore: () => this.#batch.length > 0,
      onSent: () => this.#owner.respond(),
    })
  }

  #nextFrame(): Frame | undefined {
    if (!this.#owner.checkExpiry()) return undefined
    if (this.#batch.length === 0) {
      this.#batch = this.#owner.hasAccess ? this.#nextBatch() : []
      this.#isQueued = false
    }
    const message = this.#batch.shift()
    if (message === undefined) return undefined
    const {
      subscription: { id, query, isBatched },
      result,
      isStale,
      base,
    } = message
    const hasMore = this.#batch.length > 0
    const header = { id, isStale, hasMore, base: isBatched ? base : 0, isShared: query.subscribers.size > 1 }
    return result === undefined || result.version === base
      ? `${headOf(header)}}`
      : this.#owner.host.resultFrame(header, result)
  }

  #nextBatch(): Message[] {
    const batch: Message[] = []
    const snapshot: Update[] = []
    for (const subscription of this.subscriptions.values()) {
      const update = subscription.latest()
      if (isInSnapshot(update)) snapshot.push(update)
      else addTo(batch, update)
    }
    const behind = snapshot.some(isNews) ? behindOthers(snapshot) : []
    if (behind.length === 0) {
      for (const update of snapshot) addTo(batch, update)
      this.#stopWaiting()
      return batch
    }
    for (const update of this.#takeCandidate()) addTo(batch, update)
    if (this.#candidate === undefined && !behind.some(isOutdated)) {
      this.#candidate = snapshot
      this.#owner.host.queries.confirm()
    }
    this.#owner.awaitReadPoint()
    this.#owner.host.queries.rendezvous.waitingLanes.add(this.#owner.openedAt)
    this.#lagTimer ??= setTimeout(() => this.#onLag(), maxLagMs)
    return batch
  }

  /** Returns the candidate if its read points have arrived, and discards one that can no longer be confirmed. */
  #takeCandidate(): readonly Update[] {
    const candidate = this.#candidate?.filter(({ subscription }) => isInSnapshot(subscription.latest()))
    if (candidate === undefined) return []
    const behind = behindOthers(candidate)
    this.#candidate = behind.some(isOutdated) ? undefined : candidate
    if (behind.length > 0) return []
    this.#stopWaiting()
    return candidate
  }

  #onLag(): void {
    const behind = behindOthers(
      Array.from(this.subscriptions.values(), one => one.latest()).filter(isInSnapshot),
    )
    // The others may be behind only the outdated ones.
    const lagging = behind.some(isOutdated) ? behind.filter(isOutdated) : behind
    for (const { subscription } of lagging) subscription.laggedAt = this.#freshness.now()
    this.#stopWaiting()
    this.#queueBatch()
  }

  #stopWaiting(): void {
    this.#candidate = undefined
    if (this.#lagTimer === undefined) return
    clearTimeout(this.#lagTimer)
    this.#lagTimer = undefined
    this.#owner.host.queries.rendezvous.waitingLanes.delete(this.#owner.openedAt)
  }
}

/** Records the update as sent. */
function addTo(batch: Message[], update: Update): void {
  const { subscription, result, validity, isStale } = update
  if (isNews(update)) batch.push({ subscription, result, validity, isStale, base: subscription.version })
  subscription.isStale = isStale
  if (result === undefined) return
  subscription.version = result.version
  subscription.validity = validity
}
