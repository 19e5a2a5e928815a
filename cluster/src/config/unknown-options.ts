/** [AP110] Rejects the options that a function does not know or cannot apply, because ignoring one would change the result. */
import { types } from 'node:util'
import { rangeError, usageError } from '@synod/runtime/protocol'
import { isObject, type Rule, type Rules } from './option-rules.ts'
import { nearest } from './suggestions.ts'

type KeyOf<Options> = Options extends unknown ? keyof Options & string : never

/** Every option of a type, or of the members of a union. The compiler rejects a missing or an extra name. */
export type OptionRules<Options> = Readonly<Record<KeyOf<Options>, Rule | true>>

type Synonyms<Name = string> = Readonly<Record<string, Name>>

/** `subject` replaces the default subject, for example to name a definition. */
export type OptionCheck = (options: unknown, subject?: string) => void

/** Options can come from a request, so a message shows only the start of a name or value. */
const maxShownLength = 100
const maxShownElements = 10

/** The fields of an object may contain secrets, so only their names appear. */
function show(value: unknown, isNested = false): string {
  if (typeof value === 'string') {
    const start = JSON.stringify(value.slice(0, maxShownLength)).slice(1, -1)
    return `'${start}${value.length > maxShownLength ? '…' : ''}'`
  }
  if (typeof value === 'function') return '() => …'
  if (typeof value !== 'object' || value === null) return String(value)
  if (types.isDate(value)) return value.toJSON() ?? 'Invalid Date'
  if (isNested) return '…'
  const all = Array.isArray(value) ? value : ArrayBuffer.isView(value) ? [] : Object.keys(value)
  const start = all.slice(0, maxShownElements)
  const parts = start.map(one => (Array.isArray(value) ? show(one, true) : `${show(one).slice(1, -1)}: …`))
  if (all.length > start.length) parts.push('…')
  return Array.isArray(value)
    ? `[${parts.join(', ')}]`
    : parts.length === 0
      ? '{}'
      : `{ ${parts.join(', ')} }`
}

/** The value and its type, like `'10' (a string)`. */
export function describeValue(value: unknown, isSecret = false): string {
  if (value === undefined || value === null) return String(value)
  const name = typeof value === 'object' ? String(value.constructor?.name || 'Object') : typeof value
  const type = /^(Object|Array)$/.test(name) ? name.toLowerCase() : name
  const typed = `${/^[aeio]/i.test(type) ? 'an' : 'a'} ${type}`
  return isSecret ? typed : `${show(value)} (${typed})`
}

/** `what` names the option, like `list: limit`. */
export function invalidOption(what: string, value: unknown, remedy: string): TypeError {
  return usageError(`${what} is ${describeValue(value)}: ${remedy}`)
}

type Fail = (message: string) => Error

function apply(what: string, value: unknown, rule: Rule, outOfRange: Fail): void {
  const { fields, element } = rule
  if (!rule.accepts(value)) {
    const fail = rule.isNumeric && typeof value === 'number' ? outOfRange : usageError
    throw fail(`${what} is ${describeValue(value, rule.isSecret)}: use ${rule.expected}`)
  }
  if (fields !== undefined && isObject(value)) {
    requireKnownOptions(what, value, Object.keys(fields))
    applyAll(`${what}.`, value, fields, outOfRange)
  }
  if (element !== undefined && Array.isArray(value))
    for (const [at, one] of value.entries()) apply(`${what}[${at}]`, one, element, outOfRange)
}

function applyAll(prefix: string, options: unknown, rules: Rules, outOfRange: Fail): void {
  for (const name in rules) {
    const [rule, value] = [
      rules[name] as Rule | true,
      (options as Record<string, unknown> | undefined)?.[name],
    ]
    if (rule !== true && (value !== undefined || rule.isRequired))
      apply(prefix + name, value, rule, outOfRange)
  }
}

/** Throws a `RangeError` for a number that is out of range, and a `TypeError` for any other value that the rule rejects. */
export function checkValue<Value>(what: string, value: Value, rule: Rule): Value {
  apply(what, value, rule, rangeError)
  return value
}

/** Checks the names as `requireKnownOptions` does, and then each value as `checkValue` does. */
export function checkOptions(subject: string, options: unknown, rules: Rules, synonyms?: Synonyms): void {
  requireKnownOptions(subject, options, Object.keys(rules), synonyms)
  applyAll(`${subject}: `, options, rules, rangeError)
}

/** Like `checkOptions`, but an invalid definition or configuration is always a `TypeError`. */
export function checkDefinition(subject: string, options: unknown, rules: Rules, synonyms?: Synonyms): void {
  requireKnownOptions(subject, options, Object.keys(rules), synonyms)
  applyAll(`${subject}: `, options, rules, usageError)
}

/**
 * Throws a `TypeError` unless `options` is undefined, or an object with only these names. `synonyms` maps names that other
 * libraries use to the option that was probably meant.
 */
export function requireKnownOptions(
  subject: string,
  options: unknown,
  names: readonly string[],
  synonyms: Synonyms = {},
): void {
  if (options === undefined) return
  if (!isObject(options)) {
    // A token is sometimes passed in place of the options that should contain it.
    const given = describeValue(options, names.includes('token') || names.includes('secret'))
    throw usageError(`${subject}: use { ${names.join(', ')} }, not ${given}`)
  }
  // A promise has no fields, so every option would be ignored.
  if (typeof options.then === 'function') throw usageError(`${subject}: the options are a promise: await it`)
  const unknown = Object.keys(options).find(name => !names.includes(name))
  if (unknown === undefined) return
  const shown = unknown.slice(0, maxShownLength)
  const meant = Object.hasOwn(synonyms, unknown) ? synonyms[unknown] : nearest(shown, names)
  const remedy = meant === undefined ? `use ${names.join(', ')}` : `did you mean ${meant}?`
  throw usageError(`${subject} has no option ${JSON.stringify(shown).slice(1, -1)}: ${remedy}`)
}

/** For the argument after the last parameter of a function. `map` passes an index there, so only an object is rejected. */
export function rejectOptions(subject: string, surplus: unknown): void {
  if (typeof surplus !== 'object' || surplus === null || Object.getPrototypeOf(surplus) !== Object.prototype)
    return
  if (Object.keys(surplus).length === 0) return
  throw usageError(`${subject} takes no options: remove ${show(surplus)}`)
}

/** Creates a `checkOptions` whose names the compiler compares with the type of the options. */
export function optionCheck<Options>(
  defaultSubject: string,
  rules: OptionRules<Options>,
  synonyms?: Synonyms<KeyOf<Options>>,
): OptionCheck {
  return (options, subject = defaultSubject) => checkOptions(subject, options, rules, synonyms)
}
