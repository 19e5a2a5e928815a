/** Checks that a JSON text would come back unchanged, and rejects it otherwise. */
import { flawOf, flawText } from '@synod/runtime/protocol'

/** Numbers with fewer digits always come back unchanged. A body without such a run of digits is not parsed twice. */
const manyDigits = /\d{16}/

/** TypeScript's library does not know the third argument yet (ECMAScript 2026, JSON.parse source text access). */
const parseWithSource = JSON.parse as (
  text: string,
  reviver: (name: string, value: unknown, context: { readonly source?: string }) => unknown,
) => unknown

/** Why a JSON text cannot be stored unchanged, or undefined if it can. */
export function unfitText(name: string, text: string, value: unknown): string | undefined {
  const flaw = flawOf(value, 'json')
  if (flaw !== undefined) return flawText(name, flaw)
  const changed = changedInteger(text)
  if (changed === undefined) return undefined
  return `${name} contains ${changed.slice(0, 40)}, which would be read back as ${Number(changed)}: send it as a string`
}

/** The first integer whose digits a double would change. The text must not be nested deeper than `deepest`. */
export function changedInteger(text: string): string | undefined {
  if (!manyDigits.test(text)) return undefined
  let found: string | undefined
  parseWithSource(text, (_, value, { source }) => {
    if (typeof value === 'number' && source !== undefined && !comesBack(source, value)) found ??= source
    return value
  })
  return found
}

/** The digits that JavaScript itself writes always come back: the shortest ones, followed by zeros. */
function comesBack(source: string, value: number): boolean {
  if (!/^-?\d{16,}$/.test(source)) return true
  const [digits = '', exponent] = Math.abs(value).toExponential().split('e')
  return source.replace('-', '') === digits.replace('.', '').padEnd(Number(exponent) + 1, '0')
}
