/** The log of a group as a grid: a row for each replica, a column for each slot. */

/**
 * What a replica has of a slot: `a`pplied, `c`hosen and waiting for the ones before, accepted by `v`ote, `m`issing
 * although it is chosen, or nothing yet (`.`).
 */
export type Cell = 'a' | 'c' | 'v' | 'm' | '.'

export interface Replica {
  readonly applied: number
  /** A letter for each slot (`Cell`). */
  readonly cells: string
}

export interface SlotHead {
  /** The kind of its first command; `nothing` for a slot that only closes a gap. */
  readonly type: string
  readonly commands: number
  readonly ballot: string
}

export interface LogSlot {
  readonly slot: number
  readonly ballot: string
  readonly chosen: boolean
  readonly commands: readonly { readonly type?: string }[]
}

/** What a member tells about its log. */
export interface MemberLog<Slot extends LogSlot = LogSlot> {
  readonly node: string
  readonly applied: number
  readonly base: number
  readonly slots: readonly Slot[]
}

export interface Grid {
  readonly slots: Readonly<Record<number, SlotHead>>
  readonly replicas: Readonly<Record<string, Replica>>
}

/** `chosen`: up to which slot everything is chosen, as far as anybody knows. */
export function gridOf(members: readonly MemberLog[], first: number, last: number, chosen: number): Grid {
  const numbers = Array.from({ length: last - first + 1 }, (_, index) => first + index)
  const heads: Record<number, SlotHead> = {}
  const replicas = members.map(({ node, applied, base, slots }): [string, Replica] => {
    const known = new Map(slots.map(slot => [slot.slot, slot]))
    for (const { slot, ballot, commands } of slots) {
      // The highest ballot counts: a chosen value never changes.
      const before = heads[slot]
      if (before !== undefined && numberOf(before.ballot) >= numberOf(ballot)) continue
      heads[slot] = { type: commands[0]?.type ?? 'nothing', commands: commands.length, ballot }
    }
    const cellOf = (slot: number): Cell => {
      if (slot <= applied || slot <= base) return 'a'
      const entry = known.get(slot)
      if (entry === undefined) return slot <= chosen ? 'm' : '.'
      return entry.chosen ? 'c' : 'v'
    }
    return [node, { applied, cells: numbers.map(cellOf).join('') }]
  })
  return { slots: heads, replicas: Object.fromEntries(replicas) }
}

/** `4.n1.1-xyz` → 4 */
const numberOf = (ballot: string) => Number.parseInt(ballot, 10) || 0
