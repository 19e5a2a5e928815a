/**
 * The rows of each type of actor, in their order. In the store, those of other types lie between them, because actors
 * with the same part before the first `/` are neighbours (../actors/keys.ts).
 */
import { insertKey, keysBetween, removeKey, type SortedKeys, sortedKeys } from '@synod/actors'
import { actorIn } from '../actors/keys.ts'

export class RowsByType {
  readonly #types: Map<string, SortedKeys>

  constructor(rows: Iterable<string>) {
    const groups = Map.groupBy([...rows].filter(isActor), typeOf)
    this.#types = new Map(Array.from(groups, ([type, group]) => [type, sortedKeys(group)]))
  }

  /** It must not be there yet. */
  add(row: string): void {
    if (!isActor(row)) return
    const rows = this.#types.get(typeOf(row))
    if (rows === undefined) this.#types.set(typeOf(row), sortedKeys([row]))
    else insertKey(rows, row)
  }

  remove(row: string): void {
    const rows = this.#types.get(typeOf(row))
    if (rows !== undefined) removeKey(rows, row)
  }

  /** Those after `last`, or all. */
  after(type: string, last?: string): Iterable<string> {
    const rows = this.#types.get(type)
    return rows === undefined ? [] : keysBetween(rows, last === undefined ? '' : `${last}\0`)
  }
}

/** Counters and collection entries are never listed by type. */
function isActor(row: string): boolean {
  return !typeOf(row).includes('#')
}

function typeOf(row: string): string {
  return actorIn(row)?.type ?? ''
}
