/**
 * Serializes the transactions of one process on a row. As in SQL, the loser of a race then sees its guard fail, and Better Auth
 * can respond with its own error. The commit does not rely on these locks.
 */

/** The limit is on the wait, because one on each holder would add up along a queue of slow hooks or deadlocks. */
export const maxLockWaitMs = 5_000

export class Locks {
  /** By name, the release of the last transaction in the queue. */
  readonly #tails = new Map<string, Promise<void>>()

  /** Resolves to the function that releases the lock. After `maxLockWaitMs`, it resolves even if the lock is still held. */
  async acquire(name: string): Promise<() => void> {
    const previous = this.#tails.get(name)
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#tails.set(name, promise)
    if (previous !== undefined) {
      const timeout = Promise.withResolvers<void>()
      const timer = setTimeout(timeout.resolve, maxLockWaitMs)
      await Promise.race([previous, timeout.promise])
      clearTimeout(timer)
    }
    return () => {
      if (this.#tails.get(name) === promise) this.#tails.delete(name)
      resolve()
    }
  }
}
