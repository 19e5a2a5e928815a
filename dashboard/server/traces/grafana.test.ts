/** The requests that Grafana's Jaeger data source makes, letter for letter, by its public source (pkg/tsdb/jaeger). */
import { afterEach, expect, it } from 'vitest'
import { traceRoutes } from './routes.ts'
import { attributes, begin_us, cleanUp, from, newStore, span, spanId, traceId } from './traces.fixture.ts'

afterEach(cleanUp)

const begin_ms = Math.floor(begin_us / 1_000)

function newGrafana() {
  const store = newStore()
  const work = span(1, 2, { parent: 1, attributes: attributes({ 'order id': 'a "b"' }), took: 2_000_000 })
  store.add([from('gateway', span(1, 1)), from('shop/orders', work)])
  const app = traceRoutes(store)
  return async (path: string) => {
    const response = await app.request(path)
    expect(response.status).toBe(200)
    return (await response.json()) as never
  }
}

it('its menus', async () => {
  const get = newGrafana()
  expect(await get('/api/services')).toMatchObject({ data: ['gateway', 'shop/orders'] })
  // It does not encode the slash.
  expect(await get('/api/services/shop/orders/operations')).toMatchObject({ data: ['work'] })
  expect(await get('/api/services/shop%2Forders/operations')).toMatchObject({ data: ['work'] })
})

it('its search, with and without a time', async () => {
  const get = newGrafana()
  const tags = 'tags=%7B%22order+id%22%3A%22a+%5C%22b%5C%22%22%7D'
  const query = `limit=20&maxDuration=5s&minDuration=1.2s&operation=work&service=shop%2Forders&${tags}`
  const found = { data: [{ traceID: traceId(1), spans: [{}, {}] }], errors: null }
  expect(await get(`/api/traces?${query}`)).toMatchObject(found)
  expect(await get(`/api/traces?end=${begin_us + 1}&start=${begin_us - 1}&${query}`)).toMatchObject(found)
  expect(await get(`/api/traces?end=${begin_us - 1}&start=1&${query}`)).toMatchObject({ data: [] })
})

it('a trace, with its time in milliseconds', async () => {
  const get = newGrafana()
  const path = `/api/traces/${traceId(1)}?end=${begin_ms + 9_000}&start=${begin_ms - 9_000}`
  expect(await get(path)).toMatchObject({ data: [{ traceID: traceId(1) }] })
})

it('its node graph', async () => {
  const get = newGrafana()
  expect(await get(`/api/dependencies?endTs=${begin_ms + 9_000}&lookback=18000`)).toMatchObject({
    data: [{ parent: 'gateway', child: 'shop/orders', callCount: 1 }],
    errors: null,
  })
})

it('the newer API, with times that are not encoded', async () => {
  const get = newGrafana()
  const at = (offset_ms: number) =>
    new Date(begin_ms + offset_ms + 3_600_000).toISOString().replace('Z', '123+01:00')
  expect(await get('/api/v3/services')).toEqual({ services: ['gateway', 'shop/orders'] })
  expect(await get('/api/v3/operations?service=gateway')).toEqual({
    operations: [{ name: 'work', spanKind: 'internal' }],
  })
  const found = { result: { resourceSpans: [{}, { scopeSpans: [{ spans: [{ spanId: spanId(2) }] }] }] } }
  expect(await get(`/api/v3/traces/${traceId(1)}?start_time=${at(-9)}&end_time=${at(9)}`)).toMatchObject(
    found,
  )
  const search = 'query.duration_min=1s&query.operation_name=work&query.service_name=shop%2Forders'
  const time = `query.start_time_min=${at(-9)}&query.start_time_max=${at(9)}`
  expect(await get(`/api/v3/traces?${search}&${time}`)).toMatchObject(found)
})
