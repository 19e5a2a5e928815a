/** The shop through the base port of a real cluster, while its nodes fail. */
import { readFileSync, writeFileSync } from 'node:fs'
import { request } from 'node:https'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import { RealCluster, until } from './cluster.fixture.ts'
import { call, Shop } from './shop.fixture.ts'

let cluster: RealCluster
afterEach(() => cluster.destroy())

const credit = 1_000_000

test('no payment is applied twice while nodes are killed, paused and cut off', async () => {
  cluster = await RealCluster.startWithDashboard('--faults')
  const shop = new Shop({ url: () => cluster.dashboard })
  await until(
    'the users exist',
    async () => (await shop.post(`/payment/batch_init/16/${credit}`)).status === 200,
  )
  const payers = Array.from({ length: 16 }, (_, user) => ({ user, paid: 0, unknown: 0 }))
  const unexpected: unknown[] = []
  let isRunning = true
  // A dropped connection rejects, and so fails the test.
  const load = Promise.all(
    payers.map(async payer => {
      while (isRunning) {
        const { status, body } = await shop.post(`/payment/pay/${payer.user}/1`)
        if (status === 200) payer.paid += 1
        else if (status === 504) payer.unknown += 1
        else if (status !== 503) unexpected.push(body)
      }
    }),
  )
  const allProgress = async () => {
    const before = payers.map(({ paid }) => paid)
    const progress = until('every user pays', () =>
      payers.every(({ paid }, at) => paid >= (before[at] ?? 0) + 20),
    )
    await Promise.race([load, progress])
  }
  try {
    await allProgress()
    const faults = [
      ...['n1', 'n2', 'n3'].map(node => ({ kind: 'kill', node })),
      { kind: 'pause', node: 'n1' },
      { kind: 'partition', sides: [['n2'], ['n1', 'n3']] },
    ]
    for (const fault of faults) {
      await cluster.fault(fault)
      await allProgress()
      await cluster.mend()
      await cluster.allReady()
    }
  } finally {
    isRunning = false
    await load
  }
  expect(unexpected).toEqual([])
  expect(payers.some(({ unknown }) => unknown > 0)).toBe(true)
  for (const { user, paid, unknown } of payers) {
    const charged = credit - (await shop.credit(String(user)))
    expect(charged).toBeGreaterThanOrEqual(paid)
    expect(charged).toBeLessThanOrEqual(paid + unknown)
  }

  const trace = '0af7651916cd43dd8448eb211c80319c'
  const headers = { 'idempotency-key': 'once', traceparent: `00-${trace}-b7ad6b7169203331-01` }
  const first = await shop.post('/payment/create_user', headers)
  expect(first.headers.get('traceparent')).toContain(trace)
  expect((await call('POST', `${cluster.url(0)}/payment/create_user`, headers)).body).toEqual(first.body)
  expect(await shop.get('/payment/create_user')).toMatchObject({ status: 405 })
  expect(await shop.get('/payment/unknown')).toMatchObject({ status: 404 })
})

test('with TLS and an access token, every caller needs the token, under any host name', async () => {
  cluster = await RealCluster.start()
  await cluster.stop()
  const tokenFile = join(cluster.data, 'token')
  const token = 'a'.repeat(32)
  writeFileSync(tokenFile, token, { mode: 0o600 })
  const flags = ['--detach', '--json', '--tls', '--token-file', tokenFile, '--port', String(cluster.port)]
  const { shop } = JSON.parse((await cluster.cli('start', ...flags)).stdout)
  expect(shop).toBe(`https://127.0.0.1:${cluster.port}`)
  const ca = readFileSync(readRunning(cluster.data)?.caFile ?? '')
  const status = (headers: Record<string, string>) =>
    new Promise((resolve, reject) => {
      const options = { method: 'POST', ca, headers, servername: '' }
      request(`${shop}/payment/create_user`, options, reply => resolve(reply.resume().statusCode))
        .on('error', reject)
        .end()
    })
  const remote = { host: 'shop.example', 'x-forwarded-for': '192.0.2.1' }
  await expect.poll(() => status({ ...remote, authorization: `Bearer ${token}` })).toBe(200)
  expect([await status(remote), await status({})]).toEqual([401, 401])
})
