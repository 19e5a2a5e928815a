/**
 * [FN5] The third element of a request in a frame: a `traceparent`, or `TRACEPARENT CALLS LABEL` from the client of an
 * application.
 */
import type { OpenRequest } from '../gateway/request-recorder.ts'

/** With the other parts, it fits the 255 bytes of a short text in a frame. */
const maxLabelBytes = 192
const maxCalls = 99_999

/** The result has one character for each byte of its UTF-8 encoding, as `frameOf` expects. */
export function requestContext(traceparent: string | undefined, label: string, sharedBy = 1): string {
  const isAscii = Buffer.byteLength(label) === label.length
  const bytes = isAscii ? label : Buffer.from(label).toString('latin1')
  return `${traceparent ?? ''} ${Math.min(sharedBy, maxCalls)} ${bytes.slice(0, maxLabelBytes)}`
}

export function traceparentIn(context: string | undefined): string | undefined {
  const end = context?.indexOf(' ') ?? -1
  return end < 0 ? context : context?.slice(0, end)
}

/** Ignores an invalid context. */
export function noteOrigin(open: OpenRequest, context: string | undefined): void {
  if (context === undefined) return
  const first = context.indexOf(' ')
  const second = context.indexOf(' ', first + 1)
  if (second < 0) return
  open.label = context.slice(second + 1, second + 1 + maxLabelBytes)
  const calls = Number(context.slice(first + 1, second))
  if (calls > 1 && calls <= maxCalls) open.sharedBy = calls
}
