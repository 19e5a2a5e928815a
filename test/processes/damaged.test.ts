/**
 * A damaged file under the launcher: the start names the file and the remedy, and the remedy works. (../chaos/ has
 * more.)
 */
import { renameSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { asOwner } from '../as-owner.fixture.ts'
import { RealCluster } from './cluster.fixture.ts'
import { Shop } from './shop.fixture.ts'

let cluster: RealCluster | undefined
afterEach(async () => {
  await cluster?.destroy()
  cluster = undefined
})

test('a start on a damaged file is refused with a remedy, after which the node recovers everything', async () => {
  cluster = await RealCluster.start()
  const shop = new Shop(cluster)
  const user = await shop.createUser(10)
  const item = await shop.createItem(1, 10)
  const order = await shop.createOrder(user, [item, 1])
  await shop.must(shop.post(`/orders/checkout/${order}`))
  await cluster.stop()
  const file = join(cluster.data, 'n2', 'node.db')
  truncateSync(file, 20_000)
  await expect(cluster.start()).rejects.toThrow(
    new RegExp(`n2: ${file}: .* the node recovers from its peers`),
  )
  renameSync(file, `${file}.damaged`)
  await cluster.start()
  const status = await asOwner(`${cluster.url(1)}/admin/status`)
  expect(await status.json()).toMatchObject({ amnesiac: true })
  await cluster.verified()
  expect([await shop.paid(order), await shop.credit(user), await shop.stock(item)]).toEqual([true, 9, 9])
})
