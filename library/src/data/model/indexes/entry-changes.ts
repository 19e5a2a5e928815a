/** The index entries of a draft's row, before and after its methods. A write evaluates each index function once for each. */
import type { Actor } from '../actors/definition.ts'
import { rowKey } from '../actors/keys.ts'
import type { Row } from '../actors/row.ts'
import { fieldIndexOf, haveSameFields } from './field-index.ts'
import { keyOf, positionsIn, requirePositions } from './index-values.ts'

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

interface Evaluated {
  readonly row: Row | undefined
  readonly entries: Entries
  changes: readonly EntryChange[] | undefined
}

const none: readonly string[] = []

export class EntryChanges {
  readonly #actor: Actor
  readonly #rowKey: string
  readonly #names: readonly string[]
  readonly #stored: Row | undefined
  /** Filled as they are needed. */
  readonly #before: Entries[number][] = []
  #after: Evaluated | undefined

  constructor(actor: Actor, rowKey: string, stored: Row | undefined) {
    this.#actor = actor
    this.#rowKey = rowKey
    this.#names = Object.keys(actor.definition.index ?? {})
    this.#stored = stored
  }

  /** Throws if an index function fails for the row. */
  check(row: Row | undefined): void {
    const change = { row: this.#rowKey, kept: row }
    const key = keyOf(this.#rowKey)
    const entries = this.#names.map(name => requirePositions(this.#actor, name, change, key))
    this.#after = { row, entries, changes: undefined }
  }

  /** From the stored row to this one, for each index. */
  to(row: Row | undefined): readonly EntryChange[] {
    if (this.#after === undefined || this.#after.row !== row)
      this.#after = { row, entries: this.#entriesOf(row), changes: undefined }
    this.#after.changes ??= this.#changesTo(this.#after)
    return this.#after.changes
  }

  #changesTo({ row, entries }: Evaluated): EntryChange[] {
    return this.#names.map((index, at) => {
      const after = entries[at]
      const fields = after?.length ? fieldIndexOf(this.#actor, index) : undefined
      const before =
        fields && haveSameFields(fields, this.#stored, row) ? after : this.#storedEntries(index, at)
      return {
        index,
        added: missingIn(before ?? none, after ?? none),
        removed: missingIn(after ?? none, before ?? none),
        isKnown: before !== null && after !== null,
      }
    })
  }

  #storedEntries(index: string, at: number): Entries[number] {
    if (this.#before[at] === undefined)
      this.#before[at] = positionsIn(this.#actor, index, { row: this.#rowKey, kept: this.#stored })
    return this.#before[at]
  }

  #entriesOf(row: Row | undefined): Entries {
    return this.#names.map(name => positionsIn(this.#actor, name, { row: this.#rowKey, kept: row }))
  }
}

/** Those of `entries` that `others` lacks. */
export function missingIn(others: readonly string[], entries: readonly string[]): readonly string[] {
  if (others === entries) return none
  if (others.length === 0 || entries.length === 0) return entries
  if (entries.length === 1) return others.includes(entries[0] as string) ? none : entries
  const known = new Set(others)
  return entries.filter(entry => !known.has(entry))
}
