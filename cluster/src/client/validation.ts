/** Names the invalid part of a request in the caller's terms. Runs only if its encoding or response is suspicious. */
import { flawOf, flawText, type Json, withoutUndefined } from '@synod/runtime/protocol'
import { socketLimits } from '../node/socket/socket-codes.ts'
import { DefiniteError } from './errors.ts'
import type { Request } from './request.ts'
import type { CallResponse } from './responses.ts'

export interface Fields {
  readonly type: string
  readonly operations?: readonly unknown[]
  readonly [name: string]: unknown
}
type Values =
  | { readonly keyspace?: unknown; readonly value?: unknown; readonly equals?: unknown }
  | null
  | undefined

export function validationError(fields: Fields, names: readonly string[] | undefined): string | undefined {
  for (const [index, operation] of fields.operations?.entries() ?? []) {
    const { keyspace, value, equals } = (operation as Values) ?? {}
    const field = equals === undefined ? 'value' : 'equals'
    const levels = keyspace === 'app' ? socketLimits.rowLevels : undefined
    const problem =
      value === undefined && equals === undefined ? undefined : flawOf(equals ?? value, 'json', levels)
    if (problem !== undefined) return flawText(names?.[index] ?? `operations[${index}].${field}`, problem)
  }
  // Keys, names and numbers. The node's own error says more about them.
  const problem = flawOf(fields, 'data')
  return problem === undefined ? undefined : flawText('', problem)
}

/** A node's error names a path in the request, but the caller may have passed only a value. */
export function withCallerNames(response: CallResponse, { fields, names }: Request): CallResponse {
  if (response.type !== 'failed' || response.status !== 'invalid') return response
  return { ...response, detail: validationError(fields, names) ?? renamed(response.detail, names) }
}

/** `operations[0].value: must …` becomes `value: must …` for a caller that passed no operations. */
function renamed(detail: string, names: readonly string[] | undefined): string {
  if (names === undefined) return detail
  return detail.replace(/^operations\[(\d+)\]\.(\w+)/, (_, index: string, field: string) =>
    field === 'value' || field === 'equals' ? (names[Number(index)] ?? field) : field,
  )
}

/** Copies a value, to isolate it from later changes. Throws `DefiniteError` if it cannot be stored. */
export function copyOf(value: Json): Json {
  const problem = flawOf(value, 'json')
  if (problem !== undefined) throw new DefiniteError(`invalid: ${flawText('value', problem)}`)
  return withoutUndefined(value) as Json
}
