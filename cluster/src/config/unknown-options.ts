/** [AP110] Reports the options that a function does not know. */
import { suggestion } from './suggestions.ts'
import { printWarning } from './warnings.ts'

type KeyOf<Options> = Options extends unknown ? keyof Options & string : never

/** Every option of a type, or of the members of a union. The compiler rejects a missing or an extra name. */
export type OptionNames<Options> = Readonly<Record<KeyOf<Options>, true>>

/** `subject` replaces the default subject, for example to name a definition. Ignores values that are not objects. */
export type OptionCheck = (options: unknown, subject?: string) => void

// Options can come from a request, so neither the memory nor the output may grow with the number of names.
const maxWarnings = 100
const maxNameLength = 100

/**
 * Creates the check for a released function, which must keep accepting unknown options. It warns once per subject and
 * name. `synonyms` maps names that other libraries use to the option that was probably meant.
 */
export function warnOnUnknownOptions<Options>(
  defaultSubject: string,
  names: OptionNames<Options>,
  synonyms: Readonly<Record<string, KeyOf<Options>>> = {},
): OptionCheck {
  const known = new Set(Object.keys(names))
  const reported = new Set<string>()
  return (options, subject = defaultSubject) => {
    if (typeof options !== 'object' || options === null || Array.isArray(options)) return
    for (const name of Object.keys(options)) {
      if (known.has(name) || reported.size >= maxWarnings) continue
      const shown = name.slice(0, maxNameLength)
      const problem = `${subject} ignores the unknown option ${JSON.stringify(shown)}`
      if (reported.has(problem)) continue
      reported.add(problem)
      const meant = Object.hasOwn(synonyms, name) ? String(synonyms[name]) : shown
      const hint = known.size === 0 ? 'it has no options' : suggestion(meant, [...known])
      const last = reported.size === maxWarnings ? ' (further unknown options are not reported)' : ''
      printWarning('SYNOD_UNKNOWN_OPTION', `${problem}; ${hint}${last}`)
    }
  }
}
