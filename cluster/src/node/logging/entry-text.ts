/** [ND92] Formats a log entry for a terminal. */
import { inspect, types } from 'node:util'
import { printableLines } from '../../text/printable.ts'
import type { Level } from './log.ts'
import { redact } from './recent-lines.ts'

export type Fields = Readonly<Record<string, unknown>>
export type Secrets = readonly (string | undefined)[]

const maxCauses = 3

export function entryText(
  node: string,
  level: Level,
  message: string,
  fields: Fields,
  secrets: Secrets,
): string {
  // The released field `saga` holds the type of any run, and `state` is not the state that is displayed (SG70).
  const { saga, state, ...others } = fields
  const shown = saga === undefined ? fields : { type: saga, ...others }
  // Each part is redacted separately, because some patterns remove the rest of their line.
  const details = Object.entries(shown)
    .filter(([name, value]) => value !== undefined && name !== 'stack')
    .map(([name, value]) => redact(`${name}: ${valueText(value, level === 'fatal')}`, secrets))
  const head = `synod: ${level === 'warn' ? 'warning' : level} on ${node}: ${redact(message, secrets)}`
  const text = details.length === 0 ? head : `${head} (${details.join(', ')})`
  // With the indentation, stored text cannot imitate the start of another entry.
  return printableLines(text).replaceAll('\n', '\n  ')
}

/** The other properties of an error are omitted, because those of an HTTP client can hold a signed request. */
function valueText(value: unknown, withStack: boolean, depth = 0): string {
  if (typeof value === 'string') return value
  if (!types.isNativeError(value))
    return inspect(value, { breakLength: Number.POSITIVE_INFINITY, compact: true })
  const text = (withStack && value.stack) || value.message || value.name
  if (depth === maxCauses || !types.isNativeError(value.cause)) return text
  return `${text}; caused by: ${valueText(value.cause, false, depth + 1)}`
}
