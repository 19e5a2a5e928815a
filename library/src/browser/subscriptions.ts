/** The results of a client's queries, and the states that its page sees (../live/SPEC.md, LQ19, LQ21 and LQ24). */
import type { Connection } from './connection.ts'
import { internalsOf, type OptimisticUpdate } from './extensions.ts'
import { Observable } from './observable.ts'
import {
  applyPatch,
  decode,
  encode,
  type Failure,
  type Outcome,
  type ResultMessage,
  sequenceQuery,
  tooManySubscriptions,
  type Welcome,
} from './protocol.ts'
import { share } from './structural-sharing.ts'
import { LiveError, loading, type OptimisticStore, type QueryState } from './types.ts'

export type State = QueryState<unknown>

interface Received {
  /** Apart from the lag of the connection. */
  readonly isStale: boolean
  readonly outcome?: Outcome | undefined
}

interface Subscription {
  readonly id: number
  readonly name: string
  readonly args: string
  /** False for a `read`, which neither waits for other queries nor sees optimistic updates. */
  readonly isShared: boolean
  readonly observable: Observable<State>
  /** Of the latest outcome, which the next patch changes. */
  text: string
  confirmed: Received
  /** Replaces the confirmed outcome: initial data, or an earlier result with the optimistic updates that have committed since. */
  pinned?: Outcome | undefined
  /** The outcome behind its state. */
  rendered?: Outcome | undefined
}

/** Pins a subscription to its loading state. */
const withheld: Outcome = {}
const outcomeField = '"outcome":'
/** How long the results of a new connection wait for each other. */
const maxHoldMs = 1_000

export class Subscriptions {
  readonly #connection: Connection
  /** By name and arguments. */
  readonly #all = new Map<string, Subscription>()
  /** By ID: those that the server knows. */
  readonly #active = new Map<number, Subscription>()
  /** The batch that is arriving. */
  readonly #incomplete = new Map<Subscription, Received>()
  /** Whole batches that wait for `#awaited`. */
  readonly #held = new Map<Subscription, Received>()
  /** They lack a result on this connection, although the page depends on an earlier one. */
  readonly #awaited = new Set<Subscription>()
  /** By the sequence number of their mutations. */
  readonly #updates = new Map<number, OptimisticUpdate>()
  /** The outcomes with all of these updates. A further call changes only them, so that a loop of calls does not block the page. */
  #optimistic = new Map<Subscription, Outcome>()
  /** The sequence numbers of the optimistic calls without a response. */
  readonly #openCalls = new Set<number>()
  /** Whether such a call has timed out since the last one succeeded. */
  #isInDoubt = false
  /** Initial data is not part of the snapshot of any live result. */
  #hasLiveResults = false
  #sequence: Subscription | undefined
  #holdTimer: ReturnType<typeof setTimeout> | undefined
  #lastId = 0

  constructor(connection: Connection) {
    this.#connection = connection
  }

  state(name: string, args: string): State {
    return this.#all.get(`${name} ${args}`)?.observable.state() ?? loading
  }

  add(name: string, args: string, isShared: boolean, refusal?: Failure): Subscription {
    const id = ++this.#lastId
    const key = isShared ? `${name} ${args}` : String(id)
    const known = this.#all.get(key)
    if (known !== undefined) return known
    const confirmed = {
      isStale: this.#connection.error !== undefined,
      outcome: refusal && { error: refusal },
    }
    const subscription = {
      id,
      name,
      args,
      isShared,
      confirmed,
      text: '',
      observable: new Observable<State>(loading),
    }
    this.#all.set(key, subscription)
    this.#show(subscription)
    return subscription
  }

  /** Gives a subscription that is loading its initial data. */
  seed(name: string, args: string, data: unknown): void {
    const subscription = this.#all.get(`${name} ${args}`)
    if (subscription === undefined || baseOf(subscription) !== undefined) return
    subscription.pinned = { data }
    this.render()
  }

  /** Ends the subscriptions without listeners, and returns the number of the others. */
  prune(onEnd: (name: string, args: string, data: unknown) => void): number {
    for (const [key, subscription] of this.#all) {
      const { id, name, args, confirmed, observable } = subscription
      if (observable.listeners.size > 0 || subscription === this.#sequence) continue
      this.#all.delete(key)
      onEnd(name, args, confirmed.outcome?.data)
      this.#awaited.delete(subscription)
      if (this.#active.delete(id)) this.#connection.send({ type: 'unsubscribe', id })
    }
    return this.#all.size
  }

  flush({ maxSubscriptions }: Welcome): void {
    for (const subscription of this.#all.values()) {
      const { id, name, args, isShared, confirmed } = subscription
      if (this.#active.has(id)) continue
      let error: Failure | undefined
      if (this.#active.size < maxSubscriptions) {
        this.#active.set(id, subscription)
        error = this.#connection.request({ type: 'subscribe', id, name, args, isBatched: isShared })
        const isShown = hasData(subscription) && (confirmed.outcome || !this.#hasLiveResults)
        if (!error && (isShown || subscription === this.#sequence)) this.#awaited.add(subscription)
      } else if (confirmed.isStale || !confirmed.outcome?.error)
        error = tooManySubscriptions(maxSubscriptions)
      if (error === undefined) continue
      subscription.confirmed = { isStale: false, outcome: { error } }
      this.#optimistic.delete(subscription)
      this.#show(subscription)
    }
  }

  onResult({ id, isStale, hasMore, patches, outcome }: ResultMessage, text: string): void {
    const subscription = this.#active.get(id)
    if (subscription !== undefined) {
      if (outcome !== undefined)
        subscription.text = text.slice(text.indexOf(outcomeField) + outcomeField.length, -1)
      if (patches !== undefined) subscription.text = patches.reduce(applyPatch, subscription.text)
      const previous = this.#latestOf(subscription)
      this.#incomplete.set(subscription, {
        isStale,
        outcome: patches ? (decode(subscription.text) as Outcome) : (outcome ?? previous.outcome),
      })
    }
    if (hasMore) return
    for (const [one, received] of this.#incomplete) {
      this.#held.set(one, received)
      this.#awaited.delete(one)
    }
    this.#incomplete.clear()
    if (this.#awaited.size === 0) this.commit()
    else this.#holdTimer ??= setTimeout(() => this.commit(), maxHoldMs)
  }

  /** Shows the batches that have arrived. */
  commit(): void {
    if (this.#held.size === 0) return
    this.#hasLiveResults = true
    this.#rebase(Number((this.#sequence && this.#latestOf(this.#sequence).outcome?.data) ?? 0))
    this.#endHold()
    this.render()
  }

  onDisconnect(refusal: Failure | undefined): void {
    this.#active.clear()
    this.#incomplete.clear()
    this.#endHold()
    for (const one of this.#all.values())
      one.confirmed = { isStale: true, outcome: refusal ? { error: refusal } : one.confirmed.outcome }
    this.render()
  }

  /** Discards the results of the previous user. Optimistic updates end with their mutations. */
  clear(): void {
    this.#optimistic.clear()
    for (const subscription of this.#all.values()) {
      subscription.confirmed = { isStale: false }
      subscription.rendered = subscription.pinned = undefined
      // A new object, so that a component stops showing its initial data.
      subscription.observable.set({ ...loading })
    }
  }

  addUpdate(client: string, sequence: number, update: OptimisticUpdate): void {
    this.#sequence ??= this.add(sequenceQuery, encode(client), true)
    this.#updates.set(sequence, update)
    this.#openCalls.add(sequence)
    this.#showAll(this.#applyUpdate(this.#optimistic, sequence, update))
    // React moves the cursor of a controlled input, unless its value changes within the event.
    for (const { observable } of [...this.#all.values()]) observable.notify()
  }

  /** A response follows `commit`, so no results are held if the mutation has succeeded. */
  onSettled(sequence: number, error: Failure | undefined, isReflected = false): void {
    if (!this.#openCalls.delete(sequence)) return
    this.#isInDoubt = error !== undefined && (this.#isInDoubt || error.mayHaveTakenEffect === true)
    if (this.#held.size === 0) this.#rebase(error ? 0 : sequence, isReflected)
    this.#updates.delete(sequence)
    this.render()
  }

  render(): void {
    this.#showAll(this.#applyUpdates(Number.POSITIVE_INFINITY))
  }

  #showAll(changed: Map<Subscription, Outcome>): void {
    this.#optimistic = changed
    for (const subscription of this.#all.values()) this.#show(subscription, changed.get(subscription))
  }

  #latestOf(subscription: Subscription): Received {
    return this.#held.get(subscription) ?? subscription.confirmed
  }

  /**
   * Takes the held results, and ends the updates up to `committed`. Nothing shows which mutations a stale result includes, so such
   * a query keeps its earlier one, with those updates. Otherwise an input would return to an older text, and then save that.
   */
  #rebase(committed: number, isReflected = false): void {
    const updated = this.#applyUpdates(committed)
    const hasOpenCalls = this.#openCalls.size > 0
    const sequence = this.#sequence && this.#latestOf(this.#sequence)
    const lacksSequence = hasOpenCalls && (sequence?.isStale || sequence?.outcome?.data === undefined)
    for (const one of this.#all.values()) {
      const { isStale, outcome } = this.#latestOf(one)
      const isCurrent = outcome !== undefined && !isStale && !lacksSequence
      // A result that follows the responses includes their mutations, even if it is stale (LQ8).
      const isAfterCalls =
        !hasOpenCalls &&
        outcome !== undefined &&
        (isReflected || (outcome !== one.confirmed.outcome && !this.#isInDoubt))
      const isAffected =
        one.rendered !== one.confirmed.outcome || (one.rendered === undefined && one.isShared && hasOpenCalls)
      one.pinned =
        isAffected && !isCurrent && !isAfterCalls ? (updated.get(one) ?? baseOf(one) ?? withheld) : undefined
      one.confirmed = { isStale, outcome }
    }
    for (const number of this.#updates.keys()) if (number <= committed) this.#updates.delete(number)
  }

  #applyUpdates(lastSequence: number): Map<Subscription, Outcome> {
    let changed = new Map<Subscription, Outcome>()
    for (const [sequence, update] of this.#updates)
      if (sequence <= lastSequence) changed = this.#applyUpdate(changed, sequence, update)
    return changed
  }

  #applyUpdate(
    changed: Map<Subscription, Outcome>,
    sequence: number,
    update: OptimisticUpdate,
  ): Map<Subscription, Outcome> {
    const next = new Map(changed)
    try {
      update(this.#storeOver(next))
      return next
    } catch (error) {
      this.#updates.delete(sequence)
      console.error('synod: an optimistic update has failed; its mutation continues:', error)
      return changed
    }
  }

  #storeOver(changed: Map<Subscription, Outcome>): OptimisticStore {
    const find = (query: object, args: unknown): Subscription | undefined =>
      this.#all.get(`${internalsOf(query).name} ${encode(args, true)}`)
    const dataOf = (one: Subscription | undefined): never =>
      (one && (changed.get(one) ?? baseOf(one))?.data) as never
    const update = (one: Subscription | undefined, change: (data: never, args: never) => unknown): void => {
      if (one !== undefined && hasData(one))
        changed.set(one, { data: change(dataOf(one), decode(one.args) as never) })
    }
    return {
      get: (query, ...[args]) => dataOf(find(query, args)),
      update: (query, args, change) => update(find(query, args), change),
      updateAll: (query, change) => {
        for (const one of this.#all.values()) if (one.name === internalsOf(query).name) update(one, change)
      },
    }
  }

  #show(subscription: Subscription, outcome = baseOf(subscription)): void {
    const { observable, confirmed, rendered, pinned } = subscription
    const state = observable.state()
    const isNew = outcome !== rendered
    const data = isNew ? share(state.data, outcome?.data) : state.data
    const error = isNew ? outcome?.error && new LiveError(outcome.error) : state.error
    const isLoading = outcome === undefined
    const isOutdated = pinned && (confirmed.outcome || (!isLoading && this.#hasLiveResults))
    const isStale = confirmed.isStale || this.#connection.isBehind || Boolean(isOutdated)
    subscription.rendered = outcome
    if (
      !Object.is(data, state.data) ||
      error !== state.error ||
      isLoading !== state.isLoading ||
      isStale !== state.isStale
    )
      observable.set({ data, error, isLoading, isStale })
  }

  #endHold(): void {
    clearTimeout(this.#holdTimer)
    this.#holdTimer = undefined
    this.#held.clear()
    this.#awaited.clear()
  }
}

/** What optimistic updates apply to. An error replaces any data, because the user may have lost access. */
function baseOf({ pinned, confirmed: { outcome } }: Subscription): Outcome | undefined {
  if (outcome?.error) return outcome
  return pinned === withheld ? undefined : (pinned ?? outcome)
}

function hasData(subscription: Subscription): boolean {
  const outcome = baseOf(subscription)
  return subscription.isShared && outcome !== undefined && outcome.error === undefined
}
