/**
 * One time axis for the clocks of all nodes. Two nodes that exchange messages bound the difference of their clocks: no
 * message arrives before it left. The measured offsets, where a recording has them, are corrected to fit these bounds.
 */

/** By node, as its blocks say: how far the wall clocks of its peers are ahead of its own. */
export type Clocks = Readonly<Record<string, Readonly<Record<string, { readonly offsetMs: number }>>>>

/** A message between two nodes. By their own clocks, it took this long. */
export interface Passage {
  readonly from: string
  readonly to: string
  readonly tookMs: number
}

/** Recordings round to microseconds, so simultaneous events may differ by this much. */
export const roundingMs = 0.005

const mostRounds = 50

export class Timeline {
  /** No moment of the trace is further off than this. */
  readonly errorMs: number
  readonly #reference: string
  readonly #shifts = new Map<string, number>()
  /** The shortest passage for each direction of each link. */
  readonly #shortest = new Map<string, Passage>()

  constructor(passages: Iterable<Passage>, clocks: Clocks = {}) {
    for (const passage of passages) {
      const key = `${passage.from} ${passage.to}`
      const known = this.#shortest.get(key)
      if (known === undefined || passage.tookMs < known.tookMs) this.#shortest.set(key, passage)
    }
    const nodes = new Set([...this.#shortest.values()].flatMap(({ from, to }) => [from, to]))
    for (const [node, peers] of Object.entries(clocks)) {
      for (const one of [node, ...Object.keys(peers)]) nodes.add(one)
    }
    const [reference = ''] = [...nodes].sort()
    this.#reference = reference
    for (const node of nodes) this.#shifts.set(node, this.#measured(node, clocks))
    this.#correct()
    this.#settle()
    this.errorMs = this.#error()
  }

  /** To be added to the times of a node. */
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

  /** Moves the nodes apart until no message arrives before it left, which some clocks can always achieve. */
  #correct(): void {
    for (let round = 0; round < mostRounds; round++) {
      let isRight = true
      for (const { from, to, tookMs } of this.#shortest.values()) {
        const early = this.shift(from) - this.shift(to) - tookMs
        if (early <= 1e-6) continue
        isRight = false
        const part = from === this.#reference || to === this.#reference ? 1 : 0.5
        if (to !== this.#reference) this.#shifts.set(to, this.shift(to) + early * part)
        if (from !== this.#reference) this.#shifts.set(from, this.shift(from) - early * part)
      }
      if (isRight) return
    }
  }

  /** The axis shows the clock in the middle, with which most nodes agree. */
  #settle(): void {
    const sorted = [...this.#shifts.values()].sort((one, other) => one - other)
    const usual = sorted[(sorted.length - 1) >> 1] ?? 0
    for (const [node, shift] of this.#shifts) this.#shifts.set(node, shift - usual)
  }

  /** A link with messages both ways leaves this much room for the difference of its clocks. */
  #error(): number {
    let most = 0
    for (const { from, to, tookMs } of this.#shortest.values()) {
      const back = this.#shortest.get(`${to} ${from}`)
      if (back !== undefined) most = Math.max(most, (tookMs + back.tookMs) / 2)
    }
    return most
  }
}
