/** [FN8] Reports the slow and failed calls of a client, from which the dashboard derives its incidents. */

import { inEmptyContext } from '@synod/cluster/client/async-context.ts'
import type { OpenRequest } from '@synod/cluster/node/gateway/request-recorder.ts'
import { ImpactSum } from '@synod/cluster/node/metrics/client-impact.ts'
import { isRun, originOf } from '@synod/cluster/recording/origin.ts'
import { callReportLimits, hello } from '../../data/groups/remote/client-protocol.ts'
import type { Environment } from '../../data/model/environment.ts'
import type { MemberPool } from './member-pool.ts'

/** An incident shows no shorter wait. */
const minWaitMs = 1_000
const reportDelayMs = 250
const reportTimeoutMs = 2_000

/** A report waits until a member is reachable. It is sent once, because a member that has not responded may have counted it. */
export function impactReporter(
  pool: Pick<MemberPool, 'forGroup' | 'isClosed'>,
  environment: Pick<Environment, 'schedule'>,
): (call: OpenRequest) => void {
  const sum = new ImpactSum()
  let isScheduled = false
  const report = (): void => {
    const member = pool.forGroup(undefined)
    if (member === undefined && !pool.isClosed) return void environment.schedule(reportDelayMs, report)
    isScheduled = false
    const impact = sum.take()
    if (impact !== undefined) void member?.link.request({ ...hello, impact }, reportTimeoutMs)
  }
  return ({ role, label, outcome, beganMs, endedMs }) => {
    const unavailable = Number(outcome === 'unavailable')
    const unknown = Number(outcome === 'outcome-unknown')
    const tookMs = role === 'openEnded' ? 0 : Math.min(endedMs - beganMs, callReportLimits.tookMs)
    if (unavailable + unknown === 0 && tookMs < minWaitMs) return
    // The transactions of a step have no role, but are background work too.
    if (role === 'background' || isRun(originOf(label))) return
    sum.add({ longestMs: Math.round(tookMs), unavailable, unknown })
    if (!isScheduled) inEmptyContext(() => environment.schedule(reportDelayMs, report))
    isScheduled = true
  }
}
