/** [CT16] Selects the traces for the OTLP backend. The built-in store also keeps others, for comparison. */
import { ROOT_CONTEXT } from '@opentelemetry/api'
import { SamplingDecision, TraceIdRatioBasedSampler } from '@opentelemetry/sdk-trace'
import type { Requested } from '@synod/cluster/edge'
import type { Span } from '@synod/cluster/recording'
import type { Environment } from './endpoint.ts'

export type ExportFilter = (
  request: Pick<Requested, 'traceId' | 'parentId' | 'sampled' | 'tookMs'>,
  root: Pick<Span, 'error'> | undefined,
) => boolean

const slowMs = 1_000

export function exportFilter(environment: Environment, log: (line: string) => void): ExportFilter {
  const sampler = new TraceIdRatioBasedSampler(rootRatio(environment, log))
  return ({ traceId, parentId, sampled, tookMs }, root) => {
    if (sampled || root?.error !== undefined || tookMs >= slowMs) return true
    if (parentId !== undefined) return false
    return sampler.shouldSample(ROOT_CONTEXT, traceId).decision === SamplingDecision.RECORD_AND_SAMPLED
  }
}

/** The share of the retained requests without a `traceparent` to export. */
function rootRatio(environment: Environment, log: (line: string) => void): number {
  const name = environment.OTEL_TRACES_SAMPLER?.trim().toLowerCase() || 'always_on'
  switch (name.replace(/^parentbased_/, '')) {
    case 'always_on':
      return 1
    case 'always_off':
      return 0
    case 'traceidratio': {
      const ratio = Number(environment.OTEL_TRACES_SAMPLER_ARG?.trim() || 1)
      if (ratio >= 0 && ratio <= 1) return ratio
      log('OTEL_TRACES_SAMPLER_ARG is ignored: use a number from 0 to 1')
      return 1
    }
    default:
      log(
        'OTEL_TRACES_SAMPLER is ignored: use parentbased_always_on, parentbased_always_off or parentbased_traceidratio',
      )
      return 1
  }
}
