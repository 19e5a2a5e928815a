/** The name of a token appears in audit logs and traces, and the token itself appears nowhere. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { RealCluster, until } from './cluster.fixture.ts'

let cluster: RealCluster
let token = ''
let dashboard = ''

function call(method: string, url: string, body?: unknown, headers = {}): Promise<Response> {
  return fetch(url, {
    method,
    headers: { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json', ...headers },
    body: body === undefined ? null : JSON.stringify(body),
  })
}

function entries(file: string, action: string) {
  const lines = readFileSync(join(cluster.data, file), 'utf8').split('\n')
  return lines.filter(line => line.includes(`"action":"${action}"`)).map(line => JSON.parse(line))
}

beforeAll(async () => {
  cluster = await RealCluster.startWithDashboard('--faults')
  dashboard = `http://127.0.0.1:${cluster.port}`
  await until('the cluster version supports named tokens', async () => {
    const { code, stdout, stderr } = await cluster.cli('token', 'create', 'alice', '--role', 'operator')
    if (code !== 0) throw new Error(stderr)
    token = stdout.trim()
    return true
  })
})
afterAll(() => cluster.destroy())

test('[ND42] a node logs changes and backup downloads, and no other reads', async () => {
  const admin = `${cluster.url(1)}/admin`
  await call('POST', `${admin}/level`, { way: 'confirm' }, { 'Synod-On-Behalf-Of': 'bob' })
  await (await call('GET', `${admin}/backup`)).arrayBuffer()
  await call('GET', `${admin}/status`)
  const [before, after] = entries('n2/node.log', 'POST /admin/level')
  expect(before).toMatchObject({ msg: 'administrative action requested', tokenName: 'alice' })
  expect(after).toMatchObject({ id: before.id, status: 200, parameters: '{"way":"confirm"}' })
  expect(after).not.toHaveProperty('onBehalfOf')
  expect(entries('n2/node.log', 'GET /admin/backup')[0]).toMatchObject({ tokenName: 'alice' })
  expect(entries('n2/node.log', 'GET /admin/status')).toEqual([])
})

test('[ND42] the name follows an action through the dashboard to the launcher or a node', async () => {
  expect((await call('POST', `${dashboard}/api/faults`, { kind: 'heal' })).status).toBe(200)
  await call('POST', `${dashboard}/api/leads`, { group: 'kv.0', node: 'n1' })
  expect(entries('dashboard/audit.log', 'POST /api/faults')[1]).toMatchObject({
    tokenName: 'alice',
    parameters: '{"kind":"heal"}',
  })
  const forwarded = { tokenName: 'operator', onBehalfOf: 'alice' }
  expect(entries('audit.log', 'POST /api/faults')[1]).toMatchObject(forwarded)
  expect(entries('n1/node.log', 'POST /admin/leads')).toContainEqual(expect.objectContaining(forwarded))
})

test('[ND42] a trace names the token, and no file contains it', async () => {
  await call('DELETE', `${cluster.url(0)}/admin/tokens/${token}`)
  const trace = '0af7651916cd43dd8448eb211c80319c'
  await call('PUT', `${cluster.url(0)}/kv/kv/a`, 1, { traceparent: `00-${trace}-b7ad6b7169203331-01` })
  await expect
    .poll(async () => (await cluster.cli('trace', trace, '--json')).stdout)
    .toMatch(/"synod.token.name":\s*"alice"/)
  await cluster.stop()
  const files = readdirSync(cluster.data, { recursive: true, withFileTypes: true })
    .filter(entry => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
  expect(files).not.toEqual([])
  expect(files.filter(file => readFileSync(file).includes(token))).toEqual([])
})
