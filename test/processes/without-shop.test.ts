/** A cluster without the shop. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, RealCluster } from './cluster.fixture.ts'
import { historyFolder } from './load.fixture.ts'

const config = join(historyFolder(), 'cluster.yaml')
let cluster: RealCluster
beforeAll(async () => {
  writeFileSync(config, 'nodes: 1\nshop: false\nkeyspaces: { kv: {} }\n')
  cluster = await RealCluster.start('--config', config)
})
afterAll(() => cluster?.destroy())

async function send(method: string, path: string, body?: unknown) {
  const headers = { 'Content-Type': 'application/json', 'Idempotency-Key': path }
  const response = await asOwner(cluster.url(0) + path, { method, headers, body: JSON.stringify(body) })
  return { status: response.status, body: (await response.json()) as unknown }
}
const put = () => send('PUT', '/kv/kv/a', 1)
const add = () =>
  send('POST', '/tx', { operations: [{ op: 'add', keyspace: 'kv', key: 'n', amount: 1, initial: 0 }] })

test('it has no routes of the shop', async () => {
  for (const path of ['/orders/create/1', '/stock/item/create/5', '/payment/create_user']) {
    expect(await send('POST', path)).toMatchObject({ status: 404 })
  }
})

test('writes under an Idempotency-Key happen once, also across a restart', async () => {
  const first = [await put(), await add()]
  expect(first.map(({ status }) => status)).toEqual([200, 200])
  expect([await put(), await add()]).toEqual(first)

  await cluster.stop()
  const where = ['--data', cluster.data, '--port', String(cluster.port)]
  const again = await cli('start', '--detach', '--json', '--config', config, ...where)
  expect(again).toMatchObject({ code: 0, stderr: '' })
  expect([await put(), await add()]).toEqual(first)
  const value = await asOwner(`${cluster.url(0)}/kv/kv/n`)
  expect(await value.json()).toMatchObject({ value: 1 })
})
