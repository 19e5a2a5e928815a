/** Keeps the caller of an open connection authenticated (SPEC.md, LQ26, LQ29 and LQ30). */
import { createHash } from 'node:crypto'
import { detached } from '@synod/cluster/client/tracing.ts'
import { encode, type Failure } from '../browser/protocol.ts'
import type { Environment } from '../data/model/environment.ts'
import type { LiveCaller } from './definition.ts'
import { type Authenticator, type Identity, identify } from './handshake.ts'
import type { LiveRequest } from './options.ts'

export type CallerChange = 'none' | 'expiry' | 'fields'

export interface CredentialsOwner {
  readonly host: Authenticator
  requestToken(mayBeCached: boolean): void
  onAuthenticated(change: CallerChange): void
  checkExpiry(): boolean
  close(failure: Failure): void
}

/** How long a successful check grants access. An error does not extend it, because many libraries throw for a revoked token. */
const accessMs = 300_000
const retryMs = 10_000
/** How long before the end of its access a connection is checked. */
const leadMs = 30_000
/** A random part of this is added to the lead, because the connections of a restarted process all open at once. */
const spreadMs = 60_000
const tickMs = 1_000
/** [LQ9] Results that are withheld for longer must be marked stale, which closing the connection does. */
const maxSuspendedTicks = 4

export const authenticationTimedOut: Failure = {
  code: 'UNAVAILABLE',
  message: 'the authentication has timed out',
}

export class Credentials {
  identity: Identity
  bytes: number
  readonly #owner: CredentialsOwner
  readonly #clock: Environment
  /** The last one that `authenticate` has accepted. */
  #request: LiveRequest
  #digest: string | undefined
  #acceptedAtMs: number
  #dueAtMs: number
  /** Of the latest check. */
  #failure: Failure | undefined
  #awaitsToken = false
  /** They number the checks, so that a slow one does not replace a later one. */
  #started = 0
  #ended = 0
  #suspendedTicks = 0

  constructor(owner: CredentialsOwner, clock: Environment, request: LiveRequest, identity: Identity) {
    this.identity = identity
    this.bytes = JSON.stringify(request).length
    this.#owner = owner
    this.#clock = clock
    this.#request = request
    this.#digest = digestOf(identity.caller)
    this.#acceptedAtMs = clock.nowMs()
    this.#dueAtMs = this.#nextCheckMs()
  }

  /** It compares times instead of counting ticks, because the process may have been paused. */
  get areValid(): boolean {
    return this.#clock.nowMs() < this.#acceptedAtMs + accessMs
  }

  onTick(): void {
    this.#suspendedTicks = this.areValid ? 0 : this.#suspendedTicks + 1
    if (this.#suspendedTicks > maxSuspendedTicks) this.#owner.close(this.#failure ?? authenticationTimedOut)
    else if (this.#clock.nowMs() >= this.#dueAtMs) this.#attempt()
  }

  /** A token that was not requested is ignored, so that a client cannot cause calls of `authenticate`. */
  onToken(token: string): void {
    if (this.#awaitsToken) void detached(() => this.#check({ ...this.#request, token }))
    this.#awaitsToken = false
  }

  #attempt(): void {
    this.#dueAtMs = this.#dueIn(retryMs)
    // The token function of a page can fail while its previous token is still valid.
    if (!this.#request.token || this.#awaitsToken) void detached(() => this.#check(this.#request))
    this.#requestToken()
  }

  #requestToken(): void {
    if (!this.#request.token) return
    this.#awaitsToken = true
    this.#owner.requestToken(this.#failure === undefined && this.identity.expiresAtMs - Date.now() > leadMs)
  }

  async #check(request: LiveRequest): Promise<void> {
    const [number, startedAtMs] = [++this.#started, this.#clock.nowMs()]
    const identity = await identify(this.#owner.host, request)
    if (!this.#owner.checkExpiry() || number < this.#ended) return
    this.#ended = number
    if ('code' in identity) this.#onFailure(identity)
    else if (identity.caller.user === this.identity.caller.user) this.#accept(request, identity, startedAtMs)
    else this.#owner.close({ code: 'UNAUTHENTICATED', message: 'the credentials belong to another user' })
  }

  #onFailure(failure: Failure): void {
    const isRepeated = failure.code === this.#failure?.code
    this.#failure = failure
    if (failure.code === 'UNAUTHENTICATED') {
      this.#acceptedAtMs = Number.NEGATIVE_INFINITY
      // A new handshake brings the current cookies, or signs the page out.
      if (isRepeated || !this.#request.token) this.#owner.close(failure)
    }
    // The page may have sent an expired token from its cache.
    if (!isRepeated) this.#requestToken()
  }

  #accept(request: LiveRequest, { caller, expiresAtMs }: Identity, startedAtMs: number): void {
    const [previous, digest] = [this.identity, digestOf(caller)]
    let change: CallerChange = expiresAtMs === previous.expiresAtMs ? 'none' : 'expiry'
    if (digest === undefined || digest !== this.#digest) change = 'fields'
    this.identity = {
      caller,
      expiresAtMs: request.token ? expiresAtMs : Math.min(expiresAtMs, previous.expiresAtMs),
    }
    this.bytes = JSON.stringify(request).length
    this.#request = request
    this.#digest = digest
    this.#failure = undefined
    this.#acceptedAtMs = startedAtMs
    this.#dueAtMs = this.#nextCheckMs()
    this.#owner.onAuthenticated(change)
  }

  #nextCheckMs(): number {
    const ageMs = this.#clock.nowMs() - this.#acceptedAtMs
    return this.#dueIn(accessMs - ageMs - leadMs - spreadMs * this.#clock.random())
  }

  /** Earlier if the token expires. Each further request for its replacement comes after half of the remaining time. */
  #dueIn(delayMs: number): number {
    const leftMs = this.#request.token ? this.identity.expiresAtMs - Date.now() : Number.POSITIVE_INFINITY
    return this.#clock.nowMs() + Math.min(delayMs, leftMs - Math.min(leftMs / 2 + tickMs, leadMs))
  }
}

/** Covers all fields but `expiresAt`. The earlier caller cannot serve for comparison, because `authenticate` may change it in place. */
function digestOf(caller: LiveCaller): string | undefined {
  try {
    const fields = Object.setPrototypeOf({ ...caller, expiresAt: undefined }, Object.getPrototypeOf(caller))
    return createHash('sha256').update(encode(fields, true)).digest('base64')
  } catch {
    // A function or an instance of a class can have hidden state, so such a caller always counts as changed.
    return undefined
  }
}
