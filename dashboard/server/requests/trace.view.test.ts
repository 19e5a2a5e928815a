import { afterEach, expect, test } from 'vitest'
import { cleanUp, from, newStore, span, traceId } from '../traces/traces.fixture.ts'
import { jaegerLink } from './trace.view.ts'

afterEach(cleanUp)

const jaeger = 'http://127.0.0.1:16686/'

test('without an exporter, a trace links to Jaeger if it is stored', () => {
  const store = newStore()
  store.add([from('gateway', span(1, 1))])
  expect(jaegerLink(traceId(1), { store, jaeger })).toEqual({ jaeger: `${jaeger}trace/${traceId(1)}` })
  expect(jaegerLink(traceId(2), { store, jaeger })).toEqual({})
  expect(jaegerLink(traceId(1), { store })).toEqual({})
})

test('with an exporter, a trace links to Jaeger if the sampler selects it', () => {
  const store = newStore()
  store.add([from('gateway', span(1, 1))])
  const isExported = ({ sampled }: { sampled: boolean }) => sampled
  const sources = { store, jaeger, collecting: () => ({ isExported }) as never }
  const request = { traceId: '', spanId: '', parentId: undefined, route: 'GET /' }
  expect(jaegerLink(traceId(1), sources, { ...request, sampled: false })).toEqual({})
  expect(jaegerLink(traceId(2), sources, { ...request, sampled: true })).toHaveProperty('jaeger')
})
