/** Backups of a real cluster that sells, and the clusters that begin with them. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer, text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { clusterProgram } from '../../cli/src/cli-program.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, RealCluster, until } from './cluster.fixture.ts'
import { Load, put } from './load.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-backup-'))
const file = join(folder, 'shop.synod')
/** Where the cluster writes backups by itself. */
const backups = join(folder, 'backups')
let cluster: RealCluster
beforeAll(async () => {
  const config = join(folder, 'cluster.yaml')
  writeFileSync(
    config,
    `keyspaces: { presence: { replication: registers } }\nbackup: { folder: ${backups}, momentsMs: 1000 }`,
  )
  cluster = await RealCluster.start('--config', config, '--real-backups')
})
afterAll(async () => {
  await cluster.destroy()
  rmSync(folder, { recursive: true })
})

test('[BU1, BU3, BU4, BU5] everything that was confirmed is in a backup, and begins one node, and five', async () => {
  const key = { 'Idempotency-Key': 'once' }
  const order = async (url: string) =>
    (await asOwner(`${url}/kv/kv/a`, { method: 'PUT', body: '1', headers: key })).json()
  const first = await order(cluster.url(0))
  await asOwner(`${cluster.url(0)}/kv/presence/ann`, { method: 'PUT', body: '"here"' })
  await cluster.cli('order', 'demo')
  const load = new Load('shop', cluster.url(0), { create: true })
  await load.underWay()
  expect(await cluster.cli('backup', file)).toMatchObject({ code: 0, stderr: '' })
  expect(await cluster.cli('verify')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('equal logs'),
  })
  await load.end()
  expect(statSync(file).mode & 0o077).toBe(0)
  expect(await cli('verify', file)).toMatchObject({ code: 0, stdout: expect.stringContaining('passed') })
  for (const nodes of ['1', '5']) {
    const other = await RealCluster.start('--restore', file, '--nodes', nodes)
    try {
      expect(other.urls).toHaveLength(Number(nodes))
      expect(await other.cli('verify')).toMatchObject({ code: 0 })
      expect(await order(other.url(0))).toEqual(first)
      const ann = await asOwner(`${other.url(0)}/kv/presence/ann`)
      expect(await ann.json()).toMatchObject({ value: 'here' })
    } finally {
      await other.destroy()
    }
  }
})

test('[BU7, BU9, BU11] what was deleted by mistake comes back as it was a moment before', async () => {
  const load = new Load('shop', cluster.url(0), { create: true })
  await load.underWay()
  /** Resolves when a moment after now can be restored, with its time. */
  const moment = async () => {
    // The times of moments are rounded up to a second.
    const beganMs = Date.now() + 1_000
    let toMs = 0
    await until('there is a later moment', async () => {
      const { code, stdout } = await cli('backup', '--list', backups, '--json')
      if (code === 0) toMs = Math.max(...(JSON.parse(stdout) as { toMs: number }[]).map(range => range.toMs))
      return toMs > beganMs && toMs < Date.now()
    })
    return toMs
  }
  await put(cluster.url(0), 'order', 'two bicycles')
  // A restore point gets its time after its cut, so the first one may have been cut before the write.
  await moment()
  const at = new Date(await moment()).toISOString()
  await asOwner(`${cluster.url(0)}/kv/kv/order`, { method: 'DELETE' })
  await moment()
  await load.end()

  expect(await cli('verify', backups, '--at', at)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('passed'),
  })
  const early = await cli(
    'start',
    '--restore',
    backups,
    '--at',
    '2020-01-01 10:01',
    '--data',
    join(folder, 'none'),
  )
  expect(early).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('has no restore point at 2020-01-01 10:01:00'),
  })
  const other = await RealCluster.start('--restore', backups, '--at', at, '--nodes', '1')
  onTestFinished(() => other.destroy())
  const order = await asOwner(`${other.url(0)}/kv/kv/order`)
  expect(await order.json()).toMatchObject({ value: 'two bicycles' })
  expect(await other.cli('verify')).toMatchObject({ code: 0 })
})

function launch(...args: string[]) {
  const child = spawn(process.execPath, [clusterProgram, ...args], { cwd: folder })
  onTestFinished(() => void child.kill('SIGKILL'))
  return Object.assign(child, { ended: once(child, 'close'), messages: text(child.stderr) })
}

test('[BU18] `backup -` streams to standard output, and fails if the pipe is closed', async () => {
  const backup = launch('backup', '-', '--data', cluster.data)
  const verify = launch('verify', '-')
  backup.stdout.pipe(verify.stdin)
  expect(await verify.ended).toEqual([0, null])
  expect(await backup.ended).toEqual([0, null])
  expect(await backup.messages).toContain('backup written to standard output')
  const unread = launch('backup', '-', '--data', cluster.data)
  unread.stdout.destroy()
  expect(await unread.ended).toEqual([141, null])
})

/** A node that sends all but the last byte of a backup. */
async function failingNode(then: 'ends' | 'stalls') {
  const bytes = await buffer(launch('backup', '-', '--data', cluster.data).stdout)
  const server = createServer(({ url, headers }, response) => {
    response.setHeader('Synod-Node', headers['synod-node'] === 'n2' ? 'n2' : 'n1')
    const nodes = ['n1', 'n2'].map(id => ({ id, url: `http://${address()}` }))
    if (url?.startsWith('/admin/backup?')) response[then === 'ends' ? 'end' : 'write'](bytes.subarray(0, -1))
    else response.setHeader('Content-Type', 'application/json').end(JSON.stringify({ nodes }))
  })
  const address = () => `127.0.0.1:${(server.address() as AddressInfo).port}`
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return { url: `http://${address()}`, bytes }
}

test('[BU18] an incomplete stream fails, and is not started again from another node', async () => {
  const { url, bytes } = await failingNode('ends')
  const backup = launch('backup', '-', '--url', url)
  expect((await buffer(backup.stdout)).length).toBeLessThan(bytes.length)
  expect(await backup.messages).toContain('the backup is incomplete')
  expect(await backup.ended).toEqual([1, null])
})

test('[BU18] a signal leaves the existing file, and no temporary one', async () => {
  const { url } = await failingNode('stalls')
  const target = join(folder, 'kept.synod')
  writeFileSync(target, 'old')
  const partials = () => readdirSync(folder).filter(name => name.endsWith('.partial'))
  const backup = launch('backup', target, '--url', url)
  await until('the backup has started', () => partials().length > 0)
  backup.kill('SIGTERM')
  expect(await backup.ended).toEqual([null, 'SIGTERM'])
  expect([partials(), readFileSync(target, 'utf8')]).toEqual([[], 'old'])
})

test('[BU8] a backup from one folder has the quorum keys, and names what the node did not host', async () => {
  const config = join(folder, 'sparse.yaml')
  const spread = { replicas: 1, groups: 3, shards: 3 }
  const presence = { replication: 'registers', read: 1, write: 3 }
  writeFileSync(
    config,
    JSON.stringify({
      keyspaces: { presence, sparse: { replication: 'registers', ...spread }, lone: spread },
    }),
  )
  const lost = await RealCluster.start('--config', config)
  onTestFinished(() => lost.destroy())
  for (const key of ['ann', 'bob'])
    await asOwner(`${lost.url(0)}/kv/presence/${key}`, { method: 'PUT', body: '1' })
  await asOwner(`${lost.url(0)}/kv/presence/bob`, { method: 'DELETE' })
  await lost.stop()
  const last = join(folder, 'last.synod')
  const lacks = expect.stringContaining('incomplete keyspaces: lone, sparse')
  expect(await cli('backup', '--from', join(lost.data, 'n1'), last)).toMatchObject({ code: 0, stdout: lacks })
  expect(await cli('verify', last)).toMatchObject({ code: 1, stderr: lacks })
  const restored = await RealCluster.start('--restore', last, '--nodes', '1')
  onTestFinished(() => restored.destroy())
  expect(await (await asOwner(`${restored.url(0)}/kv/presence/ann`)).json()).toMatchObject({ value: 1 })
  expect((await asOwner(`${restored.url(0)}/kv/presence/bob`)).status).toBe(404)
})
