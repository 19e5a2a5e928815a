/** Admits the mutations of one connection, and runs the ordered ones in sequence (SPEC.md, LQ13 and LQ23). */

import { detached } from '@synod/cluster/client/tracing.ts'
import type { MutateRequest } from '../browser/protocol.ts'
import type { LiveCaller } from './definition.ts'
import { type Grant, isOrdered, type MutationHost, runMutation, type Verdict } from './mutations.ts'

export interface MutationQueueHost extends MutationHost {
  /** Of the admitted mutations, which can outlive their connections. */
  mutationBytes: number
}

export interface MutationOwner {
  readonly host: MutationQueueHost
  readonly openedAt: number
  readonly caller: LiveCaller | undefined
  /** [LQ29] Without it, the client must send each new mutation again. */
  readonly hasAccess: boolean
  checkExpiry(): boolean
  onOrdered(key: string): void
  onVerdict(key: string, verdict: Verdict): void
}

/** A place in the order. A reserved one waits for the client to send its mutation again. */
type Place =
  | { readonly phase: 'queued'; readonly request: MutateRequest }
  | { readonly phase: 'running'; isAbandoned: boolean }
  | { readonly phase: 'reserved'; ticks: number }

/** An estimate of the heap that a transaction takes. */
const transactionBytes = 8 << 10
/** Longer than any backoff. It frees the place of a client that neither sends its mutation again nor abandons it. */
const maxReservedTicks = 15

const bytesOf = ({ args }: MutateRequest): number => transactionBytes + 4 * args.length

export class MutationQueue {
  /** The mutations whose responses have not been sent. */
  open = 0
  readonly #owner: MutationOwner
  /** By key, in the order of their first arrival. */
  readonly #places = new Map<string, Place>()
  readonly #grants = new Map<string, Grant>()
  /** Set when the connection has closed. */
  #startsUntilMs: number | undefined

  constructor(owner: MutationOwner) {
    this.#owner = owner
  }

  add(request: MutateRequest): void {
    const { host } = this.#owner
    const { maxBytes, maxMutations } = host.api.limits
    const { key } = request
    const places = this.#places
    const needsPlace = isOrdered(host.api, request)
    if (needsPlace && !request.isOrdered) this.#owner.onOrdered(key)
    const hasPlace =
      needsPlace && (places.has(key) ? places.get(key)?.phase === 'reserved' : places.size < 2 * maxMutations)
    if (hasPlace) places.set(key, { phase: 'reserved', ticks: 0 })
    // Connections with many mutations leave memory for the first mutation of the others, and for one that their queue awaits.
    const isFirst = ++this.open === 1 || (hasPlace && places.keys().next().value === key)
    const isOverLimit = this.open > maxMutations || host.mutationBytes >= maxBytes / (isFirst ? 2 : 4)
    if (isOverLimit || needsPlace !== hasPlace || !this.#owner.hasAccess) {
      this.#owner.onVerdict(key, { isInDoubt: false })
      return
    }
    host.mutationBytes += bytesOf(request)
    if (hasPlace) places.set(key, { phase: 'queued', request })
    else void detached(async () => this.#owner.onVerdict(key, await this.#run(request)))
    this.#advance()
  }

  abandon(key: string): void {
    this.#grants.delete(key)
    this.#release(key)
    this.#advance()
  }

  onTick(): void {
    // [RT3] A client must not save grants for a later period.
    for (const [key, grant] of this.#grants) if (++grant.ticks > maxReservedTicks) this.#grants.delete(key)
    for (const [key, place] of this.#places)
      if (place.phase === 'reserved' && ++place.ticks > maxReservedTicks) this.abandon(key)
  }

  /** The queued mutations can still start until this time, unless an earlier one needs a retry. */
  close(startsUntilMs: number): void {
    this.#startsUntilMs = startsUntilMs
    this.#advance()
  }

  #release(key: string): void {
    const place = this.#places.get(key)
    if (place?.phase === 'running') place.isAbandoned = true
    else this.#places.delete(key)
    if (place?.phase !== 'queued') return
    this.#owner.host.mutationBytes -= bytesOf(place.request)
    this.open -= 1
  }

  #advance(): void {
    // An expiry closes this queue.
    this.#owner.checkExpiry()
    const [first] = this.#places.values()
    const untilMs = this.#startsUntilMs
    if (untilMs !== undefined && (first?.phase === 'reserved' || Date.now() >= untilMs))
      for (const key of this.#places.keys()) this.#release(key)
    else if (first?.phase === 'queued') void detached(() => this.#runFirst(first.request))
  }

  async #runFirst(request: MutateRequest): Promise<void> {
    const { key } = request
    const place: Place = { phase: 'running', isAbandoned: false }
    this.#places.set(key, place)
    const verdict = await this.#run(request)
    if (typeof verdict === 'string' || place.isAbandoned) this.#places.delete(key)
    else this.#places.set(key, { phase: 'reserved', ticks: 0 })
    this.#owner.onVerdict(key, verdict)
    this.#advance()
  }

  async #run(request: MutateRequest): Promise<Verdict> {
    const { host, caller, openedAt } = this.#owner
    const verdict = await runMutation(host, caller as LiveCaller, request, openedAt, this.#grants)
    host.mutationBytes -= bytesOf(request)
    return verdict
  }
}
