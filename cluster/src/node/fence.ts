/**
 * Stops a node from serving data that may not be current (SPEC.md, ND70 to ND73). Only the paths of clients consult the
 * fence. Replication, backups, status and metrics continue behind it.
 */
import type { Log } from './logging/log.ts'

/** Returns a reason while the node must not serve. It runs several times per request, so it must be cheap. */
export type FenceCondition = () => string | undefined

/** A closure that is part of normal operation, such as a shutdown, is logged as `info`. */
type Level = 'info' | 'error'

interface Condition {
  readonly check: FenceCondition
  readonly level: Level
  readonly isTemporary: () => boolean
}

export class Fence {
  /** Precedes a planned closure. An application replaces it, to finish its running steps. Returns a function that resumes. */
  drain: () => Promise<() => void> = async () => () => undefined
  readonly #log: Log
  readonly #conditions: Condition[] = []
  #wasClosed = false

  constructor(log: Log = () => undefined) {
    this.#log = log
  }

  /** `isTemporary`: whether the closure ends without an operator, because the node resumes or shuts down. */
  addCondition(
    check: FenceCondition,
    level: Level = 'error',
    isTemporary = (): boolean => level === 'info',
  ): void {
    this.#conditions.push({ check, level, isTemporary })
  }

  /** Like `reason`, but ignores temporary closures. */
  get lastingReason(): string | undefined {
    let reason: string | undefined
    for (const { check, isTemporary } of this.#conditions) if (!isTemporary()) reason ??= check()
    return reason
  }

  /** Why the node must not serve now, or undefined if it may. */
  get reason(): string | undefined {
    for (const { check, level } of this.#conditions) {
      const reason = check()
      if (reason === undefined) continue
      if (!this.#wasClosed) this.#logClosure(reason, level)
      this.#wasClosed = true
      return reason
    }
    if (this.#wasClosed) this.#log('info', 'this node serves requests again', {})
    this.#wasClosed = false
    return undefined
  }

  #logClosure(reason: string, level: Level): void {
    this.#log(level, `this node has stopped serving requests: ${reason}`, {})
  }
}
