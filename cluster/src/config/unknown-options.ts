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

/** Creates a check whose names the compiler compares with the type of the options. */
export function optionCheck<Options>(
  defaultSubject: string,
  names: OptionNames<Options>,
  synonyms?: Readonly<Record<string, KeyOf<Options>>>,
): OptionCheck {
  const known = Object.keys(names)
  return (options, subject = defaultSubject) => requireKnownOptions(subject, options, known, synonyms)
}
