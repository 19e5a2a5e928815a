/** Reads what the cluster holds for each record, and compares the two. */
import { sizeOf } from '@synod/actors'
import type { Found } from '@synod/cluster/client/optimistic-retry.ts'
import { type Heads, headIn, markerKey } from '@synod/library/data/collections/model/format.ts'
import { erasureKey } from '@synod/library/data/erasure/model/marker-format.ts'
import { listsFile } from '@synod/library/data/files/model/format.ts'
import { isRow, type Row } from '@synod/library/data/model/actors/row.ts'
import { decodeRow } from '@synod/library/data/model/actors/row-encoding.ts'
import { valuesEqual } from '@synod/library/data/model/values/value.ts'
import { type Json, sameJson } from '@synod/runtime/protocol'
import type { PartialActor } from './checkpoint.ts'
import {
  actorNameOf,
  actorRowOf,
  counterKeyOf,
  entryKeyOf,
  entryPlaces,
  type ImportRecord,
  ownerKeyOf,
  tenantOf,
} from './record.ts'
import type { Staging } from './staging.ts'
import { Retryable, type Target } from './target.ts'

/** The rows that exist, by key. */
export type ExistingRows = ReadonlyMap<string, Found>

export type Comparison = 'absent' | 'equal' | 'different' | 'erasing'

const entryPage = { rows: 1_000, bytes: 1 << 20 } as const

export function counterNamesOf(record: ImportRecord, staging: Staging): string[] {
  return record.actor === undefined ? [] : [...(staging.counterNames.get(actorNameOf(record).type) ?? [])]
}

export function storedRowOf({ key }: ImportRecord, existing: ExistingRows): Row | undefined {
  const value: unknown = existing.get(key)?.value
  return isRow(value) ? value : undefined
}

/** The heads of a record, with other generations. */
export function headsWith(record: ImportRecord, generations: PartialActor['generations']): Heads {
  const heads = Object.entries(actorRowOf(record)?.collections ?? {})
  return Object.fromEntries(
    heads.map(([field, head]) => [field, { ...head, generation: generations[field] as string }]),
  )
}

/** An erasure that ran between two batches has deleted this row. */
export function firstEntryKey(record: ImportRecord, heads: Heads): string {
  const [first] = entryPlaces(heads)
  return first === undefined ? record.key : entryKeyOf(record, heads, first)
}

/** The keys of all rows that affect how these records are written. */
export function relevantKeys(
  records: readonly ImportRecord[],
  staging: Staging,
  partial: PartialActor | undefined,
): string[] {
  const keys = new Set<string>()
  for (const record of [...records, ...records.flatMap(one => ownerOf(one, staging) ?? [])]) {
    keys.add(record.key)
    if (record.actor === undefined) continue
    keys.add(erasureKeyOf(record))
    for (const name of counterNamesOf(record, staging)) keys.add(counterKeyOf(record, name))
    const heads = Object.values(actorRowOf(record)?.collections ?? {})
    if (partial?.key === record.key) {
      const started = headsWith(record, partial.generations)
      keys.add(firstEntryKey(record, started))
      heads.push(...Object.values(started))
    }
    for (const head of heads) keys.add(markerKey(actorNameOf(record).key, head))
  }
  return [...keys]
}

function ownerOf(file: ImportRecord, staging: Staging): ImportRecord | undefined {
  const key = ownerKeyOf(file)
  return key === undefined ? undefined : staging.get(file.keyspace, key)
}

function erasureKeyOf({ key }: ImportRecord): string {
  return erasureKey(`${tenantOf(key)}/`)
}

export async function readExisting(
  target: Target,
  keyspace: string,
  keys: readonly string[],
): Promise<ExistingRows> {
  const existing = new Map<string, Found>()
  for (const [at, found] of (await target.read(keyspace, keys)).entries()) {
    if (found.version !== 0) existing.set(keys[at] as string, found)
  }
  return existing
}

export async function compare(
  record: ImportRecord,
  existing: ExistingRows,
  staging: Staging,
  target: Target,
): Promise<Comparison> {
  const own = existing.get(record.key)
  if (record.actor === undefined) {
    if (own === undefined) return 'absent'
    return sameJson(own.value, record.value as Json) ? 'equal' : 'different'
  }
  // The pending erasure would delete the record.
  if (existing.has(erasureKeyOf(record))) return 'erasing'
  // [FL12] A file is skipped with its owner.
  const owner = ownerOf(record, staging)
  const isUnlisted = owner !== undefined && !listsFile(existing.get(owner.key)?.value, record.key)
  if (isUnlisted && (await compare(owner, existing, staging, target)) === 'different') return 'different'
  const { counters = {}, replaces } = record.actor
  const names = counterNamesOf(record, staging)
  const storedCounter = (name: string): Json | undefined => existing.get(counterKeyOf(record, name))?.value
  if (own === undefined && names.every(name => storedCounter(name) === undefined)) return 'absent'
  const stored = storedRowOf(record, existing)
  const isEqual =
    (replaces === undefined ? names : Object.keys(counters)).every(
      name => storedCounter(name) === counters[name],
    ) &&
    valuesEqual(comparable(stored, replaces), comparable(actorRowOf(record), replaces)) &&
    (await hasSameEntries(record, stored?.collections ?? {}, staging, target))
  return isEqual ? 'equal' : 'different'
}

/** Omits generations and due times, which an import changes, and all that a plain row leaves alone. */
function comparable(row: Row | undefined, replaces: readonly string[] | undefined): Json {
  if (row === undefined) return null
  const { state, form = 1, collections = {}, timers = {}, dates = {}, files = [] } = decodeRow(row)
  const lengths = (replaces ?? Object.keys(collections).sort()).map(field => {
    const { length = 0, packed = 0 } = headIn(collections, field) ?? {}
    return [field, length, packed]
  })
  const scheduled =
    replaces === undefined ? [Object.keys(timers).sort(), dates as unknown as Json, files] : []
  return [state, form, lengths, scheduled]
}

async function hasSameEntries(
  record: ImportRecord,
  stored: Heads,
  staging: Staging,
  target: Target,
): Promise<boolean> {
  const keys: string[] = []
  const values: Json[] = []
  let bytes = 0
  const isPageEqual = async (): Promise<boolean> => {
    bytes = 0
    try {
      const found = await target.read(record.keyspace, keys.splice(0))
      return sameJson(
        found.map(({ value }) => value),
        values.splice(0),
      )
    } catch (error) {
      // Equal entries would have fitted into the response.
      if (error instanceof Retryable && error.reason === 'tooLarge') return false
      throw error
    }
  }
  for (const place of entryPlaces(actorRowOf(record)?.collections ?? {})) {
    const value = staging.entry(record.key, place) as Json
    keys.push(entryKeyOf(record, stored, place))
    values.push(value)
    bytes += sizeOf(value)
    if ((keys.length === entryPage.rows || bytes >= entryPage.bytes) && !(await isPageEqual())) return false
  }
  return keys.length === 0 || isPageEqual()
}
