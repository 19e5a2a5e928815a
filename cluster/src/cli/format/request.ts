/** Formats a recorded request, and the warning about an incomplete recording. */

import type { FoundRequest } from '../../recording/find-requests.ts'
import { logToStderr } from '../../text/printable.ts'

/** `POST /orders/checkout/1`; on the client socket `transact kv/a`. */
export function titleOf({ route, path }: FoundRequest): string {
  return path === '' ? route : `${route.split(' ')[0]} ${path}`
}

/** `200`, `503 unavailable`, `refused`. */
export function outcomeOf({ status, outcome }: FoundRequest): string {
  if (status === 0) return outcome
  return outcome === 'ok' ? String(status) : `${status} ${outcome}`
}

export function warnMissing(missing: readonly string[]): void {
  if (missing.length === 0) return
  logToStderr(`${missing.join(' and ')} did not respond: that part of the recording is missing`)
}
