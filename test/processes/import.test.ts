/** `synod import` as a process: killed, over TLS, with scoped tokens and little memory, and into other layouts. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { parseExport } from '../../cli/src/export/export.fixture.ts'
import { exportOf, ndjson } from '../../cli/src/import/import.fixture.ts'
import { connect } from '../../cluster/src/client/index.ts'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import { Chat, fill, numbers, readAll } from '../../library/src/data/collections/chat.fixture.ts'
import { connect as connectApp } from '../../library/src/hosts/connect/connect.ts'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { main, RealCluster } from './cluster.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-import-test-'))
const scratch = mkdtempSync(join(folder, 'tmp-'))
afterAll(() => rmSync(folder, { recursive: true }))

function start(args: readonly string[], input = '') {
  const env = { ...process.env, TMPDIR: scratch, NODE_DISABLE_COMPILE_CACHE: '1' }
  const child = spawn(process.execPath, ['--max-old-space-size=80', main, ...args], { env })
  onTestFinished(() => void child.kill('SIGKILL'))
  child.stdin.end(input)
  const ended = Promise.all([once(child, 'exit'), text(child.stdout), text(child.stderr)])
  return {
    child,
    ended: ended.then(([[code, signal], stdout, stderr]) => ({ status: code ?? signal, stdout, stderr })),
  }
}

async function succeed(args: readonly string[], input?: string): Promise<string> {
  const { status, stdout, stderr } = await start(args, input).ended
  expect(status, stderr).toBe(0)
  return stdout
}

describe('a cluster with TLS', () => {
  let cluster: RealCluster
  let access: { url: string; caFile: string; token: string }
  let scoped: string[]

  beforeAll(async () => {
    const config = join(folder, 'cluster.yaml')
    writeFileSync(config, 'keyspaces: { kv: { shards: 3, groups: 3 }, presence: { replication: registers } }')
    cluster = await RealCluster.start('--config', config, '--tls')
    const { token } = JSON.parse(
      (await cluster.cli('token', 'create', 'loader', '--write', 'kv,payment', '--json')).stdout,
    )
    const running = readRunning(cluster.data)
    access = { url: `${running?.nodes[0]?.url}`, caFile: `${running?.caFile}`, token }
    scoped = ['import', '-', '--json', '--url', access.url, '--ca-file', access.caFile, '--token', token]
  })
  afterAll(() => cluster.destroy())

  test('an operator imports the shop and a quorum keyspace', async () => {
    const rows = [
      { keyspace: 'orders', key: '1', value: { user: '1', items: [['1', 2, 5]], total: 10, paid: true } },
      { keyspace: 'payment', key: '1', value: 90 },
      { keyspace: 'presence', key: 'ann', value: 'here' },
      { keyspace: 'stock', key: '1/count', value: 8 },
    ]
    const denied = await start(scoped, exportOf(rows.slice(1, 2))).ended
    expect(denied).toMatchObject({ status: 1, stderr: expect.stringContaining('needs the operator role') })
    const { status, stderr } = await start(['import', '-', '--data', cluster.data], exportOf(rows)).ended
    expect([status, stderr]).toEqual([0, expect.stringContaining('presence is a quorum keyspace')])
    expect(parseExport((await cluster.cli('export')).stdout)).toMatchObject(rows)
    await cluster.verified()
  })

  test('an import from standard input resumes after kill -9, and keeps later changes', async () => {
    const db = connect([access.url], { token: access.token, ca: readFileSync(access.caFile) })
    onTestFinished(() => db.close())
    const input = ndjson(numbers(30_000).map(value => ({ key: `k${value}`, value })))
    const args = [...scoped, '--on-conflict', 'replace']
    const { child, ended } = start(args, input)
    const firstKeys = async (): Promise<string[]> =>
      (await db.scan('kv', 'k', 2)).entries.map(({ key }) => key)
    await expect.poll(firstKeys).toHaveLength(2)
    child.kill('SIGKILL')
    expect(await ended).toMatchObject({ status: 'SIGKILL', stdout: '' })
    expect(readdirSync(scratch)).toEqual([])
    expect(await succeed(['export', '--data', cluster.data])).not.toContain('#import')
    const [changed = '', deleted = ''] = await firstKeys()
    await Promise.all([db.put('kv', changed, 'later'), db.delete('kv', deleted)])

    expect(JSON.parse(await succeed(args, input))).toMatchObject({
      created: 30_000,
      replaced: 0,
      unchanged: 0,
    })
    const rows = parseExport(await succeed(['export', '--data', cluster.data, '--keyspace', 'kv']))
    expect(rows).toHaveLength(29_999)
    expect(rows.filter(({ key, value }) => key !== `k${value}`)).toMatchObject([
      { key: changed, value: 'later' },
    ])
  })

  test.for<[string, (rows: { key: number; value: string }[]) => string]>([
    ['NDJSON', ndjson],
    ['a JSON array', JSON.stringify],
    ['CSV', rows => `key,value\n${rows.map(({ key, value }) => `${key},${value}\n`).join('')}`],
  ])('120 MB of %s are checked with a heap of 80 MB', async ([, write]) => {
    const input = write(numbers(600).map(key => ({ key, value: 'x'.repeat(200_000) })))
    expect(JSON.parse(await succeed([...scoped, '--dry-run'], input))).toMatchObject({ created: 600 })
  })
})

test('actors move to five partitions whose members have no actor code, with a scoped token', async () => {
  const source = await startOrders(1, { actors: [Chat] })
  onTestFinished(source.stop)
  const keys = numbers(20).map(at => `chat${at}`)
  await Promise.all([fill(source.app, 'long', 1_200), ...keys.map(key => fill(source.app, key, 2))])
  const exported = await succeed(['export', '--url', source.url])
  const target = await startOrders(5, { replicas: 3, runs: [] })
  onTestFinished(target.stop)
  const { token } = JSON.parse(
    await succeed(['token', 'create', 'loader', '--write', 'app', '--json', '--url', target.url]),
  )
  const args = ['import', '-', '--url', target.url, '--token', token]
  const module = join(import.meta.dirname, '../../library/src/data/collections/chat.fixture.ts')
  const due = { value: { state: { topic: '' }, timers: { remind: 1e12 + 10 } }, clockMs: 1e12 }
  await succeed(args, exported)
  await succeed(args, exportOf(keys.map(key => ({ key: `${key}/chats/due`, ...due }))))
  await succeed([...args, '--type', 'chats', '--module', module], 'id,topic,log\nplain,1,"[0,1,2]"')

  const app = await connectApp({ urls: [target.url], token, actors: [Chat], deadlineMs: 60_000 })
  onTestFinished(app.close)
  expect(await readAll(app, 'long')).toEqual(numbers(1_200))
  expect(await app.get(Chat, 'plain').show()).toEqual({ topic: '1', log: 3 })
  for (const key of keys) {
    expect(await readAll(app, key)).toEqual([0, 1])
    await expect.poll(() => readAll(app, `${key}/due`)).toEqual(['reminder'])
  }
})
