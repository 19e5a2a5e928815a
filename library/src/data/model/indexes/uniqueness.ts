/** [UQ1] The entries that a write adds to unique indexes, and the error for a duplicate. */
import { DefiniteError } from '@synod/cluster/client/errors.ts'
import type { Actor } from '../actors/definition.ts'
import { hasNull } from './encoding.ts'
import { type Obligations, type RowWrite, rowWrite } from './entry-changes.ts'
import { uniqueIndexesOf } from './markers.ts'
import { constraintName } from './recorded-indexes.ts'

/** Another actor has the same value in a unique index. No changes were applied. */
export class UniqueViolation extends DefiniteError {
  static override readonly code: string = 'SYNOD_UNIQUE_VIOLATION'
  override readonly name = 'UniqueViolation'
  /** The type of the actors. */
  readonly type: string
  /** The name of the index. */
  readonly index: string

  /** The message has neither the value nor the other actor's key, because applications show errors to their users. */
  constructor(type: string, index: string, key: string) {
    super(
      `${type} ${key} would have the same value as another actor in the unique index ${index}; no changes were applied`,
    )
    this.type = type
    this.index = index
  }
}

export interface UniqueEntry {
  readonly actor: Actor
  readonly key: string
  readonly index: string
  /** Encoded. */
  readonly value: string
}

const none: readonly UniqueEntry[] = []

/** A value with a null is exempt, as in SQL. An unchanged value needs no lookup, so an actor that already has a duplicate can still be changed. */
export function uniqueEntriesAddedBy(write: RowWrite): readonly UniqueEntry[] {
  const recorded = write.obligations?.actor
  if (recorded === undefined) return addedBy(write)
  return [...addedBy(write), ...addedBy(rowWrite(recorded, write.key, write.storedRow, write.row))]
}

function addedBy(write: RowWrite): readonly UniqueEntry[] {
  const { actor, key, row, storedRow } = write
  const names = uniqueIndexesOf(actor)
  if (names.length === 0 || row === storedRow) return none
  const entries: UniqueEntry[] = []
  for (const { index, added } of write.entryChanges)
    for (const position of names.includes(index) ? added : [])
      if (!hasNull(position)) entries.push({ actor, key, index, value: position.slice(0, -key.length) })
  return entries
}

/**
 * [UQ6] Makes the handler of a timer throw if it adds a duplicate. Handlers are synchronous, so the caller fires the timers,
 * looks up what they have added, and fires them again on a new draft if it has found duplicates.
 */
export class TimerUniqueness {
  /** Whether each entry is known to be a duplicate. */
  readonly #seen = new Map<string, boolean>()
  readonly #unchecked: UniqueEntry[] = []

  /** Undefined for a type that needs none. */
  static of(actor: Actor, obligations: Obligations | undefined): TimerUniqueness | undefined {
    if (actor.definition.timers === undefined) return undefined
    return uniqueIndexesOf(obligations?.actor ?? actor).length > 0 ? new TimerUniqueness() : undefined
  }

  /** For the row that a handler would leave. */
  check(write: RowWrite): void {
    for (const entry of uniqueEntriesAddedBy(write)) {
      const isDuplicate = this.#seen.get(nameOf(entry))
      if (isDuplicate) throw violationOf([entry])
      if (isDuplicate !== undefined) continue
      this.#seen.set(nameOf(entry), false)
      this.#unchecked.push(entry)
    }
  }

  /** Resolves to whether the timers must fire again. */
  async hasNewDuplicates(
    duplicatesAmong: (entries: readonly UniqueEntry[]) => Promise<readonly UniqueEntry[]>,
  ): Promise<boolean> {
    const duplicates = this.#unchecked.length === 0 ? none : await duplicatesAmong(this.#unchecked.splice(0))
    for (const entry of duplicates) this.#seen.set(nameOf(entry), true)
    return duplicates.length > 0
  }
}

function nameOf({ index, value }: UniqueEntry): string {
  return `${index} ${value}`
}

export function violationOf(duplicates: readonly UniqueEntry[]): UniqueViolation | undefined {
  const [first] = duplicates
  return first && new UniqueViolation(first.actor.type, constraintName(first.actor, first.index), first.key)
}
