/** Applies the fence of a node to the calls and subscriptions of its application (cluster/src/node/SPEC.md, ND70 and ND71). */
import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import type { FenceView } from '@synod/cluster/node/fence.ts'
import { fencedInFlight, fencedRejection } from '@synod/cluster/node/gateway/fenced.ts'
import type { CallPacer } from './call-pacer.ts'

type Subscription<Update> = AsyncGenerator<Update, void, undefined>

/** A subscription has no deadline. */
const maxRenewalWaitMs = 10_000

export class FenceGuard {
  readonly #fence: FenceView | undefined
  readonly #pacer: CallPacer
  /** Each rejects a subscriber that waits for its next update. */
  readonly #waiting = new Set<(error: Unavailable) => void>()

  /** A client has no fence. */
  constructor(fence: FenceView | undefined, pacer: CallPacer) {
    this.#fence = fence
    this.#pacer = pacer
  }

  get reason(): string | undefined {
    return this.#fence?.reason
  }

  get isRenewing(): boolean {
    return this.#fence?.isRenewing?.() === true
  }

  /** [ND74] Undefined if there is no renewal to wait for. */
  whenRenewed(timeoutMs: number): Promise<number> | undefined {
    return this.#fence?.whenRenewed?.(timeoutMs)
  }

  requireOpen(): void {
    const { reason } = this
    if (reason !== undefined) throw new Unavailable(fencedRejection(reason))
  }

  /** For a call that has its result, and may have committed. */
  requireStillOpen(): void {
    const { reason } = this
    if (reason !== undefined) throw new IndefiniteError(`${fencedInFlight(reason)}; the outcome is unknown`)
  }

  /** The same subscription, which ends with `Unavailable` when the fence closes, unless that is temporary. */
  subscription<Update>(updates: Subscription<Update>): Subscription<Update> {
    const { next } = updates
    let hasStarted = false
    const check = (): void => {
      const reason = hasStarted ? this.#fence?.lastingReason : this.reason
      if (reason !== undefined) throw new Unavailable(fencedRejection(reason))
      hasStarted = true
    }
    const guarded = async (): Promise<IteratorResult<Update, void>> => {
      const { promise, resolve, reject } = Promise.withResolvers<IteratorResult<Update, void>>()
      const turn = this.#pacer.turn()
      let hasUpdate = false
      this.#waiting.add(reject)
      try {
        if (!hasStarted && this.isRenewing) await this.whenRenewed(maxRenewalWaitMs)
        check()
        next.call(updates).then(resolve, reject)
        const result = await promise
        if (!result.done) check()
        hasUpdate = !result.done
        return result
      } catch (error) {
        void updates.return()
        throw error
      } finally {
        this.#waiting.delete(reject)
        // A loop that subscribes again would otherwise spin once this process has left (CY1).
        if (!hasUpdate && turn === this.#pacer.turn()) await this.#pacer.pause(true)
      }
    }
    return Object.assign(updates, { next: guarded })
  }

  /** An idle subscriber would otherwise take the silence for an absence of changes. */
  endSubscriptions(): void {
    const reason = this.#fence?.lastingReason
    if (reason === undefined) return
    for (const reject of this.#waiting) reject(new Unavailable(fencedRejection(reason)))
  }
}
