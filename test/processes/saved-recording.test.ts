/** A recording can leave the house: it has no values, bodies or tokens, and with `--anonymous` no keys either. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import type { FoundRequest } from '../../cluster/src/recording/find-requests.ts'
import { asOwner, connectAsOwner } from '../as-owner.fixture.ts'
import { cli, main, RealCluster } from './cluster.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-saved-'))
const file = join(folder, 'all.rec')
const hidden = join(folder, 'hidden.rec')
/** Each is written or sent in another way. */
const secrets = ['put', 'body', 'nested', 'socket', 'refused', 'query', 'bearer', 'cookie', 'state'].map(
  name => `secret-of-${name}`,
)
const price = '8675309'
let cluster: RealCluster

beforeAll(async () => {
  cluster = await RealCluster.start('--nodes', '1')
  const [put, body, nested, socket, refused, query, bearer, cookie, state] = secrets
  const headers = {
    'Content-Type': 'application/json',
    Authorization: `Bearer ${bearer}`,
    Cookie: `session=${cookie}`,
    tracestate: `a=${state}`,
  }
  const send = async (method: string, path: string, value?: unknown) =>
    (await asOwner(cluster.url(0) + path, { method, headers, body: JSON.stringify(value) ?? null })).text()
  await send('PUT', '/kv/kv/ann', put)
  await send('PUT', `/kv/kv/ann?token=${query}`, { deep: [nested] })
  const put2 = { op: 'put', keyspace: 'kv', key: 'ann', value: body }
  await send('POST', '/tx', { operations: [put2] })
  await send('POST', '/tx', { operations: [{ ...put2, op: refused }] })
  await send('POST', `/stock/item/create/${price}`)
  const db = connectAsOwner(cluster.urls)
  await db.put('kv', 'ann', { value: socket })
  db.close()
  await saved(file)
  await saved(hidden, '--anonymous')
})
afterAll(async () => {
  rmSync(folder, { recursive: true })
  await cluster?.destroy()
})

async function saved(path: string, ...options: readonly string[]): Promise<void> {
  const { code, stderr } = await cluster.cli('record', path, ...options)
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
}

async function requestsIn(path: string): Promise<FoundRequest[]> {
  const { code, stdout } = await cli('traces', '--file', path, '--json')
  expect(code).toBe(0)
  return stdout
    .trim()
    .split('\n')
    .map(line => JSON.parse(line) as FoundRequest)
}

test('no recording has a value, a body or a token', () => {
  const files = readdirSync(join(cluster.data, 'n1')).filter(name => name.endsWith('.rec'))
  expect(files).toContain('values.rec')
  const own = files.filter(name => name !== 'values.rec')
  expect(own.length).toBe(4)
  // What the saved file must have, so that the search can find something.
  expect(readFileSync(file, 'latin1')).toContain('/kv/kv/ann')
  for (const path of [file, hidden, ...own.map(name => join(cluster.data, 'n1', name))]) {
    const text = readFileSync(path, 'latin1')
    expect([...secrets, price].filter(secret => text.includes(secret))).toEqual([])
  }
})

test('a saved recording shows requests without a cluster beside it', async () => {
  const requests = await requestsIn(file)
  const put = requests.find(({ route }) => route === 'PUT /kv/:keyspace/:key')
  expect(put).toMatchObject({ path: '/kv/kv/ann', status: 200 })
  const { code, stdout } = await cli('trace', put?.traceId ?? '', '--file', file)
  expect(code).toBe(0)
  expect(stdout).toContain('Committed.')
})

test('a saved recording opens in the pages of the dashboard, and says which moment they show', async () => {
  const port = await freeBasePort()
  const program = spawn(process.execPath, [main, 'open', file, '--port', String(port)], { stdio: 'pipe' })
  const ended = once(program, 'exit')
  try {
    const [line] = (await once(program.stdout, 'data')) as [Buffer]
    expect(String(line)).toContain(`Serving all.rec at http://127.0.0.1:${port}`)
    const view = async (path: string) =>
      (await (await asOwner(`http://127.0.0.1:${port}/api/views/${path}`)).json()) as Record<string, unknown>
    const { recorded, atMs, nodes } = await view('overview')
    expect(recorded).toMatchObject({ toMs: atMs })
    expect(nodes).toMatchObject({ n1: { state: 'ready' } })
    expect(await view('past')).toMatchObject({ nowMs: atMs, groups: { 'kv.0': { members: ['n1'] } } })
    const [{ traceId = '' } = {}] = await requestsIn(file)
    expect(await view(`trace?id=${traceId}`)).toMatchObject({ trace: traceId, missing: [] })
  } finally {
    program.kill('SIGTERM')
    await ended
  }
})

test('an anonymous recording has the same requests, and no key', async () => {
  expect(readFileSync(hidden, 'latin1')).not.toContain('ann')
  const requests = await requestsIn(hidden)
  const puts = requests.filter(({ route }) => route === 'PUT /kv/:keyspace/:key')
  expect(puts.map(({ path }) => path)).toEqual([puts[0]?.path, puts[0]?.path])
  const { code, stdout } = await cli('trace', puts[0]?.traceId ?? '', '--file', hidden)
  expect(code).toBe(0)
  expect(stdout).toMatch(/PUT \/kv\/kv\/k-[\da-f]{12} → 200/)
  expect(stdout).toContain('Committed.')
})

test('--with-values adds what was chosen, and only then', async () => {
  const full = join(folder, 'full.rec')
  await saved(full, '--with-values')
  const text = readFileSync(full, 'latin1')
  expect(
    ['secret-of-put', 'secret-of-body', 'secret-of-socket'].filter(value => !text.includes(value)),
  ).toEqual([])
  expect(text).not.toContain('secret-of-bearer')
  const both = await cluster.cli('record', full, '--with-values', '--anonymous')
  expect(both).toMatchObject({ code: 2, stderr: expect.stringContaining('cannot be used with --anonymous') })
})

test('a file that is no recording is refused in a sentence', async () => {
  const { code, stderr } = await cli('traces', '--file', join(cluster.data, 'cluster.json'))
  expect({ code, stderr }).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/: this is not a recording/),
  })
})
