/**
 * The index values that a user may mean by a text. An index declares no type, and a wrong guess would look like an empty
 * result, so a search tries all of them. Pure.
 */

import { changedInteger } from '@synod/cluster/node/gateway/plain-json.ts'
import { errorMessage, usageError } from '@synod/runtime/protocol'
import { type IndexedValue, invalidValue } from '../model/indexes/encoding.ts'
import { parseDate, untag } from '../model/values/tags.ts'

/** In the order of an index (OQ2). Throws a `TypeError` for invalid JSON. */
export function searchValues(text: string, allowsNull = false): IndexedValue[] {
  if (/^["[{]/.test(text)) return [exactValue(text, allowsNull)]
  const values: IndexedValue[] = []
  if (text === 'null' && allowsNull) values.push(null)
  if (text === 'true' || text === 'false') values.push(text === 'true')
  const date = parseDate(text)
  if (date !== null) values.push(date)
  // With a leading zero, it is a code.
  if (/^(0|-?[1-9]\d*)$/.test(text)) values.push(BigInt(text))
  const isNumber = /^-?(0|[1-9]\d*)(\.\d+)?(e[-+]\d+)?$/.test(text) && Number.isFinite(Number(text))
  if (isNumber && changedInteger(text) === undefined) values.push(Number(text))
  return [...values, text]
}

function exactValue(text: string, allowsNull: boolean): IndexedValue {
  let json: unknown
  try {
    json = JSON.parse(text)
  } catch (error) {
    throw usageError(
      `the value is not valid JSON (${errorMessage(error)}): to find this text, pass ${JSON.stringify(text)} with its quotes`,
    )
  }
  const rounded = changedInteger(text)
  if (rounded !== undefined) throw usageError(`${rounded} would be rounded: write {"$bigint":"${rounded}"}`)
  const value = untag(json, 'the value')
  const invalid = invalidValue(value, allowsNull)
  if (invalid === undefined) return value as IndexedValue
  throw usageError(
    `an index holds strings, numbers, dates, bigints and booleans, but the value is ${invalid}`,
  )
}
