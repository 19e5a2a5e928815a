/**
 * The place of an actor in the store. All actors share one keyspace. Actors with the same part before the first `/` lie
 * together, so that they can change together in one group.
 */
import { describeValue } from '@synod/cluster/config/unknown-options.ts'
import { usageError } from '@synod/runtime/protocol'
export const keyspace = 'app'

/** `abba/a1` of type `seats` → `abba/seats/a1` */
export function rowKey(type: string, key: string): string {
  const slash = key.indexOf('/')
  return slash < 0 ? `${key}/${type}` : `${key.slice(0, slash)}/${type}${key.slice(slash)}`
}

/** The type and key of the actor of a row. */
export function actorIn(row: string): { readonly type: string; readonly key: string } | undefined {
  const first = row.indexOf('/')
  if (first < 0) return undefined
  const second = row.indexOf('/', first + 1)
  const end = second < 0 ? row.length : second
  return { type: row.slice(first + 1, end), key: row.slice(0, first) + row.slice(end) }
}

const maxKeyLength = 900

function problemOf(key: unknown): string | undefined {
  if (typeof key !== 'string') return `must be a string, not ${describeValue(key)}`
  if (key === '' || key.startsWith('/')) return 'must not be empty or begin with /'
  if (key.length > maxKeyLength) return `must have at most ${maxKeyLength} characters, but has ${key.length}`
  return key.isWellFormed() ? undefined : 'contains an unpaired surrogate'
}

export function isKey(key: unknown): key is string {
  return problemOf(key) === undefined
}

/** Throws a `TypeError` that says what to change. */
export function checkKey(type: string, key: unknown, subject?: string): asserts key is string {
  const problem = problemOf(key)
  if (problem !== undefined)
    throw usageError(`${subject ?? `the key of an actor of type ${type}`} ${problem}`)
}
