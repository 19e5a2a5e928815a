/** Decides whether a page may still show the results with which it was rendered on the server. */
import { encode } from './protocol.ts'
import type { Subscriptions } from './subscriptions.ts'

const maxUsedValues = 10_000

export class InitialData {
  /** Whether the user may differ from the one who has loaded the page. */
  hasUserChanged = false
  readonly #subscriptions: Subscriptions
  /** The hashes of the values that have been shown. A component that mounts again passes the same one, which is old by then. */
  readonly #used = new Set<number>()
  /** By the hash of a query that has had initial data: the hash of the data with which its last subscription has ended. */
  readonly #last = new Map<number, number | undefined>()

  constructor(subscriptions: Subscriptions) {
    this.#subscriptions = subscriptions
  }

  accepts(name: string, args: string, data: unknown): boolean {
    if (this.hasUserChanged || this.#used.size >= maxUsedValues) return false
    const hash = hashOf(name, args, data)
    return !this.#used.has(hash) || this.#last.get(hashOf(name, args)) === hash
  }

  /** The subscription takes the data over, so that optimistic updates apply to it. */
  consume(name: string, args: string, data: unknown): void {
    if (!this.accepts(name, args, data)) return
    this.#used.add(hashOf(name, args, data))
    this.#last.set(hashOf(name, args), undefined)
    this.#subscriptions.seed(name, args, data)
  }

  /** A mutation may change any result, and the user must not edit a text that lacks it. */
  onMutation(): void {
    this.#last.clear()
  }

  onUnsubscribe(name: string, args: string, data: unknown): void {
    const query = hashOf(name, args)
    if (this.#last.has(query)) this.#last.set(query, hashOf(name, args, data))
  }
}

/** After a collision, a query shows its loading state or outdated initial data, until its first result. */
function hashOf(...values: unknown[]): number {
  let hash = 1
  for (const character of encode(values))
    hash = Math.imul(hash ^ (character.codePointAt(0) as number), 16_777_619)
  return hash
}
