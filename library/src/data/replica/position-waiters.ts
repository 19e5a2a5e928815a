/** [OQ41] The reads that wait until the local replica of a group has reached a log position. */
import type { Environment } from '../model/environment.ts'

export class PositionWaiters {
  /** The function that ends a wait → its position. */
  readonly #waiting = new Map<() => void, number>()

  /** Resolves after `waitMs` at the latest, and also if the replica was replaced, so the caller must check the position. */
  wait(point: number, waitMs: number, environment: Environment): Promise<void> {
    return new Promise(resolve => {
      const end = (): void => {
        this.#waiting.delete(end)
        cancel()
        resolve()
      }
      const cancel = environment.schedule(waitMs, end)
      this.#waiting.set(end, point)
    })
  }

  /** Without a position, it ends all waits. Returns whether it has ended any. */
  wake(reached: number = Number.POSITIVE_INFINITY): boolean {
    const { size } = this.#waiting
    if (size === 0) return false
    for (const [end, point] of this.#waiting) if (point <= reached) end()
    return this.#waiting.size < size
  }
}
