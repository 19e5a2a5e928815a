/** Jaeger's query API in the shapes that the Jaeger UI and Grafana read. */
import { afterEach, describe, expect, it } from 'vitest'
import { traceRoutes } from './routes.ts'
import { attributes, begin_us, cleanUp, from, newStore, span, spanId, traceId } from './traces.fixture.ts'

afterEach(cleanUp)

/** A checkout: the gateway calls orders, which calls stock twice; the second call fails. */
const checkout = [
  from('gateway', span(1, 1, { name: 'POST /orders/checkout', kind: 2, took: 9_000 })),
  from('orders', span(1, 2, { parent: 1, name: 'checkout', kind: 2, at: 100, took: 8_000 })),
  from(
    'stock',
    span(1, 3, { parent: 2, name: 'prepare stock.0', kind: 2, at: 200 }),
    span(1, 4, {
      parent: 2,
      name: 'prepare stock.1',
      kind: 2,
      at: 300,
      attributes: [{ key: 'synod.slot', value: { intValue: '9223372036854775222' } }],
      events: [
        {
          timeUnixNano: `${begin_us + 350}000`,
          name: 'refused',
          attributes: attributes({ reason: 'none left' }),
        },
      ],
      links: [{ traceId: traceId(9), spanId: spanId(9) }],
      status: { code: 2, message: 'no' },
    }),
  ),
]

function newApp() {
  const store = newStore()
  store.add(checkout)
  const app = traceRoutes(store)
  const get = async (path: string, method = 'GET', body?: string) => {
    const response = await app.request(path, { method, ...(body !== undefined && { body }) })
    expect(response.headers.get('content-type')).toMatch(/^application\/json/)
    return { status: response.status, body: (await response.json()) as never }
  }
  return { store, get }
}

const answer = (...data: unknown[]) => ({
  status: 200,
  body: { data, total: data.length, limit: 0, offset: 0, errors: null },
})
const failure = (code: number, msg: unknown) => ({
  status: code,
  body: { data: null, total: 0, limit: 0, offset: 0, errors: [{ code, msg }] },
})

describe('the first API', () => {
  it('lists services and operations', async () => {
    const { get } = newApp()
    expect(await get('/api/services')).toEqual(answer('gateway', 'orders', 'stock'))
    expect(await get('/api/services/stock/operations')).toEqual(answer('prepare stock.0', 'prepare stock.1'))
    expect(await get('/api/operations?service=orders')).toEqual(
      answer({ name: 'checkout', spanKind: 'server' }),
    )
    expect(await get('/api/operations?service=orders&spanKind=client')).toEqual(answer())
  })

  it('draws a trace', async () => {
    const { get } = newApp()
    const text = (key: string, value: string) => ({ key, type: 'string', value })
    const drawn = {
      traceID: traceId(1),
      warnings: null,
      processes: {
        p1: { serviceName: 'gateway', tags: [] },
        p2: { serviceName: 'orders', tags: [] },
        p3: { serviceName: 'stock', tags: [] },
      },
      spans: [
        { spanID: spanId(1), references: [], startTime: begin_us, duration: 9_000, processID: 'p1' },
        { spanID: spanId(2), references: [{ refType: 'CHILD_OF', traceID: traceId(1), spanID: spanId(1) }] },
        { spanID: spanId(3), processID: 'p3' },
        {
          traceID: traceId(1),
          spanID: spanId(4),
          flags: 1,
          operationName: 'prepare stock.1',
          references: [
            { refType: 'CHILD_OF', traceID: traceId(1), spanID: spanId(2) },
            { refType: 'FOLLOWS_FROM', traceID: traceId(9), spanID: spanId(9) },
          ],
          startTime: begin_us + 300,
          duration: 1_000,
          tags: [
            text('otel.scope.name', 'test'),
            { key: 'synod.slot', type: 'int64', value: '9223372036854775222' },
            text('span.kind', 'server'),
            text('otel.status_code', 'ERROR'),
            { key: 'error', type: 'bool', value: true },
            text('otel.status_description', 'no'),
          ],
          logs: [
            { timestamp: begin_us + 350, fields: [text('event', 'refused'), text('reason', 'none left')] },
          ],
          processID: 'p3',
          warnings: null,
        },
      ],
    }
    const ids = [traceId(1), '1', Buffer.from(traceId(1), 'hex').toString('base64url')]
    for (const id of ids) expect(await get(`/api/traces/${id}`)).toMatchObject(answer(drawn))
    const missing = { errors: [{ msg: 'trace not found', traceID: '5' }] }
    expect(await get('/api/traces?traceID=1&traceID=5')).toMatchObject({
      body: { data: [drawn], ...missing },
    })
    expect(await get('/api/traces?service=stock')).toMatchObject(answer(drawn))
    expect(await get('/api/transform', 'POST', JSON.stringify({ resourceSpans: checkout }))).toMatchObject(
      answer(drawn),
    )
  })

  it('says what it leaves out of an upload', async () => {
    const { get } = newApp()
    const nameless = { ...span(6, 1), spanId: '' }
    const resourceSpans = [from('orders', span(6, 2, { droppedAttributesCount: 3 }), nameless)]
    expect(await get('/api/transform', 'POST', JSON.stringify({ resourceSpans }))).toMatchObject({
      body: {
        data: [{ spans: [{ spanID: spanId(2), warnings: ['missing attributes: 3'] }] }],
        errors: [{ msg: 'spans omitted: 1 (no valid trace id or span id)' }],
      },
    })
  })

  it('says what it does not have', async () => {
    const { get } = newApp()
    expect(await get('/api/traces/5')).toEqual(failure(404, 'trace not found'))
    expect(await get('/api/archive/1', 'POST')).toEqual(answer())
    expect(await get('/api/archive/5', 'POST')).toEqual(failure(404, 'trace not found'))
    expect(await get('/api/metrics/calls?service=orders')).toEqual(failure(501, expect.any(String)))
    expect(await get('/api/transform', 'POST', '{')).toEqual(failure(400, expect.any(String)))
  })

  it('knows no other path', async () => {
    const { get } = newApp()
    const paths = [
      '/api',
      '/api/',
      '/api/nothing',
      '/api/v3',
      '/api/v3/nothing',
      '/api/services/',
      '/api/v4/traces',
    ]
    for (const path of paths) expect(await get(path)).toMatchObject({ status: 404 })
    expect(await get('/api/traces/1', 'DELETE')).toMatchObject({ status: 404 })
  })

  it('draws the dependency graph, also of traces that came in parts', async () => {
    const { get, store } = newApp()
    store.add([from('gateway', span(2, 1))])
    store.add([from('orders', span(2, 2, { parent: 1 }), span(2, 3, { parent: 2 }))])
    const end = Math.ceil(begin_us / 1_000) + 1_000
    const twice = { parent: 'gateway', child: 'orders', callCount: 2 }
    const stock = { parent: 'orders', child: 'stock', callCount: 2 }
    expect(await get(`/api/dependencies?endTs=${end}&lookback=60000`)).toEqual(answer(twice, stock))
    expect(await get(`/api/dependencies?endTs=${end}&lookback=60000&service=stock`)).toEqual(answer(stock))
    expect(await get(`/api/dependencies?endTs=${end - 60_000}&lookback=1000`)).toEqual(answer())
  })

  it('leaves out references that close a circle', async () => {
    const { get, store } = newApp()
    const linked = { links: [{ traceId: traceId(2), spanId: spanId(3) }] }
    store.add([
      from('linked', span(2, 1, linked), span(2, 2, { parent: 1, at: 1 }), span(2, 3, { parent: 2, at: 2 })),
    ])
    store.add([from('own parent', span(3, 1, { parent: 1 }))])
    store.add([
      from(
        'round',
        span(4, 1, { parent: 3 }),
        span(4, 2, { parent: 1, at: 1 }),
        span(4, 3, { parent: 2, at: 2 }),
      ),
    ])
    const child = (trace: number, parent: number) => ({
      references: [{ refType: 'CHILD_OF', traceID: traceId(trace), spanID: spanId(parent) }],
      warnings: null,
    })
    const top = (left: number) => ({ references: [], warnings: [expect.stringContaining(spanId(left))] })
    const spans = async (id: number) => (await get(`/api/traces/${id}`)).body
    expect(await spans(2)).toMatchObject({ data: [{ spans: [top(3), child(2, 1), child(2, 2)] }] })
    expect(await spans(3)).toMatchObject({ data: [{ spans: [top(1)] }] })
    expect(await spans(4)).toMatchObject({ data: [{ spans: [top(3), child(4, 1), child(4, 2)] }] })
  })

  it('says which parameter is wrong', async () => {
    const { get } = newApp()
    for (const wrong of [
      'start=yesterday',
      'minDuration=long',
      'tags={',
      'tags=7',
      'tag=x',
      'limit=-1',
      'traceID=x',
    ]) {
      const name = wrong.split('=')[0]
      expect(await get(`/api/traces?${wrong}`)).toEqual(failure(400, expect.stringContaining(`'${name}'`)))
    }
  })
})

describe('API v3', () => {
  const time = 'query.startTimeMin=2026-01-01T00:00:00Z&query.startTimeMax=2027-01-01T00:00:00.000Z'

  it('lists services and operations', async () => {
    const { get, store } = newApp()
    store.add([from('worker', span(2, 1, { name: 'sweep', kind: 0 }))])
    expect((await get('/api/v3/services')).body).toEqual({
      services: ['gateway', 'orders', 'stock', 'worker'],
    })
    const operation = (name: string, spanKind: string) => ({ operations: [{ name, spanKind }] })
    expect((await get('/api/v3/operations?service=orders')).body).toEqual(operation('checkout', 'server'))
    expect((await get('/api/v3/operations?service=worker')).body).toEqual(operation('sweep', 'internal'))
    expect((await get('/api/v3/operations?service=orders&span_kind=client')).body).toEqual({ operations: [] })
  })

  it('sums up what it finds', async () => {
    const { get, store } = newApp()
    store.add([from('worker', span(2, 1, { parent: 7 }))])
    const { body } = await get(`/api/v3/trace-summaries?query.serviceName=stock&${time}`)
    expect(body).toEqual({
      summaries: [
        {
          traceId: traceId(1),
          rootServiceName: 'gateway',
          rootOperationName: 'POST /orders/checkout',
          minStartTimeUnixNano: `${begin_us}000`,
          maxEndTimeUnixNano: `${begin_us + 9_000}000`,
          spanCount: 4,
          errorSpanCount: 1,
          orphanSpanCount: 0,
          services: [
            { name: 'gateway', spanCount: 1, errorSpanCount: 0 },
            { name: 'orders', spanCount: 1, errorSpanCount: 0 },
            { name: 'stock', spanCount: 2, errorSpanCount: 1 },
          ],
        },
      ],
    })
    const all = await get(`/api/v3/trace-summaries?${time}`)
    expect(all.body).toMatchObject({
      summaries: [{ orphanSpanCount: 1, rootServiceName: '' }, { spanCount: 4 }],
    })
  })

  it('returns traces as OTLP', async () => {
    const { get } = newApp()
    const found = { status: 200, body: { result: { resourceSpans: checkout } } }
    expect(await get('/api/v3/traces/1')).toEqual(found)
    expect(await get(`/api/v3/traces?${time}`)).toEqual(found)
    const none = { status: 404, body: { error: { httpCode: 404, message: 'No traces found' } } }
    expect(await get('/api/v3/traces/5')).toEqual(none)
    expect(await get(`/api/v3/traces?${time}&query.service_name=nobody`)).toEqual(none)
  })

  it('says which parameter is wrong', async () => {
    const { get } = newApp()
    const wrong = [
      '',
      `${time}&query.durationMin=1`,
      `${time}&query.filter={}`,
      `${time}&query.attributes=[]`,
    ]
    for (const query of [...wrong, time.replace('2027', '2025'), time.replace('2026', 'x')]) {
      expect(await get(`/api/v3/trace-summaries?${query}`)).toEqual({
        status: 400,
        body: { error: { httpCode: 400, message: expect.stringContaining('query.') } },
      })
    }
  })
})
