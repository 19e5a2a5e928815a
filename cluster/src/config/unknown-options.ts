/** [AP110] Rejects the options that a function does not know, because ignoring one would change the result. */
import { inspect } from 'node:util'
import { usageError } from '@synod/runtime/protocol'
import { nearest } from './suggestions.ts'

type KeyOf<Options> = Options extends unknown ? keyof Options & string : never

/** Every option of a type, or of the members of a union. The compiler rejects a missing or an extra name. */
export type OptionNames<Options> = Readonly<Record<KeyOf<Options>, true>>

/** `subject` replaces the default subject, for example to name a definition. */
export type OptionCheck = (options: unknown, subject?: string) => void

/** Options can come from a request, so a message shows only the start of a name or value. */
const maxShownLength = 100

/**
 * Throws a `TypeError` unless `options` is undefined, or an object with only these names. `synonyms` maps names that other
 * libraries use to the option that was probably meant.
 */
export function requireKnownOptions(
  subject: string,
  options: unknown,
  names: readonly string[],
  synonyms: Readonly<Record<string, string>> = {},
): void {
  if (options === undefined) return
  if (typeof options !== 'object' || options === null) {
    const given = inspect(options, { maxStringLength: maxShownLength })
    throw usageError(`${subject}: use { ${names.join(', ')} }, not ${given}`)
  }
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
  const given = inspect(surplus, { depth: 0, maxStringLength: maxShownLength, breakLength: Infinity })
  throw usageError(`${subject} takes no options: remove ${given.slice(0, 2 * maxShownLength)}`)
}

/** Throws a `TypeError` unless each of these options is a boolean or undefined. A query string supplies `'true'` instead. */
export function requireBooleans(subject: string, options: Readonly<Record<string, unknown>>): void {
  for (const [name, value = false] of Object.entries(options))
    if (typeof value !== 'boolean') throw usageError(`${subject}: the option ${name} must be true or false`)
}

/** Creates a check whose names the compiler compares with the type of the options. */
export function optionCheck<Options>(
  defaultSubject: string,
  names: OptionNames<Options>,
  synonyms?: Readonly<Record<string, KeyOf<Options>>>,
): OptionCheck {
  const known = Object.keys(names)
  return (options, subject = defaultSubject) => requireKnownOptions(subject, options, known, synonyms)
}
