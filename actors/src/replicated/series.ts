/**
 * The newest rows of a table whose names count up, `<owner>:<number>`, like the records of a session's transactions. Most of
 * them are deleted within a second. So they wait in a ring, where they need no name and no entry, and nothing is searched
 * (SPEC.md, RM15). They move into their table before anything else could notice the difference.
 */

/** Numbers in a ring; a power of two. */
export const ringSize = 4_096

export interface SeriesPorts {
  /** The number of rows in the ring has changed by this much. */
  counted(change: number): void
  /** Puts a row into the table. */
  moved(name: string, value: unknown): void
}

export class Series {
  /** Whether a row was set since this was last reset. */
  isUsed = true
  readonly #owner: string
  readonly #ports: SeriesPorts
  readonly #ring = new Array<unknown>(ringSize).fill(undefined)
  /** The table has no row from the first number on, and the ring has none from the second on. */
  #from: number
  #to: number

  constructor(owner: string, from: number, ports: SeriesPorts) {
    this.#owner = owner
    this.#from = from
    this.#to = from
    this.#ports = ports
  }

  /** Whether this row is here, if it exists. Otherwise it is in the table. */
  covers(number: number): boolean {
    return number >= this.#from && Number.isSafeInteger(number)
  }

  nameOf(number: number): string {
    return numberedName(this.#owner, number)
  }

  /** Of a number that is covered. */
  get(number: number): unknown {
    return number < this.#to ? this.#ring[number & (ringSize - 1)] : undefined
  }

  /** Of a number that is covered. Undefined deletes the row. */
  set(number: number, value: unknown): void {
    this.moveBelow(number - ringSize + 1)
    this.#to = Math.max(this.#to, number + 1)
    this.#replace(number, value)
    this.isUsed = true
  }

  /** Leaves these numbers to the table, by default all that have a row. */
  moveBelow(end = this.#to): void {
    const from = this.#from
    if (end <= from) return
    this.#from = end
    for (let number = from; number < end && number < this.#to; number++) {
      const value = this.#replace(number, undefined)
      if (value !== undefined) this.#ports.moved(this.nameOf(number), value)
    }
  }

  /** Returns the value before. */
  #replace(number: number, value: unknown): unknown {
    const place = number & (ringSize - 1)
    const before = this.#ring[place]
    this.#ring[place] = value
    if ((before === undefined) !== (value === undefined)) this.#ports.counted(value === undefined ? -1 : 1)
    return before
  }
}

export function numberedName(owner: string, number: number): string {
  return `${owner}:${number}`
}

/** The parts of a name. Undefined unless `numberedName` would make this very name of them. */
export function partsOfName(name: string): { readonly owner: string; readonly number: number } | undefined {
  const colon = name.lastIndexOf(':')
  const digits = name.slice(colon + 1)
  const number = Number(digits)
  const isNumbered = colon >= 0 && Number.isSafeInteger(number) && String(number) === digits
  return isNumbered ? { owner: name.slice(0, colon), number } : undefined
}
