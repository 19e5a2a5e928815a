/** The life cycle of read replicas on real processes. The tests of each cluster build on each other. */
import { renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { ShardMap } from '@synod/actors'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, RealCluster, until } from './cluster.fixture.ts'
import { Nodes } from './nodes.fixture.ts'

async function put(url: string, path: string, value: number) {
  const headers = { 'Content-Type': 'application/json' }
  return (await asOwner(`${url}/kv/${path}`, { method: 'PUT', headers, body: String(value) })).status
}

async function read(url: string, path: string, maxAgeMs: number) {
  return (await (await asOwner(`${url}/kv/${path}?maxAgeMs=${maxAgeMs}`)).json()) as {
    value?: number
    local?: boolean
  }
}

const servesLocally = (url: string, path: string, expected: number) =>
  until(`${url} serves ${path}`, async () => {
    const { value, local } = await read(url, path, 600_000)
    return value === expected && local === true
  })

describe('with a launcher', () => {
  let cluster: RealCluster
  let replica: string
  beforeAll(async () => {
    cluster = await RealCluster.start('--faults')
  })
  afterAll(() => cluster.destroy())

  const run = async (verb: string, ...args: readonly string[]) => {
    const { code, stdout, stderr } = await cluster.cli(verb, ...args)
    expect(code, stderr).toBe(0)
    return stdout
  }
  const exited = (node: string) =>
    until(
      `${node} has exited`,
      async () => (await cluster.nodes()).find(({ id }) => id === node)?.pid === null,
    )
  const map = async () => (await (await asOwner(`${cluster.url(0)}/admin/map`)).json()) as ShardMap

  test('[ME16, ME17] a read replica copies all groups, reports its lag, and gets no vote', async () => {
    expect(await put(cluster.url(0), 'kv/a', 1)).toBe(200)
    const { groups } = await map()
    replica = JSON.parse(await run('join', '--read-replica', '--json')).url
    await servesLocally(replica, 'kv/a', 1)
    expect(await run('status')).toMatch(/n4: read replica, lag \d/)
    expect(await (await asOwner(`${replica}/metrics`)).text()).toMatch(/^synod_read_replica\S* 1$/m)
    expect(await run('verify', '--wait', '60')).toContain(`${4 * Object.keys(groups).length} replicas`)
    expect((await cluster.cli('drain', 'n3')).stderr).toContain('promote n4 or add another node')
    expect((await cluster.cli('place', 'kv.0', 'n1,n2,n4')).stderr).toContain('n4 is a read replica')
    expect((await map()).groups).toEqual(groups)
    expect((await map()).witnesses).toBeUndefined()
  })

  test('a rolling restart includes a read replica, and skips one that is down', async () => {
    expect(await run('upgrade', '--restart')).toContain('n3 restarted\nn4 restarted\n')
    await cluster.fault({ kind: 'kill', node: 'n4' })
    await exited('n4')
    expect(await run('upgrade', '--restart')).toContain('n3 restarted\nn4 skipped: ')
    await cluster.mend()
    await cluster.allReady()
    await servesLocally(replica, 'kv/a', 1)
  })

  test('[RR2, ME17] two voters restart and commit while the third is down and the read replica is frozen', async () => {
    await cluster.fault({ kind: 'pause', node: 'n4' })
    for (const node of ['n2', 'n3']) await cluster.fault({ kind: 'kill', node })
    await exited('n2')
    await cluster.fault({ kind: 'restart', node: 'n2' })
    await until('a write commits', async () => (await put(cluster.url(1), 'kv/a', 2)) === 200)
    for (let value = 3; value <= 100; value++) expect(await put(cluster.url(1), 'kv/a', value)).toBe(200)
    await cluster.fault({ kind: 'resume', node: 'n4' })
    await servesLocally(replica, 'kv/a', 100)
  })

  test('[RR1] one voter and a read replica commit nothing, but serve stale reads', async () => {
    await cluster.fault({ kind: 'kill', node: 'n2' })
    await exited('n2')
    for (const status of await Promise.all([cluster.url(0), replica].map(url => put(url, 'kv/a', 101))))
      expect([503, 504]).toContain(status)
    expect(await read(replica, 'kv/a', 600_000)).toMatchObject({ value: 100 })
    await cluster.mend()
    await cluster.allReady()
  })

  test('[RR6] it follows a new keyspace and a shard in a new group, and recovers from an empty disk', async () => {
    await run('keyspace', 'add', 'extra')
    expect(await put(replica, 'extra/a', 7)).toBe(200)
    await run('move', 'kv.0', 'new')
    await cluster.loseDisk('n4')
    await servesLocally(replica, 'extra/a', 7)
    await cluster.verified()
  })

  test('[ME18] it is replaced by another read replica, which stays a voter once it is promoted', async () => {
    expect(await run('replace', 'n4')).toContain('n5 has replaced n4')
    expect((await map()).nodes).toMatchObject({ n5: { readReplica: true } })
    expect(await run('promote', 'n5')).toContain('n5 is a voter in ')
    await cluster.loseDisk('n5')
    await cluster.verified()
    expect((await map()).witnesses).toEqual([['n1', 'n2', 'n3', 'n5']])
    expect(await run('status')).not.toContain('read replica')
  })

  test('a backup from a cluster with a read replica restores only the voters', async () => {
    expect(await run('join', '--read-replica')).toContain('n4 has joined as a read replica')
    await servesLocally(replica, 'extra/a', 7)
    const file = `${cluster.data}.backup`
    onTestFinished(() => rmSync(file))
    await run('backup', file)
    await cluster.stop()
    await cluster.start('--fresh', '--restore', file)
    expect(await cluster.nodes()).toHaveLength(3)
    await run('join', '--read-replica')
    await servesLocally(replica, 'extra/a', 7)
  })
})

test('[ME16, ME17] without a launcher, a single voter restarts while its read replica is down', async () => {
  const base = await freeBasePort()
  const [members, later] = [{ n1: `127.0.0.1:${base + 1}` }, { n2: `127.0.0.1:${base + 2}` }]
  const nodes = new Nodes({ members: { ...members, ...later }, config: { shop: false, members } })
  onTestFinished(() => nodes.destroy())
  nodes.configure('n2', { later, readReplica: true })
  const start = (id: string) => nodes.start(id) && nodes.ready(id)
  await start('n1')
  const where = ['--url', nodes.url('n1'), '--secret-file', join(nodes.folder, 'secret')]
  expect((await cli('join', '--read-replica', ...where)).stderr).toContain('readReplica: true')
  await start('n2')
  await nodes.stopAll('SIGKILL')
  await start('n1')
  expect(await put(nodes.url('n1'), 'kv/a', 1)).toBe(200)
  await start('n2')
  await servesLocally(nodes.url('n2'), 'kv/a', 1)
  // The read replica keeps an emptied voter from starting a second history.
  await nodes.stop('n1')
  renameSync(nodes.data('n1'), nodes.data('saved'))
  nodes.start('n1')
  await until('n1 reports its loss', async () =>
    (await (await fetch(`${nodes.url('n1')}/readyz`)).text()).includes('lost its data'),
  )
  await nodes.stopAll()
  rmSync(nodes.data('n1'), { recursive: true })
  renameSync(nodes.data('saved'), nodes.data('n1'))
  await start('n1')
  expect((await cli('drain', 'n2', ...where)).stdout).toBe('n2 is drained\n')
})
