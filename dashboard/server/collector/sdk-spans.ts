/** Replays recorded spans through the OpenTelemetry SDK, which adds resources and applies span limits. */
import { hostname } from 'node:os'
import {
  createTraceState,
  type HrTime,
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  TraceFlags,
  type Tracer,
  trace,
} from '@opentelemetry/api'
import { JsonTraceSerializer } from '@opentelemetry/otlp-transformer'
import {
  defaultResource,
  detectResources,
  resourceAttributesEnvDetector,
  resourceFromAttributes,
} from '@opentelemetry/resources'
import { NoopSpanProcessor, type ReadableSpan, TracerProvider } from '@opentelemetry/sdk-trace'
import {
  ATTR_HTTP_REQUEST_METHOD,
  ATTR_SERVER_ADDRESS,
  ATTR_SERVER_PORT,
  ATTR_SERVICE_INSTANCE_ID,
  ATTR_SERVICE_NAME,
  ATTR_SERVICE_NAMESPACE,
  ATTR_SERVICE_VERSION,
  ATTR_URL_SCHEME,
} from '@opentelemetry/semantic-conventions'
import type { Attributes, Span } from '@synod/cluster/recording'
import { limits } from '../traces/limits.ts'
import { ownScope } from '../traces/otlp/otlp.ts'
import { isLocalHost } from './endpoint.ts'

const kinds: Readonly<Record<Span['kind'], SpanKind>> = {
  internal: SpanKind.INTERNAL,
  server: SpanKind.SERVER,
  client: SpanKind.CLIENT,
  producer: SpanKind.PRODUCER,
  consumer: SpanKind.CONSUMER,
}
/** The nodes have already made the sampling decision. */
const traceFlags = TraceFlags.SAMPLED
const maxTracers = 1_000

interface Endpoint {
  readonly host: string
  readonly port: number
  readonly scheme: string
}

export class SdkSpans {
  readonly #version: string
  readonly #common = defaultResource()
    .merge(resourceFromAttributes({ [ATTR_SERVICE_NAMESPACE]: 'synod' }))
    .merge(detectResources({ detectors: [resourceAttributesEnvDetector] }))
  /** A provider has one resource, so each service on each node needs its own. */
  readonly #tracers = new Map<string, Tracer>()
  readonly #endpoints = new Map<string, Endpoint>()
  /** The SDK takes ids only from a generator, which returns these. */
  #ids = { traceId: '', spanId: '' }
  readonly #finished: ReadableSpan[] = []

  constructor(version: string) {
    this.#version = version
  }

  /** Updates the nodes' hosts. Removed nodes stay known, because their spans may still be queued. */
  setNodes(nodes: readonly { readonly id: string; readonly url: string }[]): void {
    for (const { id, url } of nodes) {
      const parsed = URL.parse(url)
      if (!parsed?.hostname) continue
      const host = isLocalHost(parsed.hostname) ? hostname() : parsed.hostname.replace(/^\[|\]$/g, '')
      const scheme = parsed.protocol.slice(0, -1)
      this.#endpoints.set(id, { host, scheme, port: Number(parsed.port || (scheme === 'https' ? 443 : 80)) })
    }
  }

  convert(spans: readonly Span[]): ReadableSpan[] {
    for (const span of spans) this.#replay(span)
    return this.#finished.splice(0)
  }

  /** The `resourceSpans` of an OTLP/JSON request, for the local trace store. */
  toOtlp(spans: readonly Span[]): unknown {
    const request = JsonTraceSerializer.serializeRequest(this.convert(spans))
    return JSON.parse(new TextDecoder().decode(request)).resourceSpans
  }

  #replay(recorded: Span): void {
    const { traceId, parentId, startMs, endMs, error, isParentRemote: isRemote = false } = recorded
    const traceState = recorded.traceState ? { traceState: createTraceState(recorded.traceState) } : {}
    this.#ids = recorded
    const span = this.#tracer(recorded).startSpan(
      recorded.name.slice(0, limits.name),
      {
        kind: kinds[recorded.kind],
        startTime: hrTime(startMs),
        attributes: this.#withServerHost(recorded.attributes),
        links: recorded.links.map(link => ({ context: { ...link, traceFlags } })),
      },
      parentId === undefined
        ? ROOT_CONTEXT
        : trace.setSpanContext(ROOT_CONTEXT, {
            traceId,
            spanId: parentId,
            traceFlags,
            isRemote,
            ...traceState,
          }),
    )
    for (const { name, attributes, atMs } of recorded.events)
      span.addEvent(name.slice(0, limits.name), attributes, hrTime(atMs))
    if (error !== undefined)
      span.setStatus({ code: SpanStatusCode.ERROR, message: error.slice(0, limits.text) })
    span.end(hrTime(Math.max(startMs, endMs)))
  }

  /** A recording names a server only by its node id. */
  #withServerHost(attributes: Attributes): Attributes {
    const node = String(attributes[ATTR_SERVER_ADDRESS] ?? '')
    const endpoint = this.#endpoints.get(node)
    if (endpoint === undefined) return attributes
    return {
      ...attributes,
      [ATTR_SERVER_ADDRESS]: endpoint.host,
      [ATTR_SERVER_PORT]: endpoint.port,
      ...(ATTR_HTTP_REQUEST_METHOD in attributes && { [ATTR_URL_SCHEME]: endpoint.scheme }),
      'synod.server': node,
    }
  }

  #tracer({ service, node }: Span): Tracer {
    const host = this.#endpoints.get(node)?.host
    const key = `${service} ${node} ${host}`
    const cached = this.#tracers.get(key)
    if (cached !== undefined) return cached
    // `OTEL_RESOURCE_ATTRIBUTES` cannot replace these: the dashboard exports for all nodes, and may run on another host.
    const identity = resourceFromAttributes({
      [ATTR_SERVICE_NAME]: service,
      [ATTR_SERVICE_INSTANCE_ID]: node,
      [ATTR_SERVICE_VERSION]: this.#version,
      // Not among the stable constants of the semantic conventions.
      'host.name': host,
    })
    const processor = new NoopSpanProcessor()
    processor.onEnd = span => void this.#finished.push(span)
    const tracer = new TracerProvider({
      resource: this.#common.merge(identity),
      idGenerator: { generateTraceId: () => this.#ids.traceId, generateSpanId: () => this.#ids.spanId },
      spanLimits: { attributeValueLengthLimit: limits.text },
      spanProcessors: [processor],
    }).getTracer(ownScope, this.#version)
    if (this.#tracers.size >= maxTracers) this.#tracers.clear()
    this.#tracers.set(key, tracer)
    return tracer
  }
}

/** Rounds to the microsecond, which is the resolution of a recording. */
function hrTime(ms: number): HrTime {
  const micros = Math.round(ms * 1_000)
  return [Math.floor(micros / 1e6), (micros % 1e6) * 1_000]
}
