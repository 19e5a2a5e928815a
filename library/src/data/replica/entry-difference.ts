/** [SN9] The index entries of the rows that have changed since a log position, as they are and as they were. */
import { type Change, holdsActor, isRow } from '../model/actors/row.ts'
import { stateVersionOf } from '../model/actors/row-encoding.ts'
import { fieldIndexOf, usesDefaults } from '../model/indexes/field-index.ts'
import { keyOf, trustedPositions } from '../model/indexes/index-values.ts'
import type { ChangeStream } from './change-stream.ts'
import type { NamedIndex } from './indexes.ts'
import type { Entry } from './seek.ts'

export interface Difference {
  /** Without their rows. */
  readonly present: readonly Entry[]
  readonly earlier: readonly Entry[]
}

/** A string stands for the keys of that type. */
type Subject = NamedIndex | string

class GrowingDifference implements Difference {
  readonly of: Subject
  readonly asOf: number
  present: readonly Entry[] = []
  readonly earlier: Entry[] = []
  /** These two describe the earlier rows. */
  readonly versions = new Set<number>()
  usesDefaults = false
  readonly #presentByRow = new Map<string, readonly Entry[]>()
  #point: number

  constructor(of: Subject, asOf: number) {
    this.of = of
    this.asOf = asOf
    this.#point = asOf
  }

  /** Adds the commits since the last call. After false, the difference is unusable. */
  advance(changeStream: ChangeStream): boolean {
    const { of } = this
    const replaced = changeStream.replacedSince(this.#point, typeof of === 'string' ? of : of.actor.type)
    if (replaced === undefined) return false
    const fieldIndex = typeof of === 'string' ? undefined : fieldIndexOf(of.actor, of.index)
    for (const change of replaced.values()) {
      const { row, kept } = change
      const isFirst = !this.#presentByRow.has(row)
      const [present, earlier] = [
        positionsOf(of, changeStream.read(row)),
        isFirst ? positionsOf(of, change) : [],
      ]
      if (present === null || earlier === null) return false
      this.#presentByRow.set(
        row,
        present.map(position => ({ row, position, kept: undefined })),
      )
      for (const position of earlier) this.earlier.push({ ...change, position })
      if (!isFirst || !holdsActor(kept) || !isRow(kept)) continue
      this.versions.add(stateVersionOf(kept))
      this.usesDefaults ||= fieldIndex !== undefined && usesDefaults(fieldIndex, kept)
    }
    if (replaced.size > 0) this.present = [...this.#presentByRow.values()].flat()
    this.#point = changeStream.point
    return true
  }
}

/** By the contents of a replica, least recently used first. A pass makes many reads as of one position, while writes continue. */
const recent = new WeakMap<object, readonly GrowingDifference[]>()
const maxRecent = 32

/** Undefined if a previous row, or the index value of a row, is unknown. */
export function differenceSince(
  changeStream: ChangeStream,
  of: Subject,
  asOf: number,
): GrowingDifference | undefined {
  const { contents = {} } = changeStream
  const all = recent.get(contents) ?? []
  const difference =
    all.find(one => one.asOf === asOf && isSame(one.of, of)) ?? new GrowingDifference(of, asOf)
  const others = all.filter(one => one !== difference)
  // An error leaves it half advanced.
  recent.set(contents, others)
  if (!difference.advance(changeStream)) return undefined
  // The others must not retain rows that have left the budget of previous rows.
  const point = changeStream.previousRowsSince
  recent.set(contents, [...others, difference].filter(one => one.asOf >= point).slice(-maxRecent))
  return difference
}

function isSame(a: Subject, b: Subject): boolean {
  return typeof a === 'string' || typeof b === 'string' ? a === b : a.actor === b.actor && a.index === b.index
}

/** Null if the index value of the row is unknown. */
function positionsOf(of: Subject, change: Change): readonly string[] | null {
  if (!holdsActor(change.kept)) return []
  return typeof of === 'string' ? [keyOf(change.row)] : trustedPositions(of.actor, of.index, change)
}
