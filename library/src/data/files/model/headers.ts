/** [FL9, FL10] The status and the headers of a download, and the bytes that it has (RFC 9110). */
import { create as contentDisposition } from 'content-disposition'
import { parse as parseRange } from 'range-parser'
import type { StoredFile } from './format.ts'

const opaqueType = 'application/octet-stream'

/** Browsers run no script in these. SVG, PDF and playlists are absent on purpose. */
const inlineTypes: ReadonlySet<string> = new Set([
  ...['apng', 'avif', 'bmp', 'gif', 'jpeg', 'png', 'webp'].map(name => `image/${name}`),
  ...['aac', 'flac', 'mp4', 'mpeg', 'ogg', 'wav', 'webm', 'x-m4a', 'x-wav'].map(name => `audio/${name}`),
  ...['mp4', 'ogg', 'quicktime', 'webm'].map(name => `video/${name}`),
])

const safetyHeaders = {
  'x-content-type-options': 'nosniff',
  'content-security-policy': 'sandbox',
  'cache-control': 'private, no-cache',
} as const

export interface Download {
  readonly status: number
  readonly headers: Record<string, string>
  /** Absent if the response has no body. `end` is exclusive. */
  readonly bytes?: { readonly start: number; readonly end: number }
}

/** `Image/PNG; x=1` → `image/png`. A browser may send anything, including nothing. */
export function mediaTypeOf(declared: string): string {
  const match = /^\s*([\w!#$&^.+-]{1,127}\/[\w!#$&^.+-]{1,127})\s*(?:;|$)/.exec(declared)
  return match?.[1]?.toLowerCase() ?? opaqueType
}

export function downloadOf(file: StoredFile | undefined, { method, headers: given }: Request): Download {
  if (file === undefined) return { status: 404, headers: safetyHeaders }
  const { id, name, type, size } = file
  // A file never changes.
  const etag = `"${id}"`
  const common = { ...safetyHeaders, etag, 'accept-ranges': 'bytes' }
  const known = given.get('if-none-match')?.split(',') ?? []
  if (known.some(tag => ['*', etag, `W/${etag}`].includes(tag.trim())))
    return { status: 304, headers: common }

  const mayBePartial = method === 'GET' && size > 0 && (given.get('if-range') ?? etag) === etag
  const range = mayBePartial ? rangeIn(given.get('range'), size) : undefined
  if (range === 'unsatisfiable')
    return { status: 416, headers: { ...common, 'content-range': `bytes */${size}` } }
  const { start, end } = range ?? { start: 0, end: size }
  const isInline = inlineTypes.has(type)
  const savedName = name.toWellFormed().replace(/[\p{Cc}/\\]/gu, '_') || undefined
  const headers = {
    ...common,
    'content-type': isInline ? type : opaqueType,
    'content-disposition': contentDisposition(savedName, { type: isInline ? 'inline' : 'attachment' }),
    'content-length': String(end - start),
    ...(range && { 'content-range': `bytes ${start}-${end - 1}/${size}` }),
  }
  return { status: range ? 206 : 200, headers, ...(method !== 'HEAD' && { bytes: { start, end } }) }
}

function rangeIn(header: string | null, size: number): Download['bytes'] | 'unsatisfiable' {
  if (header === null) return undefined
  const { code, type, ranges } = parseRange(size, header)
  const [first] = ranges
  const isMalformed = (code & 1) !== 0
  if (type !== 'bytes' || isMalformed || ranges.length > 1) return undefined
  return first === undefined ? 'unsatisfiable' : { start: first.start, end: first.end + 1 }
}
