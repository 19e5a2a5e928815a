/**
 * Stops a node from serving data that may not be current (SPEC.md, ND70 to ND73). Only the paths of clients consult the
 * fence. Replication, backups, status and metrics continue behind it.
 */
import type { Log } from './logging/log.ts'

/** Returns a reason while the node must not serve. It runs several times per request, so it must be cheap. */
export type FenceCondition = () => string | undefined

export class Fence {
  readonly #log: Log
  readonly #conditions: FenceCondition[] = []
  #permanentReason: string | undefined
  #wasClosed = false

  constructor(log: Log = () => undefined) {
    this.#log = log
  }

  /** Closes the fence until the process ends. The first reason is kept. */
  close(reason: string): void {
    if (this.#permanentReason !== undefined) return
    this.#permanentReason = reason
    this.#logClosure(reason)
  }

  addCondition(check: FenceCondition): void {
    this.#conditions.push(check)
  }

  /** Why the node must not serve now, or undefined if it may. */
  get reason(): string | undefined {
    if (this.#permanentReason !== undefined) return this.#permanentReason
    let reason: string | undefined
    for (const check of this.#conditions) reason ??= check()
    if (this.#wasClosed === (reason !== undefined)) return reason
    this.#wasClosed = reason !== undefined
    if (reason === undefined) this.#log('info', 'this node serves requests again', {})
    else this.#logClosure(reason)
    return reason
  }

  #logClosure(reason: string): void {
    this.#log('error', `this node has stopped serving requests: ${reason}`, {})
  }
}
