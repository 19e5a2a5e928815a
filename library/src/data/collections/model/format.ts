/** The stored form of collections, and their limits (../SPEC.md). */
import type { Json } from '@synod/runtime/protocol'
import { actorIn, rowKey } from '../../model/actors/keys.ts'
import { asJson } from '../../model/values/tags.ts'

export const collectionLimits = {
  entryBytes: 1_000_000,
  /** Of one method or timer. The rest of a transaction's 1,000 operations is left for other rows. */
  methodEntries: 900,
  methodBytes: 2 << 20,
  /** Below the 4 MiB of a client's request. */
  commitBytes: 3_500_000,
  pageEntries: 1_000,
} as const

export type Head = {
  readonly generation: string
  readonly length: number
  /** [CO6] The number of leading entries that came from an array. */
  readonly packed?: number
  /** An entry has tags (VL2). */
  readonly isTagged?: true
}

/** By field name. An empty collection has no head. */
export type Heads = Readonly<Record<string, Head>>

/** The wrapper keeps an entry from being taken for an actor's row. It is empty if the entries were lost (BU73). */
export type EntryRow = { readonly entries: readonly Json[]; readonly isTagged?: true }

/** [CO5] `length` counts the entries that are still to be deleted. */
export type Marker = {
  readonly state: Head & { readonly prefix: string }
  readonly timers: { readonly collect: number }
}

export const packedEntries = 500
export const generationLength = 12
/** With the longest type and key, the key of an entry stays within 1,024 characters. */
export const fieldNameForm = /^[^/]{1,32}$/
const indexDigits = 10
const markerType = '#garbage'

export function jsonBytes(value: Json): number {
  return Buffer.byteLength(JSON.stringify(asJson(value)))
}

export function headIn(heads: Heads | undefined, field: string): Head | undefined {
  return heads !== undefined && Object.hasOwn(heads, field) ? heads[field] : undefined
}

/** The field `ledger` of `wallets` with the key `acme/ann` → `acme/wallets#ledger[]/ann/` */
export function entryPrefix(type: string, key: string, field: string): string {
  return `${rowKey(`${type}#${field}[]`, key)}/`
}

/** The index of the first entry in the row that holds this one. */
export function rowStart({ packed = 0 }: Head, index: number): number {
  return index < packed ? index - (index % packedEntries) : index
}

export interface EntryRange {
  readonly limit: number
  readonly step: 1 | -1
  readonly after: number | undefined
}

/** The indexes of a page, in its order. */
export function indexesIn({ length }: Head, { limit, step, after }: EntryRange): readonly number[] {
  const first = step === 1 ? (after ?? -1) + 1 : Math.min(after ?? length, length) - 1
  const remaining = step === 1 ? length - first : first + 1
  return Array.from({ length: Math.min(limit, remaining) }, (_, offset) => first + step * offset)
}

export function entryKey(prefix: string, head: Head, index: number): string {
  return `${prefix}${head.generation}.${String(rowStart(head, index)).padStart(indexDigits, '0')}`
}

export function markerKey(key: string, { generation }: Head): string {
  return `${rowKey(markerType, key)}/${generation}`
}

export function isMarkerKey(row: string): boolean {
  return actorIn(row)?.type === markerType
}

export interface EntryName {
  readonly type: string
  readonly key: string
  readonly collection: string
  readonly generation: string
  readonly index: number
}

/** Undefined if the row holds no entries. */
export function parseEntryKey(row: string): EntryName | undefined {
  const match = row.includes('[]/') && /^([^/]+)\/([^/#]+)#([^/]+)\[\](\/.*)?\/([\w-]+)\.(\d+)$/s.exec(row)
  if (!match) return undefined
  const [, partition, type = '', collection = '', rest = '', generation = '', index] = match
  return { type, key: partition + rest, collection, generation, index: Number(index) }
}
