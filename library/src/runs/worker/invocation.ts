/** A running function that a worker supervises. JavaScript cannot stop it; it can only be asked to return. */
import type { CallResult } from '@synod/cluster/client/bodies.ts'
import { asStep } from '../../data/calls/nested-calls.ts'

export class Invocation {
  /** Undefined while it runs. */
  end: CallResult<unknown> | undefined
  /** Never rejects. */
  readonly ended: Promise<void>
  /** When the supervisor stops waiting. */
  abandonAtMs = Number.POSITIVE_INFINITY
  /** Whether the first reason for an abort was the shutdown of this process. */
  isShutdown = false
  /** Created on demand, because only calls need a signal, and it is expensive. */
  #controller: AbortController | undefined

  constructor(supervisor: { wake(): void }, run: (self: Invocation) => Promise<unknown>) {
    const finish = (end: CallResult<unknown>): void => {
      this.end = end
      supervisor.wake()
    }
    this.ended = asStep(this, () => run(this)).then(
      value => finish({ value }),
      error => finish({ error }),
    )
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController()
    return this.#controller.signal
  }

  get hasSucceeded(): boolean {
    return this.end !== undefined && 'value' in this.end
  }

  get error(): unknown {
    return this.end !== undefined && 'error' in this.end ? this.end.error : undefined
  }

  get abortReason(): Error | undefined {
    return this.#controller?.signal.reason
  }

  /** Lets the returned value be garbage-collected. */
  dropValue(): void {
    if (this.hasSucceeded) this.end = { value: undefined }
  }

  abortForShutdown(message: string, abandonAtMs: number): void {
    this.isShutdown ||= this.abortReason === undefined
    this.abort(message, abandonAtMs)
  }

  /** The first reason counts, and the earliest time. */
  abort(message: string, abandonAtMs: number, name: 'AbortError' | 'TimeoutError' = 'AbortError'): void {
    this.abandonAtMs = Math.min(this.abandonAtMs, abandonAtMs)
    this.#controller ??= new AbortController()
    if (this.abortReason === undefined) this.#controller.abort(new DOMException(message, name))
  }
}
