/** The unit of an import, and the limits that it must meet. */
import { sizeOf, transactionLimits } from '@synod/actors'
import {
  entryKey,
  entryPrefix,
  type Head,
  type Heads,
  packedEntries,
} from '@synod/library/data/collections/model/format.ts'
import { fileType, ownerIn } from '@synod/library/data/files/model/format.ts'
import { actorIn, rowKey } from '@synod/library/data/model/actors/keys.ts'
import type { TreeRow } from '@synod/library/data/model/actors/row.ts'
import { asJson, untag } from '@synod/library/data/model/values/tags.ts'
import { flawOf, flawText, isPlainJson, type Json } from '@synod/runtime/protocol'
import { isCheckpointKey } from './checkpoint.ts'

export interface ImportRecord {
  readonly keyspace: string
  /** In the store. */
  readonly key: string
  readonly line: number
  /** Undefined if an actor has only counters. An actor's `timers` hold the time that is left. */
  readonly value: Json | undefined
  /** Undefined for a plain key. */
  readonly actor?: ActorParts | undefined
}

export interface ActorParts {
  readonly counters?: Readonly<Record<string, number>>
  /** For a plain row, the collections that it names. An exported actor replaces everything. */
  readonly replaces?: readonly string[]
}

/** Identifies a row of entries within its actor. */
export interface EntryPlace {
  readonly field: string
  readonly generation: string
  readonly index: number
}

/** A problem with one row. The caller adds its line. */
export class InvalidRow extends Error {}

/** Receives what the user must know about an import. */
export interface Reporter {
  /** A row that cannot be imported. */
  problem(line: number, message: string): void
  warning(message: string): void
  /** How the input is read. */
  note(message: string): void
  progress(message: string): void
}

/** Quotes input for a message. */
export function excerpt(value: unknown): string {
  const text = String(
    JSON.stringify(value, (_, part: unknown) => (typeof part === 'bigint' ? asJson(part) : part)),
  )
  return text.length > 80 ? `${text.slice(0, 80)}…` : text
}

export function actorNameOf({ key }: ImportRecord): { readonly type: string; readonly key: string } {
  return actorIn(key) ?? { type: '', key }
}

export function describeRecord(record: ImportRecord): string {
  if (record.actor === undefined) return `key ${excerpt(record.key)} of ${record.keyspace}`
  const { type, key } = actorNameOf(record)
  return `actor ${type} ${excerpt(key)}`
}

export function tenantOf(key: string): string {
  const slash = key.indexOf('/')
  return slash < 0 ? key : key.slice(0, slash)
}

export function actorRowOf({ actor, value }: ImportRecord): TreeRow | undefined {
  return actor && (value as TreeRow | undefined)
}

/** The row of the owner, if the record is a file. */
export function ownerKeyOf(record: ImportRecord): string | undefined {
  return record.actor && actorNameOf(record).type === fileType ? ownerIn(record.value) : undefined
}

export function counterKeyOf(record: ImportRecord, name: string): string {
  const { type, key } = actorNameOf(record)
  return rowKey(`${type}#${name}`, key)
}

/** The key of a row of entries, in the generation that `heads` gives. */
export function entryKeyOf(record: ImportRecord, heads: Heads, { field, index }: EntryPlace): string {
  const { type, key } = actorNameOf(record)
  return entryKey(entryPrefix(type, key, field), heads[field] as Head, index)
}

/** The rows that the heads cover, from an offset on. An offset counts the entries of all fields. */
export function* entryPlaces(heads: Heads, from = 0): Generator<EntryPlace & { readonly offset: number }> {
  let base = 0
  for (const [field, { generation, length, packed = 0 }] of Object.entries(heads)) {
    let index = Math.max(0, from - base)
    while (index < length) {
      yield { field, generation, index, offset: base + index }
      index = index < packed ? Math.min(index + packedEntries, packed) : index + 1
    }
    base += length
  }
}

/** Throws `InvalidRow` if the cluster would reject the key. */
export function checkStoreKey(key: string, isApplication: boolean): void {
  const maxLength = isApplication ? transactionLimits.keyLength : 512
  if (key === '') throw new InvalidRow('the key is empty')
  if (key.length > maxLength)
    throw new InvalidRow(`the key has ${key.length} characters, and the limit is ${maxLength}`)
  if (!key.isWellFormed()) throw new InvalidRow('the key contains an unpaired surrogate')
  if (isCheckpointKey(key)) throw new InvalidRow('the key is reserved for the checkpoint of an import')
}

/** Throws `InvalidRow` if the cluster would reject the value. */
export function checkValue(value: unknown, levels?: number): asserts value is Json {
  if (value === undefined || value === null) throw new InvalidRow('the value is missing or null')
  const flaw = isPlainJson(value, levels) ? undefined : flawOf(value, 'json', levels)
  if (flaw !== undefined) throw new InvalidRow(flawText('value', flaw))
  if (sizeOf(value as Json) > transactionLimits.valueBytes)
    throw new InvalidRow(`the value exceeds the limit of ${transactionLimits.valueBytes} bytes`)
}

/** Throws `InvalidRow` if a tag is malformed. */
export function untagInput(value: unknown): unknown {
  try {
    return untag(value, 'the row')
  } catch (error) {
    throw new InvalidRow((error as Error).message)
  }
}
