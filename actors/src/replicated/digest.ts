/**
 * Two checks that replicas agree. Equal logs have the same running digest over the chosen values. Equal states have the
 * same hash over the applied state, whatever the order of keys and of an object's fields.
 */
import { crc32 } from '@synod/runtime/protocol'
import { finished, type Walk } from './store/walk.ts'

/** CRC-32 of `bytes`, chained: `previous` is the digest of everything before. */
export function chain(previous: number, bytes: Uint8Array): number {
  // For bytes without memory, zlib returns its first value instead of the given one.
  return bytes.length === 0 ? previous : crc32(bytes, previous)
}

export function hashEntries(entries: Iterable<readonly [string, unknown]>): string {
  return finished(hashing(entries))
}

export function* hashing(entries: Iterable<readonly [string, unknown]>): Walk<string> {
  let low = 0
  let high = 0
  for (const [key, value] of entries) {
    // One value may have a megabyte.
    yield
    const first = hashValue(value, hashText(key, 0x811c9dc5)) >>> 0
    low = (low + first) >>> 0
    high = (high + Math.imul(first ^ (first >>> 15), 0x2c1b3c6d)) >>> 0
  }
  return high.toString(16).padStart(8, '0') + low.toString(16).padStart(8, '0')
}

/** FNV-1a over UTF-16 code units. */
export function hashText(text: string, seed: number): number {
  let hash = seed
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  return hash
}

/** The text as JSON writes it. Nearly every text only needs quotes around it. */
function hashQuoted(text: string, seed: number): number {
  let hash = hashText('"', seed)
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at)
    if (unit < 0x20 || unit > 0x7e || unit === 0x22 || unit === 0x5c)
      return hashText(JSON.stringify(text), seed)
    hash = Math.imul(hash ^ unit, 0x01000193)
  }
  return hashText('"', hash)
}

/** Hashes a value's canonical text piece by piece: JSON with sorted fields, without those that are undefined. */
function hashValue(value: unknown, seed: number): number {
  if (typeof value === 'string') return hashQuoted(value, seed)
  if (typeof value === 'bigint') return hashText(`${value}n`, seed)
  if (Number.isFinite(value)) return hashText(`${value}`, seed)
  if (typeof value !== 'object' || value === null) return hashText(JSON.stringify(value) ?? 'undefined', seed)
  if (value instanceof Uint8Array) return hashText(`bytes:${chain(0, value)}:${value.length}`, seed)
  return Array.isArray(value) ? hashList(value, seed) : hashFields(value as Fields, seed)
}

type Fields = Readonly<Record<string, unknown>>

function hashList(list: readonly unknown[], seed: number): number {
  let hash = hashText('[', seed)
  for (let at = 0; at < list.length; at++) hash = hashValue(list[at], at === 0 ? hash : hashText(',', hash))
  return hashText(']', hash)
}

function hashFields(fields: Fields, seed: number): number {
  let hash = hashText('{', seed)
  let isFirst = true
  for (const name of Object.keys(fields).sort()) {
    const field = fields[name]
    if (field === undefined) continue
    hash = hashQuoted(name, isFirst ? hash : hashText(',', hash))
    hash = hashValue(field, hashText(':', hash))
    isFirst = false
  }
  return hashText('}', hash)
}
