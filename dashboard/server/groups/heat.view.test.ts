import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { Cluster } from '../cluster/cluster.ts'
import { sourcesOf } from '../sources.ts'
import { heat } from './heat.view.ts'

const shards = [{ shard: 'kv.0', group: 'kv.0' }]

test('the heat of a past moment reads no more of the tapes than its five minutes', async () => {
  const read: URLSearchParams[] = []
  const node = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://n1')
    if (pathname === '/admin/recording') {
      read.push(searchParams)
      response.end()
      return
    }
    response.setHeader('Content-Type', 'application/json')
    response.end(JSON.stringify(pathname === '/admin/map' ? { keyspaces: { kv: { shards } } } : now))
  })
  await new Promise<void>(resolve => node.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void node.close().closeAllConnections())
  const nodes = [{ id: 'n1', url: `http://127.0.0.1:${(node.address() as AddressInfo).port}` }]
  const now = { cluster: 'c', node: 'n1', ready: true, nodes, groups: [], links: {}, second: {} }
  const sources = sourcesOf(new Cluster({ launcher: undefined, nodes }, () => 'token'))
  const { keyspaces } = await heat.read({ group: 'kv.0', at: 1_000_000 }, sources)
  expect(keyspaces).toEqual({ 'kv.0': 'kv' })
  expect(read.map(query => [query.get('from'), query.get('to')])).toEqual([['700000', '1000000']])
})
