/** `start --tls`: the launcher, the dashboard, the CLI and the client on a real TLS cluster. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { trustCaFile } from '../../cluster/src/config/tls-client.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner, connectAsOwner } from '../as-owner.fixture.ts'
import { cli, main, RealCluster } from './cluster.fixture.ts'

let cluster: RealCluster
const path = (name: string) => join(cluster.data, name)
const ownFiles = () => [
  `--cert-file=${path('own/node.crt')}`,
  `--key-file=${path('own/node.key')}`,
  `--ca-file=${path('own/ca.crt')}`,
]

beforeAll(async () => {
  cluster = await RealCluster.startWithDashboard('--tls', '--faults')
  cpSync(path('tls'), path('own'), { recursive: true })
  trustCaFile(path('own/ca.crt'))
  await cluster.allReady()
})
afterAll(async () => {
  trustCaFile(undefined)
  await cluster.destroy()
})

async function succeeds(verb: string, ...args: string[]) {
  const { code, stdout, stderr } = await cluster.cli(verb, ...args)
  expect(code, `${verb}: ${stderr}${stdout}`).toBe(0)
  return stdout
}

async function checkDashboard(output: string) {
  const link = new URL(/https:\S+/.exec(output)?.[0] ?? output)
  const { origin, host } = link
  const cookie = (await fetch(link)).headers.get('set-cookie') ?? ''
  expect(cookie).toContain('; Secure')
  const headers = { cookie: cookie.replace(/;.*/, ''), origin }
  const feed = new WebSocket(`wss://${host}/api/feed`, { headers })
  await once(feed, 'open')
  feed.close()
  const get = async (route: string) => (await asOwner(origin + route)).text()
  await expect
    .poll(async () => (await get('/metrics/targets')).match(/"__scheme__":"https"/g))
    .toHaveLength(3)
  expect((await fetch(`http://${host}/healthz`)).ok).toBe(false)

  const order = { headers: { ...headers, 'content-type': 'application/json' }, body: '{"users":1,"rate":5}' }
  expect((await fetch(`${origin}/api/load`, { method: 'POST', ...order })).ok).toBe(true)
  await expect.poll(() => get('/api/views/load')).toMatch(/"ok":[1-9]/)
  await asOwner(`${origin}/api/load`, { method: 'DELETE' })
}

test('the client and the commands work, by data folder or by port', async () => {
  const client = connectAsOwner(cluster.urls, { ca: readFileSync(path('tls/ca.crt')) })
  onTestFinished(() => client.close())
  await client.put('kv', 'greeting', 'hello')
  for (const port of [cluster.port, cluster.port + 1]) {
    const { stdout, stderr } = await cli('kv', 'get', 'greeting', '--url', String(port))
    expect(stdout, stderr).toContain('hello')
  }
  await succeeds('status')
  await succeeds('fault', 'delay', '1', '--seconds', '1')
  await succeeds('load', 'register', '--users', '2', '--seconds', '1')
  await succeeds('backup', path('backup.synod'))
  await succeeds('verify')
})

test('a plaintext URL is rejected with the remedy', async () => {
  const url = cluster.url(0).replace('https', 'http')
  expect((await cli('status', '--url', url)).stderr).toContain('https')
  const client = connectAsOwner([url], { deadlineMs: 100 })
  onTestFinished(() => client.close())
  await expect.poll(() => client.get('kv', 'greeting').catch(String)).toContain('requires TLS')
})

test("the launcher's dashboard serves and uses TLS", async () => {
  await checkDashboard(await succeeds('link'))
})

test('a standalone dashboard serves and uses TLS', async () => {
  const place = ['--port', String(await freeBasePort()), '--data', path('standalone')]
  const nodes = ['--nodes', new URL(cluster.url(0)).host, '--secret-file', path('secret')]
  const child = spawn(process.execPath, [main, 'dashboard', ...place, ...nodes, ...ownFiles()], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const exited = once(child, 'exit')
  onTestFinished(async () => {
    child.kill()
    await exited
  })
  await checkDashboard(String(await Promise.race([once(child.stdout, 'data'), exited])))
})

test('a token with keyspace permissions runs data commands with --url', async () => {
  const token = (await succeeds('token', 'create', 'scoped', '--write', 'kv')).trim()
  const run = (...args: string[]) => cli(...args, '--url', cluster.url(0), '--token', token)
  expect(await run('kv', 'put', 'scoped', '1')).toMatchObject({ code: 0 })
  expect(await run('tx', '[{"op":"get","keyspace":"kv","key":"scoped"}]')).toMatchObject({ code: 0 })
  expect((await run('nodes')).stderr).toContain('requires the viewer role')
})

test('an emptied node and a joined node have certificates', async () => {
  await cluster.loseDisk('n2')
  await succeeds('join')
  expect(await (await asOwner(`https://127.0.0.1:${cluster.port + 4}/kv/kv/greeting`)).text()).toContain(
    'hello',
  )
})

test('a rolling restart does not stop a node whose certificate files are invalid', async () => {
  onTestFinished(() => cpSync(path('own/node.key'), path('tls/node.key')))
  writeFileSync(path('tls/node.key'), '')
  await expect.poll(() => succeeds('status')).toMatch(/n1: .*reload failed/)
  expect((await cluster.cli('rotate-secret')).stderr).toMatch(/n1 was not restarted.*the file is empty/)
  expect((await fetch(`${cluster.url(0)}/healthz`)).ok).toBe(true)
})

test.each([
  ['no option keeps the local CA', () => [], '../tls/node.crt'],
  ['certificate files replace it', ownFiles, 'own/node.crt'],
  ['--tls keeps those files', () => ['--tls'], 'own/node.crt'],
  ['--no-tls turns TLS off', () => ['--no-tls'], undefined],
])('at the next start, %s', async (_title, options, certFile) => {
  await cluster.stop()
  await cluster.start(...options())
  expect(new URL(cluster.url(0)).protocol).toBe(certFile ? 'https:' : 'http:')
  if (certFile) expect(readFileSync(path('n1/node.yaml'), 'utf8')).toContain(certFile)
  expect(await succeeds('kv', 'get', 'greeting')).toContain('hello')
})

test('with requireToken, start suggests an authenticated command, and refuses to drop the setting silently', async () => {
  const restart = async (settings: string) => {
    if (cluster.processes().length > 0) await cluster.stop()
    writeFileSync(path('own/cluster.yaml'), settings)
    return cluster.cli('start', '--detach', '--config', path('own/cluster.yaml'))
  }
  expect((await restart('access: { requireToken: true }')).stdout).toMatch(
    /Try .* kv put greeting hello --data/,
  )
  expect((await restart('nodes: 3')).code).not.toBe(0)
  expect((await restart('access: { requireToken: false }')).code).toBe(0)
})
