/** Reads the parameters of Jaeger's query APIs. */
import type { Context } from 'hono'
import { limits } from '../limits.ts'

/** A parameter that cannot be understood; its message is for the sender. */
export class BadParameter extends Error {}

export function queryOf(context: Context): URLSearchParams {
  return new URL(context.req.url).searchParams
}

/** The first parameter of these names that has a value: the newer API has two names for most. */
export function first(query: URLSearchParams, ...names: string[]): string | undefined {
  return names.map(name => query.get(name)).find(value => value !== null && value !== '') ?? undefined
}

export function wholeNumber(query: URLSearchParams, ...names: string[]): number | undefined {
  const text = first(query, ...names)
  if (text === undefined) return undefined
  if (!/^\d{1,16}$/.test(text)) throw bad(names[0], text, 'an integer')
  return Number(text)
}

/** How many traces a search is to find. */
export function searchLimit(query: URLSearchParams, ...names: string[]): number {
  return Math.min(wholeNumber(query, ...names) || 100, limits.answerTraces)
}

const units: Readonly<Record<string, number>> = {
  ns: 0.001,
  us: 1,
  µs: 1,
  μs: 1,
  ms: 1_000,
  s: 1_000_000,
  m: 60_000_000,
  h: 3_600_000_000,
}
const step = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|μs|ms|s|m|h)/g

/** A duration as Go writes it ('1.2s', '1m30s'), in microseconds. */
export function duration_us(query: URLSearchParams, ...names: string[]): number | undefined {
  const text = first(query, ...names)
  if (text === undefined || text === '0') return undefined
  if (text.length > 64 || text.replace(step, '') !== '')
    throw bad(names[0], text, "a duration like '1.2s' or '100us'")
  return [...text.matchAll(step)].reduce(
    (sum, [, value, unit]) => sum + Number(value) * (units[unit ?? ''] ?? 0),
    0,
  )
}

/** A time like '2026-12-17T21:14:53Z', in milliseconds since 1970. */
export function moment_ms(query: URLSearchParams, ...names: string[]): number | undefined {
  // Grafana does not encode the + of a time zone, so it arrives as a space.
  const text = first(query, ...names)?.replace(' ', '+')
  if (text === undefined) return undefined
  const time = /^\d{4}-\d\d-\d\dT/.test(text) ? Date.parse(text) : Number.NaN
  if (Number.isNaN(time)) throw bad(names[0], text, "a time like '2026-12-17T21:14:53Z'")
  return time
}

/** Tags as a JSON object, and as any number of 'key:value'. */
export function tags(
  query: URLSearchParams,
  json: string,
  single?: string,
): Record<string, string> | undefined {
  const pairs = single === undefined ? [] : query.getAll(single).map(text => pairOf(single, text))
  const text = first(query, json)
  if (text !== undefined) pairs.push(...pairsOf(json, text))
  if (pairs.length > limits.askedTags) throw new BadParameter(`more than ${limits.askedTags} tags`)
  return pairs.length === 0 ? undefined : Object.fromEntries(pairs)
}

function pairOf(name: string, text: string): [string, string] {
  const colon = text.indexOf(':')
  if (colon < 1) throw bad(name, text, "'key:value'")
  return [text.slice(0, colon), text.slice(colon + 1)]
}

function pairsOf(name: string, text: string): [string, string][] {
  const wanted = 'a JSON object of strings'
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    throw bad(name, text, wanted)
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw bad(name, text, wanted)
  return Object.entries(value).map(([key, each]) => [key, String(each)])
}

/** In hexadecimal, with or without leading zeros, or in base64. Returns 32 hexadecimal digits. */
export function traceIdOf(text: string): string {
  if (/^[0-9a-f]{1,32}$/i.test(text)) return text.toLowerCase().padStart(32, '0')
  const bytes = /^[\w+/-]{11,22}={0,2}$/.test(text) ? Buffer.from(text, 'base64') : undefined
  if (bytes?.length !== 16 && bytes?.length !== 8) throw bad('traceID', text, 'up to 32 hexadecimal digits')
  return bytes.toString('hex').padStart(32, '0')
}

function bad(name: string | undefined, text: string, wanted: string): BadParameter {
  return new BadParameter(`unable to parse param '${name}': '${text.slice(0, 100)}' is not ${wanted}`)
}
