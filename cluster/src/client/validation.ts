/**
 * Finds the part of a request that cannot be stored, and names it in the caller's words. Only used when the encoded
 * bytes or a node's answer are suspicious.
 */
import { flawOf, flawText, type Json, withoutUndefined } from '@synod/runtime/protocol'
import { socketLimits } from '../node/socket/socket-codes.ts'
import { DefiniteError } from './errors.ts'
import type { Request } from './request.ts'
import type { CallAnswer } from './responses.ts'

export interface Fields {
  readonly type: string
  readonly operations?: readonly unknown[]
  readonly [name: string]: unknown
}
type Values =
  | { readonly keyspace?: unknown; readonly value?: unknown; readonly equals?: unknown }
  | null
  | undefined

export function flawIn(fields: Fields, names: readonly string[] | undefined): string | undefined {
  for (const [index, operation] of fields.operations?.entries() ?? []) {
    const { keyspace, value, equals } = (operation as Values) ?? {}
    const field = equals === undefined ? 'value' : 'equals'
    const levels = keyspace === 'app' ? socketLimits.rowLevels : undefined
    const flaw =
      value === undefined && equals === undefined ? undefined : flawOf(equals ?? value, 'json', levels)
    if (flaw !== undefined) return flawText(names?.[index] ?? `operations[${index}].${field}`, flaw)
  }
  // Keys, names and numbers. The node's own error says more about them.
  const flaw = flawOf(fields, 'data')
  return flaw === undefined ? undefined : flawText('', flaw)
}

/** A node's error names a place in the request, but the caller may have passed only a value. */
export function inOwnWords(answer: CallAnswer, { fields, names }: Request): CallAnswer {
  if (answer.type !== 'failed' || answer.status !== 'invalid') return answer
  return { ...answer, detail: flawIn(fields, names) ?? renamed(answer.detail, names) }
}

/** `operations[0].value: must …` becomes `value: must …` for a caller that passed no operations. */
function renamed(detail: string, names: readonly string[] | undefined): string {
  if (names === undefined) return detail
  return detail.replace(/^operations\[(\d+)\]\.(\w+)/, (_, index: string, field: string) =>
    field === 'value' || field === 'equals' ? (names[Number(index)] ?? field) : field,
  )
}

/**
 * Copies a value, so that later changes by its owner do not matter. Throws a `DefiniteError` if the value cannot be
 * stored.
 */
export function copyOf(value: Json): Json {
  const flaw = flawOf(value, 'json')
  if (flaw !== undefined) throw new DefiniteError(`invalid: ${flawText('value', flaw)}`)
  return withoutUndefined(value) as Json
}
