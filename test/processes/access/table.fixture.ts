/** The access table: every route, every kind of caller, and what each may do. docs/explanation/security-model.md describes the same. */
import { type ChildProcess, fork } from 'node:child_process'
import { request } from 'node:http'
import { join } from 'node:path'
import { adminToken, viewerToken } from '../../../cluster/src/node/http/auth/access.ts'
import { cookieName, signSession } from '../../../cluster/src/node/http/auth/signed-sessions.ts'
import { hashToken } from '../../../cluster/src/node/http/auth/token-verifier.ts'

/** For whom each route is. A route that is missing here fails `access.test.ts`. */
export const ofNodes = {
  health: 'GET /healthz OPTIONS /healthz GET /readyz OPTIONS /readyz',
  /** The handshake that follows requires the cluster secret. */
  mesh: 'UPGRADE /mesh UPGRADE /mesh?exchange',
  metrics: 'GET /metrics',
  /** Of a node, load balancers ask for it by default. An application has another one for that. */
  home: 'GET / OPTIONS /',
  clients: `
    GET /openapi.json  UPGRADE /client   POST /tx              GET /tx/:id
    GET /kv/:keyspace     GET /kv/:keyspace/:key               PUT /kv/:keyspace/:key
    DELETE /kv/:keyspace/:key                POST /kv/:keyspace/:key/cas`,
  shop: `
    POST /orders/create/:user_id             GET /orders/find/:order_id
    POST /orders/addItem/:order_id/:item_id  POST /orders/addItem/:order_id/:item_id/:quantity
    DELETE /orders/remove/:order_id          DELETE /orders/removeItem/:order_id/:item_id
    POST /orders/checkout/:order_id
    POST /orders/batch_init/:n/:n_items/:n_users/:item_price
    POST /orders/batch_init/:n/:n_items/:n_users/:item_price/:prefix
    POST /stock/item/create/:price           GET /stock/find/:item_id
    POST /stock/add/:item_id/:amount         POST /stock/subtract/:item_id/:amount
    POST /stock/batch_init/:n/:starting_stock/:item_price
    POST /stock/batch_init/:n/:starting_stock/:item_price/:prefix
    POST /payment/create_user                GET /payment/find_user/:user_id
    POST /payment/add_funds/:user_id/:amount POST /payment/pay/:user_id/:amount
    POST /payment/pay/:user_id/:order_id/:amount
    POST /payment/cancel/:user_id/:order_id  GET /payment/status/:user_id/:order_id
    POST /payment/status/:user_id/:order_id  POST /payment/batch_init/:n/:starting_money
    POST /payment/batch_init/:n/:starting_money/:prefix`,
  /** Like `clients`, in an application only. */
  actors: `
    GET /app/types        GET /app/actors    GET /app/actor    GET /app/entries
    GET /app/indexes      GET /app/find      POST /app/call    POST /app/call-report`,
  admins: `
    GET /admin/status     GET /admin/now     GET /admin/actors GET /admin/inspect/:type/:name
    GET /admin/links      GET /admin/deadletters               GET /admin/events     GET /admin/recording
    PUT /admin/recording  GET /admin/requests                  GET /admin/map        GET /admin/groups
    GET /admin/versions/:set                 GET /admin/audit/:group                 GET /admin/log/:group
    GET /admin/txns/:group                   GET /admin/backup                     POST /admin/leads ALL /admin/faults/*
    GET /admin/faults   POST /admin/faults   PUT /admin/faults   DELETE /admin/faults   DELETE /admin/faults/:id
    GET /admin/level      POST /admin/level                    GET /admin/plan       POST /admin/place
    POST /admin/nodes     PUT /admin/keyspaces/:name           DELETE /admin/keyspaces/:name
    POST /admin/move      POST /admin/split     POST /admin/merge
    GET /admin/balance    POST /admin/balance                  GET /admin/logs       GET /admin/functions
    GET /admin/tokens     GET /admin/token-table               ALL /admin/*
    PUT /admin/tokens/:name                  DELETE /admin/tokens/:name
    POST /admin/tokens/enable
    PUT /admin/mismatch   DELETE /admin/mismatch/:id
    GET /admin/sagas      GET /admin/sagas/status                    GET /admin/sagas/counts
    GET /admin/sagas/workers
    GET /admin/sagas/runs                    GET /admin/sagas/history                GET /admin/sagas/queues
    POST /admin/sagas/restart                POST /admin/sagas/signal                POST /admin/sagas/resume-all
    POST /admin/sagas/queues/pause           POST /admin/sagas/queues/resume         POST /admin/sagas/queues/limit
    POST /admin/sagas/queues/drain           GET /admin/sagas/queues/drain
    POST /admin/sagas/queues/purge           GET /admin/sagas/queues/purge           POST /admin/sagas/delete
    POST /admin/sagas/cancel                 POST /admin/sagas/retry                 POST /admin/sagas/skip`,
}
export const ofDashboards = {
  everybody: 'GET /healthz',
  clients: 'POST /v1/traces',
  metrics: 'GET /metrics',
  /** Like metrics, on the base port only. */
  discovery: 'GET /metrics/targets',
  readers: `
    GET /api/v3/services  GET /api/v3/operations               GET /api/v3/trace-summaries
    GET /api/v3/traces    GET /api/v3/traces/:id               ALL /api/*            GET /api/services
    GET /api/services/:service{.+}/operations                  GET /api/operations   GET /api/traces
    GET /api/traces/:id   POST /api/archive/:id                POST /api/transform   GET /api/dependencies
    GET /api/metrics/*`,
  admins: `
    UPGRADE /api/feed     GET /api/access   GET /api/views        GET /api/views/:name
    POST /api/order       GET /api/load      POST /api/load    DELETE /api/load      POST /api/stories/:name
    DELETE /api/stories   POST /api/leads    GET /assets/*     GET /*                ALL /api/faults
    ALL /api/cluster      ALL /api/events    ALL /api/recording                      POST /api/sagas/:command
    POST /api/sagas/signal                   POST /api/queues/drain                  POST /api/queues/:command`,
}
/** All of them are for admins. */
export const ofLaunchers = `
  GET /api/cluster  POST /api/nodes   GET /api/events    GET /api/recording  GET /api/secret  POST /api/secret
  GET /api/faults   POST /api/faults  DELETE /api/faults ALL /api/faults    GET /api/leader
  POST /api/nodes/:id/restart`
export type Doors = Readonly<Record<string, string>>
export const routesIn = (text = '') => text.match(/[A-Z]+ \S+/g) ?? []

const admin = adminToken('secret')
const bearer = (token: string) => ({ authorization: `Bearer ${token}` })
const cookie = (role: 'viewer' | 'operator') => ({
  cookie: `${cookieName(admin)}=${signSession(admin, 'cookie', role, Date.now())}`,
  'sec-fetch-site': 'same-origin',
  origin: 'http://127.0.0.1',
})
const named = (name: string, role = name, more = {}) => ({
  name,
  role,
  read: [],
  write: [],
  hash: hashToken(`synod_${name}`),
  signingKey: name,
  ...more,
})
const tokens = [
  named('client'),
  named('metrics'),
  named('viewer'),
  named('operator'),
  named('expired', 'operator', { expiresMs: 1 }),
]
const evil = 'https://evil.example'

export type Way = 'straight' | 'nginx' | 'haproxy'
type May = 'no' | 'look' | 'all'
interface Caller {
  readonly headers: Readonly<Record<string, string>>
  readonly way?: Way
  /** The open shop, clients, readers, admins. Health is for everybody. */
  readonly may: readonly [May, May, May, May]
  /** If it differs from what the caller may do as a client. */
  readonly metrics?: May
}
export const callers: Readonly<Record<string, Caller>> = {
  'a program on this machine': { headers: {}, may: ['all', 'no', 'no', 'no'] },
  'a name that was pointed here': { headers: { host: 'evil.example' }, may: ['no', 'no', 'no', 'no'] },
  'a name in the settings': { headers: { host: 'shop.example' }, may: ['all', 'no', 'no', 'no'] },
  'a page of another site': {
    headers: { origin: evil, 'sec-fetch-site': 'cross-site' },
    may: ['no', 'no', 'no', 'no'],
  },
  "a page of another site, in an operator's browser": {
    headers: { ...cookie('operator'), origin: evil, 'sec-fetch-site': 'cross-site' },
    may: ['no', 'no', 'no', 'no'],
  },
  // It writes its own name for the server into `Host`, and says nothing about the caller.
  'somebody behind nginx': { headers: { host: 'a.example' }, way: 'nginx', may: ['all', 'no', 'no', 'no'] },
  'somebody behind HAProxy': {
    headers: { host: 'a.example' },
    way: 'haproxy',
    may: ['no', 'no', 'no', 'no'],
  },
  'a client behind HAProxy': {
    headers: { host: 'shop.example', ...bearer('access') },
    way: 'haproxy',
    may: ['all', 'all', 'all', 'no'],
  },
  'a wrong secret': { headers: bearer(adminToken('other')), may: ['all', 'no', 'no', 'no'] },
  'the access token': { headers: bearer('access'), may: ['all', 'all', 'all', 'no'] },
  'a named client': { headers: bearer('synod_client'), may: ['all', 'all', 'no', 'no'], metrics: 'no' },
  'a metrics token': { headers: bearer('synod_metrics'), may: ['no', 'no', 'no', 'no'], metrics: 'all' },
  'a named viewer': { headers: bearer('synod_viewer'), may: ['look', 'look', 'look', 'look'] },
  'a named operator': { headers: bearer('synod_operator'), may: ['all', 'all', 'all', 'all'] },
  'an expired token': { headers: bearer('synod_expired'), may: ['no', 'no', 'no', 'no'] },
  'a revoked token': { headers: bearer('synod_revoked'), may: ['no', 'no', 'no', 'no'] },
  'a viewer': { headers: bearer(viewerToken(admin)), may: ['all', 'look', 'look', 'look'] },
  'an operator': { headers: bearer(admin), may: ['all', 'all', 'all', 'all'] },
  'an operator behind nginx': { headers: bearer(admin), way: 'nginx', may: ['all', 'all', 'all', 'all'] },
  "a viewer's browser": { headers: cookie('viewer'), may: ['all', 'look', 'look', 'look'] },
  "an operator's browser": { headers: cookie('operator'), may: ['all', 'all', 'all', 'all'] },
}

/** The last two are base ports that forward to the first node, and to the one with an access token. */
const serverNames = [
  'node',
  'application',
  'dashboard',
  'traces',
  'node with an access token',
  'shop',
  'shop with an access token',
]

const disguisedAsShop = 'DELETE /orders/../kv/kv/a  GET /stock/%2e%2e/kv/kv/a  GET /payments/a'

/** Starts the servers of `serverNames` on consecutive ports from `base`. */
export function startServers(base: number, execPath: string): Promise<ChildProcess> {
  const start = { base, admin, access: 'access', hosts: ['shop.example'], table: { version: 1, tokens } }
  const child = fork(join(import.meta.dirname, 'servers.ts'), [JSON.stringify(start)], { execPath })
  return new Promise((resolve, reject) => {
    child.once('message', () => resolve(child))
    child.once('exit', code => reject(new Error(`the servers exited with code ${code}`)))
  })
}

/** Whether the gate let it in, whatever the answer of the route behind it. */
function isLetIn(
  port: number,
  route: string,
  { headers }: Caller,
  below = '',
  mustBeServed = false,
): Promise<boolean> {
  const [method = '', pattern = ''] = route.split(' ')
  const path = below + pattern.replace(/:\w+(\{.*?\})?|\*/g, 'x')
  const isUpgrade = method === 'UPGRADE'
  const wish = isUpgrade
    ? {
        connection: 'Upgrade',
        upgrade: 'websocket',
        'sec-websocket-version': '13',
        'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
      }
    : {}
  const verb = isUpgrade ? 'GET' : method === 'ALL' ? 'POST' : method
  return new Promise((resolve, reject) => {
    const asked = request(
      { port, path, method: verb, headers: { ...headers, ...wish }, agent: false },
      answer => {
        // A request that was not forwarded says nothing about the node's check.
        if (answer.statusCode === 503 && mustBeServed) reject(new Error(`${route} was not forwarded`))
        answer.resume().once('end', () => resolve(answer.statusCode !== 401 && answer.statusCode !== 403))
      },
    )
    asked.once('upgrade', (_answer, socket) => resolve(socket.destroy() !== undefined))
    asked.once('error', reject).end()
  })
}

/** A viewer may watch the cluster by a socket. The one of clients takes writes. */
const changes = (route: string) => !/^(GET|OPTIONS|UPGRADE \/api\/feed)\b/.test(route)

/** Reads that can return credentials, and one that stands for any unlisted route. */
const notForViewers: readonly string[] = routesIn(
  'GET /admin/backup  GET /admin/token-table  GET /tx/:id  GET /payments/a',
)

/** The routes on which the servers from port `base` treat the caller differently from the table. */
export async function violations(base: number, caller: Caller): Promise<string[]> {
  const [openShop, clients, readers, admins] = caller.may
  const wrong: string[] = []
  const check = async (at: number, routes: string | undefined, may: May, below?: string) => {
    await Promise.all(
      routesIn(routes).map(async route => {
        const isIn = await isLetIn(base + at, route, caller, below, at >= 5)
        const expected =
          may === 'all' || (may === 'look' && !changes(route) && !notForViewers.includes(route))
        if (isIn !== expected) wrong.push(`${serverNames[at]}: ${route}`)
      }),
    )
  }
  const hasAccessToken = caller.headers.authorization === 'Bearer access'
  for (const [at, shop, data] of [
    [0, openShop, hasAccessToken ? 'no' : clients],
    [4, clients, clients],
  ] as const) {
    await check(at, `${ofNodes.health} ${ofNodes.mesh} ${ofNodes.home}`, 'all')
    await check(at, ofNodes.shop, shop)
    await check(at, `${ofNodes.clients} ${disguisedAsShop}`, data)
    await check(at, ofNodes.metrics, caller.metrics ?? data)
    await check(at, ofNodes.admins, admins)
  }
  await check(1, 'GET /_synod POST /orders UPGRADE /own', 'all')
  await check(1, `${ofNodes.health} ${ofNodes.mesh}`, 'all', '/_synod')
  await check(1, ofNodes.metrics, caller.metrics ?? clients, '/_synod')
  await check(1, `${ofNodes.home} ${ofNodes.clients} ${ofNodes.shop} ${ofNodes.actors}`, clients, '/_synod')
  await check(1, ofNodes.admins, admins, '/_synod')
  await check(2, ofDashboards.everybody, 'all')
  await check(2, ofDashboards.discovery, caller.metrics ?? clients)
  await check(2, ofDashboards.admins, admins)
  await check(2, ofNodes.shop, openShop)
  await check(5, ofNodes.shop, openShop)
  await check(6, ofNodes.shop, clients)
  for (const at of [2, 3]) {
    await check(at, ofDashboards.clients, clients)
    await check(at, ofDashboards.metrics, caller.metrics ?? clients)
    await check(at, ofDashboards.readers, readers)
  }
  return wrong
}
