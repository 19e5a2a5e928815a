/**
 * [AP110] The values that options accept. An option that several functions have takes its rule from here, so that it means the same
 * in all of them. `unknown-options.ts` applies the rules.
 */
import { types } from 'node:util'

export interface Rule {
  accepts(value: unknown): boolean
  /** Completes the remedy "use …". */
  readonly expected: string
  /** Otherwise, undefined selects the default. */
  readonly isRequired?: boolean
  /** An error shows only the type of the value. */
  readonly isSecret?: boolean
  /** A number that it rejects is out of range. */
  readonly isNumeric?: boolean
  /** For the fields of an object. */
  readonly fields?: Rules
  /** For the elements of an array. */
  readonly element?: Rule
}

/** By the name of the option. With `true`, the function checks the value itself. */
export type Rules = Readonly<Record<string, Rule | true>>

export const rule = (expected: string, accepts: Rule['accepts']): Rule => ({ expected, accepts })
export const required = (base: Rule): Rule => ({ ...base, isRequired: true })
export const secret = (base: Rule): Rule => ({ ...base, isSecret: true })

export function either(first: Rule, second: Rule): Rule {
  return {
    ...second,
    ...first,
    expected: `${first.expected}, or ${second.expected}`,
    accepts: value => first.accepts(value) || second.accepts(value),
  }
}

export function oneOf(...values: readonly (string | number | boolean)[]): Rule {
  const shown = values.map(value => (typeof value === 'string' ? `'${value}'` : String(value)))
  const expected = [shown.slice(0, -1).join(', '), shown.at(-1)].filter(Boolean).join(' or ')
  return rule(expected, value => values.includes(value as never))
}

function numeric(noun: string, isOfKind: Rule['accepts'], min: number, max = Infinity): Rule {
  const expected = `${noun} ${max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`}`
  const accepts = (value: unknown): boolean => isOfKind(value) && Number(value) >= min && Number(value) <= max
  return { expected, accepts, isNumeric: true }
}

export const integer = (min: number, max?: number): Rule =>
  numeric('an integer', Number.isSafeInteger, min, max)
export const number = (min: number): Rule => numeric('a number', Number.isFinite, min)
/** Node's timers silently treat an invalid duration as "at once". */
export const milliseconds = (min: number, max?: number): Rule =>
  numeric('a number of milliseconds', Number.isFinite, min, max)

export const text = (expected: string, form?: RegExp): Rule =>
  rule(expected, value => typeof value === 'string' && (form?.test(value) ?? true))

export const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

export const object = (fields: Rules): Rule => ({
  ...rule(`{ ${Object.keys(fields).join(', ')} }`, isObject),
  fields,
})
export const arrayOf = (element: Rule, expected: string): Rule => ({
  ...rule(expected, Array.isArray),
  element,
})
export const withMethods = (expected: string, ...names: readonly string[]): Rule =>
  rule(expected, value => names.every(name => typeof Object(value)[name] === 'function'))

export const boolean = oneOf(true, false)
export const callback = rule('a function', value => typeof value === 'function')
export const definitions = rule('an array of definitions', Array.isArray)
export const signal = withMethods('an AbortSignal', 'addEventListener', 'removeEventListener')
export const server = withMethods(
  'a server of node:http or node:https, such as the result of listen() in Express',
  'close',
)
export const schema = rule(
  'a Standard Schema, such as z.object({ id: z.string() })',
  value => typeof Object(value)['~standard']?.validate === 'function',
)
export const date = rule(
  'a Date or Unix milliseconds',
  value => (types.isDate(value) || typeof value === 'number') && new Date(value).getTime() >= 0,
)
export const delay = milliseconds(0)
export const timeout = milliseconds(1)
export const count = integer(1)
export const limit = (max: number): Rule => integer(1, max)

/** Null selects the first page, because `URLSearchParams`, `Headers` and JSON represent a missing cursor that way. */
export const cursorOf = (base: Rule): Rule =>
  rule(base.expected, value => value === null || base.accepts(value))
export const cursor = cursorOf(text('`next` of a page, or omit it', /./s))
export const index = cursorOf(rule('an index, as a number', integer(-1).accepts))
