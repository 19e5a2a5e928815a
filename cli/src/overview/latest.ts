/** The last answer to a question that is asked again and again, one request at a time. */
import { errorMessage } from '@synod/runtime/errors'
import type { PollRejection } from './overview.ts'

export interface Read<Value> {
  readonly value?: Value
  readonly problem?: string
  readonly rejects?: PollRejection
}

/** A request that failed for a known reason, unlike one that timed out. */
export class PollRejected extends Error {
  readonly rejects: PollRejection

  constructor(message: string, rejects: PollRejection) {
    super(message)
    this.rejects = rejects
  }
}

/** A busy node answers within a second or two. An older answer says nothing about now. */
const freshMs = 3_000
/** In small steps, time in which this process stood still does not count: answers may have come meanwhile. */
const stepMs = 50

export class Latest<Value extends object> {
  #asking: Promise<void> | undefined
  #askedAt = 0
  #last: Read<Value> | undefined
  #answeredAt = Number.NEGATIVE_INFINITY

  /** Asks, unless the last request is still open, and waits at most this long if an earlier answer will do. */
  async read(ask: () => Promise<Value>, withinMs: number): Promise<Read<Value>> {
    this.#asking ??= this.#ask(ask)
    const neededMs = this.#isFresh ? 0 : this.#askedAt + freshMs - performance.now()
    let timer: NodeJS.Timeout | undefined
    const late = new Promise<void>(resolve => {
      const wait = (leftMs: number) => {
        if (leftMs <= 0) resolve()
        else timer = setTimeout(wait, Math.min(leftMs, stepMs), leftMs - stepMs)
      }
      wait(Math.max(withinMs, neededMs))
    })
    await Promise.race([this.#asking, late])
    clearTimeout(timer)
    return (this.#isFresh ? this.#last : undefined) ?? { problem: 'does not respond' }
  }

  get #isFresh(): boolean {
    return performance.now() - this.#answeredAt < freshMs
  }

  async #ask(ask: () => Promise<Value>): Promise<void> {
    this.#askedAt = performance.now()
    try {
      this.#last = { value: await ask() }
    } catch (error) {
      this.#last = {
        problem: errorMessage(error),
        ...(error instanceof PollRejected && { rejects: error.rejects }),
      }
    }
    this.#answeredAt = performance.now()
    this.#asking = undefined
  }
}
