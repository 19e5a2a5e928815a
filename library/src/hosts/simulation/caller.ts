/**
 * A caller of the application that may end at any moment, like a process after `kill -9`. Whatever it waits for then, it
 * never hears, and none of its code runs again. Calls that it has sent may still take effect.
 */
import type { Random } from '@synod/runtime/simulation'
import type { Program } from './program.ts'
import type { VirtualWorld } from './virtual-globals.ts'

/** How likely a caller ends with each message to the cluster: some never, some soon. A call takes one to three. */
const endings = [0, 0.03, 0.15] as const

export class Caller implements VirtualWorld {
  readonly #program: Program
  readonly #random: Random
  readonly #ending: number
  #isOver = false
  /** Resolves when it ends before its time. */
  readonly ended: Promise<undefined>
  readonly #end: () => void

  constructor(program: Program, random: Random, mayCrash = true) {
    this.#program = program
    this.#random = random
    this.#ending = mayCrash ? random.pick(endings) : 0
    const { promise, resolve } = Promise.withResolvers<undefined>()
    this.ended = promise
    this.#end = () => {
      this.#isOver = true
      resolve(undefined)
    }
  }

  nowMs(): number {
    return this.#program.nowMs()
  }

  dateMs(): number {
    return this.#program.dateMs()
  }

  random(): number {
    return this.#program.random()
  }

  sleep(ms: number): Promise<void> {
    return this.hears(this.#program.sleep(ms))
  }

  failed(error: unknown): void {
    if (!this.#isOver) this.#program.failed(error)
  }

  calling<T>(call: Promise<T>): Promise<T> {
    return this.hears(this.#program.calling(Promise.race([call, this.ended]) as Promise<T>))
  }

  watching<T>(change: Promise<T>, isBusy?: () => boolean): Promise<T> {
    return this.hears(this.#program.watching(Promise.race([change, this.ended]) as Promise<T>, isBusy))
  }

  /** Sends a message to the cluster. The caller may end before it or right after it. */
  sending<T>(send: () => Promise<T>): Promise<T> {
    const ends = this.#random.chance(this.#ending)
    if (ends && this.#random.chance(0.5)) this.#end()
    if (this.#isOver) return new Promise(() => {})
    const answer = send()
    if (ends) this.#end()
    return this.hears(answer)
  }

  /** What the promise brings, unless the caller has ended by then. */
  hears<T>(promise: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      promise.then(
        value => this.#isOver || resolve(value),
        error => this.#isOver || reject(error),
      )
    })
  }
}
