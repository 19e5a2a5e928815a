import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { TraceQuery } from './search.ts'
import type { TraceStore } from './store.ts'
import { attributes, begin_us, cleanUp, from, newStore, span, spanId, traceId } from './traces.fixture.ts'

// A search yields and times out by this clock.
beforeEach(() => {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0)
  return () => clock.mockRestore()
})
afterEach(cleanUp)

async function found(store: TraceStore, query: Partial<TraceQuery>): Promise<number[]> {
  const ids: number[] = []
  for await (const trace of store.search({ limit: 100, ...query }))
    ids.push(Number.parseInt(trace.traceId, 16))
  return ids
}

it('one span must meet all conditions', async () => {
  const store = newStore()
  const slow = { name: 'prepare', took: 50_000, at: 1_000_000 }
  store.add([from('orders', span(1, 1, slow)), from('stock', span(1, 2, { name: 'vote' }))])
  store.add([from('orders', span(2, 1, { name: 'vote' })), from('stock', span(2, 2, slow))])
  const cases: [Partial<TraceQuery>, number[]][] = [
    [{}, [2, 1]],
    [{ limit: 1 }, [2]],
    [{ service: 'orders' }, [2, 1]],
    [{ service: 'orders', operation: 'vote' }, [2]],
    [{ service: 'orders', shortest_us: 50_000 }, [1]],
    [{ service: 'orders', longest_us: 49_999 }, [2]],
    [{ service: 'stock', from_us: begin_us + 1 }, [2]],
    [{ service: 'stock', to_us: begin_us }, [1]],
    [{ service: 'order' }, []],
    [{ from_us: begin_us + 1_000_001 }, []],
  ]
  for (const [query, expected] of cases) expect([query, await found(store, query)]).toEqual([query, expected])
})

it('finds every tag that the Jaeger UI shows', async () => {
  const store = newStore()
  const event = {
    timeUnixNano: `${begin_us}000`,
    name: 'refused',
    attributes: attributes({ reason: 'none left' }),
  }
  const number = { key: 'http.response.status_code', value: { intValue: '409' } }
  const failed = span(1, 1, {
    kind: 2,
    attributes: [number],
    events: [event],
    links: [{ traceId: traceId(9), spanId: spanId(9), attributes: attributes({ cause: 'retry' }) }],
    status: { code: 2, message: 'no' },
  })
  const resource = { attributes: attributes({ 'service.name': 'orders', 'host.name': 'n1' }) }
  const scope = { name: 'shop', version: '1', attributes: attributes({ part: 'till' }) }
  store.add([{ resource, scopeSpans: [{ scope, spans: [failed] }] }])
  store.add([from('orders', span(2, 1))])
  const shown = {
    'http.response.status_code': '409',
    'span.kind': 'server',
    error: 'true',
    'otel.status_code': 'ERROR',
    'span.status': 'error',
    'otel.status_description': 'no',
    'otel.scope.name': 'shop',
    'scope.version': '1',
    part: 'till',
    cause: 'retry',
    'host.name': 'n1',
    'resource.host.name': 'n1',
    event: 'refused',
    reason: 'none left',
  }
  expect(await found(store, { tags: shown })).toEqual([1])
  for (const [key, value] of Object.entries(shown)) {
    expect([key, await found(store, { tags: { [key]: value } })]).toEqual([key, [1]])
    expect([key, await found(store, { tags: { ...shown, [key]: 'other' } })]).toEqual([key, []])
  }
  expect(await found(store, { tags: { error: 'false' } })).toEqual([2])
})

it('lets others work during a search', async () => {
  const store = newStore()
  for (let trace = 1; trace <= 20; trace++) store.add([from('orders', span(trace, 1))])
  let nowMs = 0
  vi.mocked(performance.now).mockImplementation(() => (nowMs += 5))
  const otherWork = vi.fn()
  setImmediate(otherWork)
  // No trace can be ruled out without a look at its spans.
  expect(await found(store, { longest_us: 1 })).toEqual([])
  expect(otherWork).toHaveBeenCalled()
})

it('ends when it takes too long: with the traces that it has found, or with an error', async () => {
  const store = newStore()
  for (let trace = 1; trace <= 200; trace++) store.add([from('orders', span(trace, 1, { took: trace }))])
  const short = { patience_ms: 0 }
  expect(await found(store, { ...short, longest_us: 199 })).toEqual(
    Array.from({ length: 49 }, (_, index) => 199 - index),
  )
  await expect(found(store, { ...short, longest_us: 100 })).rejects.toThrow('timed out')
  expect(await found(store, { longest_us: 1 })).toEqual([1])
})
