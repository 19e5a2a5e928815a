/** Explains a truncated or malformed request, from the error that Node reports. */
import type { ProblemType } from './problem.ts'

export interface Broken {
  readonly status: 400 | 408 | 413 | 431
  readonly type: ProblemType
  readonly detail: string
}

export const notHttp: Broken = { status: 400, type: 'bad-request', detail: 'the input is not HTTP/1.1' }

const cutOff: Broken = { ...notHttp, detail: 'the request is incomplete: the client closed the connection' }

const known: Readonly<Record<string, Broken>> = {
  HPE_HEADER_OVERFLOW: {
    status: 431,
    type: 'too-large',
    detail: 'the headers are too large: the limit is 16 KiB in total',
  },
  HPE_CHUNK_EXTENSIONS_OVERFLOW: {
    status: 413,
    type: 'too-large',
    detail: 'the chunk extensions are too large',
  },
  ERR_HTTP_REQUEST_TIMEOUT: {
    status: 408,
    type: 'too-slow',
    detail: 'the request did not arrive in time',
  },
  HPE_PAUSED_H2_UPGRADE: {
    status: 400,
    type: 'bad-request',
    detail: 'HTTP/2 is not supported: use HTTP/1.1',
  },
  HPE_INVALID_EOF_STATE: cutOff,
  ECONNRESET: cutOff,
}

/** Returns undefined for any other kind of error. */
export function brokenRequest(error: Error & { readonly reason?: unknown }): Broken | undefined {
  const code = 'code' in error ? String(error.code) : ''
  if (known[code] !== undefined) return known[code]
  if (!code.startsWith('HPE_')) return undefined
  // The parser's own words, for example `Invalid character in chunk size`.
  const why = typeof error.reason === 'string' && error.reason !== '' ? `: ${error.reason}` : ''
  return { ...notHttp, detail: notHttp.detail + why }
}
