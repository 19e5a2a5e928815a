/**
 * [SC14, SC15] A field that appeared while another one disappeared may be its new name. The record of the type keeps the two as a
 * pair (field-history.ts). A row that lacks one field of a pair, and has the other, must not get a default for the missing one.
 *
 * A process reads the record once, so it does not know the pairs of code that starts later. That code therefore lists them in
 * each row that has the new field without the old one. No read then needs a request, or depends on when the record arrives.
 */
import { headIn } from '../../collections/model/format.ts'
import type { Actor } from './definition.ts'
import { actorIn } from './keys.ts'
import type { Row, TreeRow } from './row.ts'
import { typesOf } from './state-types.ts'
import { renameError } from './unreadable.ts'

export type Pair = readonly [added: string, gone: string]

const none: readonly Pair[] = []

/** The fields about whose pairs this process needs no evidence from a row. */
export function knownNames(actor: Actor): readonly string[] {
  return (
    actor.earlierDefaults?.history?.names ?? [...typesOf(actor).names, ...(actor.definition.removed ?? [])]
  )
}

/** The pairs that apply to a row. A later definition may have dissolved a listed one, so the record decides where it can. */
function pairsFor(actor: Actor, listed: Row['pairs']): readonly Pair[] {
  const recorded = actor.earlierDefaults?.history?.pairs ?? none
  if (listed === undefined) return recorded
  const known = knownNames(actor)
  return [...recorded, ...listed.filter(pair => !pair.every(name => known.includes(name)))]
}

function has(state: object, { collections }: Row, name: string): boolean {
  return Object.hasOwn(state, name) || headIn(collections, name) !== undefined
}

/** Throws if `state` lacks a needed field, and has its partner, which is not needed. It is the state of `row`, after some of its steps. `key`: of the row. */
export function requireNoRename(
  actor: Actor,
  key: string,
  row: Row,
  state: object,
  needed: readonly string[],
): void {
  for (const [added, gone] of pairsFor(actor, row.pairs)) {
    const hasAdded = has(state, row, added)
    if (hasAdded === has(state, row, gone) || needed.includes(added) === needed.includes(gone)) continue
    const [missing, stored] = hasAdded ? [gone, added] : [added, gone]
    if (needed.includes(missing))
      throw renameError(actor, actorIn(key)?.key ?? '', [missing, stored], !Object.hasOwn(state, stored))
  }
}

/**
 * Lists the pairs of a row that is about to replace `before`. Of those with the same old field, it keeps only the latest: a process
 * that knows that one has also read the earlier ones.
 */
export function withPairs(actor: Actor, row: TreeRow, before: Row | undefined): TreeRow {
  const all = pairsFor(actor, before?.pairs)
  if (all.length === 0 && row.pairs === undefined) return row
  const { pairs: _, ...rest } = row
  const open = all.filter(
    ([added, gone]) => has(row.state as object, row, added) && !has(row.state as object, row, gone),
  )
  const pairs = [...new Map(open.map(pair => [pair[1], pair])).values()]
  return pairs.length === 0 ? rest : { ...rest, pairs }
}
