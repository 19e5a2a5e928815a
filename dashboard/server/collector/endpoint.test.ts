import { expect, test } from 'vitest'
import { type Environment, endpointOf, isOwn } from './endpoint.ts'

const general = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://general:4318/' }
const traces = { OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'http://traces:4318/api' }

test.each<[string | undefined, Environment, string | undefined]>([
  [undefined, {}, undefined],
  [undefined, { OTEL_EXPORTER_OTLP_ENDPOINT: '' }, undefined],
  [undefined, general, 'http://general:4318/v1/traces'],
  [undefined, { ...general, ...traces }, 'http://traces:4318/api'],
  ['http://jaeger:4318', { ...general, ...traces }, 'http://jaeger:4318/v1/traces'],
  ['http://jaeger/tenant', {}, 'http://jaeger/tenant/v1/traces'],
  ['http://jaeger:4318/v1/traces', {}, 'http://jaeger:4318/v1/traces'],
  ['http://jaeger:4318/v1/traces/', {}, 'http://jaeger:4318/v1/traces'],
  ['HTTP://jaeger/?tenant=a', {}, 'http://jaeger/v1/traces?tenant=a'],
  [undefined, { OTEL_EXPORTER_OTLP_ENDPOINT: ' http://jaeger:4318 ' }, 'http://jaeger:4318/v1/traces'],
  [undefined, { ...general, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: ' ' }, 'http://general:4318/v1/traces'],
])('otlp %j and the variables %j send to %j', (otlp, environment, url) => {
  expect(endpointOf(otlp, environment)).toBe(url)
})

test.each(['jaeger:4318', 'ftp://jaeger', 'http://'])('%s is refused with an example', url => {
  expect(() => endpointOf(undefined, { OTEL_EXPORTER_OTLP_ENDPOINT: url })).toThrow(
    'expected a URL such as http://127.0.0.1:4318',
  )
})

test('an error shows no password', () => {
  const environment = { OTEL_EXPORTER_OTLP_ENDPOINT: 'htp://ann:secret@jaeger' }
  expect(() => endpointOf(undefined, environment)).toThrow('cannot export traces to "htp://jaeger"')
})

test.each([
  ['http://localhost:8000/v1/traces', true],
  ['http://127.0.0.2:8000/v1/traces', true],
  ['http://0.0.0.0:8000/v1/traces', true],
  ['http://[::1]:8000/v1/traces', true],
  ['http://127.0.0.1:4318/v1/traces', true],
  ['http://127.0.0.1:4317/v1/traces', false],
  ['http://jaeger:8000/v1/traces', false],
])('%s is the dashboard at the ports 8000 and 4318: %s', (url, own) => {
  expect(isOwn(url, [8000, 4318])).toBe(own)
})
