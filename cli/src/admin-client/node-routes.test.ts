/** Real node servers and relays, with small handlers in place of the nodes' routes. */

import { createServer as createTlsServer } from 'node:https'
import { createServer } from 'node:net'
import { writeTlsFiles } from '@synod/cluster/config/tls.fixture.ts'
import { trustCaFile } from '@synod/cluster/config/tls-client.ts'
import { createCa, issueCertificate } from '@synod/cluster/launcher/certificates.ts'
import { viewerToken } from '@synod/cluster/node/http/auth/access.ts'
import { maxRelayedRequests, Relay } from '@synod/cluster/node/http/relay.ts'
import { createNodeServer, type Fetch, type NodeServer } from '@synod/cluster/node/http/server.ts'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { askAll, askOne } from './ask-nodes.ts'
import { httpBalancer, listening } from './balancer.fixture.ts'
import { callAny } from './call-node.ts'
import { type FoundCluster, findCluster } from './find-cluster.ts'
import { clientNodes, setEntryPoints } from './node-routes.ts'

const token = 'admin'
const ids = ['n1', 'n2', 'n3']

afterEach(() => setEntryPoints([]))

interface TestNode {
  readonly http: NodeServer
  readonly requests: Request[]
  url: string
  handle?: Fetch
}

interface Setup {
  /** Default: the real addresses. */
  readonly advertised?: readonly string[]
  /** The nodes that cannot relay. */
  readonly old?: readonly string[]
  readonly admin?: string
}

async function startNodes({
  advertised,
  old = [],
  admin = token,
}: Setup = {}): Promise<[TestNode, TestNode, TestNode]> {
  const nodes: TestNode[] = []
  const clusterId = crypto.randomUUID()
  for (const id of ids) {
    const http = createNodeServer(id, { admin, access: 'client' })
    const node: TestNode = { http, url: await listening(http.server), requests: [] }
    const relay = new Relay({
      node: id,
      urlOf: name => nodes[ids.indexOf(name)]?.url,
      clusterId: () => clusterId,
    })
    const serve: Fetch = (request, env) => {
      const path = env.incoming.url
      node.requests.push(request)
      if (path === '/api/cluster') return new Response(null, { status: 404 })
      if (path?.startsWith('/kv') && node.handle) return node.handle(request, env)
      const members = nodes.map(({ url }, at) => ({ id: ids[at], url: advertised?.[at] ?? url }))
      return Response.json({ node: id, nodes: members })
    }
    http.serve(serve, { relay: old.includes(id) ? undefined : relay })
    nodes.push(node)
  }
  return nodes as [TestNode, TestNode, TestNode]
}

const urlsOf = (nodes: readonly { url: string }[]): string[] => nodes.map(({ url }) => url)
const hanging = (): Promise<string[]> => Promise.all(ids.map(() => listening(createServer())))
const resetting = (): Promise<string[]> =>
  Promise.all(ids.map(() => listening(createServer(socket => socket.once('data', () => socket.destroy())))))
const writesTo = (nodes: readonly TestNode[]): number[] =>
  nodes.map(({ requests }) => requests.filter(({ method }) => method === 'PUT').length)

async function responders(found: FoundCluster, path = '/groups'): Promise<string[]> {
  const results = await askAll<{ node: string }>(found, path)
  return results.map(result => ('answer' in result ? result.answer.node : result.problem))
}

function relayed(url: string, node: string, init: RequestInit = {}, bearer = token): Promise<Response> {
  return fetch(url, { ...init, headers: { 'Synod-Node': node, Authorization: `Bearer ${bearer}` } })
}

test('each node is reached through a round-robin balancer while its advertised address hangs', async () => {
  const nodes = await startNodes({ advertised: await hanging() })
  const found = await findCluster({ url: await httpBalancer(urlsOf(nodes)), token })
  expect(await responders(found)).toEqual(ids)
  for (const _ of ids) expect(await askOne(found, 'n2', '/groups')).toMatchObject({ node: 'n2' })
})

test('a tunnel may listen at the advertised address of another node', async () => {
  const advertised = await resetting()
  const [, n2] = await startNodes({ advertised })
  advertised[0] = n2.url
  expect(await responders(await findCluster({ url: n2.url, token }))).toEqual(ids)
})

test('the relay adds no privileges, and reaches only members', async () => {
  const [n1, n2, n3] = await startNodes()
  const viewer = viewerToken(token)
  const statusOf = async (path: string, node: string, bearer: string, method = 'GET'): Promise<number> =>
    (await relayed(n1.url + path, node, { method }, bearer)).status
  expect(await statusOf('/healthz', 'n2', 'wrong')).toBe(401)
  expect(await statusOf('/kv/a', 'n2', 'wrong')).toBe(401)
  expect(await statusOf('/kv/a', 'n2', 'client')).toBe(403)
  expect(await statusOf('/kv/a', 'n2', viewer, 'PUT')).toBe(403)
  expect(await statusOf('/admin/nodes', 'n2', viewer, 'POST')).toBe(403)
  expect(await statusOf('/mesh', 'n2', token)).toBe(403)
  expect(await statusOf('/kv/a', n2.url, token)).toBe(404)
  n3.url = n2.url
  expect(await (await relayed(`${n1.url}/kv/a`, 'n3')).text()).toContain('the address of n3 leads to n2')
  expect(n2.requests).toEqual([])
  expect(await statusOf('/admin/now', 'n2', viewer)).toBe(200)
  expect(n2.requests[0]?.headers.get('authorization')).toBe(`Bearer ${viewer}`)
})

test('a client token uses the entry point without a rejected request', async () => {
  const [{ url, http }] = await startNodes()
  const check = vi.spyOn(http.access, 'check')
  expect(urlsOf((await findCluster({ url, token: 'client' }, { isDataOnly: true })).nodes)).toEqual([url])
  expect(check.mock.results.map(({ value }) => value)).toEqual([undefined])
})

test('a slow reader holds the member back, and a truncated response is an error', async () => {
  const [n1, n2] = await startNodes()
  const chunk = new Uint8Array(2 ** 20)
  let sentMb = 0
  const pull = (stream: ReadableStreamDefaultController): void =>
    ++sentMb > 100 ? stream.close() : stream.enqueue(chunk)
  n2.handle = () => new Response(new ReadableStream({ pull }))
  const response = await relayed(`${n1.url}/kv/a`, 'n2')
  // Each round trip lets the stream advance.
  for (let turn = 0; turn < 100; turn++) await (await relayed(`${n1.url}/healthz`, 'n2')).text()
  expect(sentMb).toBeLessThan(64)
  n2.http.close()
  await expect(response.arrayBuffer()).rejects.toThrow('terminated')
})

test('requests to a member that hangs are limited, and released when their callers give up', async () => {
  const [n1, n2] = await startNodes()
  n2.handle = () => new Promise(() => undefined)
  const callers = Array.from({ length: maxRelayedRequests }, () => new AbortController())
  const ended = Promise.allSettled(callers.map(({ signal }) => relayed(`${n1.url}/kv/a`, 'n2', { signal })))
  await expect.poll(() => n2.requests.length).toBe(maxRelayedRequests)
  const statusOf = async (node: string): Promise<number> => (await relayed(`${n1.url}/healthz`, node)).status
  expect([await statusOf('n2'), await statusOf('n3')]).toEqual([503, 200])
  for (const caller of callers) caller.abort()
  await ended
  await expect.poll(() => statusOf('n2')).toBe(200)
})

test('a write moves to the next node only if it was not sent', async () => {
  const nodes = await startNodes({ advertised: await resetting() })
  const [n1, n2, n3] = nodes
  const found = await findCluster({ url: n3.url, token })
  await responders(found)
  n1.handle = () => new Promise(() => n1.http.close())
  n2.handle = async request => Response.json(await request.json())
  const put = { method: 'PUT', body: 'value' }
  await expect(callAny(found, '/kv/a', put)).rejects.toThrow(
    /n3 lost its connection to n1.*outcome is unknown/,
  )
  expect(writesTo(nodes)).toEqual([1, 0, 0])
  expect(await callAny(found, '/kv/a', put)).toEqual({ status: 200, body: 'value' })
  expect(writesTo(nodes)).toEqual([1, 1, 0])
})

test('a command continues on the advertised addresses when its entry point stops', async () => {
  const [n1] = await startNodes()
  const found = await findCluster({ url: n1.url, token })
  expect(await responders(found)).toEqual(ids)
  n1.http.close()
  expect(await responders(found)).toEqual([expect.stringContaining('ECONNREFUSED'), 'n2', 'n3'])
})

test('another cluster at the advertised addresses gets neither a token nor a write', async () => {
  const others = await startNodes()
  const [n1, n2] = await startNodes({ advertised: urlsOf(others) })
  n1.http.close()
  const found = await findCluster({ url: n2.url, token })
  expect(await responders(found)).toEqual([expect.stringContaining('is not n1 of this cluster'), 'n2', 'n3'])
  await callAny(found, '/kv/a', { method: 'PUT' })
  const received = others.flatMap(({ requests }) => requests)
  expect(received.filter(({ headers }) => headers.has('authorization'))).toEqual([])
})

test('a backend that is down fails no read', async () => {
  const [n1, n2] = await startNodes({ advertised: await resetting() })
  const [down = ''] = await resetting()
  const found = await findCluster({ url: await httpBalancer([down, n1.url, n2.url]), token })
  for (const node of ids) expect(await askOne(found, node, '/groups')).toMatchObject({ node })
})

test('a node that cannot relay serves its own state and cluster-wide requests', async () => {
  const others = await startNodes({ old: ids, admin: 'another' })
  const nodes = await startNodes({ advertised: urlsOf(others), old: ids })
  const found = await findCluster({ url: nodes[1].url, token })
  const problem = expect.stringContaining('cannot relay')
  expect(await responders(found)).toEqual([problem, 'n2', problem])
  await callAny(found, '/kv/a', { method: 'PUT' })
  expect(writesTo([...nodes, ...others])).toEqual([0, 1, 0, 0, 0, 0])
})

test.each([
  [['n1', 'n2'], '/groups'],
  [ids, '/now'],
])('behind a balancer whose nodes %s cannot relay, %s comes from the right node', async (old, path) => {
  const nodes = await startNodes({ advertised: await resetting(), old })
  const found = await findCluster({ url: await httpBalancer(urlsOf(nodes)), token })
  expect(await responders(found, path)).toEqual(ids)
})

test('load generators use the entry point if the advertised addresses lead elsewhere', async () => {
  const urlsFrom = async (url: string): Promise<string[]> =>
    urlsOf(await clientNodes((await findCluster({ url, token })).nodes, token))
  const local = await startNodes()
  expect(await urlsFrom(local[0].url)).toEqual(urlsOf(local))
  const advertised = urlsOf(local)
  const [{ url }, n2] = await startNodes({ advertised })
  expect(await urlsFrom(url)).toEqual([url, url, url])
  advertised[1] = n2.url
  expect(await urlsFrom(url)).toEqual([n2.url, n2.url, n2.url])
})

test('the certificate behind a port forward must cover the given name', async () => {
  const ca = await createCa()
  const { caFile } = writeTlsFiles({ ca: ca.cert })
  const server = createTlsServer(await issueCertificate(ca, ['n1.test']), (_, response) =>
    response.setHeader('Content-Type', 'application/json').end('{}'),
  )
  const options = { url: new URL(await listening(server)).port, token, caFile }
  onTestFinished(() => trustCaFile(undefined))
  await expect(findCluster(options)).rejects.toThrow('with --tls-server-name')
  await expect(findCluster({ ...options, tlsServerName: 'n2.test' })).rejects.toThrow('host name')
  await findCluster({ ...options, tlsServerName: 'n1.test' })
})
