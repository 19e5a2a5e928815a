/**
 * Stops a node from serving data that may not be current (SPEC.md, ND70 to ND73). Only the paths of clients consult the
 * fence. Replication, backups, status and metrics continue behind it.
 */
import { setTimeout as sleep } from 'node:timers/promises'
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

/** What the paths of clients use. Those that have a deadline wait for a renewal before they reject a request. */
export type FenceView = Pick<Fence, 'reason' | 'lastingReason'> &
  Partial<Pick<Fence, 'isRenewing' | 'whenRenewed' | 'handshakeReason' | 'whenCurrent'>>

const renewalPollMs = 10

export class Fence {
  /** Precedes a planned closure. An application replaces it, to finish its running steps. Returns a function that resumes. */
  drain: () => Promise<() => void> = async () => () => undefined
  /** [ND74] Whether the closure will probably end within a round trip, because the node is renewing its lease. */
  isRenewing: () => boolean = () => false
  /** Returns a reason once only a restart of the process can end the closure. */
  restartReason: FenceCondition = () => undefined
  /** [TK16] Returns a reason until the first restore point of a takeover keeps the previous process from resuming. */
  reversibleReason: FenceCondition = () => undefined
  /** [CN34] The same, but only if that restore point is a delta. */
  handshakeReason: FenceCondition = () => undefined
  /** Waits briefly for that restore point, which saves the caller a retry. */
  whenCurrent: () => Promise<void> = async () => undefined
  /** [TK16] Resolves to whether no replacement of this process can enable a token that it has revoked so far. */
  recordRevocations: (timeoutMs: number) => Promise<boolean> = async () => true
  readonly #log: Log
  readonly #conditions: Condition[] = []
  /** That of the last entry about the current closure. */
  #loggedLevel: Level | undefined
  #pause: Promise<void> | undefined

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
      if (this.#loggedLevel !== 'error') this.#logClosure(reason, this.isRenewing() ? 'info' : level)
      return reason
    }
    if (this.#loggedLevel !== undefined) this.#log('info', 'this node serves requests again', {})
    this.#loggedLevel = undefined
    return undefined
  }

  /**
   * Resolves when the renewal has ended in any way, or after the timeout, to the time that the caller must deduct from its
   * deadline. Undefined if there is no renewal to wait for.
   */
  whenRenewed(timeoutMs: number): Promise<number> | undefined {
    return this.isRenewing() ? this.#awaitRenewal(timeoutMs) : undefined
  }

  async #awaitRenewal(timeoutMs: number): Promise<number> {
    const startedMs = performance.now()
    while (this.isRenewing() && performance.now() < startedMs + timeoutMs) {
      // All waiting requests share one timer.
      this.#pause ??= sleep(renewalPollMs).finally(() => {
        this.#pause = undefined
      })
      await this.#pause
    }
    return Math.floor(Math.min(timeoutMs, performance.now() - startedMs))
  }

  #logClosure(reason: string, level: Level): void {
    if (level !== this.#loggedLevel) this.#log(level, `this node has stopped serving requests: ${reason}`, {})
    this.#loggedLevel = level
  }
}
