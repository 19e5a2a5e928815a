/** The standard sampler, as `OTEL_TRACES_SAMPLER` configures it. */
import { ROOT_CONTEXT, SpanKind, TraceFlags, trace } from '@opentelemetry/api'
import {
  AlwaysOffSampler,
  AlwaysOnSampler,
  ParentBasedSampler,
  type Sampler,
  SamplingDecision,
  TraceIdRatioBasedSampler,
} from '@opentelemetry/sdk-trace'
import type { Requested } from '@synod/cli/edge'
import type { Environment } from './endpoint.ts'

export type ExportFilter = (
  request: Pick<Requested, 'traceId' | 'spanId' | 'parentId' | 'sampled' | 'route'>,
) => boolean

export function exportFilter(environment: Environment, log: (line: string) => void): ExportFilter {
  const sampler = samplerOf(environment, log)
  return ({ traceId, spanId, parentId, sampled, route }) => {
    // A caller without a span of its own can set the flag, too.
    const parent =
      parentId === undefined && !sampled
        ? ROOT_CONTEXT
        : trace.setSpanContext(ROOT_CONTEXT, {
            traceId,
            spanId: parentId ?? spanId,
            traceFlags: sampled ? TraceFlags.SAMPLED : TraceFlags.NONE,
            isRemote: true,
          })
    const { decision } = sampler.shouldSample(parent, traceId, route, SpanKind.SERVER, {}, [])
    return decision === SamplingDecision.RECORD_AND_SAMPLED
  }
}

function samplerOf(environment: Environment, log: (line: string) => void): Sampler {
  const name = environment.OTEL_TRACES_SAMPLER?.trim().toLowerCase() || 'parentbased_always_on'
  const rootName = name.replace(/^parentbased_/, '')
  const root = rootSampler(rootName, environment, log)
  if (root === undefined) {
    log(
      'OTEL_TRACES_SAMPLER is ignored: use always_on, always_off or traceidratio, each optionally after parentbased_',
    )
  }
  return root !== undefined && rootName === name
    ? root
    : new ParentBasedSampler({ root: root ?? new AlwaysOnSampler() })
}

function rootSampler(
  name: string,
  environment: Environment,
  log: (line: string) => void,
): Sampler | undefined {
  if (name === 'always_on') return new AlwaysOnSampler()
  if (name === 'always_off') return new AlwaysOffSampler()
  if (name !== 'traceidratio') return undefined
  const ratio = Number(environment.OTEL_TRACES_SAMPLER_ARG?.trim() || 1)
  if (ratio >= 0 && ratio <= 1) return new TraceIdRatioBasedSampler(ratio)
  log('OTEL_TRACES_SAMPLER_ARG is ignored: use a number from 0 to 1')
  return new AlwaysOnSampler()
}
