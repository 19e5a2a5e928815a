/** Formats a recorded request, and the warning about an incomplete recording. */

import type { FoundRequest } from '@synod/cluster/recording/find-requests.ts'
import { isFailedStep, titleByOrigin } from '@synod/cluster/recording/origin.ts'
import { logToStderr } from '@synod/cluster/text/printable.ts'

/** `POST /orders/checkout/1`; on the client socket `transact kv/a`; of an application `wallets.withdraw alice`. */
export function titleOf(request: FoundRequest): string {
  const { route, path, origin } = request
  const title =
    titleByOrigin(request) ??
    (path === '' ? route : `${route.includes('/') ? route.split(' ')[0] : route} ${path}`)
  return origin?.kind === 'internal' ? `internal: ${title}` : title
}

/** `200`, `503 unavailable`, `refused`. */
export function outcomeOf(request: FoundRequest): string {
  const { status, outcome } = request
  if (isFailedStep(request)) return 'failed'
  if (status === 0) return outcome
  return outcome === 'ok' ? String(status) : `${status} ${outcome}`
}

export function warnMissing(missing: readonly string[]): void {
  if (missing.length === 0) return
  logToStderr(`${missing.join(' and ')} did not respond: that part of the recording is missing`)
}
