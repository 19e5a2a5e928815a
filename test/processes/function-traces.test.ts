/** The names of an application's traces, without an SDK. The worker, the dashboard and the commands are processes. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import type { FoundRequest } from '../../cluster/src/recording/find-requests.ts'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { cli, main, until } from './cluster.fixture.ts'
import { Account, Mail, slowMs, useAccounts } from './function-traces.fixture.ts'
import type { JaegerTrace } from './trace.fixture.ts'

const cleanups: (() => unknown)[] = []
let site: Awaited<ReturnType<typeof startOrders>>
let dashboard: string

const synod = async (...args: string[]) =>
  (await cli(...args, '--url', site.url, '--token', site.token)).stdout
const tracesOf = async (name: string): Promise<FoundRequest[]> =>
  (await synod('traces', '--function', name, '--json', '--limit', '1000'))
    .split('\n')
    .flatMap(line => (line === '' ? [] : [JSON.parse(line)]))

function start(...args: string[]) {
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'ignore'] })
  const exited = once(child, 'exit')
  cleanups.push(() => child.kill() && exited)
  return child
}

beforeAll(async () => {
  site = await startOrders(1, { actors: [Account], runs: [] })
  cleanups.push(site.stop)
  const port = String(await freeBasePort())
  dashboard = `http://127.0.0.1:${port}`
  const place = ['--port', port, '--data', join(site.folder, 'dashboard')]
  start(main, 'dashboard', '--nodes', site.url, '--secret-file', site.secretFile, ...place)
  await until('the dashboard listens', () => fetch(dashboard).then(Boolean, () => false))
  const token = (await synod('token', 'create', 'web', '--write', 'app')).trim()
  const worker = start(join(import.meta.dirname, 'function-traces.fixture.ts'), site.url, token)
  await Promise.all([once(worker.stdout, 'data'), useAccounts(site.app, 'member')])
})

afterAll(async () => {
  for (const cleanup of cleanups.reverse()) await cleanup()
})

test.each([
  ['member', 'application'],
  ['client', 'connect'],
])('[FN4, FN6] slow code in a %s has a trace with its whole duration', async (host, client) => {
  for (const [kind, name] of [
    ['transaction', `${host} checkout`],
    ['query', `${host}Report`],
    ['mutation', `${host}Pay`],
  ] as const) {
    await expect.poll(async () => (await tracesOf(name))[0]).toMatchObject({ client, origin: { kind, name } })
    const [{ traceId, tookMs }] = (await tracesOf(name)) as [FoundRequest]
    expect(tookMs).toBeGreaterThanOrEqual(slowMs)
    expect(JSON.parse(await synod('trace', traceId, '--json')).request).toMatchObject({ client, tookMs })
  }
  const [{ traceId }] = (await tracesOf(`${host} checkout`)) as [FoundRequest]
  expect(await synod('trace', traceId)).toMatch(
    host === 'client'
      ? /A client starts the call, and later reports it to n1\..*The call ends\./s
      : /The application on n1 starts the call\..*The call ends\./s,
  )
  expect(await tracesOf('accounts.find(balance)')).toContainEqual(expect.objectContaining({ client }))
})

test("[FN5] a client's requests name their function, and share the trace ID of their call", async () => {
  const [call, ...requests] = (await tracesOf('client checkout')) as [FoundRequest, ...FoundRequest[]]
  expect(requests).toContainEqual(expect.objectContaining({ route: 'transact', traceId: call.traceId }))
  const commit = requests.find(({ route }) => route === 'transact') as FoundRequest
  expect(await synod('trace', commit.spanId)).toMatch(/^client checkout \(commit\).*fsync/s)
  const list = await synod('traces', '--limit', '1000')
  expect(list).toContain('client checkout (commit)')
  expect(list).toContain('internal: initial-state record (read)')
  expect(list).not.toContain('app/')
})

test('[FN5] a shared commit says how many calls it serves', async () => {
  for (const route of ['accounts.deposit', 'transact']) {
    await expect
      .poll(async () =>
        (await storedTags('accounts.deposit', route)).some(tags => 'synod.commit.calls' in tags),
      )
      .toBe(true)
  }
})

test('[FN7] a job that fails at once in a worker has a retained trace under its type', async () => {
  await expect
    .poll(() => tracesOf(Mail.type))
    .toContainEqual(expect.objectContaining({ route: 'mails.run', outcome: 'refused', kept: true }))
  expect(await synod('traces', '--function', Mail.type)).toMatch(/mails\.run welcome +n1 +failed/)
  await expect
    .poll(() => storedTags(Mail.type, 'transact'))
    .toContainEqual(expect.objectContaining({ 'synod.function.kind': 'job', 'synod.token.name': 'web' }))
})

async function storedTags(name: string, operation: string) {
  const tags = JSON.stringify({ 'synod.function.name': name })
  const query = new URLSearchParams({ service: 'gateway', operation, tags, limit: '200' })
  const headers = { authorization: `Bearer ${site.token}` }
  const { data } = (await (await fetch(`${dashboard}/api/traces?${query}`, { headers })).json()) as {
    data: JaegerTrace[]
  }
  return data
    .flatMap(({ spans }) => spans.filter(({ operationName }) => operationName === operation))
    .map(span => Object.fromEntries(span.tags.map(({ key, value }) => [key, value])))
}
