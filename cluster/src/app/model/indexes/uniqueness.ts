/** [UQ1] The entries that a write adds to unique indexes, and the error for a duplicate. */
import { DefiniteError } from '../../../client/errors.ts'
import type { Actor } from '../actors/definition.ts'
import type { Draft } from '../actors/draft.ts'
import { uniqueIndexesOf } from './markers.ts'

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

/** An unchanged value needs no lookup, so an actor that already has a duplicate can still be changed. */
export function uniqueEntriesAddedBy(draft: Draft): readonly UniqueEntry[] {
  const { actor, key } = draft
  const names = uniqueIndexesOf(actor)
  if (names.length === 0 || draft.row === draft.storedRow) return none
  return draft.entryChanges
    .filter(({ index }) => names.includes(index))
    .flatMap(({ index, added }) =>
      added.map(position => ({ actor, key, index, value: position.slice(0, -key.length) })),
    )
}
