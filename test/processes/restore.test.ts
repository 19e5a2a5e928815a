/** Versions, idempotency records and existing data across restores of a real node. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { savedSettings } from '../../cluster/src/launcher/data/saved-settings.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, main, RealCluster, until } from './cluster.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-restore-'))
const at = (name: string) => join(folder, name)
writeFileSync(at('secret'), 'a secret of the restore test', { mode: 0o600 })
afterAll(() => rmSync(folder, { recursive: true }))

async function put(url: string, headers = {}) {
  const response = await asOwner(url, { method: 'PUT', body: '"precious"', headers })
  expect(response.status).toBe(200)
  return ((await response.json()) as { version: number }).version
}

/** Runs a node, writes to it before and after a backup, and returns the versions. */
async function run(name: string, settings: object, from?: string) {
  const address = `127.0.0.1:${await freeBasePort()}`
  const url = `http://${address}`
  const config = { cluster: 'shop', node: 'n1', members: { n1: address }, secretFile: 'secret', data: name }
  writeFileSync(at('node.yaml'), JSON.stringify({ ...config, ...settings }))
  const restore = from === undefined ? [] : ['--restore', at(`${from}.synod`)]
  const node = spawn(process.execPath, [main, 'node', '--config', at('node.yaml'), ...restore], {
    stdio: 'ignore',
  })
  const exited = once(node, 'exit')
  try {
    await until(`${name} is ready`, async () => (await fetch(`${url}/readyz`)).ok)
    const keyed = await Promise.all(
      [...'abcdefgh'].map(key => put(`${url}/kv/kv/${key}`, { 'Idempotency-Key': key })),
    )
    expect(
      await cli('backup', at(`${name}.synod`), '--url', url, '--secret-file', at('secret')),
    ).toMatchObject({ code: 0 })
    return { keyed, log: await put(`${url}/kv/kv/x`), quorum: await put(`${url}/kv/presence/x`) }
  } finally {
    node.kill()
    await exited
  }
}

test('[BU34, BU35] restores reuse no version, and keep idempotency records whatever keyspaces are added', async () => {
  const keyspaces = { presence: { replication: 'registers' } }
  const more = { ...keyspaces, books: { shards: 3, groups: 3 } }
  let previous = await run('original', { shop: false, keyspaces })
  for (const [name, settings, from] of [
    ['child', { shop: false, keyspaces: more }, 'original'],
    ['sibling', { keyspaces }, 'original'],
    ['grandchild', { keyspaces: more }, 'child'],
  ] as const) {
    const next = await run(name, settings, from)
    expect(next.keyed, name).toEqual(previous.keyed)
    expect(next.log, name).toBeGreaterThan(previous.log)
    expect(next.quorum, name).toBeGreaterThan(previous.quorum)
    previous = next
  }
})

test('[BU36] --fresh keeps the data if the backup is corrupt, and replaces it otherwise', async () => {
  const cluster = await RealCluster.start('--nodes', '1')
  onTestFinished(() => cluster.destroy())
  const statuses = () =>
    Promise.all(['early', 'late'].map(async key => (await asOwner(`${cluster.url(0)}/kv/kv/${key}`)).status))
  const file = join(cluster.data, 'inside.synod')
  await put(`${cluster.url(0)}/kv/kv/early`)
  await cluster.cli('backup', file)
  await put(`${cluster.url(0)}/kv/kv/late`)
  await cluster.stop()
  const bytes = readFileSync(file)
  bytes.write('q', bytes.indexOf('precious'))
  writeFileSync(at('corrupt.synod'), bytes)
  await expect(cluster.start('--fresh', '--restore', at('corrupt.synod'))).rejects.toThrow(
    'nothing was changed',
  )
  await cluster.start()
  expect(await statuses()).toEqual([200, 200])
  await cluster.stop()
  await cluster.start('--fresh', '--restore', file, '--nodes', '3')
  expect(await statuses()).toEqual([200, 404])
  await cluster.verified()
  await cluster.stop()
  await cluster.start('--fresh', '--nodes', '1')
  expect(await statuses()).toEqual([404, 404])
})

test('[BU37] a new folder keeps TLS and requireToken, and a configuration that drops them gets warnings', async () => {
  writeFileSync(at('secure.yaml'), 'tls: true\naccess: { requireToken: true }')
  writeFileSync(at('open.yaml'), 'keyspaces: { kv: { shards: 8, groups: 2 } }')
  const original = await RealCluster.start('--config', at('secure.yaml'), '--nodes', '1')
  onTestFinished(() => original.destroy())
  expect(await cli('token', 'create', 'web', '--write', 'kv', '--data', original.data)).toMatchObject({
    code: 0,
  })
  expect(await cli('kv', 'put', 'a', 'precious', '--data', original.data)).toMatchObject({ code: 0 })
  expect((await original.cli('backup', at('secure.synod'))).stdout).toContain('--config')
  await original.stop()
  const restore = async (name: string, ...options: string[]) => {
    const cluster = new RealCluster(at(name), await freeBasePort())
    onTestFinished(() => cluster.destroy())
    const flags = ['--detach', '--nodes', '1', '--port', String(cluster.port), ...options]
    const started = await cluster.cli('start', '--restore', at('secure.synod'), ...flags)
    expect(started).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('named tokens are restored disabled (web)'),
    })
    expect((await cli('kv', 'get', 'a', '--data', cluster.data)).stdout).toContain('precious')
    await cluster.stop()
    return started
  }

  expect((await restore('kept')).stdout).toContain('https://')
  expect(savedSettings(at('kept'))).toMatchObject({ tls: true, access: { requireToken: true } })
  expect((await restore('dropped', '--config', at('open.yaml'))).stderr).toMatch(
    /plaintext.*\n.*requireToken/,
  )
})
