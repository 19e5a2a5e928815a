/** Shows that `verify` can fail: it finds a value that was changed behind the cluster's back, and reports it. */
import { join } from 'node:path'
import { measures } from '@synod/actors'
import { openSqlite } from '@synod/runtime/host'
import { actorId, decode, encode, type Json } from '@synod/runtime/protocol'
import { afterEach, expect, test } from 'vitest'
import { pointerRow, type StatePointer } from '../../actors/src/replica/state-pointer.ts'
import type { Overview } from '../../cluster/src/overview/index.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { RealCluster, until } from './cluster.fixture.ts'
import { Shop } from './shop.fixture.ts'

let cluster: RealCluster | undefined
afterEach(async () => {
  await cluster?.destroy()
  cluster = undefined
})

interface Found {
  readonly verdict: string
  readonly findings: readonly { readonly check: string; readonly verdict: string; readonly detail: string }[]
}

async function verify(of: RealCluster): Promise<Found & { code: number }> {
  const { code, stdout } = await of.cli('verify', '--json')
  return { code, ...(JSON.parse(stdout) as Found) }
}

/**
 * A violation ends `verify` at once, also while a replica has yet to learn the empty slot of an election. So this asks
 * until the replicas have been compared, too.
 */
async function verifyAll(of: RealCluster): Promise<Found & { code: number }> {
  for (let tries = 1; ; tries++) {
    const found = await verify(of)
    const replicas = found.findings.find(({ check }) => check === 'replicas')
    if (replicas?.verdict !== 'unknown' || tries === 10) return found
  }
}

/** Adds 1 to a user's credit in a node's state file, with valid checksums. */
function plant(folder: string): string {
  const store = openSqlite(folder)
  try {
    // `payment` shares these groups.
    const group = 'orders.0'
    const actor = actorId('learner', group)
    const file = store.files(actor).open((store.rows(actor).get(pointerRow) as StatePointer).name)
    const { keys, values } = file.page({ from: 'dv/payment/', to: 'dv/payment0', maxRows: 1, maxBytes: 1 })
    if (values[0] !== undefined) {
      const stored = decode(values[0]) as { readonly value: Json; readonly version: number }
      expect(measures.payment?.('', stored.value)).toEqual({ money: stored.value })
      file.writeSync({ keys, values: [encode({ ...stored, value: Number(stored.value) + 1 })], commit: true })
      return group
    }
  } finally {
    store.close()
  }
  throw new Error(`no credit in ${folder}`)
}

async function untilFlushed(of: RealCluster, node: number): Promise<void> {
  await until('all is in the rows', async () =>
    (await of.groups(node)).every(({ applied, flushed }) => applied === flushed),
  )
}

test('a value changed in one replica: verify names the group and the replicas, and ends with 1', async () => {
  cluster = await RealCluster.start()
  const shop = new Shop(cluster)
  await shop.must(shop.post('/payment/batch_init/10/100'))
  expect(await verify(cluster)).toMatchObject({ code: 0, verdict: 'ok' })
  await untilFlushed(cluster, 1)
  await cluster.stop()
  const group = plant(join(cluster.data, 'n2'))
  await cluster.start()
  const found = await verifyAll(cluster)
  expect(found).toMatchObject({ code: 1, verdict: 'violated' })
  const replicas = found.findings.find(({ check }) => check === 'replicas')
  expect(replicas).toMatchObject({ verdict: 'violated' })
  expect(replicas?.detail).toMatch(new RegExp(`group ${group} on .*n2.*: their states differ`))
})

test('[OV1, OV15] the same change in all replicas: money appeared from nowhere, and the overview says so', async () => {
  cluster = await RealCluster.start()
  const shop = new Shop(cluster)
  await shop.must(shop.post('/payment/batch_init/10/100'))
  await cluster.verified()
  for (const node of [0, 1, 2]) await untilFlushed(cluster, node)
  await cluster.stop()
  for (const node of ['n1', 'n2', 'n3']) plant(join(cluster.data, node))
  await cluster.start()
  const found = await verifyAll(cluster)
  expect(found).toMatchObject({ code: 1, verdict: 'violated' })
  expect(found.findings.filter(({ verdict }) => verdict !== 'ok')).toMatchObject([
    { check: 'conservation', detail: 'money: 1000 in − 0 out = 1000, but 1001 held (1 too many)' },
  ])
  const url = `${cluster.dashboard}/api/views/overview`
  const verdict = async () => ((await (await asOwner(url)).json()) as Overview).verdict
  await until('nobody has to ask', async () => (await verdict()).trouble === 'violated')
  expect(await verdict()).toMatchObject({
    headline: 'Money is not conserved.',
    reason: 'Money: 1000 in − 0 out = 1000, but 1001 held (1 too many).',
  })
})

test('[VF11, OV30, OV31] under steady writes, verify, the dashboard, its metric and status report a diverged replica', async () => {
  const running = await RealCluster.start()
  cluster = running
  const shop = new Shop(running)
  await shop.must(shop.post('/payment/batch_init/10/100'))
  await running.verified()
  await untilFlushed(running, 1)
  await running.stop()
  const group = plant(join(running.data, 'n2'))
  await running.start()
  let isWriting = true
  const writers = Array.from({ length: 4 }, async () => {
    while (isWriting) await shop.post('/payment/add_funds/5/1')
  })
  try {
    const url = `${running.dashboard}/api/views/overview`
    const verdict = async () => ((await (await asOwner(url)).json()) as Overview).verdict
    await until('the check fails', async () => (await verdict()).trouble === 'violated')
    const difference = new RegExp(`${group} on .*n2.*: their states differ`)
    expect(await verdict()).toMatchObject({
      headline: 'Replicas differ.',
      reason: expect.stringMatching(difference),
    })
    expect(await (await asOwner(`${running.dashboard}/metrics`)).text()).toContain(
      'synod_consistency_check_failed{check="replicas equal"} 1',
    )
    expect(await running.cli('status', '--check')).toMatchObject({
      code: 3,
      stdout: expect.stringMatching(difference),
    })
    expect((await verify(running)).findings[0]?.detail).toMatch(difference)
  } finally {
    isWriting = false
    await Promise.all(writers)
  }
})
