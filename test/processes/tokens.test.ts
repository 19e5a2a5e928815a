/** Named tokens on a cluster that requires a token, and in an application. */
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { decodeReceived, encode } from '@synod/runtime/protocol'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { AccessDenied, connect, DefiniteError } from '../../cluster/src/client/index.ts'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { ofLaunchers, routesIn } from './access/table.fixture.ts'
import { cli, RealCluster, until } from './cluster.fixture.ts'
import { historyFolder } from './load.fixture.ts'

const folder = historyFolder()
let cluster: RealCluster
let web = ''
let metrics = ''
beforeAll(async () => {
  const config = join(folder, 'cluster.yaml')
  writeFileSync(config, 'access: { requireToken: true }\n')
  cluster = await RealCluster.startWithDashboard('--config', config, '--faults')
  web = await run('token', 'create', 'web', '--write', 'kv', '--read', 'stock', '--expires', '1d')
  metrics = await run('token', 'create', 'prometheus', '--role', 'metrics')
})
afterAll(() => cluster?.destroy())

async function run(verb: string, ...args: string[]) {
  const { code, stdout, stderr } = await cluster.cli(verb, ...args)
  expect(code, stdout + stderr).toBe(0)
  return stdout.trim()
}

async function create(name: string, settings: object) {
  const response = await asOwner(`${cluster.url(0)}/admin/tokens/${name}`, {
    method: 'PUT',
    body: JSON.stringify(settings),
  })
  const { token } = (await response.json()) as { token: string }
  for (const url of cluster.urls)
    await until('it is known', async () => (await send(token, `${url}/openapi.json`)).status === 200)
  return token
}

async function send(token: string, url: string, method = 'GET', body?: unknown, more = {}) {
  const headers = { ...(token && { Authorization: `Bearer ${token}` }), ...more }
  const response = await fetch(url, {
    method,
    headers,
    ...(body !== undefined && { body: JSON.stringify(body) }),
  })
  return { status: response.status, text: await response.text() }
}

const status = async (token: string, url: string) => (await send(token, url)).status
const reaches = (token: string, url: string, expected: number) =>
  until(`${url} returns ${expected}`, async () => (await status(token, url).catch(String)) === expected)

async function socket(token: string, url: string) {
  const opened = new WebSocket(url, { headers: { Authorization: `Bearer ${token}` } } as never)
  opened.binaryType = 'arraybuffer'
  onTestFinished(() => opened.close())
  await once(opened, 'open')
  return opened
}

test('anonymous callers get only health checks, and the CLI keeps working', async () => {
  for (const path of ['/', '/healthz']) expect(await status('', cluster.url(0) + path)).toBe(200)
  const home = await fetch(cluster.url(0), { headers: { accept: 'text/html' } })
  expect(await home.json()).toEqual({ status: 'ready', node: 'n1' })
  for (const url of [
    `${cluster.url(0)}/kv/kv`,
    `${cluster.url(1)}/metrics`,
    `${cluster.dashboard}/metrics/targets`,
  ])
    expect(await status('', url)).toBe(401)
  expect(await status(await run('token'), `${cluster.url(0)}/admin/status`)).toBe(200)
  expect(await run('token', 'list')).toMatch(/web +client +stock +kv/)
  await run('load', 'shop', '--users', '1', '--seconds', '1', '--orders', '20', '--keys', '5')
  await run('load', 'register', '--users', '1', '--seconds', '1')
})

test('the launcher serves no route to anonymous callers, clients or Prometheus', async () => {
  for (const route of routesIn(ofLaunchers)) {
    const [method, path] = route.replace('ALL', 'PUT').split(' ')
    const url = `${readRunning(cluster.data)?.launcherUrl}${path}`
    const responses = await Promise.all(['', web, metrics].map(token => send(token, url, method)))
    expect(
      responses.map(response => response.status),
      route,
    ).toEqual([401, 403, 403])
  }
})

test('[TK4] permissions apply to HTTP, the client and stored results', async () => {
  const other = await create('other', { read: ['kv'] })
  const body = { operations: [{ op: 'add', keyspace: 'kv', key: 'n', amount: 1, initial: 0 }] }
  const add = (token: string, node: number) =>
    send(token, `${cluster.url(node)}/tx`, 'POST', body, { 'Idempotency-Key': '"once"' })
  const first = await add(web, 0)
  expect(await add(web, 1)).toEqual({ ...first, status: 200 })
  expect(await add(other, 1)).toMatchObject({ status: 403 })
  const lookup = `${cluster.url(2)}/tx/${JSON.parse(first.text).id}`
  expect([await status(web, lookup), await status(other, lookup), (await asOwner(lookup)).status]).toEqual([
    200, 403, 200,
  ])
  expect((await send(web, `${cluster.url(0)}/stock/add/1/1`, 'POST')).text).toContain(
    'lacks write permission on keyspace stock',
  )

  const db = connect(cluster.urls, { token: other })
  onTestFinished(() => db.close())
  expect(await db.get('kv', 'n')).toMatchObject({ value: 1 })
  await expect(db.put('kv', 'n', 2)).rejects.toThrow(DefiniteError)
  await expect(db.get('orders', 'n')).rejects.toThrow('lacks read permission on keyspace orders')

  const request = async (token: string, message: object) => {
    const client = await socket(token, `${cluster.url(0)}/client`)
    client.send(
      new Uint8Array(encode([[1, { ...message, id: { session: 'same', sequence: 1 }, deadlineMs: 60_000 }]])),
    )
    return JSON.stringify(decodeReceived(Buffer.from((await once(client, 'message'))[0].data)))
  }
  expect(await request(web, { type: 'transact', ...body, firstIncomplete: 1 })).toContain('committed')
  expect(await request(web, { type: 'lookup', keyspace: 'kv', key: 'n' })).toContain('committed')
  expect(await request(other, { type: 'lookup', keyspace: 'kv', key: 'n' })).not.toContain('committed')
})

test('revocation and expiry close sockets on nodes and the dashboard', async () => {
  const ann = await create('ann', { role: 'operator' })
  await run('fault', 'list', '--token', ann)
  const urls = [...cluster.urls.map(url => `${url}/client`), `${cluster.dashboard}/api/feed`]
  const closed = (await Promise.all(urls.map(url => socket(ann, url)))).map(one => once(one, 'close'))
  const unaffected = await socket(web, `${cluster.url(0)}/client`)
  const db = connect(cluster.urls, { token: ann })
  onTestFinished(() => db.close())
  await db.put('kv', 'ann', 1)
  await run('token', 'revoke', 'ann', '--token', ann)
  await Promise.all(closed)
  for (const url of [...cluster.urls, cluster.dashboard])
    expect(await status(ann, `${url}/metrics`)).toBe(401)
  await expect(db.get('kv', 'ann')).rejects.toThrow(AccessDenied)

  const brief = await create('brief', { read: ['kv'], ttlMs: 8_000 })
  await once(await socket(brief, `${cluster.url(1)}/client`), 'close')
  expect((await send(brief, `${cluster.url(1)}/kv/kv`)).text).toContain('token brief expired')
  expect(unaffected.readyState).toBe(WebSocket.OPEN)
})

test('the rejections and the expiry above are in the metrics and audit logs', async () => {
  const scrape = async (url: string) => (await send(metrics, `${url}/metrics`)).text
  const log = (file: string) => readFileSync(join(cluster.data, file), 'utf8')
  const text = await scrape(cluster.url(1))
  expect(text).toContain('synod_auth_rejections_total{reason="missing"} 1\n')
  expect(text).toContain('synod_auth_rejections_total{reason="expired"} 1\n')
  expect(text).toContain('synod_token_expiring{token="brief"} 1\n')
  expect(log('n2/node.log')).toContain('token brief expired at')
  const nodes = ['n1', 'n2', 'n3'].map(node => log(`${node}/node.log`)).join('')
  expect(nodes).toMatch(/"POST \/stock\/add","tokenName":"web".*lacks write permission/)
  expect(nodes).toMatch(/"POST \/tx","tokenName":"other".*lacks write permission/)
  expect(nodes).toMatch(/"GET \/client","tokenName":"other".*lacks read permission/)
  expect(log('audit.log')).toMatch(/"tokenName":"web".*"reason":"forbidden"/)
  expect(await status('', `${cluster.dashboard}/enter?pass=wrong`)).toBe(401)
  expect(await scrape(cluster.dashboard)).toContain('synod_auth_rejections_total{reason="invalid"} 2\n')
  expect(log('dashboard/audit.log')).toMatch(/"tokenName":"ann".*"reason":"invalid"/)
})

test('[TK6] a partitioned node closes the socket when it reconnects', async () => {
  const closed = once(
    await socket(await create('cut', { read: ['kv'] }), `${cluster.url(0)}/client`),
    'close',
  )
  await run('fault', 'partition', 'n1|n2,n3')
  await until('the majority has a leader', async () => (await cluster.leaderOf('directory', 1)) !== 'n1')
  expect(await cluster.cli('token', 'revoke', 'cut')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('n1 did not respond'),
  })
  await cluster.mend()
  await closed
})

test('[TK7] the metrics token works after a restart without quorum', async () => {
  for (const node of ['n1', 'n2', 'n3']) await cluster.fault({ kind: 'kill', node })
  await cluster.fault({ kind: 'restart', node: 'n1' })
  await reaches(metrics, `${cluster.url(0)}/metrics`, 200)
  expect(await status(metrics, `${cluster.dashboard}/metrics`)).toBe(200)
  expect(await status(metrics, `${cluster.url(0)}/admin/backup`)).toBe(403)
  expect(await status(web, `${cluster.url(0)}/openapi.json`)).toBe(503)
  await cluster.mend()
  await cluster.allReady()
  expect(await status(metrics, `${cluster.dashboard}/metrics/targets`)).toBe(200)
})

test('[TK7] emptied and joined nodes receive the tokens', async () => {
  await cluster.loseDisk('n2')
  await cluster.allReady()
  await run('join')
  for (const { url } of await cluster.nodes()) await reaches(web, `${url}/kv/kv`, 200)
  await cluster.verified()
  for (const file of ['tokens.json', 'node.log', 'node.db'])
    expect(readFileSync(join(cluster.data, 'n1', file)).includes(web)).toBe(false)
})

test('[TK8] a restored cluster rejects a token until it is enabled or registered again', async () => {
  const [backup, file] = [join(folder, 'backup'), join(folder, 'token')]
  await run('backup', backup)
  await cluster.stop()
  await cluster.start('--fresh', '--restore', backup, '--nodes', '3', '--faults')
  const url = `${cluster.url(0)}/kv/kv`
  await reaches(web, url, 401)
  expect(await status('', url)).toBe(401)
  await cluster.loseDisk('n2')
  await cluster.allReady()
  expect(await run('token', 'list')).toMatch(/web +client +stock +kv .* disabled/)
  await reaches(metrics, `${cluster.dashboard}/metrics`, 401)
  expect(await run('token', 'enable', 'prometheus')).toBe('token prometheus enabled')
  for (const server of [...cluster.urls, cluster.dashboard]) await reaches(metrics, `${server}/metrics`, 200)
  await cluster.verified()
  writeFileSync(file, `${web}\n`)
  await run('token', 'create', 'web', '--write', 'kv', '--from-file', file)
  expect(await status(web, url)).toBe(200)
})

test('an application accepts a metrics token for metrics only', async () => {
  const { url, secretFile, stop } = await startOrders()
  onTestFinished(stop)
  const created = await cli(
    'token',
    'create',
    'prometheus',
    '--role',
    'metrics',
    '--url',
    url,
    '--secret-file',
    secretFile,
  )
  expect(created).toMatchObject({ code: 0, stderr: '' })
  expect(await status(created.stdout.trim(), `${url}/metrics`)).toBe(200)
  expect(await status(created.stdout.trim(), `${url}/admin/backup`)).toBe(403)
})
