/** The project that `new-app --example billing` generates, as three members and a worker that are killed under load. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { root } from './cluster.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-billing-'))
const running = new Map<string, ChildProcess>()
/** Cents by idempotency key, as the mock provider prints them. */
const refunds = new Map<string, number>()
const names = ['n1', 'n2', 'n3']
let base = 0
let requests = 0
let token = ''

const run = async (program: string, ...args: string[]) =>
  (await promisify(execFile)(program, args, { cwd: folder, env: { ...process.env, NO_COLOR: '1' } })).stdout
const synod = (...args: string[]) =>
  run('npx', '--no-install', 'synod', ...args, '--url', `${base + 1}/_synod`)
const sum = (amounts: Iterable<number>) => [...amounts].reduce((total, cents) => total + cents, 0)

function edit(file: string, change: (text: string) => string) {
  writeFileSync(join(folder, file), change(readFileSync(join(folder, file), 'utf8')))
}

async function launch(name: string) {
  const portOf = (member: string) => base + 1 + names.indexOf(member)
  const members = Object.fromEntries(names.map(member => [member, `127.0.0.1:${portOf(member)}`]))
  const options = JSON.stringify({ name, members, data: `data/${name}`, secret: 'the secret of this test' })
  const env = {
    ...process.env,
    PORT: `${portOf(name)}`,
    WORKER: 'false',
    SYNOD_OPTIONS: options,
    SYNOD_TOKEN: token,
  }
  const args = [name === 'worker' ? 'worker.ts' : 'server.ts']
  const child = spawn(process.execPath, args, { cwd: folder, env, stdio: ['ignore', 'pipe', 'inherit'] })
  running.set(name, child)
  const lines = createInterface(child.stdout).on('line', line => {
    const [, cents, key] = /^refund (\d+) .*\((.*)\)$/.exec(line) ?? []
    if (name === 'worker' && key !== undefined) refunds.set(key, Number(cents))
  })
  await Promise.race([once(lines, 'line'), once(child, 'exit')])
  expect(child.exitCode).toBeNull()
}

async function kill(name: string) {
  const child = running.get(name) as ChildProcess
  running.delete(name)
  if (child.kill('SIGKILL')) await once(child, 'exit')
}

/** Retries on the next member, as a load balancer does. */
const send = (method: string, path: string, body?: object) =>
  vi.waitFor(async () => {
    const url = `http://127.0.0.1:${base + 1 + (requests++ % 3)}${path}`
    const response = await fetch(url, { method, body: JSON.stringify(body) })
    const text = await response.text()
    expect(response.status, text).not.toBe(503)
    return { status: response.status, body: JSON.parse(text || 'null') }
  })
const get = async (path: string) => (await send('GET', path)).body

async function writeTwice(method: string, path: string, body?: object) {
  for (const response of await Promise.all([send(method, path, body), send(method, path, body)])) {
    expect(response).toEqual({ status: 204, body: null })
  }
}
const order = (account: string, id: string, cents: number) =>
  writeTwice('PUT', `/accounts/${account}/orders/${id}`, { cents })
const pay = (account: string, id: string, cents: number) =>
  writeTwice('POST', '/webhook', { id, order: `${account}/${id}`, cents })

beforeAll(async () => {
  await run(process.execPath, join(root, 'cli/src/main.ts'), 'new-app', folder, '--example', 'billing')
  await run('npm', 'install', '--prefer-offline', '--no-audit', '--no-fund')
  base = await freeBasePort()
  edit('worker.ts', text => text.replace(/\b300([1-3])\b/g, (_, digit) => `${base + Number(digit)}`))
  // One account renews every second, and the others not during the test. Invoices are due at once.
  const distant = `0 0 1 ${((new Date().getUTCMonth() + 6) % 12) + 1} *`
  edit('actors.ts', text =>
    text
      .replace('{ timer }', '{ timer, key }')
      .replace("'0 0 1 * *'", `key === 'renewing' ? '* * * * * *' : '${distant}'`)
      .replace('14 * dayMs', '0'),
  )
  await Promise.all(names.map(launch))
  token = (await synod('token', 'create', 'worker', '--write', 'app')).trim()
  await launch('worker')
})
afterAll(async () => {
  await Promise.all([...running.keys()].map(kill))
  rmSync(folder, { recursive: true })
})

test.each([
  [400, 'PUT', '/accounts/payment:p1', undefined],
  [400, 'PUT', '/accounts/a/orders/o', { cents: -1 }],
  [400, 'PUT', '/accounts/a/orders/o', { cents: 1, padding: ' '.repeat(5_000) }],
  [400, 'POST', '/webhook', { id: 'p', order: 'a', cents: 1 }],
  [400, 'POST', '/webhook', undefined],
  [400, 'GET', '/overdue?after=x', undefined],
  [400, 'GET', '/accounts/a/ledger?after=x', undefined],
  [404, 'GET', '/accounts/a', undefined],
  [409, 'PUT', '/accounts/a/orders/o', { cents: 1 }],
  [409, 'PUT', '/accounts/a/invoices/1/payment', undefined],
])('responds with %i to %s %s', async (status, method, path, body) => {
  expect(await send(method, path, body)).toMatchObject({ status })
})

test('crashes lose no money, and a backup has nothing of deleted tenants', async () => {
  for (const account of ['staying', 'departing', 'renewing']) await writeTwice('PUT', `/accounts/${account}`)
  const ids = Array.from({ length: 24 }, (_, at) => `${at + 10}`)
  for (const id of ids) await Promise.all([order('staying', `s${id}`, 100), order('departing', `d${id}`, 10)])
  await order('departing', 'late', 1)
  await order('renewing', 'r', 1_800)
  await pay('renewing', 'r', 1_800)
  await pay('departing', 'd10', 10)
  await expect.poll(() => get('/accounts/departing')).toEqual({ cents: 10 })

  const payments = ids.flatMap(id => [pay('staying', `s${id}`, 100), pay('departing', `d${id}`, 10)])
  await Promise.race(payments)
  const deletion = writeTwice('DELETE', '/accounts/departing')
  await Promise.all([kill('n1'), kill('worker')])
  await Promise.all([...payments, deletion, launch('worker')])
  await pay('departing', 'late', 1)
  await pay('departing', 'd10', 10)
  await launch('n1')

  await expect.poll(() => get('/accounts/staying')).toEqual({ cents: 2_400 })
  const latest = await get('/accounts/staying/orders')
  const expected = ids.toReversed().map(id => ({ key: `staying/s${id}`, state: { status: 'paid' } }))
  expect(latest.items).toMatchObject(expected.slice(0, 20))
  expect((await get(`/accounts/staying/orders?after=${latest.next}`)).items).toMatchObject(expected.slice(20))

  await expect.poll(async () => (await get('/accounts/renewing/ledger')).length).toBe(3)
  await expect.poll(async () => (await get('/overdue')).items.length).toBe(20)
  const overdue = await get('/overdue')
  expect(await send('GET', `/overdue?after=${overdue.next}`)).toMatchObject({ status: 200 })
  await writeTwice('DELETE', '/accounts/renewing')
  expect(await get('/overdue')).toEqual({ items: [] })

  await synod('backup', 'after.synod')
  const backup = readFileSync(join(folder, 'after.synod'), 'latin1')
  expect(['staying', 'departing', 'renewing'].filter(account => backup.includes(account))).toEqual([
    'staying',
  ])
  await expect.poll(() => sum(refunds.values())).toBe(241)
})
