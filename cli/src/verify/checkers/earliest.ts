/**
 * For each value, finds the first step in a given order that is not placed yet. Cheap to query, to place and to undo.
 */
export class Earliest {
  /** All members, grouped by value, and in order within each value. */
  readonly #members: Int32Array
  /** The position of a step in `#members`, or -1 if it is not a member. */
  readonly #standsAt: Int32Array
  readonly #end: Int32Array
  /** All members of the value before this position are placed. */
  readonly #from: Int32Array
  readonly #placed: Uint8Array

  /** `value` returns a step's value, or -1. `order` sorts the steps of one value. */
  constructor(
    steps: number,
    values: number,
    value: (step: number) => number,
    order: (step: number) => number,
  ) {
    const members: number[] = []
    for (let step = 0; step < steps; step++) if (value(step) >= 0) members.push(step)
    members.sort((a, b) => value(a) - value(b) || order(a) - order(b))
    this.#members = Int32Array.from(members)
    this.#standsAt = new Int32Array(steps).fill(-1)
    this.#from = new Int32Array(values)
    this.#end = new Int32Array(values)
    this.#placed = new Uint8Array(members.length)
    for (const [at, step] of members.entries()) {
      this.#standsAt[step] = at
      if (at === 0 || value(members[at - 1] as number) !== value(step)) this.#from[value(step)] = at
      this.#end[value(step)] = at + 1
    }
  }

  /** Returns -1 if all are placed. */
  first(value: number): number {
    let at = this.#from[value] as number
    const end = this.#end[value] as number
    while (at < end && this.#placed[at] === 1) at++
    this.#from[value] = at
    return at < end ? (this.#members[at] as number) : -1
  }

  place(step: number): void {
    const at = this.#standsAt[step] as number
    if (at >= 0) this.#placed[at] = 1
  }

  undo(step: number, value: number): void {
    const at = this.#standsAt[step] as number
    if (at < 0) return
    this.#placed[at] = 0
    if (at < (this.#from[value] as number)) this.#from[value] = at
  }
}
