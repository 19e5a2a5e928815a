/** [BW1] Admits the timers of a group's large rows in order. A waiting timer holds no row. */
import type { HeapAllowance } from './heap-allowance.ts'

/** The row, its draft, and the value in the commit. */
const copies = 3

export class LargeTimerQueue {
  readonly #allowance: HeapAllowance
  readonly #waiting = new Map<string, { readonly bytes: number; readonly fire: () => Promise<void> }>()
  #firing = 0

  /** The groups of a process share `allowance`. */
  constructor(allowance: HeapAllowance) {
    this.#allowance = allowance
  }

  /** A row that already waits keeps its position. */
  add(row: string, rowBytes: number, fire: () => Promise<void>): void {
    this.#waiting.set(row, { bytes: copies * rowBytes, fire })
    this.#admit()
  }

  delete(row: string): void {
    this.#waiting.delete(row)
  }

  readonly #admit = (): void => {
    for (const [row, { bytes, fire }] of this.#waiting) {
      if (this.#firing > 0 && !this.#allowance.fits(bytes)) return
      this.#waiting.delete(row)
      this.#allowance.add(bytes)
      this.#firing += 1
      void fire().finally(() => {
        this.#firing -= 1
        this.#allowance.remove(bytes, this.#admit)
      })
    }
  }
}
