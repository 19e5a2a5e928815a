/** The index entries of a draft's row, before and after its methods. A write evaluates each index function once for each. */
import type { Actor } from '../actors/definition.ts'
import { rowKey } from '../actors/keys.ts'
import type { Row } from '../actors/row.ts'
import { positionsIn, requirePositions } from './index-values.ts'

/** In the order of the actor's indexes. Null where the function fails. */
type Entries = readonly (readonly string[] | null)[]

export interface EntryChange {
  readonly index: string
  /** All entries of the row, if its earlier ones are unknown. */
  readonly added: readonly string[]
  readonly removed: readonly string[]
  /** False if the index function fails for either row. */
  readonly isKnown: boolean
}

/** The change of an actor's row. A draft is one. */
export interface RowWrite {
  readonly actor: Actor
  readonly key: string
  readonly row: Row | undefined
  readonly storedRow: Row | undefined
  readonly entryChanges: readonly EntryChange[]
  readonly obligations?: Obligations | undefined
}

/** [UQ9] What recorded constraints demand of a definition that does not declare them. */
export interface Obligations {
  /** They state that the writer has read the constraints. */
  readonly labels: readonly number[]
  /** The writer's definition, with the recorded indexes in place of its own. Undefined if its own cover them. */
  readonly actor: Actor | undefined
}

export function rowWrite(
  actor: Actor,
  key: string,
  storedRow: Row | undefined,
  row: Row | undefined,
): RowWrite {
  const entryChanges = new EntryChanges(actor, rowKey(actor.type, key), storedRow).to(row)
  return { actor, key, row, storedRow, entryChanges }
}

export class EntryChanges {
  readonly #actor: Actor
  readonly #rowKey: string
  readonly #names: readonly string[]
  readonly #stored: Row | undefined
  #before: Entries | undefined
  #after: { readonly row: Row | undefined; readonly entries: Entries } | undefined

  constructor(actor: Actor, rowKey: string, stored: Row | undefined) {
    this.#actor = actor
    this.#rowKey = rowKey
    this.#names = Object.keys(actor.definition.index ?? {})
    this.#stored = stored
  }

  /** Throws if an index function fails for the row. */
  check(row: Row | undefined): void {
    const change = { row: this.#rowKey, kept: row }
    this.#after = { row, entries: this.#names.map(name => requirePositions(this.#actor, name, change)) }
  }

  /** From the stored row to this one, for each index. */
  to(row: Row | undefined): EntryChange[] {
    this.#before ??= this.#entriesOf(this.#stored)
    if (this.#after === undefined || this.#after.row !== row)
      this.#after = { row, entries: this.#entriesOf(row) }
    const [allBefore, allAfter] = [this.#before, this.#after.entries]
    return this.#names.map((index, at) => {
      const [before, after] = [allBefore[at], allAfter[at]]
      return {
        index,
        added: missingIn(before ?? [], after ?? []),
        removed: missingIn(after ?? [], before ?? []),
        isKnown: before !== null && after !== null,
      }
    })
  }

  #entriesOf(row: Row | undefined): Entries {
    return this.#names.map(name => positionsIn(this.#actor, name, { row: this.#rowKey, kept: row }))
  }
}

/** Those of `entries` that `others` lacks. */
export function missingIn(others: readonly string[], entries: readonly string[]): string[] {
  if (others.length <= 1) return entries.filter(entry => entry !== others[0])
  const known = new Set(others)
  return entries.filter(entry => !known.has(entry))
}
