/** [CO3] Reads a page of a collection: first the head, then the entries by key. A replica supplies both in one response. */

import { inspect } from 'node:util'
import { DefiniteError } from '@synod/cluster/client/errors.ts'
import type { Found, OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { optionCheck } from '@synod/cluster/config/unknown-options.ts'
import { type Json, rangeError, usageError } from '@synod/runtime/protocol'
import { loadDefaults } from '../calls/version-record.ts'
import { collectionsOf, inlineEntries } from '../collections/model/fields.ts'
import {
  collectionLimits,
  type EntryRange,
  type EntryRow,
  entryKey,
  entryPrefix,
  type Head,
  headIn,
  indexesIn,
  rowStart,
} from '../collections/model/format.ts'
import type { BarrierTarget } from '../groups/pages.ts'
import type { Actor } from '../model/actors/definition.ts'
import { checkKey, keyspace, rowKey } from '../model/actors/keys.ts'
import { holdsActor, migratedState, type Row } from '../model/actors/row.ts'
import type { Caller } from '../model/environment.ts'
import type { EntriesOptions, EntryPage } from '../model/reads.ts'
import { decodeRecord } from '../model/values/tags.ts'
import { copyValue } from '../model/values/value.ts'
import type { Store } from '../store/store.ts'
import { readLeading } from './read.ts'
import type { ListPorts } from './sources.ts'

interface Query extends EntryRange {
  /** Of the cursor. */
  readonly generation: string | undefined
}

/** [BU73] In place of an entry that a salvaged backup lacks. */
export const lostEntry = Symbol('lost entry')

const defaultLimit = 100
/** In the cursors of an array that has not been converted yet. They stay valid after the conversion. */
const inlineGeneration = 'array'

interface Collection {
  readonly actor: Actor
  readonly key: string
  readonly field: string
}

/** Like `readEntries`, after a single request to a replica. */
export async function fetchEntries(
  { store, members, readPoints }: ListPorts,
  collection: Collection,
  options: EntriesOptions,
  caller: Caller,
): Promise<EntryPage<Json>> {
  const loading = loadDefaults(store, collection.actor, caller)
  if (loading !== undefined) await loading
  const { actor, key, field } = collection
  let fetched: Promise<ReadonlyMap<string, Found>> | undefined
  const fetch = async (): Promise<ReadonlyMap<string, Found>> => {
    const { limit, step, after } = parseOptions(options)
    const [{ group, barrier }] = readPoints.barriers({ prefix: rowKey(actor.type, key) }) as [BarrierTarget]
    const request = {
      type: 'entries',
      of: actor.type,
      key,
      field,
      limit,
      step,
      after,
      point: 0,
      barrier,
    } as const
    return new Map((await members.ask(group, request, caller)).items.map(row => [row.key, row]))
  }
  const read = async (keys: readonly OnKey[]): Promise<readonly Found[]> => {
    fetched ??= fetch()
    const rows = await fetched
    return keys.flatMap(row => rows.get(row.key) ?? [])
  }
  return readEntries({ read, readRows: read }, collection, options, caller)
}

export async function readEntries(
  store: Pick<Store, 'read' | 'readRows'>,
  { actor, key, field }: Collection,
  options: EntriesOptions,
  caller: Caller,
): Promise<EntryPage<Json>> {
  checkKey(actor.type, key)
  if (!collectionsOf(actor).includes(field))
    throw usageError(`${actor.type} has no collection ${inspect(field)}`)
  const inlineOf = (row: Row | undefined): readonly Json[] =>
    inlineEntries(actor, migratedState(actor, rowKey(actor.type, key), row), row?.collections, field)
  return readStoredEntries(store, { type: actor.type, key, field }, options, caller, inlineOf)
}

/** Needs no definition. `inlineOf` returns the entries that a row still holds as an array (CO6). */
export async function readStoredEntries(
  store: Pick<Store, 'read' | 'readRows'>,
  { type, key, field }: { readonly type: string; readonly key: string; readonly field: string },
  options: EntriesOptions,
  caller: Caller,
  inlineOf: (row: Row | undefined) => readonly Json[] = () => [],
): Promise<EntryPage<Json>> {
  const query = parseOptions(options)
  const own = { keyspace, key: rowKey(type, key) }
  let incompleteGeneration: string | undefined
  for (;;) {
    const [found] = await store.readRows([own], caller)
    const value = found?.version ? (found.value as unknown as Row) : undefined
    const row = holdsActor(value) ? value : undefined
    const inline = inlineOf(row)
    const stored = headIn(row?.collections, field)
    const head = stored ?? { generation: inlineGeneration, length: inline.length, packed: inline.length }
    if (head.generation === incompleteGeneration) {
      throw new DefiniteError(
        `entries of ${field} in ${type} ${key} are missing: finish the tenant's erasure, clear the collection, or restore a backup`,
      )
    }
    const indexes = indexesOf(head, query)
    const values =
      stored === undefined
        ? indexes.map(index => inline[index])
        : await readValues(store, entryPrefix(type, key, field), head, indexes, caller)
    if (!values.includes(undefined)) return pageOf(head, query, indexes, values)
    // Normally the collection was deleted between the two reads.
    incompleteGeneration = head.generation
  }
}

const cursorForm = /^([\w-]+)\.(\d{1,15})$/
const checkEntriesOptions = optionCheck<EntriesOptions>('entries', {
  limit: is.limit(collectionLimits.pageEntries),
  reverse: is.boolean,
  after: is.either(is.text('`next` of a page', cursorForm), is.index),
})

function parseOptions(options: EntriesOptions): Query {
  checkEntriesOptions(options)
  const { limit = defaultLimit, reverse, after } = options
  const step = reverse ? -1 : 1
  if (typeof after !== 'string') return { limit, step, after: after ?? undefined, generation: undefined }
  const [, generation, index] = cursorForm.exec(after) ?? []
  return { limit, step, after: Number(index), generation }
}

function indexesOf(head: Head, query: Query): readonly number[] {
  const { packed = 0 } = head
  const { generation } = query
  const isCurrent = generation === inlineGeneration ? packed > 0 : generation === head.generation
  if (generation !== undefined && !isCurrent) {
    throw rangeError(
      'the cursor belongs to another collection, or to one that was cleared: read again without `after`',
    )
  }
  return indexesIn(head, query)
}

/** The values of as many leading `indexes` as fit in one response. */
export async function readValues(
  store: Pick<Store, 'read' | 'readRows'>,
  prefix: string,
  head: Head,
  indexes: readonly number[],
  caller: Caller,
): Promise<readonly (Json | typeof lostEntry | undefined)[]> {
  if (indexes.length === 0) return []
  const rows = [...Map.groupBy(indexes, index => rowStart(head, index))]
  const keys = rows.map(([start]) => ({ keyspace, key: entryKey(prefix, head, start) }))
  const found = await readLeading(some => store.read(some, caller), keys)
  return rows.slice(0, found.length).flatMap(([start, wanted], at) => {
    const row = decodeRecord<Partial<EntryRow> | null>(found[at]?.value)
    return wanted.map(index => (row?.entries?.length === 0 ? lostEntry : row?.entries?.[index - start]))
  })
}

function pageOf(
  { generation, length }: Head,
  { step }: Query,
  indexes: readonly number[],
  values: readonly unknown[],
): EntryPage<Json> {
  // A local replica responds with its own objects.
  const entries = values.flatMap((value, at) =>
    value === lostEntry ? [] : [{ index: indexes[at] as number, value: copyValue(value) as Json }],
  )
  const last = indexes[values.length - 1]
  const isEnd = last === undefined || last === (step === 1 ? length - 1 : 0)
  return { entries, length, next: isEnd ? undefined : `${generation}.${last}` }
}
