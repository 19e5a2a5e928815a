/**
 * The keys by which a trace is found: four bytes for each service, operation and tag, one after the other in the trace's
 * row. A search looks for them in all rows, which takes less than a microsecond for each trace. An index of the keys would
 * make a search faster, but each new trace would write to a hundred pages of the file. Different texts may have the same
 * key, so the search compares the spans, too.
 */
import { crc32 } from 'node:zlib'
import { limits } from './limits.ts'
import type { PlacedSpan } from './otlp/otlp.ts'
import { attributeTags, eventTags, resourceTags, spanTags, type Tag } from './tags.ts'

export function serviceKey(service: string): number {
  return crc32(`service\0${service}`)
}

export function operationKey(operation: string): number {
  return crc32(`operation\0${operation}`)
}

export function tagKey(key: string, value: string): number {
  return crc32(`tag\0${key}\0${value}`)
}

/** Everything that a search can ask of this span. */
export function tagsToFind(placed: PlacedSpan): Tag[] {
  return [...tagsOfSpan(placed), ...tagsOfPlace(placed)]
}

function tagsOfSpan({ scope, span }: PlacedSpan): Tag[] {
  const tags = spanTags(scope.scope, span)
  for (const event of span.events ?? []) tags.push(...eventTags(event))
  for (const link of span.links ?? []) tags.push(...attributeTags(link))
  return tags
}

/** The same for all spans of a scope. */
function tagsOfPlace({ resource, scope }: PlacedSpan): Tag[] {
  return [...resourceTags(resource.resource), ...attributeTags(scope.scope)]
}

/** Adds to the keys of a trace those of more spans. Beyond the limit, tags cannot be searched for. */
export function searchKeys(known: Buffer, spans: readonly PlacedSpan[]): Buffer {
  const keys = new Set<number>()
  for (let at = 0; at < known.length; at += 4) keys.add(known.readUInt32LE(at))
  for (const { service, span } of spans) keys.add(serviceKey(service)).add(operationKey(span.name))
  let last: PlacedSpan | undefined
  for (const placed of spans) {
    if (keys.size >= limits.searchableTags) break
    const tags = placed.scope === last?.scope ? tagsOfSpan(placed) : tagsToFind(placed)
    for (const { key, value } of tags) keys.add(tagKey(key, String(value)))
    last = placed
  }
  return bytesOf([...keys].slice(0, limits.searchableTags))
}

export function bytesOf(keys: readonly number[]): Buffer {
  const bytes = Buffer.alloc(4 * keys.length)
  for (const [index, key] of keys.entries()) bytes.writeUInt32LE(key, 4 * index)
  return bytes
}
