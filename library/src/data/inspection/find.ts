/**
 * Finds actors by an index, with the definition that this member has. An incomplete result must not look complete, so it names
 * the unreadable actors, and a search fails while its index is being built.
 */
import {
  type IndexList,
  type IndexMatch,
  type IndexMatches,
  type IndexQuery,
  pageLimits,
} from '@synod/cluster/node/routes/actor-messages.ts'
import type { Actor } from '../model/actors/definition.ts'
import type { Caller } from '../model/environment.ts'
import { hashSuffix, type IndexedValue, isCompound } from '../model/indexes/encoding.ts'
import { checkIndexName } from '../model/indexes/index-values.ts'
import { isNull } from '../model/indexes/is-null.ts'
import { declaredIndex } from '../model/indexes/markers.ts'
import { range } from '../model/indexes/range.ts'
import type { Unreadable } from '../model/reads.ts'
import { tag } from '../model/values/tags.ts'
import { findQuery } from '../queries/query.ts'
import { type Item, leadingItems, merge } from '../queries/selection.ts'
import { type ListPorts, select } from '../queries/sources.ts'
import { batchBytes } from '../replica/seek.ts'
import { searchValues } from './search-values.ts'

/** Shorter than the time that the CLI gives a member, so that the progress of an index build reaches the user. */
const maxWaitMs = 3_000

interface Found extends Item {
  readonly value: IndexedValue
  cursorAt(position: string): string
}

export function listIndexes(actor: Actor): IndexList {
  const indexes = Object.keys(actor.definition.index ?? {}).map(name => {
    const { isUnique, isMultiEntry, fields } = declaredIndex(actor, name)
    return { name, isUnique, isMultiEntry, fields: fields?.map(field => field.replace(`.${hashSuffix}`, '')) }
  })
  return { indexes }
}

export async function findActors(
  ports: ListPorts,
  actor: Actor,
  { index, value: text, after, reverse = false, limit = pageLimits.default }: IndexQuery,
  caller: Caller,
): Promise<IndexMatches> {
  checkIndexName(actor, index)
  const values = searchValues(text, declaredIndex(actor, index).fields !== undefined)
  const dueAt = Math.min(caller.dueAt, ports.store.environment.nowMs() + maxWaitMs)
  // One more entry shows whether another page follows.
  const request = { limit: limit + 1, bound: undefined, caller: { ...caller, dueAt } }
  const found: Found[] = []
  const unknown: Unreadable[] = []
  // A cursor is a position in the whole index, so it also tells which of the values are done.
  for (const value of reverse ? values.toReversed() : values) {
    const match = range({ prefix: (isCompound(value) ? value : [value]).map(element => element ?? isNull) })
    const query = findQuery(actor, index, match, { after, reverse })
    const merged = merge((await select(ports, { ...request, query })).selections, query.interval)
    const items = merged.items.slice(0, leadingItems(merged.items, request.limit).count)
    found.push(...items.map(item => ({ ...item, value, cursorAt: query.cursorAt })))
    unknown.push(...merged.unknown)
    if (found.length > limit) break
  }
  return { values: values.map(tag), ...pageOf(found, unknown, limit) }
}

function pageOf(
  found: readonly Found[],
  unknown: readonly Unreadable[],
  limit: number,
): Omit<IndexMatches, 'values'> {
  // With `each`, several entries can belong to one actor.
  const actors = new Map<string, IndexMatch>()
  const unreadable = new Map(unknown.map(one => [one.key, one]))
  let bytes = 0
  let next: string | undefined
  for (const [at, { result, value, size, position, cursorAt }] of found.entries()) {
    const { key } = result
    if ('reason' in result) unreadable.set(key, result)
    else if (!actors.has(key)) actors.set(key, { key, value: tag(value), state: tag(result.state) })
    bytes += size
    if (at + 1 < found.length && (at + 1 === limit || bytes >= batchBytes)) {
      next = cursorAt(position)
      break
    }
  }
  return { actors: [...actors.values()], unreadable: [...unreadable.values()], next }
}
