/** Real clusters rotate their secret while clients write. application.test.ts does the same for the library. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import { adminToken, viewerToken } from '../../cluster/src/node/http/auth/access.ts'
import { loginLink } from '../../cluster/src/node/http/auth/signed-sessions.ts'
import { cli, main, RealCluster, until } from './cluster.fixture.ts'
import { CountedLoad, send } from './counted-load.fixture.ts'
import { localMembers, Nodes } from './nodes.fixture.ts'

const secretIn = (file: string) => readFileSync(file, 'utf8').trim()

/** The distinct statuses that the operator and viewer tokens of a secret get. */
async function statusesFor(secret: string, urls: readonly string[]): Promise<number[]> {
  const tokens = [adminToken(secret), viewerToken(adminToken(secret))]
  const responses = await Promise.all(
    urls.flatMap(url => tokens.map(token => fetch(url, { headers: { Authorization: `Bearer ${token}` } }))),
  )
  return [...new Set(responses.map(({ status }) => status))]
}

test('[ND40] separate nodes keep their quorum through all steps, and name a skipped one', async () => {
  const nodes = new Nodes({ members: localMembers(await freeBasePort()) })
  onTestFinished(() => nodes.destroy())
  const [old, next] = [secretIn(join(nodes.folder, 'secret')), 'the new secret of this test']
  writeFileSync(join(nodes.folder, 'new'), next)
  const steps = {
    1: { acceptedSecretFile: 'new' },
    2: { secretFile: 'new', acceptedSecretFile: 'secret' },
    3: { secretFile: 'new' },
  }
  const restart = async (id: string, step: 1 | 2 | 3) => {
    await nodes.stop(id, step === 2 ? 'SIGKILL' : 'SIGTERM')
    // This commits only if the other two nodes, which may be at different steps, are connected.
    await send(nodes, 0, '/kv/kv/step', { method: 'PUT', body: String(step) })
    nodes.configure(id, steps[step])
    return nodes.start(id)
  }
  const roll = async (step: 1 | 2 | 3, ids = nodes.ids) => {
    for (const id of ids) {
      await restart(id, step)
      await nodes.ready(id)
    }
  }
  const status = async (file: string) =>
    (await cli('status', '--url', nodes.url('n2'), '--secret-file', join(nodes.folder, file))).stdout
  const skipTo = async (step: 2 | 3, id: string, file: string) => {
    const missing = `step ${step - 1} of the rotation`
    const node = await restart(id, step)
    await until('its log names the missing step', () => node.said().includes(missing))
    expect((await fetch(`${nodes.url(id)}/readyz`)).status).toBe(503)
    expect(await status(file)).toContain(missing)
  }
  const urls = nodes.ids.map(id => `${nodes.url(id)}/admin/status`)

  await nodes.startAll()
  const load = await CountedLoad.create(nodes)
  await load.during(async () => {
    expect(await status('secret')).not.toMatch(/^secret/m)
    await skipTo(2, 'n3', 'secret')
    await roll(1, ['n3', 'n2'])
    expect(await status('new')).toMatch(/^secret +n1: rejects/m)
    await roll(1, ['n1'])
    await skipTo(3, 'n1', 'new')
    await roll(2, ['n1'])
    expect(await status('new')).toMatch(/n1: step 2 of 3.*\nsecret +n2, n3: step 1 of 3/)
    for (const secret of [old, next]) expect(await statusesFor(secret, urls)).toEqual([200])
    await roll(2, ['n2', 'n3'])
    await roll(3)
  })
  expect(await load.storedIn(nodes)).toEqual(load.acknowledged)
  expect(await status('new')).toContain('n1, n2, n3: rotated')
  expect(await statusesFor(old, urls)).toEqual([401])
})

test('[ND41] rotate-secret resumes after interruptions, and then the old secret opens nothing', async () => {
  const cluster = await RealCluster.startWithDashboard('--faults')
  onTestFinished(() => cluster.destroy())
  const { data } = cluster
  const old = secretIn(join(data, 'secret'))
  const base = `http://127.0.0.1:${cluster.port}`
  const link = loginLink(base, adminToken(old), 'operator')
  const urls = () => [
    ...[0, 1, 2].map(node => `${cluster.url(node)}/admin/status`),
    ...[base, readRunning(data)?.launcherUrl].map(url => `${url}/api/cluster`),
  ]
  const rotate = (...options: string[]) => cluster.cli('rotate-secret', ...options)
  const interrupt = async () => {
    const child = spawn(process.execPath, [main, 'rotate-secret', '--data', data])
    child.stdout.on('data', text => String(text).includes('n1 restarted') && child.kill('SIGKILL'))
    expect(await once(child, 'exit')).toEqual([null, 'SIGKILL'])
  }
  let cookie = ''
  const session = async () => (await fetch(`${base}/api/access`, { headers: { cookie } })).status

  const load = await CountedLoad.create(cluster)
  await load.during(async () => {
    await interrupt()
    expect((await rotate('--step', '2')).stderr).toContain('complete step 1 first (not restarted yet:')
  })
  await cluster.killAll()
  await cluster.start('--faults')
  await load.during(async () => {
    expect((await rotate('--step', '3')).stderr).toContain('complete step 2 first')
    expect(await rotate('--step', '2')).toMatchObject({ code: 0 })
    expect(await statusesFor(old, urls())).toEqual([200])
    cookie = (await fetch(link)).headers.get('set-cookie')?.split(';')[0] ?? ''
    expect(await session()).toBe(200)
    await interrupt()
    const { code, stdout } = await rotate()
    expect({ code, stdout }).toEqual({ code: 0, stdout: expect.stringMatching(/^step 3 of 3/) })
    expect(stdout).not.toContain('n1 restarted')
  })
  expect(await load.storedIn(cluster)).toEqual(load.acknowledged)
  expect(await statusesFor(old, urls())).toEqual([401])
  expect([(await fetch(link)).status, await session()]).toEqual([401, 401])
  expect(await statusesFor(secretIn(join(data, 'secret')), urls())).toEqual([200])
  expect(readdirSync(data).filter(name => name.startsWith('secret'))).toEqual(['secret'])
  // The launcher sends fault rules with its new token.
  await cluster.fault({ kind: 'partition', sides: [['n1'], ['n2', 'n3']] })
})

test('[GW39] a retry with the rotated operator token gets the first response', async () => {
  const cluster = await RealCluster.startWithDashboard('--nodes', '1')
  onTestFinished(() => cluster.destroy())
  const put = async () => {
    const token = adminToken(secretIn(join(cluster.data, 'secret')))
    const headers = { Authorization: `Bearer ${token}`, 'Idempotency-Key': 'k' }
    const response = await fetch(`${cluster.url(0)}/kv/kv/a`, { method: 'PUT', body: '1', headers })
    expect(response.status).toBe(200)
    return response.json()
  }
  const first = await put()
  // rotate-secret needs three nodes. A start without the file generates a new secret.
  await cluster.stop()
  rmSync(join(cluster.data, 'secret'))
  await cluster.start()
  expect(await put()).toEqual(first)
})
