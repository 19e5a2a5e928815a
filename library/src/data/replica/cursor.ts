/**
 * A place in the history of all actors, as a text that programs keep: `app.0:4711:9f02ab31`. It names a group, a position
 * in the group's history, and the digest of that history. So a place in the history of other data is recognised. A
 * subscription over several groups names a place in each, with commas between them. The text fits into a header.
 */
import { hash32 } from '@synod/actors'
import { keyspace } from '../model/actors/keys.ts'

export interface LogPosition {
  /** The position of a command. */
  readonly point: number
  /** The digest of the log before that command's slot. Undefined in a number that a program has kept. */
  readonly history: number | undefined
}

const firstGroup = `${keyspace}.0`

export function cursorOf({ point, history = 0 }: LogPosition, group = firstGroup): string {
  return `${group}:${point}:${history.toString(16).padStart(8, '0')}`
}

const form = /^([^:,]+):(\d{1,16}):([0-9a-f]{8})$/

/**
 * By group. `after`: a cursor or a point, or anything else that a program passes on. A point is a place only where there
 * is one group.
 */
export function placesOf(after: unknown, groups: number): ReadonlyMap<string, LogPosition> {
  const places = new Map<string, LogPosition>()
  const add = (group: string, point: number, history: number | undefined) => {
    if (Number.isSafeInteger(point) && point >= 0) places.set(group, { point, history })
  }
  if (typeof after === 'number' && groups === 1) add(firstGroup, after, undefined)
  const parts = typeof after === 'string' ? after.split(',', groups + 1) : []
  for (const part of parts.length > groups ? [] : parts) {
    const [, group, point, history = ''] = form.exec(part) ?? []
    if (group !== undefined) add(group, Number(point), Number.parseInt(history, 16))
  }
  return places
}

/** [AP106] The cursor within a snapshot that has delivered the keys below `nextKey`. */
export function partialCursor(cursor: string, nextKey: string): string {
  const text = `${cursor.replaceAll(':', '_')}~${Buffer.from(nextKey).toString('base64url')}`
  // A damaged key would skip actors.
  return `${text}~${hash32(text).toString(16)}`
}

/** Separates the key from a partial cursor. Any other value is returned unchanged. */
export function splitCursor(given: unknown): { readonly after: unknown; readonly nextKey?: string } {
  const [places = '', key = ''] = typeof given === 'string' ? given.split('~', 2) : []
  const [after, nextKey] = [places.replaceAll('_', ':'), Buffer.from(key, 'base64url').toString()]
  return partialCursor(after, nextKey) === given ? { after, nextKey } : { after: given }
}
