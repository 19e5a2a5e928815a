/** A simulated worker process whose event loop can be blocked, or which can crash. */
import type { Application } from '../../application/application.ts'
import type { Mortal } from '../../hosts/simulation/step-faults.ts'

interface Clock {
  nowMs(): number
  sleep(ms: number): Promise<void>
}

export class FallibleWorker {
  readonly app: Application
  isDead = false
  longestStallMs = 0
  readonly #clock: Clock
  #stall: { readonly fromMs: number; untilMs: number } | undefined

  constructor(clock: Clock, start: (life: Mortal) => Application) {
    this.#clock = clock
    const hears = <Value>(promise: Promise<Value>): Promise<Value> => promise.finally(() => this.responsive())
    let flushed = Promise.withResolvers<void>()
    const flush = (): void => {
      if (!this.isDead) flushed.resolve()
      flushed = Promise.withResolvers()
    }
    const sendable = (): Promise<void> =>
      this.#stall === undefined ? this.responsive() : Promise.race([this.responsive(), flushed.promise])
    this.app = start({ hears, flush, sending: send => hears(sendable().then(send)) })
  }

  /** Blocks that overlap run one after the other, and the process gets no timer or response until the last one has ended. */
  async block(ms: number): Promise<void> {
    const nowMs = this.#clock.nowMs()
    if (this.#stall === undefined || this.#stall.untilMs <= nowMs)
      this.#stall = { fromMs: nowMs, untilMs: nowMs }
    this.#stall.untilMs += ms
    this.longestStallMs = Math.max(this.longestStallMs, this.#stall.untilMs - this.#stall.fromMs)
    await this.#clock.sleep(this.#stall.untilMs - nowMs)
  }

  kill(): void {
    this.isDead = true
  }

  /** Resolves when the event loop turns again, which it never does after a crash. */
  async responsive(): Promise<void> {
    while (this.#stall !== undefined && this.#stall.untilMs > this.#clock.nowMs())
      await this.#clock.sleep(this.#stall.untilMs - this.#clock.nowMs())
    if (this.isDead) await new Promise(() => {})
  }
}
