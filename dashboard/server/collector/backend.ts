/**
 * Sends a batch through the official OTLP exporter. The exporter reports only success or failure, so the status,
 * `Retry-After` and rejected spans are read from its HTTP request, which Node.js publishes on a diagnostics channel.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http'
import { JsonTraceSerializer, ProtobufTraceSerializer } from '@opentelemetry/otlp-transformer'
import type { ReadableSpan, SpanExporter } from '@opentelemetry/sdk-trace'
import { decodeRefusal } from '../traces/otlp/protobuf.ts'

export interface Backend {
  readonly url: string
  readonly exporter: SpanExporter
  /** The prefix of the exporter's User-Agent, which identifies its requests. */
  readonly userAgent: string
  readonly timeoutMs: number
}

/** `message`: the backend's own explanation, or empty. */
export type ExportOutcome =
  | { readonly kind: 'accepted'; readonly rejected: number; readonly message: string }
  | {
      readonly kind: 'failed' | 'retryable'
      readonly reason: string
      readonly message: string
      readonly retryAfterMs?: number
    }

interface ObservedResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  /** The exporter closes a response after 4 MiB. */
  readonly chunks: readonly Buffer[]
}

const channel = 'http.client.request.created'
/** After any other status, the backend would reject the same spans again. */
const retryableStatuses = [429, 502, 503, 504]
const maxMessageLength = 300

/** Only one batch per process may be in flight. */
export async function exportBatch(
  { exporter, userAgent, timeoutMs }: Backend,
  spans: ReadableSpan[],
): Promise<ExportOutcome> {
  let response: ObservedResponse | undefined
  const onRequest = (message: unknown): void => {
    const { request } = message as { request: ClientRequest }
    if (!String(request.getHeader('user-agent')).startsWith(userAgent)) return
    response = undefined
    request.prependOnceListener('response', incoming => {
      response = observe(incoming)
    })
    // The exporter's own timeout covers only an idle connection, not connecting or a response that never ends.
    const timer = setTimeout(
      () => request.destroy(new Error(`no response within ${timeoutMs} ms`)),
      timeoutMs,
    )
    request.once('close', () => clearTimeout(timer))
  }
  subscribe(channel, onRequest)
  const error = await new Promise<NodeJS.ErrnoException | undefined>(resolve =>
    exporter.export(spans, result => resolve(result.error)),
  ).finally(() => unsubscribe(channel, onRequest))
  if (response !== undefined) return outcomeOf(response)
  if (error === undefined) return { kind: 'accepted', rejected: 0, message: '' }
  return { kind: 'retryable', reason: oneLine(error.message || error.code), message: '' }
}

function observe(incoming: IncomingMessage): ObservedResponse {
  const chunks: Buffer[] = []
  incoming.on('data', chunk => chunks.push(chunk))
  const headers = { ...incoming.headers }
  // The queue schedules retries. The exporter has no option to disable its own, but it gives up on a delay that
  // exceeds its timeout. Otherwise it would answer `Retry-After: 0` with five immediate requests.
  incoming.headers['retry-after'] = String(2 ** 31)
  return { status: incoming.statusCode ?? 0, headers, chunks }
}

function outcomeOf(response: ObservedResponse): ExportOutcome {
  const { status, headers } = response
  const { partialSuccess, message } = decode(response)
  if (status < 300) {
    const rejected = Math.max(0, Math.trunc(Number(partialSuccess?.rejectedSpans)) || 0)
    return { kind: 'accepted', rejected, message: oneLine(partialSuccess?.errorMessage) }
  }
  const kind = retryableStatuses.includes(status) ? 'retryable' : 'failed'
  return { kind, reason: `HTTP ${status}`, message: oneLine(message), retryAfterMs: retryAfterMs(headers) }
}

interface ResponseBody {
  readonly partialSuccess?: { readonly rejectedSpans?: unknown; readonly errorMessage?: unknown }
  readonly message?: unknown
}

function decode({ status, headers, chunks }: ObservedResponse): ResponseBody {
  const body = Buffer.concat(chunks)
  try {
    if (headers['content-type']?.includes('json')) return JsonTraceSerializer.deserializeResponse(body) ?? {}
    return status < 300 ? ProtobufTraceSerializer.deserializeResponse(body) : decodeRefusal(body)
  } catch {
    // Not OTLP, for example a proxy's error page. The status still applies.
    return {}
  }
}

/** `Retry-After` is a number of seconds, or a date on the backend's clock. Returns 0 if it is missing or invalid. */
function retryAfterMs({ 'retry-after': text = '', date = '' }: IncomingHttpHeaders): number {
  if (/^\d+$/.test(text)) return Number(text) * 1_000
  return Date.parse(text) - (Date.parse(date) || Date.now()) || 0
}

function oneLine(message: unknown): string {
  if (typeof message !== 'string') return ''
  return message
    .slice(0, maxMessageLength)
    .replace(/[\s\p{Cc}]+/gu, ' ')
    .trim()
}
