/** `GET /metrics` at the base port: traces and the consistency check. docs/reference/metrics.md lists them. */
import { clusterInfo, counter, gauge, type Metric, prometheus } from '@synod/cli/edge'
import { type ChecksView, checks } from '@synod/cli/overview'
import { Hono } from 'hono'
import type { Collecting } from './collector/index.ts'
import type { TraceFigures, TraceStore } from './traces/store.ts'

/** Collecting begins when a node is ready. */
export function metricsRoute(
  store: Pick<TraceStore, 'figures'>,
  collecting: () => Collecting | undefined,
  lastCheck: () => Promise<ChecksView | undefined>,
  serverMetrics: () => readonly Metric[],
): Hono {
  return new Hono().get('/metrics', async c =>
    c.text(
      prometheus([
        ...metricsOf(store.figures(), collecting()),
        checkMetric(await lastCheck()),
        ...serverMetrics(),
      ]),
    ),
  )
}

/** Names the cluster in `ConsistencyCheckFailed`. That alert compares no nodes, so the ID is empty. */
export function clusterMetrics(name: string | undefined): readonly Metric[] {
  return name === undefined ? [] : [clusterInfo(name, '')]
}

/** A check that has not run reports 0, so that its series always exists. */
function checkMetric(proof: ChecksView | undefined): Metric {
  const samples = checks.map(check => ({
    labels: { check },
    value: Number(proof?.checks[check] === 'violated'),
  }))
  return gauge(
    'synod_consistency_check_failed',
    '1 if the latest consistency check found a violation',
    samples,
  )
}

const none = {
  made: 0,
  incomplete: {},
  unstored: 0,
  dropped: 0,
  missedBlocks: 0,
  sent: 0,
  rejected: 0,
  lost: 0,
  waiting: 0,
}

function metricsOf(stored: TraceFigures, collecting: Collecting | undefined): readonly Metric[] {
  const { traces, bytes, removedTraces, droppedSpans } = stored
  const { made, incomplete, unstored, dropped, missedBlocks } = collecting?.collector.figures() ?? none
  const { sent, rejected, lost, waiting } = collecting?.exported?.figures() ?? none
  const reasons = Object.entries(droppedSpans).map(([reason, value]) => ({ labels: { reason }, value }))
  return [
    counter('synod_traces_made_total', 'Traces built from node recordings', made),
    counter(
      'synod_traces_incomplete_total',
      'Traces that lack spans',
      Object.entries<number>(incomplete).map(([reason, value]) => ({ labels: { reason }, value })),
    ),
    counter('synod_traces_over_store_rate_total', 'Requests above the rate of the trace store', unstored),
    counter('synod_traces_dropped_total', 'Failed or sampled requests that were not stored', dropped),
    counter(
      'synod_traces_missed_blocks_total',
      'Blocks of requests overwritten or erased unread',
      missedBlocks,
    ),
    gauge('synod_traces_stored', 'Traces in the trace store', traces),
    gauge('synod_traces_stored_bytes', 'Size of the trace store', bytes),
    counter('synod_traces_removed_total', 'Traces evicted by the size or age limit', removedTraces),
    counter('synod_traces_refused_spans_total', 'Spans rejected by the trace store', reasons),
    counter('synod_traces_exported_spans_total', 'Spans exported to the OTLP endpoint', sent),
    counter('synod_traces_rejected_spans_total', 'Spans rejected by the OTLP endpoint', rejected),
    counter('synod_traces_lost_spans_total', 'Spans dropped without reaching the OTLP endpoint', lost),
    gauge('synod_traces_waiting_spans', 'Spans queued for export', waiting),
  ]
}
