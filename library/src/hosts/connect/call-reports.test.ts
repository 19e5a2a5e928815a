import type { CallSpan } from '@synod/cluster/client/tracing.ts'
import { type OpenRequest, RequestRecorder } from '@synod/cluster/node/gateway/request-recorder.ts'
import { Latencies } from '@synod/cluster/node/metrics/latencies.ts'
import { expect, test } from 'vitest'
import { CallLog } from '../../data/calls/call-log.ts'
import type { CallReport } from '../../data/groups/remote/client-protocol.ts'
import { callReporter } from './call-reports.ts'
import { ClientCalls } from './metrics.ts'

test("[FN6] a member records the tracestate of a client's call", async () => {
  const recorded: OpenRequest[] = []
  const edge = new RequestRecorder({ event: 0, number: () => 0, clock: () => 0 }, call => recorded.push(call))
  const log = new CallLog({ edge, latencies: new Latencies(), dashboard: { url: '' }, url: () => undefined })
  const link = { request: (report: CallReport) => log.recordReported(report, undefined) }
  const pool = { forGroup: () => ({ info: { recordsCalls: true }, link }) as never }
  const traceState = { serialize: () => 'shop=7' }
  const ids = { traceId: 'a'.repeat(32), spanId: 'b'.repeat(16), traceFlags: 1, traceState }
  const calls = new ClientCalls({ nowMs: () => 0 }, callReporter(pool, 'token'))
  await calls.run('seats.hold', 'a1', async () => undefined, { ids } as CallSpan)
  expect(recorded).toMatchObject([{ route: 'seats.hold', traceState: 'shop=7' }])
})
