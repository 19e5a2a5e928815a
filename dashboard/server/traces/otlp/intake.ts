/** `POST /v1/traces`: OTLP over HTTP, as OpenTelemetry's SDKs and collectors send it. */
import { type Context, Hono } from 'hono'
import { countDrop, type Drops, sumOfDrops } from '../clean.ts'
import type { TraceStore } from '../store.ts'
import { createYielder } from '../yield.ts'
import { batchesOf, type Format } from './batch-decoder.ts'
import { UnservedRequest, withBody } from './body.ts'
import { jsonFormat } from './json-format.ts'

/** How a message is read and an answer is written in one of OTLP's encodings. */
interface Encoding {
  readonly type: string
  readonly format: Format
  answer(partialSuccess?: object): string | Uint8Array
  refusal(message: string): string | Uint8Array
}

const json: Encoding = {
  type: 'application/json',
  format: jsonFormat,
  answer: partialSuccess => JSON.stringify({ partialSuccess }),
  refusal: message => JSON.stringify({ message }),
}

/** The library is loaded with the first message that needs it, so that the process starts fast. */
async function encodingOf(contentType: string): Promise<Encoding | undefined> {
  const type = contentType.split(';')[0]?.trim().toLowerCase()
  if (type === json.type) return json
  if (type !== 'application/x-protobuf') return undefined
  const { encodeRefusal, encodeResponse, protobufFormat } = await import('./protobuf.ts')
  return {
    type,
    format: protobufFormat,
    answer: partialSuccess => encodeResponse(partialSuccess === undefined ? {} : { partialSuccess }),
    refusal: encodeRefusal,
  }
}

export function intake(store: TraceStore, maxBytes: number): Hono {
  return new Hono().post('/v1/traces', async context => {
    const encoding = await encodingOf(context.req.header('content-type') ?? '')
    if (encoding === undefined) {
      const reason = 'content-type must be application/json or application/x-protobuf'
      return reply(context, json, 415, json.refusal(reason))
    }
    try {
      const drops = await withBody(context.req.raw, maxBytes, body => add(store, body, encoding.format))
      return reply(context, encoding, 200, encoding.answer(partialSuccess(drops)))
    } catch (error) {
      if (!(error instanceof UnservedRequest)) throw error
      return reply(context, encoding, error.status, encoding.refusal(error.message))
    }
  })
}

/** Others are served meanwhile. Throws `UnservedRequest` if nothing, or not everything, can be stored now. */
async function add(store: TraceStore, body: Buffer, format: Format): Promise<Drops> {
  const pause = createYielder()
  const portions = batchesOf(body, format)
  // Nothing is stored of a message that ends in nonsense.
  for (const read of portions) {
    read()
    await pause()
  }
  const drops: Drops = new Map()
  for (const read of portions) {
    for (const [reason, spans] of store.add(read()).drops) countDrop(drops, reason, spans)
    if (drops.has('the store cannot be written'))
      throw new UnservedRequest(503, 'the trace store is temporarily not writable')
    await pause()
  }
  return drops
}

function partialSuccess(drops: Drops): object | undefined {
  if (drops.size === 0) return undefined
  const reasons = [...drops].map(([reason, spans]) => `${spans}: ${reason}`)
  return { rejectedSpans: String(sumOfDrops(drops)), errorMessage: reasons.join('; ') }
}

function reply(
  context: Context,
  encoding: Encoding,
  status: 200 | UnservedRequest['status'],
  body: string | Uint8Array,
): Response {
  // Senders try again after this many seconds.
  if (status === 503) context.header('retry-after', '2')
  context.header('content-type', encoding.type)
  return context.body(body as Uint8Array<ArrayBuffer>, status)
}
