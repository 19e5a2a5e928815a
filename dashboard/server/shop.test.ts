/** The shop on the base port, in front of a mock launcher and mock nodes. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, request, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterEach, expect, test } from 'vitest'
import { Cluster } from './cluster/cluster.ts'
import { Pages } from './pages/pages.ts'
import { dashboardServer } from './server.ts'
import { sourcesOf } from './sources.ts'

const servers: Server[] = []
afterEach(() => {
  for (const server of servers.splice(0)) server.close().closeAllConnections()
})

async function listening(server: Server) {
  servers.push(server)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** Responds to the shop's routes with its name and the credentials that it got. */
async function node(
  id: string,
  { state = 'ready', isReady = true, groups = [{ member: {} }] as object[] } = {},
) {
  const server = createServer(({ url, headers }, response) => {
    if (url === '/readyz') response.writeHead(isReady ? 200 : 503).end('{}')
    else if (url === '/admin/now') response.end(JSON.stringify({ groups }))
    else response.end(`${id} ${headers.authorization}`)
  })
  return { id, state, url: await listening(server) }
}

async function basePort(nodes: readonly object[] | undefined) {
  const launcher =
    nodes && (await listening(createServer((_, response) => response.end(JSON.stringify({ nodes })))))
  const sources = sourcesOf(new Cluster({ launcher, nodes: [] }, () => 'admin'))
  const traces = { fetch: () => new Response() }
  const url = await listening(
    dashboardServer(sources, { admin: 'admin', isShopOpen: true, port: 0 }, traces, new Pages()),
  )
  return async (path: string) => {
    const [reply] = (await once(request(url, { method: 'POST', path }).end(), 'response')) as [
      IncomingMessage,
    ]
    return `${reply.statusCode} ${await text(reply)}`
  }
}

test("only the shop's paths are forwarded, and without the dashboard's token", async () => {
  const post = await basePort([await node('n1')])
  for (const path of ['/orders/checkout/1', '/stock/add/1/1', '/payment/create_user', '/orders/unknown'])
    expect(await post(path)).toBe('200 n1 undefined')
  const others = [
    '/kv/kv/a',
    '/admin/leads',
    '/ordersx',
    '/constructor',
    '/orders/../tx',
    '/orders/%2e%2e/tx',
  ]
  for (const path of others) expect(await post(path), path).toMatch(/^401 /)
})

test('nodes that are paused, not ready, cut off or drained get no requests while another is healthy', async () => {
  const nodes = [
    await node('n1', { state: 'paused' }),
    await node('n2', { isReady: false }),
    await node('n3', { groups: [{ member: { leaderlessForMs: 5 } }] }),
  ]
  const post = await basePort(nodes)
  await expect.poll(() => post('/payment/create_user')).toBe('200 n3 undefined')
  nodes.push(await node('n4'), await node('n5', { groups: [{}] }))
  const six = () => Promise.all(Array.from({ length: 6 }, () => post('/payment/create_user')))
  await expect.poll(async () => new Set(await six())).toEqual(new Set(['200 n4 undefined']))
})

test('without a launcher, the response says where the shop is', async () => {
  const post = await basePort(undefined)
  expect(await post('/payment/create_user')).toMatch(/^404 .*the shop API is served by the nodes/)
})
