/**
 * Aligns the clocks of all nodes. Recorded offsets are corrected so that no message arrives before it is sent.
 */

/** By node: how far the wall clocks of its peers are ahead of its own. */
export type Clocks = Readonly<Record<string, Readonly<Record<string, { readonly offsetMs: number }>>>>

/** The arrival time by the receiver's clock, minus the send time by the sender's. */
export interface MessageDelay {
  readonly from: string
  readonly to: string
  readonly tookMs: number
}

/** Recordings round to microseconds, so simultaneous events may differ by this much. */
export const roundingMs = 0.005

const maxRounds = 50

export class ClockAlignment {
  /** The maximum error of an aligned timestamp. */
  readonly errorMs: number
  readonly #reference: string
  readonly #shifts = new Map<string, number>()
  /** The shortest delay in each direction of each link. */
  readonly #shortest = new Map<string, MessageDelay>()

  constructor(delays: Iterable<MessageDelay>, clocks: Clocks = {}) {
    for (const delay of delays) {
      const key = `${delay.from} ${delay.to}`
      const known = this.#shortest.get(key)
      if (known === undefined || delay.tookMs < known.tookMs) this.#shortest.set(key, delay)
    }
    const nodes = new Set([...this.#shortest.values()].flatMap(({ from, to }) => [from, to]))
    for (const [node, peers] of Object.entries(clocks)) {
      for (const one of [node, ...Object.keys(peers)]) nodes.add(one)
    }
    const [reference = ''] = [...nodes].sort()
    this.#reference = reference
    for (const node of nodes) this.#shifts.set(node, this.#measured(node, clocks))
    this.#correct()
    this.#centre()
    this.errorMs = this.#error()
  }

  /** The offset to add to the node's timestamps. */
  shift(node: string): number {
    return this.#shifts.get(node) ?? 0
  }

  #measured(node: string, clocks: Clocks): number {
    if (node === this.#reference) return 0
    const measured = clocks[this.#reference]?.[node]
    if (measured !== undefined) return -measured.offsetMs
    const back = clocks[node]?.[this.#reference]
    if (back !== undefined) return back.offsetMs
    const there = this.#shortest.get(`${this.#reference} ${node}`)?.tookMs
    const here = this.#shortest.get(`${node} ${this.#reference}`)?.tookMs
    if (there === undefined || here === undefined) return 0
    return (here - there) / 2
  }

  /** Shifts the clocks until no delay is negative. Such shifts always exist. */
  #correct(): void {
    for (let round = 0; round < maxRounds; round++) {
      let isCausal = true
      for (const { from, to, tookMs } of this.#shortest.values()) {
        const early = this.shift(from) - this.shift(to) - tookMs
        if (early <= 1e-6) continue
        isCausal = false
        const part = from === this.#reference || to === this.#reference ? 1 : 0.5
        if (to !== this.#reference) this.#shifts.set(to, this.shift(to) + early * part)
        if (from !== this.#reference) this.#shifts.set(from, this.shift(from) - early * part)
      }
      if (isCausal) return
    }
  }

  /** Makes the median clock the time axis. */
  #centre(): void {
    const sorted = [...this.#shifts.values()].sort((one, other) => one - other)
    const median = sorted[(sorted.length - 1) >> 1] ?? 0
    for (const [node, shift] of this.#shifts) this.#shifts.set(node, shift - median)
  }

  /** Half the shortest round trip of a link bounds the error between its clocks. */
  #error(): number {
    let maxMs = 0
    for (const { from, to, tookMs } of this.#shortest.values()) {
      const back = this.#shortest.get(`${to} ${from}`)
      if (back !== undefined) maxMs = Math.max(maxMs, (tookMs + back.tookMs) / 2)
    }
    return maxMs
  }
}
