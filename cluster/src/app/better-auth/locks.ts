/** [BA14] Makes the transactions of one process take turns on a row. The commit does not rely on these locks. */

/** A lock expires, so that neither a slow hook nor a deadlock stops the other transactions. */
export const maxLockMs = 5_000

export class Locks {
  /** By name, the release of the last transaction in the queue. */
  readonly #tails = new Map<string, Promise<void>>()

  /** Resolves to the function that releases the lock. */
  async acquire(name: string): Promise<() => void> {
    const previous = this.#tails.get(name)
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#tails.set(name, promise)
    await previous
    const release = (): void => {
      clearTimeout(expiry)
      if (this.#tails.get(name) === promise) this.#tails.delete(name)
      resolve()
    }
    const expiry = setTimeout(release, maxLockMs)
    return release
  }
}
