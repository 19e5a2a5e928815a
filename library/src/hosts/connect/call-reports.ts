/** [FN5, FN6] A client has no recording, so it labels its requests, and has a member record some of its calls. */

import { type CallSpan, callerTrace } from '@synod/cluster/client/tracing.ts'
import type { OpenRequest } from '@synod/cluster/node/gateway/request-recorder.ts'
import { noParent, traceparentOf } from '@synod/cluster/node/gateway/trace-context.ts'
import { redact } from '@synod/cluster/node/logging/recent-lines.ts'
import { requestContext } from '@synod/cluster/node/socket/request-context.ts'
import { CallSampler } from '../../data/calls/call-sampler.ts'
import { type CallReport, callReportLimits } from '../../data/groups/remote/client-protocol.ts'
import { actorIn } from '../../data/model/actors/keys.ts'
import { purposeOf } from '../../data/model/internal-types.ts'
import type { MemberPool } from './member-pool.ts'

const reportTimeoutMs = 2_000

/** A report is sent once, and its response is ignored: a lost one costs only a trace. */
export function callReporter(pool: Pick<MemberPool, 'forGroup'>, token: string): (call: OpenRequest) => void {
  const sampler = new CallSampler()
  return open => {
    const { route, path, label = route, outcome, endedMs, sharedBy, describeError } = open
    const tookMs = Math.min(endedMs - open.beganMs, callReportLimits.tookMs)
    if (!sampler.admits(label, endedMs, tookMs, outcome !== 'ok')) return
    const member = pool.forGroup(undefined)
    if (member?.info.recordsCalls !== true) return
    const { textLength } = callReportLimits
    const report = {
      type: 'app.call',
      route: route.slice(0, textLength).toWellFormed(),
      key: path.slice(0, textLength).toWellFormed(),
      label: labelOfCall(open).slice(0, textLength).toWellFormed(),
      traceparent: traceOf(open),
      traceState: open.traceState?.slice(0, callReportLimits.traceStateLength),
      outcome,
      tookMs,
      sharedBy: sharedBy ?? 1,
      transaction: open.transaction as CallReport['transaction'],
      // A credential that is cut off at the limit could no longer be recognized.
      error: describeError && redact(describeError(), [token]).slice(0, textLength).toWellFormed(),
    } as const
    void member.link.request(report, reportTimeoutMs)
  }
}

/** For a request on behalf of `open`, or else of background work. `row`: the first row of the request. */
export function contextFor(open: OpenRequest | undefined, span: CallSpan | undefined, row: string): string {
  const traceparent = (span && callerTrace(span)) ?? (open && traceOf(open))
  const label = open === undefined ? `internal ${purposeOf(actorIn(row)?.type ?? '')}` : labelOfCall(open)
  return requestContext(traceparent, label, open?.sharedBy)
}

function labelOfCall({ label, route }: OpenRequest): string {
  return label ?? `call ${route}`
}

/** Most calls are not reported, so the requests of a call cannot name it as their parent. */
function traceOf({ trace, parent = noParent, isSampled }: OpenRequest): string {
  return traceparentOf(trace, parent, isSampled)
}
