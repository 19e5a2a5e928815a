/** `cluster saga` where no member has all sagas, and where there are none. */
import { expect, onTestFinished, test } from 'vitest'
import { findCluster } from '../../cli/src/admin-client/find-cluster.ts'
import { commandRun, listSagas } from '../../cli/src/admin-client/sagas.ts'
import { cluster } from '../../cli/src/program/program.fixture.ts'
import { Invoice, startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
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
  await Promise.all(keys.map(key => commandRun(one, 'skip', { type: 'orders', key })))
  await expect.poll(() => listSagas(all, { limit: 100 })).toMatchObject({ total: 0, isComplete: true })
})

test('[SG27] waits and buffered signals are restored into another layout, and a missed date fires', async () => {
  const original = await startOrders()
  onTestFinished(() => original.stop())
  const args = { dueAt: Date.UTC(2100, 0) }
  await original.app.transaction(async tx => {
    for (const key of ['open', 'overdue']) await tx.run(Invoice, key, args)
    await tx.signal(Invoice, 'early', 'paid', 1)
  })
  const list = [
    'saga',
    'list',
    '--state',
    'waiting',
    '--url',
    original.url,
    '--secret-file',
    original.secretFile,
  ]
  await expect
    .poll(async () => (await cluster(...list)).out)
    .toMatch(/open +waiting .* payment: signal paid, until 2100-01-01/)
  const at = Date.now() + 1_000
  await original.app.transaction(tx => tx.reschedule(Invoice, 'overdue', { at }))
  const restore = `${original.folder}/backup.synod`
  await original.app.backup(restore)
  await expect.poll(() => Date.now()).toBeGreaterThan(at)

  const { app, stop } = await startOrders(3, { replicas: 3, restore })
  onTestFinished(stop)
  expect(await app.run(Invoice, 'early', args)).toEqual({ payment: 1, receipt: 'sent' })
  await expect
    .poll(() => app.sagas.status(Invoice, 'overdue'))
    .toMatchObject({ failure: { cause: 'timeout' } })
  expect(await app.transaction(tx => tx.signal(Invoice, 'open', 'paid', 2))).toBe('accepted')
  expect(await app.run(Invoice, 'open', args)).toEqual({ payment: 2, receipt: 'sent' })
})

test('a cluster without an application reports that it has no sagas', async () => {
  const plain = await RealCluster.start()
  onTestFinished(() => plain.destroy())
  for (const args of [['list'], ['retry', 'orders', '7']]) {
    expect(await cluster('saga', ...args, '--url', plain.url(0))).toMatchObject({
      code: 1,
      err: expect.stringContaining('this cluster has no jobs, workflows or sagas'),
    })
  }
})
