/** A node whose state files are lost while its log is intact. */

import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { asOwner } from '../as-owner.fixture.ts'
import { RealCluster, until, untilNewestLevel } from './cluster.fixture.ts'

const nodes = ['n1', 'n2', 'n3']

async function truncateLog(cluster: RealCluster) {
  await untilNewestLevel(nodes.map(node => join(cluster.data, node)))
  const body = JSON.stringify('x'.repeat(200_000))
  const put = async () => (await asOwner(`${cluster.url(0)}/kv/kv/a`, { method: 'PUT', body })).ok
  for (let count = 0; count < 60; count++) await until('a write succeeds', put)
  const compacted = async (node: number) =>
    (await cluster.groups(node)).find(group => 'base' in group && Number(group.base) > 10)?.group
  for (const node of [0, 1, 2])
    await until('the log is compacted', async () => (await compacted(node)) !== undefined)
  const group = (await compacted(0)) ?? ''
  return { group, put }
}

test.each([
  { log: 'Paxos', options: [], damage: (path: string) => rmSync(path) },
  {
    log: 'VR',
    options: ['--config', join(import.meta.dirname, 'vr.yaml')],
    damage: (path: string) => writeFileSync(path, 'x'.repeat(8_192)),
  },
])('[RP26, RP27] $log: the group serves while its preferred leader rebuilds', async ({ options, damage }) => {
  const cluster = await RealCluster.start('--faults', ...options)
  onTestFinished(() => cluster.destroy())
  const fault = async (...args: string[]) =>
    expect(await cluster.cli('fault', ...args)).toMatchObject({ code: 0, stderr: '' })
  const { group, put } = await truncateLog(cluster)
  const leader = await cluster.leaderOf(group)
  const terms = new Set<unknown>()
  const isNewTermOfAnother = async () => {
    const status = (await cluster.groups(leader === 'n1' ? 1 : 0)).find(one => one.group === group)
    if (!status?.leader || status.leader === leader || !('ballot' in status)) return false
    return terms.size < terms.add(status.ballot).size
  }
  const events = async () => (await cluster.cli('events')).stdout

  await fault('drop', '--type', 'replica.snapshotChunk')
  await cluster.fault({ kind: 'kill', node: leader })
  await until('it has ended', async () => (await cluster.nodes()).some(({ pid }) => pid === null))
  await until('another member leads', isNewTermOfAnother)
  for (const path of globSync(join(cluster.data, leader, 'state', '*.db*'))) damage(path)
  await cluster.fault({ kind: 'restart', node: leader })
  await until('the rebuild is reported', async () => (await events()).includes(`is rebuilding ${group}`))
  await until('the leadership has gone to the preferred member and back', isNewTermOfAnother)
  await until('a write succeeds', put)

  await fault('reset')
  await cluster.allReady()
  await until('it leads again', async () => (await cluster.leaderOf(group)) === leader)
  await cluster.verified()
})

test.each([
  { log: 'Paxos', options: [] },
  { log: 'VR', options: ['--config', join(import.meta.dirname, 'vr.yaml')] },
])(
  '[RP28] $log: if all files of a group are corrupt, each node names the remedy and keeps its file',
  async ({ options }) => {
    const cluster = await RealCluster.start('--faults', ...options)
    onTestFinished(() => cluster.destroy())
    const { group } = await truncateLog(cluster)
    for (const node of nodes) await cluster.fault({ kind: 'kill', node })
    await until('all have ended', async () => (await cluster.nodes()).every(({ pid }) => pid === null))
    const paths = globSync(join(cluster.data, 'n*', 'state', `${group}.*.db`))
    for (const path of paths) writeFileSync(path, 'corrupt')
    // A write-ahead log can hold every page of a small file, which a repair would recover (RP70).
    for (const path of paths) rmSync(`${path}-wal`, { force: true })
    for (const node of nodes) await cluster.fault({ kind: 'restart', node })
    const reason = `no reachable member has the state of group ${group}`
    for (const [at, node] of nodes.entries()) {
      await until('the remedy is logged', () =>
        readFileSync(join(cluster.data, node, 'node.log'), 'utf8').includes(reason),
      )
      expect(await (await fetch(`${cluster.url(at)}/readyz`)).text()).toContain(reason)
    }
    expect(paths.map(path => readFileSync(path, 'utf8'))).toEqual(nodes.map(() => 'corrupt'))
  },
)
