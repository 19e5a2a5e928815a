/** Data moves by itself while clients buy, write and read, and by the commands of docs/reference/sharding.md. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ShardMap } from '@synod/actors'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Balance } from '../../cluster/src/node/shards/balance.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, RealCluster, root, until } from './cluster.fixture.ts'
import { fill, historyFolder, startLoad } from './load.fixture.ts'

let cluster: RealCluster
beforeAll(async () => {
  cluster = await RealCluster.start()
})
afterAll(() => cluster?.destroy())

/** While a group elects a leader, orders are refused. */
async function run(verb: string, ...args: readonly string[]): Promise<string> {
  let said = ''
  await until([verb, ...args].join(' '), async () => {
    const { code, stdout, stderr } = await cluster.cli(verb, ...args)
    said = stdout
    if (code !== 0) throw new Error(stderr)
    return true
  })
  return said
}

const mapNow = async () => (await (await asOwner(`${cluster.url(0)}/admin/map`)).json()) as ShardMap
const firstGroups = ['orders.0', 'stock.0', 'kv.0', 'directory']

/** The same request each time: a cluster that has its answer appends nothing. */
async function appendOnce(url: string): Promise<unknown> {
  const operations = [{ op: 'append', keyspace: 'kv', key: 'once', value: 1 }]
  const headers = { 'Content-Type': 'application/json', 'Idempotency-Key': 'once' }
  await until(
    'it is answered',
    async () =>
      (await asOwner(`${url}/tx`, { method: 'POST', headers, body: JSON.stringify({ operations }) })).ok,
  )
  return ((await (await asOwner(`${url}/kv/kv/once`)).json()) as { value: unknown }).value
}

test('[MV1, MV3] the commands of the page do what it says, and leave the first groups', async () => {
  const page = readFileSync(join(root, 'docs/reference/sharding.md'), 'utf8')
  const lines = [...page.matchAll(/^synod (.*?)(?: +# (.*))?$/gm)].slice(1)
  expect(lines.length).toBeGreaterThan(8)
  for (const [, line = '', says = ''] of lines) {
    const [verb = '', ...args] = line.split(' ')
    expect(await run(verb, ...args)).toContain(says.startsWith('→ ') ? says.slice(2) : '')
  }
  await until(
    'the empty groups have ended',
    async () => Object.keys((await mapNow()).groups).join() === firstGroups.join(),
  )
})

test('[BL2, BL3, BU5] two more nodes take their share under load, a backup has all of it, and they give it back', async () => {
  await fill(cluster.url(0), 6_000, row => `row${row}`, 'v'.repeat(1_000))
  expect(await appendOnce(cluster.url(0))).toEqual([1])
  const folder = historyFolder()
  const loads = [
    await startLoad('shop', cluster.url(0), { create: true, users: 2 }),
    await startLoad('append', cluster.url(0), { history: join(folder, 'lists.jsonl'), users: 2 }),
  ]
  for (const _ of ['n4', 'n5']) await run('join')
  // Money comes in through a group that ends.
  await run('move', 'payment.0', 'new')
  const paysIn = `${cluster.url(0)}/payment/batch_init/1/100/00000001~ann`
  await until('a user has money', async () => (await fetch(paysIn, { method: 'POST' })).ok)
  const balancing = run('balance', '--now')
  await until('the balancer has begun', async () => (await mapNow()).balance === 'now')
  for (const load of loads) await load.end()
  await cluster.signal(await cluster.leaderOf('directory'), 'SIGKILL')
  await balancing
  await cluster.allReady()
  // Without load, only bytes count.
  const { nodes } = JSON.parse(await run('balance', '--now', '--json')) as Balance
  const bytes = nodes.map(node => node.bytes)
  expect(Math.min(...bytes)).toBeGreaterThan(2e6)
  expect(Math.max(...bytes)).toBeLessThan(5.5e6)
  const file = join(folder, 'five.synod')
  await run('backup', file)
  for (const node of ['n4', 'n5']) await run('drain', node)
  await run('balance', '--now')
  await until(
    'the later groups have ended',
    async () => Object.keys((await mapNow()).groups).join() === firstGroups.join(),
  )
  expect((await mapNow()).ended?.tallies).toHaveProperty('payment/money')
  expect(await appendOnce(cluster.url(0))).toEqual([1])
  await cluster.verified()
  expect(await cli('verify', file)).toMatchObject({ code: 0 })
  const restored = await RealCluster.start('--restore', file, '--nodes', '1')
  try {
    expect(await appendOnce(restored.url(0))).toEqual([1])
    await restored.verified()
  } finally {
    await restored.destroy()
  }
})

test.each([
  ['kv.99', 'kv.0', 'there is no shard kv.99; known shards: '],
  ['kv.1', 'kv.99', 'there is no group kv.99 for data; known groups: '],
  ['kv.1', 'directory', 'there is no group directory for data; known groups: '],
])('move %s %s is refused, and names what there is', async (shard, group, says) => {
  const { code, stderr } = await cluster.cli('move', shard, group)
  expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining(says) })
})
