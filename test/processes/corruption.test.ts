/** Shows that `verify` can fail: it finds a value that was changed behind the cluster's back, and reports it. */
import { globSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { measures } from '@synod/actors'
import { openSqlite } from '@synod/runtime/host'
import { actorId, decode, encode, type Json } from '@synod/runtime/protocol'
import { afterEach, expect, onTestFinished, test } from 'vitest'
import { pointerRow, type StatePointer } from '../../actors/src/replica/state-pointer.ts'
import { findCluster } from '../../cli/src/admin-client/find-cluster.ts'
import { restartDashboard } from '../../cli/src/admin-client/rolling-restart.ts'
import type { Overview } from '../../cli/src/overview/index.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, RealCluster, until } from './cluster.fixture.ts'
import { localMembers, Nodes } from './nodes.fixture.ts'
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

function moveStateAside(folder: string, group: string): void {
  const files = globSync(`${group}*`, { cwd: join(folder, 'state') })
  expect(files).not.toEqual([])
  for (const file of files) renameSync(join(folder, 'state', file), join(folder, file))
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

test('the same change in all replicas: money appeared from nowhere, and the overview says so', async () => {
  cluster = await RealCluster.startWithDashboard()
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

test('under steady writes, verify, the dashboard, its metric and status report a diverged replica', async () => {
  const running = await RealCluster.startWithDashboard()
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
    await restartDashboard(await findCluster({ data: running.data }), running.data)
    expect((await running.cli('status')).stdout).toMatch(difference)
    expect((await verify(running)).findings[0]?.detail).toMatch(difference)
  } finally {
    isWriting = false
    await Promise.all(writers)
  }
  await running.stop()
  moveStateAside(join(running.data, 'n2'), group)
  await running.start()
  await until('the dashboard clears the mismatch', async () => {
    const { proof } = (await (await asOwner(`${running.dashboard}/api/views/overview`)).json()) as Overview
    return proof?.checks['replicas equal'] === 'ok'
  })
})

test('without a dashboard, a wrong majority is reported across restarts until the remedy repairs it', async () => {
  const nodes = new Nodes({ members: localMembers(await freeBasePort()) })
  onTestFinished(() => nodes.destroy())
  const run = (...args: string[]) => cli(...args, '--url', nodes.url('n1'))
  const file = join(nodes.folder, 'backup.synod')
  await nodes.startAll()
  await until(
    'the users exist',
    async () => (await fetch(`${nodes.url('n1')}/payment/batch_init/10/100`, { method: 'POST' })).ok,
  )
  expect(await run('backup', file)).toMatchObject({ code: 0 })
  await nodes.stopAll()
  // After a restore, no log has the rows, so the repair depends on the one correct replica.
  for (const id of nodes.ids) {
    rmSync(nodes.data(id), { recursive: true })
    nodes.start(id, {}, ['--restore', file])
  }
  await nodes.allReady()
  await nodes.stopAll()
  const wrong = ['n1', 'n2']
  const [group = ''] = wrong.map(id => plant(nodes.data(id)))
  await nodes.startAll()
  await until('verify finds the mismatch', async () =>
    (await run('verify')).stdout.includes('one state on n1 and n2, another on n3'),
  )
  await nodes.stopAll('SIGKILL')

  for (const [id, isWrong] of [
    ['n1', true],
    ['n3', false],
  ] as const) {
    const copy = join(nodes.folder, `${id}.synod`)
    expect(await cli('backup', '--from', nodes.data(id), copy)).toMatchObject({ code: 0 })
    expect((await cli('export', copy)).stdout.includes('"value":101')).toBe(isWrong)
  }
  await nodes.startAll()
  expect(await run('status', '--check')).toMatchObject({
    code: 3,
    stdout: expect.stringMatching(/^Replicas differ\..*\nThe majority can be wrong/),
  })
  for (const id of wrong) await nodes.stop(id)
  for (const id of wrong) {
    moveStateAside(nodes.data(id), group)
    nodes.start(id)
  }
  await nodes.allReady()
  await nodes.verified()
  expect((await run('status')).stdout).not.toContain('Replicas differ')
})
