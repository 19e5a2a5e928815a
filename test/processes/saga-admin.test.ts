/** `cluster saga` where no member has all sagas, and where there are none. */
import { expect, onTestFinished, test } from 'vitest'
import { findCluster } from '../../cluster/src/admin-client/find-cluster.ts'
import { commandSaga, listSagas } from '../../cluster/src/admin-client/sagas.ts'
import { startOrders } from '../../cluster/src/app/admin.fixture.ts'
import { cluster } from '../../cluster/src/cli/program.fixture.ts'
import { RealCluster } from './cluster.fixture.ts'

test('[SG15] with replicas, the list merges all groups, and one member controls every saga', async () => {
  const orders = await startOrders(5, { replicas: 3 })
  onTestFinished(() => orders.stop())
  const keys = Array.from({ length: 20 }, (_, at) => `order-${at}`)
  await Promise.all(keys.map(orders.park))
  const all = await findCluster({ url: orders.url, secretFile: orders.secretFile })
  await expect.poll(() => listSagas(all, { limit: 100 })).toMatchObject({ parked: 20, isComplete: true })
  const one = { ...all, nodes: all.nodes.slice(-1) }
  const partial = await listSagas(one, { limit: 100 })
  expect(partial.total).toBeLessThan(20)
  expect(partial.warnings).toContainEqual(expect.stringContaining('are missing'))
  await Promise.all(keys.map(key => commandSaga(one, 'skip', { type: 'orders', key })))
  await expect.poll(() => listSagas(all, { limit: 100 })).toMatchObject({ total: 0, isComplete: true })
})

test('a cluster without an application reports that it has no sagas', async () => {
  const plain = await RealCluster.start()
  onTestFinished(() => plain.destroy())
  for (const args of [['list'], ['retry', 'orders', '7']]) {
    expect(await cluster('saga', ...args, '--url', plain.url(0))).toMatchObject({
      code: 1,
      err: expect.stringContaining('this cluster has no sagas'),
    })
  }
})
