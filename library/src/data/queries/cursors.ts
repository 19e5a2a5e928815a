/** [OQ4, OQ37] The cursor of a range is a header that identifies the index, followed by a position, in base64url. */
import { supports, usageError } from '@synod/runtime/protocol'
import { headerWithoutIdentity } from '../../upgrade/range-cursors.ts'
import type { Actor } from '../model/actors/definition.ts'
import { checkKey } from '../model/actors/keys.ts'
import { identityOf } from '../model/indexes/identity.ts'

const identityLength = 8
const remedy = 'pass `next` of the previous page, or start again without after'

const encode = (text: string): string => Buffer.from(text).toString('base64url')
const decode = (cursor: unknown): string => Buffer.from(String(cursor), 'base64url').toString()

function headerOf(actor: Actor, index: string): string {
  return `${actor.type}/${index}/${identityOf(actor, index).key.slice(0, identityLength)}\0`
}

export function rangeCursor(actor: Actor, index: string, position: string, clusterVersion: number): string {
  const hasIdentity = supports(clusterVersion, 'cursorIdentity')
  return encode((hasIdentity ? headerOf(actor, index) : headerWithoutIdentity(actor.type, index)) + position)
}

/** Throws a `TypeError` unless the cursor is of this index, as it is declared now. */
export function positionInCursor(actor: Actor, index: string, cursor: unknown): string {
  const text = decode(cursor)
  const headers = [headerOf(actor, index), headerWithoutIdentity(actor.type, index)]
  const header = headers.find(one => text.startsWith(one))
  if (header !== undefined && encode(text) === cursor && text.includes('\0', header.length))
    return text.slice(header.length)
  const cause = text.startsWith(`${actor.type}/${index}/`) ? ', whose definition has changed' : ''
  throw usageError(`${actor.type}, index ${index}: after is not a cursor of this index${cause}: ${remedy}`)
}

/** Any other query continues after a key. The cursor of a range is a valid key too, but would skip arbitrary actors. */
export function checkKeyCursor(type: string, cursor: unknown): void {
  checkKey(type, cursor)
  const text = decode(cursor)
  if (text.startsWith(`${type}/`) && text.includes('\0') && encode(text) === cursor)
    throw usageError(`${type}: after is the cursor of a range, but this query has no range: ${remedy}`)
}
