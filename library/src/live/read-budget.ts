/** Estimates the memory that the run of a query will read, and limits what concurrent runs hold (SPEC.md, LQ16). */

import type { Pass } from '../data/snapshots/pass.ts'
import type { Api, Call } from './outcomes.ts'
import { maxRunning } from './scheduler.ts'

export interface MeasuredCall extends Call {
  /** Of its last run. */
  readBytes: number | undefined
}

export class ReadBudget {
  readonly maxBytes: number
  readonly #smallBytes: number
  /** What the largest recent run of each function has read. It is the estimate for new arguments. */
  readonly #bytesByName = new Map<string, number>()
  readonly #functions: Api['functions']

  constructor({ limits, functions }: Api) {
    this.maxBytes = Math.floor(limits.maxBytes / 4)
    this.#smallBytes = this.maxBytes / maxRunning
    this.#functions = functions
  }

  estimate({ name, readBytes }: MeasuredCall): number {
    return readBytes ?? this.#bytesByName.get(name) ?? this.maxBytes / 16
  }

  /** Whether its own last run has read little. */
  isSmall({ readBytes }: MeasuredCall): boolean {
    return readBytes !== undefined && readBytes <= this.#smallBytes
  }

  /** Corrects the estimates after the last pass of a run. */
  record(call: MeasuredCall, { heldBytes, failure }: Pass): void {
    // A run that was interrupted would have read more.
    const bytes = failure === undefined ? heldBytes : Math.max(2 * heldBytes, call.readBytes ?? 0)
    if (bytes === 0 && failure !== undefined) return
    call.readBytes = bytes
    // A client can send any number of unknown names.
    if (!this.#functions.has(call.name)) return
    const earlier = 0.9 * (this.#bytesByName.get(call.name) ?? 0)
    this.#bytesByName.set(call.name, Math.max(bytes, earlier, this.#smallBytes))
  }

  /** Estimates can be too low. The largest run always continues, so that one of them finishes. */
  canHold({ heldBytes }: Pass, runs: Iterable<{ readonly pass: Pass }>): boolean {
    if (heldBytes <= this.#smallBytes) return true
    const sizes = Array.from(runs, ({ pass }) => pass.heldBytes).filter(size => size > this.#smallBytes)
    const [largest = 0, second = 0, ...others] = sizes.sort((a, b) => b - a)
    const isLargest = heldBytes === largest && largest > second
    return isLargest || others.reduce((sum, size) => sum + size, second) <= this.maxBytes
  }
}
