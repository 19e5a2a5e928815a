import type { FoundRequest } from '@synod/cli'
import type { Span } from '@synod/cluster/recording'
import { expect, test } from 'vitest'
import { waterfallOf } from './run-trace.view.ts'

const request = (route: string, atMs: number) =>
  ({ spanId: route, route, path: '', node: 'n1', outcome: 'ok', atMs, tookMs: 5 }) as FoundRequest
const span = (name: string, startMs: number, attributes = {}) =>
  ({ spanId: name, name, node: 'n1', startMs, endMs: startMs + 5, attributes }) as Span

test('recorded and stored steps appear once each, in order, without replication', () => {
  const { lines, startMs, endMs } = waterfallOf(
    [request('ship', 3_600_000), request('charge', 20)],
    [span('hold', 10), span('charge', 20), span('commit', 21, { 'synod.group': 'app.0' })],
  )
  expect(lines.map(({ name }) => name.trim())).toEqual(['run', 'hold', 'charge', 'ship'])
  expect([startMs, endMs]).toEqual([10, 3_600_005])
  expect(() => waterfallOf([], [])).toThrow('expired')
})
