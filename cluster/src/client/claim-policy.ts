/** Decides when to claim keys (SPEC.md, CL13). Commits without a claim are faster, but defeat other clients' claims. */
import type { Operation } from '@synod/actors'
import { qualifiedKey } from './optimistic-retry.ts'

/** How long a key may be changed without a claim, and the pause that restarts this period. */
const unclaimed = { maxMs: 50, pauseMs: 50 }
/** At this size the table is cleared. A key that changes continuously is soon tracked again. */
const maxKeys = 10_000

/** The policy for one key. */
export class KeyClaimPolicy {
  #sinceMs = Number.NEGATIVE_INFINITY
  #lastMs = Number.NEGATIVE_INFINITY

  /** Records a change, and returns whether it must claim the key. `isContended`: other clients change it too. */
  mustClaim(nowMs: number, isContended = false): boolean {
    const isContinuous = nowMs - this.#lastMs <= unclaimed.pauseMs && !isContended
    if (!isContinuous) this.#sinceMs = nowMs
    this.#lastMs = nowMs
    return isContended || nowMs - this.#sinceMs > unclaimed.maxMs
  }

  /** Ends a claimed change. Until then, all other changes must claim too, or they would defeat it. */
  hadTurn(nowMs: number): void {
    this.#sinceMs = nowMs
  }
}

/** The policy for all keys that transactions read and change. */
export class ClaimPolicy {
  readonly #nowMs: () => number
  readonly #keys = new Map<string, KeyClaimPolicy>()

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  mustClaim(operations: readonly Operation[]): boolean {
    const nowMs = this.#nowMs()
    let must = false
    for (const operation of operations) {
      if (operation.op !== 'put' && operation.op !== 'delete') continue
      if (operation.version === undefined) continue
      const id = qualifiedKey(operation)
      // Otherwise a short saga would claim its own new journal, which costs a read and a separate commit.
      if (operation.version === 0 && !this.#keys.has(id)) continue
      must = this.#policyOf(id).mustClaim(nowMs) || must
    }
    return must
  }

  hadTurn(operations: readonly Operation[]): void {
    const nowMs = this.#nowMs()
    for (const operation of operations) this.#keys.get(qualifiedKey(operation))?.hadTurn(nowMs)
  }

  #policyOf(id: string): KeyClaimPolicy {
    const known = this.#keys.get(id)
    if (known !== undefined) return known
    if (this.#keys.size >= maxKeys) this.#keys.clear()
    const policy = new KeyClaimPolicy()
    this.#keys.set(id, policy)
    return policy
  }
}
