/** The shop and the operator's commands on Viewstamped Replication. The tests share one cluster, and run in order. */

import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, RealCluster, until } from './cluster.fixture.ts'
import { historyFolder, put, startLoad } from './load.fixture.ts'

let cluster: RealCluster
const folder = historyFolder()
beforeAll(async () => {
  cluster = await RealCluster.start('--faults', '--config', join(import.meta.dirname, 'vr.yaml'))
})
afterAll(() => cluster?.destroy())

async function run(command: string, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await cluster.cli(command, ...args)
  expect(code, stderr).toBe(0)
  return stdout
}

test('the shop and appends lose nothing when primaries are killed', async () => {
  const loads = [
    await startLoad('shop', cluster.url(0), { create: true, users: 2 }),
    await startLoad('append', cluster.url(0), { history: join(folder, 'lists.jsonl'), users: 2 }),
  ]
  for (const group of ['orders.0', 'kv.0']) {
    const pid = await cluster.signal(await cluster.leaderOf(group), 'SIGKILL')
    await until('the node has restarted', async () => (await cluster.nodes()).every(node => node.pid !== pid))
    await cluster.allReady()
  }
  for (const load of loads) await load.end()
  await cluster.verified()
  expect(await run('events')).toMatch(/leads orders\.0, view \d+/)
})

test('a shard moves, a node is replaced, and leadership is transferred to the new node', async () => {
  await run('move', 'payment.0', 'new')
  await run('replace', 'n2')
  expect(await run('lead', 'kv.0', 'n4')).toMatch(/^n4 leads kv\.0, view \d+/)
  await cluster.verified()
})

test('a backup and the folder of a single node both restore on VR', async () => {
  await put(cluster.url(0), 'last', 'backup')
  await run('backup', join(folder, 'backup.synod'))
  await put(cluster.url(0), 'last', 'salvage')
  const primary = await cluster.leaderOf('kv.0')
  await cluster.stop()
  expect(
    await cli('backup', '--from', join(cluster.data, primary), join(folder, 'salvage.synod')),
  ).toMatchObject({ code: 0 })
  for (const value of ['backup', 'salvage']) {
    const restored = await RealCluster.start('--restore', join(folder, `${value}.synod`), '--nodes', '1')
    onTestFinished(() => restored.destroy())
    expect(await (await asOwner(`${restored.url(0)}/kv/kv/last`)).json()).toMatchObject({ value })
    expect((await restored.cli('shards')).stdout).toMatch(/kv\.0 .* vr /)
    await restored.verified()
  }
})
