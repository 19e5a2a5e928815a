/** The actions of the pages, on a real cluster. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { OrderOutcome } from '../../cli/src/workloads/order-something.ts'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import type { LoadView } from '../../dashboard/server/actions/load.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { processesWith, RealCluster, until } from './cluster.fixture.ts'

let cluster: RealCluster
beforeAll(async () => {
  cluster = await RealCluster.startWithDashboard()
})
afterAll(() => cluster.destroy())

async function act<Answer>(method: string, path: string, body?: object): Promise<Answer> {
  const answer = await asOwner(`${cluster.dashboard}${path}`, {
    method,
    ...(body !== undefined && { body: JSON.stringify(body) }),
  })
  return (await answer.json()) as Answer
}

test('an order is paid, and its story is kept', async () => {
  const { outcome, order, trace } = await act<OrderOutcome>('POST', '/api/order')
  expect(outcome).toBe('paid')
  const found = await fetch(`${cluster.url(0)}/orders/find/${order}`)
  expect(await found.json()).toMatchObject({ paid: true })
  await until('the trace is there', async () => {
    return (await asOwner(`${cluster.dashboard}/api/traces/${trace}`)).status === 200
  })
})

const running = () => act<LoadView>('GET', '/api/views/load')

test('a load runs until it is stopped, and no second one beside it', async () => {
  const order = { users: 2, rate: 20 }
  expect(await act('POST', '/api/load', order)).toMatchObject({ state: 'starting', order })
  expect(await act('POST', '/api/load', order)).toMatchObject({
    status: 409,
    detail: expect.stringContaining('stop it first: DELETE /api/load'),
  })
  await until('orders are paid', async () => ((await running()).figures?.outcomes.ok ?? 0) > 0)
  expect(await act('DELETE', '/api/load')).toMatchObject({ state: 'stopping' })
  await until('it has ended', async () => (await running()).state === 'none')
  expect(await running()).toEqual({ state: 'none' })
})

test('a load ends with the process that started it', async () => {
  await act('POST', '/api/load', { users: 2, rate: 20 })
  await until('it runs', async () => (await running()).state === 'running')
  expect(loads()).toHaveLength(1)
  process.kill(readRunning(cluster.data)?.dashboardProcess?.pid ?? 0, 'SIGKILL')
  await until('it has ended', () => loads().length === 0)
})

/** They find the cluster by its launcher's address. */
const loads = () => processesWith(readRunning(cluster.data)?.launcherUrl ?? '')
