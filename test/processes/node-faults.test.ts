/** Nodes that die at a certain step of a transaction, and nodes with a slow disk. */
import type { ShardMap } from '@synod/actors'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { asOwner } from '../as-owner.fixture.ts'
import { type NodeView, RealCluster, until } from './cluster.fixture.ts'
import { commitsOf } from './recording.fixture.ts'
import { Shop } from './shop.fixture.ts'

let cluster: RealCluster
let shop: Shop
beforeAll(async () => {
  cluster = await RealCluster.start('--faults')
  shop = new Shop(cluster)
})
beforeEach(async () => {
  await cluster.mend()
  await cluster.allReady()
})
afterAll(() => cluster?.destroy())

async function fault(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await cluster.cli('fault', ...args)
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  return stdout
}

async function view(node: string): Promise<NodeView | undefined> {
  return (await cluster.nodes()).find(({ id }) => id === node)
}

test.each([
  ['after prepare, before the vote', 'vote', 'before'],
  ['with the vote, before the others have the decision', 'vote', 'committed'],
  ['after the decision', 'finished', 'before'],
])('[ND5] a coordinator dies %s: the next leader settles the transaction', async (_, type, when) => {
  const item = await shop.createItem(5, 10)
  const user = await shop.createUser(100)
  const order = await shop.createOrder(user, [item, 2])
  // The first member gets the lead back after a restart, and keeps it.
  const coordinator = 'n1'
  await until('n1 leads', async () => (await cluster.leaderOf('orders.0')) === coordinator)
  await fault('crash', coordinator, '--at', type, '--when', when, '--group', 'orders.0')
  expect(await shop.insist(`/orders/checkout/${order}`)).toBe(200)
  await until(`${coordinator} is dead`, async () => (await view(coordinator))?.pid === null)
  await until('others lead', async () => {
    const survivor = ['n1', 'n2', 'n3'].findIndex(node => node !== coordinator)
    return (await cluster.leaderOf('orders.0', survivor)) !== coordinator
  })
  expect((await view(coordinator))?.state).toBe('killed')
  expect(await fault('list')).toBe(`${`kill-${coordinator}`.padEnd(14)} kill ${coordinator}\n`)
  await fault('restart', coordinator)
  await cluster.allReady()
  expect([await shop.paid(order), await shop.stock(item), await shop.credit(user)]).toEqual([true, 8, 90])
  await cluster.verified()
})

test('[ND5] with --restart, the node comes back at once, and dies only once', async () => {
  const pid = (await view('n2'))?.pid
  await fault('crash', 'n2', '--at', 'heartbeat', '--count', '3', '--restart')
  await until('n2 runs again', async () => {
    const now = await view('n2')
    return now?.state === 'ready' && now.pid !== pid
  })
  expect(await fault('list')).toBe('no injected faults\n')
  expect((await cluster.cli('events')).stdout).toContain('n2 exited: killed by a fault\n')
})

test('[PX29] a node leads a group on request, and the others do so again when it is dead', async () => {
  const { groups } = (await (await asOwner(`${cluster.url(0)}/admin/map`)).json()) as ShardMap
  const leader = groups['stock.0']?.preferred ?? ''
  // After the faults before, it gets its lead back.
  await until('the preferred member leads', async () => (await cluster.leaderOf('stock.0')) === leader)
  const other = ['n1', 'n2', 'n3'].find(node => node !== leader) ?? ''
  const { code, stdout, stderr } = await cluster.cli('lead', 'stock.0', other)
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  expect(stdout).toMatch(`${other} leads stock.0, ballot `)
  expect((await cluster.cli('events')).stdout).toContain(`${leader} was asked to transfer leadership\n`)
  await fault('kill', other)
  const survivor = ['n1', 'n2', 'n3'].findIndex(node => node !== other)
  await until('another node leads again', async () => {
    return (await cluster.leaderOf('stock.0', survivor)) !== other
  })
})

test('the commits of a slow disk are recorded as long, and short again after the end', async () => {
  const slowMs = 200
  let sinceMs = Date.now()
  const commits = async () => {
    expect((await cluster.cli('kv', 'put', 'a', '1')).code).toBe(0)
    return commitsOf(cluster.data, 'n3', sinceMs)
  }
  await fault('slow-disk', 'n3', String(slowMs))
  sinceMs = Date.now()
  await until('n3 commits', async () => (await commits()).length > 0)
  for (const { tookMs } of await commits()) expect(tookMs).toBeGreaterThanOrEqual(slowMs)
  await fault('reset')
  sinceMs = Date.now()
  await until('n3 is fast', async () => (await commits()).some(({ tookMs }) => tookMs < slowMs))
})
