/** Spans on their way to stores that work, hang, are busy, refuse, or are gone. */
import { createServer, type IncomingMessage, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { promisify } from 'node:util'
import { gunzip } from 'node:zlib'
import type { Span } from '@synod/cluster/recording'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { clean } from '../traces/clean.ts'
import { batchesOf } from '../traces/otlp/batch-decoder.ts'
import { jsonFormat } from '../traces/otlp/json-format.ts'
import { encodeRefusal, encodeResponse, protobufFormat } from '../traces/otlp/protobuf.ts'
import { exportBatch } from './backend.ts'
import type { Environment } from './endpoint.ts'
import { SpanExport } from './export.ts'
import { SdkSpans } from './sdk-spans.ts'
import { configureBackend } from './variables.ts'

const servers: Server[] = []
const sdk = new SdkSpans('1')
afterEach(() => {
  vi.unstubAllEnvs()
  vi.useRealTimers()
  for (const server of servers.splice(0)) {
    server.closeAllConnections()
    server.close()
  }
})

async function listening(listener: RequestListener): Promise<string> {
  const server = createServer(listener)
  servers.push(server)
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1/traces`
}

const traceId = '1'.repeat(32)
function trace(number: number, attributes: Span['attributes'] = { 'synod.slot': 7 }) {
  const span: Span = {
    traceId,
    spanId: String(number).padStart(16, '0'),
    parentId: 'b'.repeat(16),
    name: 'work',
    service: 'orders',
    node: 'n1',
    kind: 'server',
    startMs: 1_795_225_553_339.125,
    endMs: 1_795_225_553_340.25,
    attributes,
    events: [{ name: 'asked', atMs: 1_795_225_553_339.5 }],
    links: [{ traceId: 'a'.repeat(32), spanId: 'c'.repeat(16) }],
    error: 'no leader',
    isCritical: true,
  }
  return [span]
}

function exportTo(url: string, environment: Environment = {}, pause: Promise<void> = Promise.resolve()) {
  const reported: (string | undefined)[] = []
  const pauses: number[] = []
  for (const [name, value] of Object.entries({ OTEL_EXPORTER_OTLP_TIMEOUT: '60000', ...environment }))
    vi.stubEnv(name, value)
  const log: string[] = []
  const backend = configureBackend(url, '1', line => log.push(line))
  if (backend === undefined) throw new Error('the export is disabled')
  const exported = new SpanExport(
    url,
    spans => exportBatch(backend, sdk.convert(spans)),
    trouble => reported.push(trouble),
    ms => {
      pauses.push(ms)
      return pause
    },
  )
  return { exported, reported, pauses, log }
}

interface Got {
  readonly headers: IncomingMessage['headers']
  readonly body: Buffer
}

/** A store that keeps the requests, and answers them one after the other, at last with success. */
async function storeWith(...answers: RequestListener[]) {
  const got: Got[] = []
  const url = await listening((request, response) => {
    void request.toArray().then(chunks => {
      got.push({ headers: request.headers, body: Buffer.concat(chunks) })
      const answer = answers.shift()
      if (answer === undefined) response.end()
      else answer(request, response)
    })
  })
  return { url, got }
}

const proto = { 'content-type': 'application/x-protobuf' }
const says =
  (status: number, headers: Record<string, string> = {}, body: string | Uint8Array = ''): RequestListener =>
  (_, response) =>
    void response.writeHead(status, headers).end(body)

test.each([
  ['http/protobuf', 'application/x-protobuf', protobufFormat],
  ['http/json', 'application/json', jsonFormat],
])('a store gets the spans of our own store as %s', async (protocol, type, format) => {
  const { url, got } = await storeWith()
  const { exported, reported } = exportTo(url, { OTEL_EXPORTER_OTLP_PROTOCOL: protocol })
  exported.add([trace(1), trace(2)])
  await expect.poll(() => exported.figures()).toEqual({ sent: 2, rejected: 0, lost: 0, waiting: 0 })
  expect(reported).toEqual([])
  expect(got).toMatchObject([{ headers: { 'content-type': type } }])
  const sent = batchesOf(got[0]?.body ?? Buffer.alloc(0), format).flatMap(read => read())
  expect([...clean(sent).traces]).toEqual([...clean(sdk.toOtlp([...trace(1), ...trace(2)])).traces])
  expect(clean(sent).spans).toBe(2)
  expect(got[0]?.headers['user-agent']).toContain('OTel-OTLP-Exporter-JavaScript')
})

test('headers, packing and secrets in the URL are as the variables say', async () => {
  const { url, got } = await storeWith(says(500))
  const { exported, reported, log } = exportTo(url.replace('//', '//ann:secret@'), {
    OTEL_EXPORTER_OTLP_HEADERS: 'X-Tenant=a%2Cb, x-both=all,, not valid=1',
    OTEL_EXPORTER_OTLP_TRACES_HEADERS: 'X-Both=traces',
    OTEL_EXPORTER_OTLP_COMPRESSION: 'GZIP',
  })
  exported.add([trace(1)])
  await expect.poll(() => reported).toHaveLength(1)
  const authorization = `Basic ${btoa('ann:secret')}`
  const [first] = got
  expect(first?.headers).toMatchObject({ 'x-tenant': 'a,b', 'x-both': 'traces', authorization })
  const body = await promisify(gunzip)(first?.body ?? '')
  expect(batchesOf(body, protobufFormat).flatMap(read => read())).toMatchObject([{}])
  expect(log).toEqual([expect.stringContaining('entry 3 is ignored')])
  expect(reported[0]).not.toContain('secret')
})

const partial = { rejectedSpans: '2', errorMessage: 'the tenant\nis unknown' }
test.each([
  ['protobuf', says(200, proto, encodeResponse({ partialSuccess: partial }))],
  ['JSON', says(200, { 'content-type': 'application/json' }, JSON.stringify({ partialSuccess: partial }))],
])('rejected spans are counted, explained and not sent again (%s)', async (_, answer) => {
  const { url, got } = await storeWith(answer)
  const { exported, reported } = exportTo(url)
  exported.add([trace(1), trace(2), trace(3)])
  await expect.poll(() => exported.figures()).toEqual({ sent: 1, rejected: 2, lost: 0, waiting: 0 })
  expect(reported).toEqual([
    `${url} rejected some spans: the tenant is unknown; traces are still stored locally`,
  ])
  exported.add([trace(4)])
  await expect.poll(() => exported.figures().sent).toBe(2)
  expect(got).toHaveLength(2)
  expect(reported).toEqual([expect.any(String), undefined])
})

test('a warning of a store that takes everything is told, too', async () => {
  const { url } = await storeWith(
    says(200, proto, encodeResponse({ partialSuccess: { errorMessage: 'old' } })),
  )
  const { exported, reported } = exportTo(url)
  exported.add([trace(1)])
  await expect.poll(() => exported.figures()).toMatchObject({ sent: 1, rejected: 0 })
  expect(reported).toEqual([
    `${url} accepted the traces with a warning: old; traces are still stored locally`,
  ])
})

/** Expires the request's timeout in virtual time, so that a slow machine cannot. */
const hangs: RequestListener = () => void vi.advanceTimersByTime(60_000)
test.each<[string, RequestListener, string]>([
  ['answers with 429', says(429), 'HTTP 429'],
  ['answers with 502', says(502, {}, 'a page'), 'HTTP 502'],
  ['answers with 503', says(503, proto, encodeRefusal('disk full')), 'HTTP 503: disk full'],
  ['answers with 504', says(504), 'HTTP 504'],
  ['hangs', hangs, 'no response within 60000 ms'],
])('a store that %s gets the spans later, and one line says why', async (_, answer, why) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const { url, got } = await storeWith(answer, answer, answer, answer)
  const { exported, reported, pauses } = exportTo(url)
  exported.add([trace(1)])
  await expect.poll(() => exported.figures()).toEqual({ sent: 1, rejected: 0, lost: 0, waiting: 0 })
  expect(reported).toEqual([
    `cannot export traces to ${url}: ${why}; traces are still stored locally`,
    undefined,
  ])
  expect(got).toHaveLength(5)
  expect(pauses).toHaveLength(4)
  // Each pause is longer than the one before, but for a random part.
  for (const [at, ms] of pauses.entries()) {
    expect(ms).toBeGreaterThanOrEqual(500 * 2 ** at)
    expect(ms).toBeLessThanOrEqual(1_000 * 2 ** at)
  }
})

/** The exporter retries connection errors itself, with delays of up to 5 seconds. */
function skipExporterBackoff() {
  const real = globalThis.setTimeout
  const spy = vi
    .spyOn(globalThis, 'setTimeout')
    .mockImplementation((run, ms = 0) => real(run, ms <= 5_000 ? 0 : ms))
  onTestFinished(() => spy.mockRestore())
}

test('spans stay queued after the exporter gives up on closed connections', async () => {
  skipExporterBackoff()
  const closes: RequestListener = request => request.socket.destroy()
  const { url } = await storeWith(...Array.from({ length: 20 }, () => closes))
  const { exported, reported } = exportTo(url)
  exported.add([trace(1)])
  await expect.poll(() => exported.figures()).toEqual({ sent: 1, rejected: 0, lost: 0, waiting: 0 })
  expect(reported).toEqual([expect.stringContaining('socket hang up'), undefined])
})

test.each(['null', '{"partialSuccess":null}', '<html>'])(
  'a 200 with the body %s is a success',
  async body => {
    const { url } = await storeWith(says(200, { 'content-type': 'application/json' }, body))
    const { exported } = exportTo(url)
    exported.add([trace(1)])
    await expect.poll(() => exported.figures().sent).toBe(1)
  },
)

const date = (ms: number) => new Date(1_795_225_553_000 + ms).toUTCString()
test.each([
  [{ 'retry-after': '30' }, 30_000, 30_000],
  [{ 'retry-after': date(30_000), date: date(0) }, 30_000, 30_000],
  [{ 'retry-after': '99999999' }, 3_600_000, 3_600_000],
  [{ 'retry-after': '0' }, 500, 1_000],
  [{ 'retry-after': 'soon' }, 500, 1_000],
  [{ 'retry-after': date(0), date: date(9_000) }, 500, 1_000],
])('a busy store that answers %j is left alone for %i to %i ms', async (headers, minMs, maxMs) => {
  const { url } = await storeWith(says(503, headers))
  const { exported, pauses } = exportTo(url)
  exported.add([trace(1)])
  await expect.poll(() => exported.figures().sent).toBe(1)
  expect(pauses).toEqual([expect.any(Number)])
  expect(pauses[0]).toBeGreaterThanOrEqual(minMs)
  expect(pauses[0]).toBeLessThanOrEqual(maxMs)
})

test.each([301, 400, 401, 404, 413, 500, 501])(
  'spans that a store refuses with %i are not sent again, but counted',
  async status => {
    const { url, got } = await storeWith(says(status, proto, encodeRefusal('no')))
    const { exported, reported, pauses } = exportTo(url)
    exported.add([trace(1)])
    await expect.poll(() => exported.figures()).toEqual({ sent: 0, rejected: 0, lost: 1, waiting: 0 })
    expect(reported).toEqual([
      `cannot export traces to ${url}: HTTP ${status}: no; traces are still stored locally`,
    ])
    exported.add([trace(2)])
    await expect.poll(() => exported.figures().sent).toBe(1)
    expect([got.length, pauses.length]).toEqual([2, 0])
  },
)

test('a store that is gone is named with the reason', async () => {
  skipExporterBackoff()
  const url = await listening(() => undefined)
  servers[0]?.close()
  // The exporter never gives up, and a later test could listen on this port. So its first pause never ends.
  const { exported, reported } = exportTo(url, {}, new Promise(() => undefined))
  exported.add([trace(1)])
  await expect
    .poll(() => reported)
    .toEqual([expect.stringMatching(/^cannot export traces to .*ECONNREFUSED/)])
})

test('only so much waits, the oldest traces give way, and all are counted', async () => {
  let answer: () => void = () => undefined
  const { url, got } = await storeWith((_, response) => {
    answer = () => void response.writeHead(503).end()
  })
  const { exported } = exportTo(url, { OTEL_EXPORTER_OTLP_TIMEOUT: '0' })
  // Each trace takes almost a megabyte.
  const large = Object.fromEntries(Array.from({ length: 128 }, (_, at) => [`key${at}`, 'x'.repeat(8_000)]))
  for (let number = 0; number < 80; number++) exported.add([trace(number, large)])
  const { lost, waiting } = exported.figures()
  expect(lost).toBeGreaterThan(10)
  expect(lost + waiting).toBe(80)
  await expect.poll(() => got).toHaveLength(1)
  answer()
  await expect.poll(() => exported.figures().waiting).toBe(0)
  expect(exported.figures()).toEqual({ sent: 80 - lost, rejected: 0, lost, waiting: 0 })
})
