/** Runs the current code on a released cluster's data, and compares it with what that cluster acknowledged. */
import { expect, onTestFinished } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { RealCluster } from '../processes/cluster.fixture.ts'
import type { Acknowledged, ConfirmedByCluster, Exchange } from './confirmed.ts'
import { get, send } from './requests.ts'

/** The cluster stops when the test ends. */
export async function startCluster(data: string, ...options: readonly string[]): Promise<RealCluster> {
  const cluster = new RealCluster(data, await freeBasePort())
  onTestFinished(async () => {
    if (cluster.processes().length > 0) await cluster.stop()
  })
  await cluster.start(...options)
  return cluster
}

/** Reads before the repeated writes, which could replace lost data, and after them, to show that none ran again. */
export async function expectAcknowledged(
  cluster: RealCluster,
  { retries, reads }: Acknowledged,
): Promise<void> {
  for (const [at, exchange] of [...reads, ...retries, ...reads].entries())
    expect(await send(cluster.url(at), exchange), exchange.key ?? exchange.path).toMatchObject(exchange)
}

/** Writes a new key and reads it back through another node. Returns the read. */
export async function expectWritable(cluster: RealCluster, path: string): Promise<Exchange> {
  const written = await send(cluster.url(0), { method: 'PUT', path, key: path, body: 'later' })
  expect(written).toMatchObject({ status: 200, answer: { value: 'later' } })
  const read = await send(cluster.url(1), get(path))
  expect(read.answer).toEqual(written.answer)
  return read
}

export async function clusterHolds(cluster: RealCluster, confirmed: ConfirmedByCluster): Promise<void> {
  const { unanswered, counts } = confirmed
  // The user whose connection broke tries again.
  const path = `/orders/checkout/${unanswered.order}`
  const key = `checkout ${unanswered.order}`
  expect(await send(cluster.url(0), { method: 'POST', path, key })).toMatchObject({ status: 200 })
  const { answer } = await send(cluster.url(1), get(`/stock/find/${unanswered.item}`))
  expect(answer).toMatchObject({ stock: unanswered.stock - 3 })

  await expectAcknowledged(cluster, confirmed)
  for (const { path, confirmed, sent } of counts) {
    const { answer } = await send(cluster.url(0), get(path))
    expect([confirmed, sent], path).toContain((answer as { value: number }).value)
  }
  await cluster.verified()
}
