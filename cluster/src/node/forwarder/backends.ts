/**
 * The servers to which a forwarder may send requests, and their health. They are probed because a paused process accepts
 * connections, which leaves the outcome of a request unknown.
 */

/** `degraded`: ready, but some requests will probably wait or fail. `down`: not ready, or not responding. */
export type Health = 'healthy' | 'degraded' | 'down'

export interface Backend {
  readonly id: string
  /** An origin, without a path. */
  readonly url: string
}

export interface BackendSource {
  /** The servers that should be running. Must settle within a bounded time, like `probe`. */
  list(): Promise<readonly Backend[]>
  /** A rejection means `down`. */
  probe(backend: Backend): Promise<Health>
  /** For a source that knows at once, and not only at the next `list`, that a backend has stopped. */
  isListed?(backend: Backend): boolean
}

export interface BackendState extends Backend {
  health: Health
  openRequests: number
}

const probeIntervalMs = 250
/** After a longer pause between requests, the next one waits for new probes. */
const maxAgeMs = 500

export class Backends {
  readonly #source: BackendSource
  readonly #reportError: (error: Error) => void
  #states: readonly BackendState[] = []
  /** Resolves when a backend is found to be healthy, or when all probes have ended. */
  #usable = Promise.withResolvers<void>()
  #isProbing = false
  #probedAtMs = Number.NEGATIVE_INFINITY
  #isListFailing = false
  #turn = 0

  constructor(source: BackendSource, reportError: (error: Error) => void) {
    this.#source = source
    this.#reportError = reportError
  }

  /** Starts probes if they are due, so an unused forwarder sends none. Await the result before `choose`. */
  refresh(): Promise<void> {
    const ageMs = performance.now() - this.#probedAtMs
    if (!this.#isProbing && ageMs >= probeIntervalMs) {
      if (ageMs >= maxAgeMs) for (const state of this.#states) state.health = 'down'
      if (this.#isAllDown) this.#usable = Promise.withResolvers()
      this.#isProbing = true
      void this.#probeAll().finally(() => {
        this.#probedAtMs = performance.now()
        this.#isProbing = false
        this.#usable.resolve()
      })
    }
    return this.#usable.promise
  }

  /** Asks the backend now. Never rejects. */
  probe(backend: Backend): Promise<Health> {
    return this.#source.probe(backend).catch((): Health => 'down')
  }

  get #listed(): readonly BackendState[] {
    return this.#states.filter(state => this.#source.isListed?.(state) ?? true)
  }

  get #isAllDown(): boolean {
    return this.#listed.every(({ health }) => health === 'down')
  }

  /** The healthiest backend that has not been tried, and among equals the least busy one. */
  choose(tried: ReadonlySet<string>): BackendState | undefined {
    const withHealth = (health: Health): BackendState[] =>
      this.#listed.filter(state => state.health === health && !tried.has(state.url))
    const healthy = withHealth('healthy')
    // If every probe has failed, this process may be the slow one.
    const usable = healthy.length > 0 ? healthy : withHealth(this.#isAllDown ? 'down' : 'degraded')
    const fewest = Math.min(...usable.map(({ openRequests }) => openRequests))
    const idlest = usable.filter(({ openRequests }) => openRequests === fewest)
    this.#turn += 1
    return idlest[this.#turn % idlest.length]
  }

  async #probeAll(): Promise<void> {
    try {
      const known = new Map(this.#states.map(state => [state.url, state]))
      this.#states = (await this.#source.list()).map(
        ({ id, url }) => known.get(url) ?? { id, url, health: 'down', openRequests: 0 },
      )
      this.#isListFailing = false
    } catch (error) {
      // The backends of the last list can still serve.
      if (!this.#isListFailing) this.#reportError(error as Error)
      this.#isListFailing = true
    }
    await Promise.all(
      this.#states.map(async state => {
        state.health = await this.probe(state)
        if (state.health === 'healthy') this.#usable.resolve()
      }),
    )
  }
}
