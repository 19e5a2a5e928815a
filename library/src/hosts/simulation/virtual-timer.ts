/** The object that `setTimeout`, `setInterval` and `setImmediate` return in a simulated program. */
import type { VirtualWorld } from './virtual-globals.ts'

export class VirtualTimer {
  readonly #world: VirtualWorld
  readonly #run: () => void
  readonly #delayMs: number
  readonly #repeats: boolean
  /** Grows when the timer starts again or ends. */
  #life = 0

  constructor(world: VirtualWorld, run: () => void, delayMs: number, repeats: boolean) {
    this.#world = world
    this.#run = run
    this.#delayMs = delayMs
    this.#repeats = repeats
    this.refresh()
  }

  /** Starts again. */
  refresh(): this {
    void this.#wait(++this.#life)
    return this
  }

  close(): this {
    this.#life += 1
    return this
  }

  async #wait(life: number): Promise<void> {
    await this.#world.sleep(this.#delayMs)
    if (life !== this.#life) return
    if (this.#repeats) this.refresh()
    try {
      this.#run()
    } catch (error) {
      this.#world.failed(error)
    }
  }

  /** A program ends with its promise, whichever timers wait. */
  ref(): this {
    return this
  }
  unref(): this {
    return this
  }
  hasRef(): boolean {
    return true
  }

  [Symbol.dispose](): void {
    this.close()
  }
}
