/** Says in one sentence where the time of a request went. */

import { millisecondDigits, preciseDuration } from '../text/format.ts'
import { reportingClient } from './origin.ts'
import type { Segment, Spent } from './trace/critical-path.ts'
import type { RequestRecords } from './trace/request-records.ts'
import type { Wait } from './trace/waits.ts'

export function sumsOf(path: readonly Segment[]): Readonly<Record<Spent, number>> {
  const sums = { network: 0, disk: 0, code: 0, waiting: 0, unattributed: 0 }
  for (const { spent, fromMs, toMs } of path) sums[spent] += toMs - fromMs
  return sums
}

/** Shorter parts would show as 0.0. */
const minMs = 0.05

/**
 * `10.4 ms: 5.0 network, 3.9 disk, 1.5 code`, or for a request that mostly waited, `2.61 s, of which 2.60 s without a
 * leader of orders.0 (n1 did not respond for 2.6 s)`.
 */
export function explain(tookMs: number, path: readonly Segment[]): string {
  const sums = sumsOf(path)
  if (sums.waiting > tookMs / 2) return `${preciseDuration(tookMs)}, of which ${waited(tookMs, path)}`
  const unit = tookMs < 1_000 ? millisecondDigits : preciseDuration
  const parts = Object.entries(sums).filter(([, ms]) => ms >= minMs)
  return `${preciseDuration(tookMs)}: ${parts.map(([spent, ms]) => `${unit(ms)} ${spent}`).join(', ')}`
}

/** Without events, it says where the work of a call was done. */
export function explainRequest(
  { root, beganMs, endedMs, events }: RequestRecords,
  path: readonly Segment[],
): string {
  const tookMs = endedMs - beganMs
  if (root.kind !== 'request' || root.label === undefined) return explain(tookMs, path)
  const { sharedBy = 1, client } = root
  const shared = sharedBy > 1 ? `; ${sharedBy} calls shared its commit` : ''
  if (events.length > 0) return explain(tookMs, path) + shared
  const took = preciseDuration(tookMs)
  if (client === reportingClient) return `${took} in a client, including its requests to the cluster${shared}`
  if (sharedBy > 1) return `${took}${shared}, whose work is in the trace of another one`
  return `${took} in the application, including any calls and waits`
}

/** The longest waits, with their reasons. A request may wait for the same thing several times. */
function waited(tookMs: number, path: readonly Segment[]): string {
  const sums = new Map<string, { wait: Wait; ms: number }>()
  for (const { wait, fromMs, toMs } of path) {
    if (wait === undefined) continue
    const sum = sums.get(wait.why)
    sums.set(wait.why, {
      wait: toMs - fromMs > (sum?.ms ?? 0) ? wait : (sum?.wait ?? wait),
      ms: (sum?.ms ?? 0) + toMs - fromMs,
    })
  }
  const longest = [...sums.values()].sort((one, other) => other.ms - one.ms)
  return longest
    .filter(({ ms, wait }, index) => index === 0 || ms > tookMs / 10 || wait.isLeaderless)
    .map(({ wait: { why, because, isLeaderless }, ms }) => {
      const what = isLeaderless ? `without ${why}` : `waiting for ${why}`
      return `${preciseDuration(ms)} ${what}${because === undefined ? '' : ` (${because})`}`
    })
    .join(' and ')
}
