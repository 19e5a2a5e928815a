/** Slow disks as data: how much longer the next commit takes. */
import { seeded } from './seeded.ts'

export interface SlowDiskRule {
  readonly id: string
  readonly action: 'slow-disk'
  /** Each commit takes this much longer, and up to `jitterMs` more. */
  readonly delayMs: number
  readonly jitterMs: number
  readonly seed: number
  /** In the host's monotonic milliseconds; never ends if left out. */
  readonly endsAt?: number
}

/** For `delayMs` and for `jitterMs`. */
export const slowestDiskMs = 60_000

interface ActiveRule {
  readonly rule: SlowDiskRule
  readonly draw: () => number
}

export class SlowDisk {
  #rules: ActiveRule[] = []

  /** Throws a `RangeError` if the rule is invalid. */
  add(rule: SlowDiskRule): void {
    for (const name of ['delayMs', 'jitterMs'] as const) {
      if (!(rule[name] >= 0 && rule[name] <= slowestDiskMs)) {
        throw new RangeError(`fault ${rule.id}: ${name} ${rule[name]} must be from 0 to ${slowestDiskMs} ms`)
      }
    }
    this.#rules.push({ rule, draw: seeded(rule.seed) })
  }

  remove(id: string): boolean {
    const before = this.#rules.length
    this.#rules = this.#rules.filter(({ rule }) => rule.id !== id)
    return this.#rules.length < before
  }

  rules(): readonly SlowDiskRule[] {
    return this.#rules.map(({ rule }) => rule)
  }

  isSlow(nowMs: number): boolean {
    return this.#rules.some(({ rule }) => nowMs < (rule.endsAt ?? Number.POSITIVE_INFINITY))
  }

  /** How much longer a commit takes now. The slowest rule counts. */
  extraMs(nowMs: number): number {
    let slowest = 0
    for (const { rule, draw } of this.#rules) {
      if (rule.endsAt !== undefined && nowMs >= rule.endsAt) continue
      slowest = Math.max(slowest, rule.delayMs + draw() * rule.jitterMs)
    }
    return slowest
  }
}
