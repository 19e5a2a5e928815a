/** [ND72] Formats a log entry for a terminal. */
import { inspect, types } from 'node:util'
import { printableLines } from '../../text/printable.ts'
import type { Level } from './log.ts'

export type Fields = Readonly<Record<string, unknown>>

const maxCauses = 3

export function entryText(node: string, level: Level, message: string, fields: Fields): string {
  const details = Object.entries(fields)
    .filter(([name, value]) => value !== undefined && name !== 'stack')
    .map(([name, value]) => `${name}: ${valueText(value, level === 'fatal')}`)
  const head = `synod: ${level === 'warn' ? 'warning' : level} on ${node}: ${message}`
  const text = details.length === 0 ? head : `${head} (${details.join(', ')})`
  // With the indentation, stored text cannot imitate the start of another entry.
  return printableLines(withoutCredentials(text)).replaceAll('\n', '\n  ')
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

/** Synod logs none of its own secrets, but it quotes the errors of applications and libraries. */
function withoutCredentials(text: string): string {
  return text
    .replace(/(:\/\/)[^\s/]+(?=@)/g, '$1[redacted]')
    .replace(/(Bearer |AGE-SECRET-KEY-)[\w.~+/=-]{16,}/gi, '$1[redacted]')
    .replace(/([?&][\w-]{0,32}(?:token|secret|password|signature|credential|key)=)[^\s&)]+/gi, '$1[redacted]')
}
