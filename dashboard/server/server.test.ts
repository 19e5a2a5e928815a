/** The base port in front of a launcher that answers as the test defines. */
import { createServer, type IncomingMessage, request, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Access, type ClusterView, type NodeStatus, signSession } from '@synod/cli/edge'
import { Hono } from 'hono'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { administration } from './administration.ts'
import { Cluster } from './cluster/cluster.ts'
import { Pages } from './pages/pages.ts'
import { dashboardServer } from './server.ts'
import { sourcesOf } from './sources.ts'

const tokens = { admin: 'admin-token', access: 'access-token' }
const ready: NodeStatus = { id: 'n1', url: '', state: 'ready', pid: 5, restarts: 0, detail: '' }
const groups = [
  { group: 'kv.0', role: 'leader' },
  { group: 'orders.0', role: 'leader' },
  { group: 'stock.0', role: 'follower' },
]

let view: ClusterView
let asked: string[]
let launcher: Server
let dashboard: Server
beforeEach(async () => {
  asked = []
  // It is the node, too.
  launcher = createServer((incoming, response) => {
    void bodyOf(incoming).then(body => {
      const { method, url, headers } = incoming
      asked.push([method, url, headers.authorization, headers.origin, body].filter(Boolean).join(' '))
      response.setHeader('Content-Type', 'application/json')
      response.statusCode = url === '/api/faults' ? 409 : 200
      response.end(JSON.stringify(url === '/admin/groups' ? groups : view))
    })
  })
  const url = await listening(launcher)
  view = {
    ...{ cluster: 'shop-<1>', data: '/data', launcherPid: 1, faultsAllowed: true, faults: [] },
    nodes: [{ ...ready, url }],
    dashboard: null,
  }
  const cluster = new Cluster({ launcher: url, nodes: [] }, () => tokens.admin)
  const traces = new Hono().all('/*', c => c.text(`traces: ${c.req.path}`))
  dashboard = dashboardServer(sourcesOf(cluster), { ...tokens, port: 8000 }, traces, new Pages())
  await listening(dashboard)
})
afterEach(() => {
  for (const server of [launcher, dashboard]) {
    server.closeAllConnections()
    server.close()
  }
})

function listening(server: Server): Promise<string> {
  return new Promise(resolve =>
    server.listen(0, '127.0.0.1', () =>
      resolve(`http://127.0.0.1:${(server.address() as AddressInfo).port}`),
    ),
  )
}

async function bodyOf(message: IncomingMessage): Promise<string> {
  const chunks = await message.toArray()
  return Buffer.concat(chunks).toString()
}

type Headers = Readonly<Record<string, string>>
interface Sent {
  readonly method?: string
  readonly headers?: Headers
  readonly body?: string
}

const admin = { authorization: `Bearer ${tokens.admin}` }

/** As the command line, unless there are other headers. `fetch` would not send a foreign Host. */
function send(path: string, { method = 'GET', headers = admin, body }: Sent = {}) {
  const { port } = dashboard.address() as AddressInfo
  return new Promise<{ status: number | undefined; body: string }>((resolve, reject) => {
    const outgoing = request({ host: '127.0.0.1', port, path, method, headers }, answer => {
      bodyOf(answer).then(text => resolve({ status: answer.statusCode, body: text }), reject)
    })
    outgoing.once('error', reject).end(body)
  })
}

describe('the page', () => {
  test('shows the cluster, with all texts escaped', async () => {
    const { status, body } = await send('/')
    expect(status).toBe(200)
    expect(body).toContain('shop-&lt;1&gt;')
    expect(body).toContain('>kv.0, orders.0</td>')
    expect(body).toContain('>2 of 3 groups have a leader.<')
    expect(body).toContain(' status --data /data</code>')
    expect(body).toContain(`href="${view.nodes[0]?.url}/openapi.json"`)
  })

  test('marks a node that is not ready by more than colour, and says why', async () => {
    view = { ...view, nodes: [{ ...ready, state: 'refused', detail: 'a <b> file' }] }
    const { body } = await send('/')
    expect(body).toContain('<span class="down">refused</span> (a &lt;b&gt; file)')
    expect(body).toContain('class="down">No node reports which groups have a leader.<')
  })

  test('is the only one: keys are served by the nodes', async () => {
    expect(await send('/kv/kv/1')).toMatchObject({
      status: 404,
      body: expect.stringContaining('no route for GET /kv/kv/1; the key-value API is served by the nodes'),
    })
  })
})

describe("the launcher's API", () => {
  test('gets method, query and body, and answers through the base port', async () => {
    expect(JSON.parse((await send('/api/cluster')).body)).toEqual(view)
    await send('/api/events?limit=5')
    const refused = await send('/api/faults', { method: 'POST', body: '{"kind":"heal"}' })
    expect(refused.status).toBe(409)
    const token = `Bearer ${tokens.admin}`
    expect(asked).toEqual([
      `GET /api/cluster ${token}`,
      `GET /api/events?limit=5 ${token}`,
      `POST /api/faults ${token} {"kind":"heal"}`,
    ])
  })

  test('does not move leads: a node does', async () => {
    const body = '{"group":"kv.0","node":"n1"}'
    expect((await send('/api/leads', { method: 'POST', body })).status).toBe(200)
    expect(asked.at(-1)).toBe(`POST /admin/leads Bearer ${tokens.admin} ${body}`)
    view = { ...view, nodes: [] }
    expect((await send('/api/leads', { method: 'POST', body })).status).toBe(503)
  })

  const order = { method: 'POST', body: '{"kind":"heal"}' }
  test.each<[string, Headers, number]>([
    ['a program on this machine', {}, 401],
    ['a foreign name that leads here', { host: 'evil.example' }, 401],
    ['a foreign name like an address', { host: '127.0.0.1.evil.example' }, 401],
    ['a page of another site', { origin: 'https://evil.example' }, 403],
    ['a sandboxed page', { origin: 'null' }, 403],
    ['a proxy on this machine', { 'x-forwarded-for': '10.1.2.3' }, 401],
    ['the access token', { 'x-real-ip': '10.1.2.3', authorization: `Bearer ${tokens.access}` }, 401],
  ])('is closed to %s', async (_who, headers, status) => {
    expect((await send('/api/faults', { ...order, headers })).status).toBe(status)
    // With its dots resolved, each path is the one above.
    for (const around of ['/healthz/..', '/healthz/%2e%2e', '/api/traces/../..', '/v1/..', '/']) {
      await send(`${around}/api/faults`, { ...order, headers })
    }
    expect(asked).toEqual([])
  })

  test('is open to the admin token from everywhere', async () => {
    const headers = { 'x-forwarded-for': '10.1.2.3', authorization: `Bearer ${tokens.admin}` }
    expect((await send('/api/cluster', { headers })).status).toBe(200)
  })

  test('is not asked with a large body', async () => {
    const answer = await send('/api/faults', { method: 'POST', body: 'x'.repeat(1024 * 1024) })
    expect(answer).toMatchObject({ status: 413, body: expect.stringContaining('limit of 65536 bytes') })
    expect(asked).toEqual([])
  })

  test('is missing for nodes that were started one by one, but their state is known', async () => {
    const nodes = view.nodes.map(({ url }) => ({ id: 'unknown', url }))
    const cluster = new Cluster({ launcher: undefined, nodes }, () => tokens.admin)
    const app = administration(sourcesOf(cluster), new Pages(), new Access(tokens))
    view = { ...view, nodes: [...view.nodes, { ...ready, id: 'n2', url: 'http://127.0.0.1:1' }] }
    await expect
      .poll(async () => (await app.request('/api/cluster')).json())
      .toMatchObject({
        cluster: view.cluster,
        nodes: [
          { id: 'n1', state: 'starting' },
          { id: 'n2', state: 'stopped', detail: 'is not responding' },
        ],
      })
    const refused = await app.request('/api/faults')
    expect(refused.status).toBe(404)
    expect(await refused.text()).toContain('these nodes are not managed by a launcher')
  })

  test('does not answer: only a question has surely done nothing', async () => {
    launcher.close()
    launcher.closeAllConnections()
    expect(await send('/api/cluster')).toMatchObject({
      status: 503,
      body: expect.stringContaining('the launcher is not responding'),
    })
    expect(await send('/api/faults', order)).toMatchObject({
      status: 504,
      body: expect.stringContaining('the outcome is unknown, check with GET /api/faults'),
    })
  })
})

const isAway = { 'x-forwarded-for': '10.1.2.3' }
/** Answers to those who send traces, read figures, and read traces. */
test.each<[string, Headers, readonly number[]]>([
  ['this machine', {}, [401, 401, 401]],
  ['the access token', { ...isAway, authorization: `Bearer ${tokens.access}` }, [200, 200, 200]],
  ['the admin token', { ...isAway, ...admin }, [200, 200, 200]],
  ['another machine', isAway, [401, 401, 401]],
  ['a wrong token', { ...isAway, authorization: 'Bearer access-tokem' }, [401, 401, 401]],
  ['a foreign name that leads here', { host: 'evil.example' }, [401, 401, 401]],
  ['a page of another site that sends', { origin: 'https://evil.example' }, [403, 401, 401]],
])('traces, for %s', async (_who, headers, statuses) => {
  const asked = ['POST /v1/traces', 'GET /metrics', 'GET /api/services'].map(async line => {
    const [method = '', path = ''] = line.split(' ')
    const { status, body } = await send(path, { method, headers })
    expect(body).toContain(status === 200 ? `traces: ${path}` : 'urn:synod:problem')
    return status
  })
  expect(await Promise.all(asked)).toEqual(statuses)
})

describe('a browser on another machine', () => {
  const html = { accept: 'text/html' }

  test('gets a page that says how to enter', async () => {
    const { status, body } = await send('/score', { headers: html })
    expect(status).toBe(401)
    expect(body).toMatch(/<h1>Sign in to view .* cluster link --url 8000<\/code>/s)
  })

  test('enters by a link, and sees the cluster but changes nothing', async () => {
    const pass = signSession(tokens.admin, 'link', 'viewer', Date.now())
    const { port } = dashboard.address() as AddressInfo
    const entered = await fetch(`http://127.0.0.1:${port}/enter?pass=${pass}`, { headers: isAway })
    const cookie = entered.headers.get('set-cookie')?.split(';')[0] ?? ''
    const headers = { ...isAway, cookie, host: 'synod.example', origin: 'http://synod.example' }
    expect(JSON.parse((await send('/api/cluster', { headers })).body)).toEqual(view)
    expect(JSON.parse((await send('/api/access', { headers })).body)).toEqual({ role: 'viewer' })
    expect(await send('/api/services', { headers })).toMatchObject({ status: 200 })
    asked = []
    for (const path of ['/api/faults', '/api/load', '/api/leads', '/v1/traces']) {
      const refused = await send(path, { method: 'POST', headers, body: '{}' })
      expect(refused).toMatchObject({
        status: 403,
        body: expect.stringContaining('viewer role is read-only'),
      })
    }
    expect(asked).toEqual([])
  })
})

test('health is for everybody', async () => {
  expect((await send('/healthz', { headers: { host: 'evil.example' } })).status).toBe(200)
})
