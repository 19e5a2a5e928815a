/** [OQ4, OQ37] The cursor of a range is a header that identifies the index, followed by a position, in base64url. */
import { invalidOption } from '@synod/cluster/config/unknown-options.ts'
import { usageError } from '@synod/runtime/protocol'
import { headerWithoutIdentity } from '../../upgrade/range-cursors.ts'
import type { Actor } from '../model/actors/definition.ts'
import { checkKey } from '../model/actors/keys.ts'
import { identityOf } from '../model/indexes/identity.ts'

const identityLength = 8
const remedy = (option: string): string => `pass \`next\` of a page, or start again without ${option}`

const encode = (text: string): string => Buffer.from(text).toString('base64url')
const decode = (cursor: unknown): string => Buffer.from(String(cursor), 'base64url').toString()

function headerOf(actor: Actor, index: string): string {
  return `${actor.type}/${index}/${identityOf(actor, index).key.slice(0, identityLength)}\0`
}

export function rangeCursor(actor: Actor, index: string, position: string): string {
  return encode(headerOf(actor, index) + position)
}

/** Throws a `TypeError` unless the cursor is of this index, as it is declared now. */
export function positionInCursor(actor: Actor, index: string, cursor: unknown, option = 'after'): string {
  const text = decode(cursor)
  const headers = [headerOf(actor, index), headerWithoutIdentity(actor.type, index)]
  const header = headers.find(one => text.startsWith(one))
  if (header !== undefined && encode(text) === cursor && text.includes('\0', header.length))
    return text.slice(header.length)
  const cause = text.startsWith(`${actor.type}/${index}/`) ? ', whose definition has changed' : ''
  const problem = `it is not a cursor of this index${cause}; ${remedy(option)}`
  throw invalidOption(`${actor.type}, index ${index}: ${option}`, cursor, problem)
}

/** Any other query continues after a key. The cursor of a range is a valid key too, but would skip arbitrary actors. */
export function keyInCursor(type: string, cursor: string, option = 'after'): string {
  checkKey(type, cursor, `${type}: ${option}`)
  const text = decode(cursor)
  if (text.startsWith(`${type}/`) && text.includes('\0') && encode(text) === cursor)
    throw usageError(
      `${type}: ${option} is the cursor of a range, but this query has no range: ${remedy(option)}`,
    )
  return cursor
}
