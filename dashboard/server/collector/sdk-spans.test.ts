import { hostname } from 'node:os'
import type { Span } from '@synod/cluster/recording'
import { afterEach, expect, test, vi } from 'vitest'
import { clean } from '../traces/clean.ts'
import { traceV1 } from '../traces/jaeger/trace-v1.ts'
import { summaryOf } from '../traces/summary.ts'
import { SdkSpans } from './sdk-spans.ts'

const traceId = 'a'.repeat(32)
const root: Span = {
  traceId,
  spanId: '00000000000000a1',
  name: 'POST /orders',
  service: 'gateway',
  node: 'n1',
  kind: 'server',
  startMs: 1_795_225_553_339.125,
  endMs: 1_795_225_553_340.25,
  attributes: { 'synod.slot': 7, 'synod.wait_ms': 1.5, 'synod.complete': false, 'url.path': '/é' },
  events: [],
  links: [],
  isCritical: true,
}
const lost = { name: 'n2 was killed', atMs: 1_795_225_553_339.75 }
const failed: Span = {
  ...root,
  spanId: '00000000000000b2',
  parentId: root.spanId,
  service: 'orders',
  kind: 'client',
  attributes: { 'synod.node': 'n1' },
  events: [lost, { ...lost, attributes: { by: 'a fault' } }],
  links: [{ traceId: 'b'.repeat(32), spanId: 'c'.repeat(16) }],
  error: 'no answer',
}
const long = 'x'.repeat(10_000)
const others: readonly Span[] = [
  { ...root, spanId: '00000000000000d3', kind: 'internal', name: long, attributes: { long }, error: long },
  { ...root, spanId: '00000000000000e4', node: 'n2', endMs: root.startMs - 1 },
]

afterEach(() => vi.unstubAllEnvs())

const stored = (...spans: Span[]) => new Map(clean(new SdkSpans('1').toOtlp(spans)).traces).get(traceId) ?? []

test('ids, times, events, links and errors reach the query API', () => {
  const [first, second] = traceV1(traceId, stored(root, failed)).spans
  expect(first).toMatchObject({
    spanID: root.spanId,
    references: [],
    startTime: 1_795_225_553_339_125,
    duration: 1_125,
    warnings: null,
  })
  expect(second?.references).toEqual([
    { refType: 'CHILD_OF', traceID: traceId, spanID: root.spanId },
    { refType: 'FOLLOWS_FROM', traceID: 'b'.repeat(32), spanID: 'c'.repeat(16) },
  ])
  expect(second?.logs).toMatchObject([
    { timestamp: 1_795_225_553_339_750, fields: [{ value: lost.name }] },
    { fields: [{ value: lost.name }, { key: 'by', value: 'a fault' }] },
  ])
  expect(second?.tags).toContainEqual({ key: 'otel.status_description', type: 'string', value: 'no answer' })
})

test('exported spans have the limits of the local store, and no negative duration', () => {
  expect(new SdkSpans('1').convert(others)).toMatchObject([
    {
      name: long.slice(0, 256),
      attributes: { long: long.slice(0, 8_192) },
      status: { message: long.slice(0, 8_192) },
    },
    { duration: [0, 0] },
  ])
})

test('a resource names the service, the node and its host', () => {
  const sdk = new SdkSpans('1')
  sdk.setNodes([
    { id: 'n1', url: 'http://127.0.0.1:8001' },
    { id: 'n2', url: 'http://db2.example:8001' },
  ])
  const [local, remote] = sdk.convert([
    { ...root, attributes: { 'server.address': 'n2' } },
    { ...failed, node: 'n2' },
  ])
  expect(local?.resource.attributes).toMatchObject({
    'service.namespace': 'synod',
    'service.name': 'gateway',
    'service.instance.id': 'n1',
    'service.version': '1',
    'host.name': hostname(),
  })
  expect(local?.attributes).toEqual({
    'server.address': 'db2.example',
    'server.port': 8001,
    'synod.server': 'n2',
  })
  expect(remote?.resource.attributes['host.name']).toBe('db2.example')
  sdk.setNodes([{ id: 'n1', url: 'http://[2001:db8::1]:8001' }])
  expect(sdk.convert([root])[0]?.resource.attributes['host.name']).toBe('2001:db8::1')
})

test('variables add resource attributes, but change neither service names nor sampling', () => {
  vi.stubEnv('OTEL_RESOURCE_ATTRIBUTES', 'service.namespace=shop,team=a%20b,service.name=other')
  vi.stubEnv('OTEL_SERVICE_NAME', 'other')
  vi.stubEnv('OTEL_TRACES_SAMPLER', 'always_off')
  expect(new SdkSpans('1').convert([root])[0]?.resource.attributes).toMatchObject({
    'service.namespace': 'shop',
    team: 'a b',
    'service.name': 'gateway',
  })
})

test('the request names a trace whose caller is in another backend', () => {
  const background = { ...root, spanId: failed.spanId, name: 'background work', startMs: root.endMs }
  const resourceSpans = stored(background, { ...root, parentId: 'f'.repeat(16) })
  expect(summaryOf({ traceId, resourceSpans, bytes: 0 }).rootOperationName).toBe(root.name)
})
