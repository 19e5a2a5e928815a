/** Messages that arrive while a process is paused wait in its sockets, and are read when it wakes up. */
import type { NodeId } from '../address.ts'
import type { SimNode } from './node/sim-node.ts'
import type { Random } from './random.ts'
import type { Scheduler } from './scheduler.ts'

/** How long a process takes to read the waiting messages after it wakes up. */
const wakingMs = 3

type Sleeper = Pick<SimNode, 'boot' | 'paused'>

interface Held {
  /** Undefined: from outside the cluster. */
  readonly from: NodeId | undefined
  readonly handle: () => void
  readonly lose: () => void
}

export class PausedInbox {
  readonly #scheduler: Scheduler
  readonly #random: Random
  readonly #process: Sleeper
  #held: Held[] = []

  constructor(scheduler: Scheduler, random: Random, process: Sleeper) {
    this.#scheduler = scheduler
    this.#random = random
    this.#process = process
  }

  /** Handles a message now, or when the process wakes up. If it dies before that, `lose` is called. */
  take(from: NodeId | undefined, handle: () => void, lose: () => void): void {
    if (this.#process.paused) this.#held.push({ from, handle, lose })
    else handle()
  }

  /** Reads one socket after the other: in order within each, in any order across them. */
  wake(): void {
    const held = this.#held
    this.#held = []
    const reads = new Map<NodeId | undefined, number>()
    const { boot } = this.#process
    for (const { from, handle, lose } of held) {
      const readMs = reads.get(from) ?? this.#random.between(0, wakingMs)
      reads.set(from, readMs)
      this.#scheduler.after(readMs, () => {
        if (boot === this.#process.boot) this.take(from, handle, lose)
        else lose()
      })
    }
  }

  /** The process died. */
  clear(): void {
    for (const { lose } of this.#held) lose()
    this.#held = []
  }
}
