import type { AddressInfo } from 'node:net'
import { promisify } from 'node:util'
import { deflate, gzip } from 'node:zlib'
import { serve } from '@hono/node-server'
import { ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api'
import { OTLPTraceExporter as JsonExporter } from '@opentelemetry/exporter-trace-otlp-http'
import { OTLPTraceExporter as ProtobufExporter } from '@opentelemetry/exporter-trace-otlp-proto'
import { ProtobufTraceSerializer } from '@opentelemetry/otlp-transformer'
import { resourceFromAttributes } from '@opentelemetry/resources'
import {
  InMemorySpanExporter,
  type ReadableSpan,
  SimpleSpanProcessor,
  TracerProvider,
} from '@opentelemetry/sdk-trace'
import { afterEach, describe, expect, it } from 'vitest'
import { limits } from '../limits.ts'
import { traceRoutes } from '../routes.ts'
import { cleanUp, from, later, newStore, span } from '../traces.fixture.ts'

afterEach(cleanUp)

const json = { 'content-type': 'application/json' }
const protobuf = { 'content-type': 'application/x-protobuf' }

function newIntake(maxBytes?: number) {
  const store = newStore()
  const app = traceRoutes(store, maxBytes)
  const post = async (body: string | Buffer, headers: Record<string, string> = json) => {
    const response = await app.request('/v1/traces', { method: 'POST', body: body as never, headers })
    return {
      status: response.status,
      type: response.headers.get('content-type'),
      text: await response.text(),
    }
  }
  return { store, app, post }
}

/** A field of a protobuf message that holds bytes, a text or a message. */
function field(number: number, bytes: Buffer): Buffer {
  const { length } = bytes
  return Buffer.concat([
    Buffer.from([(number << 3) | 2, (length & 127) | 128, ((length >> 7) & 127) | 128, length >> 14]),
    bytes,
  ])
}

/** Two spans with everything that the SDK can say about them. */
async function spansOfTheSdk(): Promise<ReadableSpan[]> {
  const exporter = new InMemorySpanExporter()
  const provider = new TracerProvider({
    resource: resourceFromAttributes({ 'service.name': 'orders', 'process.pid': 7 }),
    spanProcessors: [new SimpleSpanProcessor({ exporter })],
  })
  const tracer = provider.getTracer('shop', '1.2.3')
  const parent = tracer.startSpan('checkout', { kind: SpanKind.SERVER })
  const child = tracer.startSpan(
    'prepare',
    {
      attributes: { text: 'é', whole: 2 ** 40, part: 0.5, is: false, list: ['a', 'b'] },
      links: [{ context: parent.spanContext() }],
    },
    trace.setSpan(ROOT_CONTEXT, parent),
  )
  child.addEvent('refused', { reason: 'none left' })
  child.setStatus({ code: SpanStatusCode.ERROR, message: 'no' })
  child.end()
  parent.end()
  return exporter.getFinishedSpans()
}

describe('the exporters of OpenTelemetry', () => {
  it('store the same trace as JSON and as protobuf, packed and plain', async () => {
    const spans = await spansOfTheSdk()
    const id = spans[0]?.spanContext().traceId ?? ''
    const traces = []
    for (const Exporter of [JsonExporter, ProtobufExporter]) {
      for (const compression of ['none', 'gzip']) {
        const { store, app } = newIntake()
        const server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port: 0 })
        later(() => server.close())
        await new Promise(resolve => server.once('listening', resolve))
        const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1/traces`
        const exporter = new Exporter({ url, compression: compression as never })
        const result = await new Promise(resolve => exporter.export(spans, resolve))
        await exporter.shutdown()
        expect(result).toEqual({ code: 0 })
        traces.push(store.trace(id)?.resourceSpans)
      }
    }
    const [first] = traces
    expect(first).toMatchObject([
      {
        resource: {
          attributes: [
            { key: 'service.name', value: { stringValue: 'orders' } },
            { key: 'process.pid', value: { intValue: '7' } },
          ],
        },
        scopeSpans: [
          {
            scope: { name: 'shop', version: '1.2.3' },
            spans: [
              {
                name: 'prepare',
                status: { code: 2, message: 'no' },
                events: [{ name: 'refused' }],
                links: [{ traceId: id }],
                attributes: [
                  {},
                  { value: { intValue: String(2 ** 40) } },
                  {},
                  { value: { boolValue: false } },
                  {},
                ],
              },
              { name: 'checkout', kind: 2 },
            ],
          },
        ],
      },
    ])
    for (const other of traces) expect(other).toEqual(first)
  })

  it('learn how many spans were not stored, and why', async () => {
    const { post } = newIntake()
    const message = { resourceSpans: [from('orders', span(1, 1), span(0, 1))] }
    const answer = await post(JSON.stringify(message))
    expect(answer).toMatchObject({ status: 200, type: 'application/json' })
    expect(JSON.parse(answer.text)).toEqual({
      partialSuccess: { rejectedSpans: '1', errorMessage: '1: no valid trace id or span id' },
    })
  })

  it('read the same in protobuf', async () => {
    const { post } = newIntake()
    const [first, second] = await spansOfTheSdk()
    const nobody = { ...first?.spanContext(), spanId: '0000000000000000' }
    const lost: ReadableSpan = Object.create(first ?? null, { spanContext: { value: () => nobody } })
    const message = ProtobufTraceSerializer.serializeRequest([lost, second as ReadableSpan])
    const answer = await post(Buffer.from(message ?? []), protobuf)
    expect(answer).toMatchObject({ status: 200, type: 'application/x-protobuf' })
    expect(ProtobufTraceSerializer.deserializeResponse(Buffer.from(answer.text))).toEqual({
      partialSuccess: { rejectedSpans: 1, errorMessage: '1: no valid trace id or span id' },
    })
  })
})

describe('hostile bodies', () => {
  it('a body that is too large is refused, unpacked or not', async () => {
    const maxBytes = 1 << 20
    const { post, store } = newIntake(maxBytes)
    const large = Buffer.alloc(maxBytes + 1, ' ')
    const bomb = await promisify(gzip)(Buffer.alloc(20 * maxBytes))
    expect(bomb.length).toBeLessThan(30_000)
    expect((await post(large)).status).toBe(413)
    expect((await post(bomb, { ...json, 'content-encoding': 'gzip' })).status).toBe(413)
    expect((await post(bomb, { ...protobuf, 'content-encoding': 'gzip' })).status).toBe(413)
    expect((await post('', { ...json, 'content-length': '99999999999' })).status).toBe(413)
    expect(limits.requestBytes).toBe(64 << 20)
    expect(store.figures().traces).toBe(0)
  })

  it('what is not OTLP is refused with a reason', async () => {
    const { post, store } = newIntake()
    const deep = `{"resourceSpans":${'['.repeat(1_000_000)}`
    const bodies = ['', 'null', '7', '{', '"x"', deep, '\0\0\0']
    for (const body of bodies)
      expect(await post(body)).toMatchObject({ status: 400, type: 'application/json' })
    expect((await post('{}', { 'content-type': 'text/plain' })).status).toBe(415)
    expect((await post('{}', { ...json, 'content-encoding': 'br' })).status).toBe(415)
    expect((await post('{}', { ...json, 'content-encoding': 'constructor' })).status).toBe(415)
    expect((await post('{}', { ...json, 'content-encoding': 'gzip' })).status).toBe(400)
    expect(store.figures().traces).toBe(0)
  })

  it('half a protobuf, or a deep one, is refused', async () => {
    const { post, store } = newIntake()
    // An attribute that is a list of a list of a list …
    let value = field(1, Buffer.from('x'))
    for (let depth = 0; depth < 5_000; depth++) value = field(5, field(1, value))
    const attribute = field(9, Buffer.concat([field(1, Buffer.from('key')), field(2, value)]))
    expect(await post(field(1, field(2, field(2, attribute))), protobuf)).toMatchObject({ status: 400 })
    expect((await post(Buffer.from([0x0a, 0x7f, 1, 2, 3]), protobuf)).status).toBe(400)
    expect((await post(Buffer.alloc(1_000_000, 0xff), protobuf)).status).toBe(400)
    expect(store.figures().traces).toBe(0)
  })

  it('no spans are no error', async () => {
    const { post } = newIntake()
    expect(await post('{}')).toMatchObject({ status: 200, text: '{}' })
    expect(await post('', protobuf)).toMatchObject({ status: 200, text: '' })
    const packed = await promisify(deflate)('{"resourceSpans":[]}')
    expect(await post(packed, { ...json, 'content-encoding': 'deflate' })).toMatchObject({ status: 200 })
  })

  it('codings have no upper and lower case', async () => {
    const { post } = newIntake()
    const packed = await promisify(gzip)('{}')
    for (const coding of ['GZIP', 'gzip ', 'x-gzip', 'Identity']) {
      const body = coding === 'Identity' ? '{}' : packed
      expect(await post(body, { ...json, 'content-encoding': coding })).toMatchObject({ status: 200 })
    }
  })
})
