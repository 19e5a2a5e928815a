/** A cluster grows from one node to five and shrinks again, while clients buy, write and read. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { RealCluster, until } from './cluster.fixture.ts'
import { historyFolder, startLoad } from './load.fixture.ts'

let cluster: RealCluster
beforeAll(async () => {
  cluster = await RealCluster.startWithDashboard('--nodes', '1', '--faults')
})
afterAll(() => cluster.destroy())

const run = async (verb: string, ...args: readonly string[]) => {
  const { code, stdout, stderr } = await cluster.cli(verb, ...args)
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  return stdout
}

/** Group → its members. */
const places = async () => {
  const { groups } = (await (await asOwner(`${cluster.url(0)}/admin/map`)).json()) as {
    readonly groups: Readonly<Record<string, { readonly members: readonly string[] }>>
  }
  return Object.fromEntries(Object.entries(groups).map(([group, { members }]) => [group, members.toSorted()]))
}

/** On a busy machine, nodes hear of a change only after some time. */
const allOn = (...nodes: readonly string[]) =>
  until(`all groups are on ${nodes.join(', ')}`, async () =>
    Object.values(await places()).every(members => members.join() === nodes.join()),
  )

test('[ME1, ME2] nodes join and leave, one of them dies in between, and no client notices', async () => {
  const page = readRunning(cluster.data)?.dashboardProcess
  const history = join(historyFolder(), 'registers.jsonl')
  const loads = [
    await startLoad('shop', cluster.url(0), { create: true, users: 2 }),
    await startLoad('register', cluster.url(0), { history, users: 2 }),
  ]
  expect((await cluster.cli('replace', 'n1')).stderr).toContain('n1 has the only replica of ')
  expect(await run('join')).toMatch(/^n2 has joined: .*\nreplica placement is complete\n$/)
  expect(await run('join')).toMatch(/^n3 has joined: /)
  await allOn('n1', 'n2', 'n3')
  await run('join')
  // It comes back while groups move to the next node.
  await cluster.signal('n3', 'SIGKILL')
  await run('join')
  await cluster.allReady()
  expect(readRunning(cluster.data)?.dashboardProcess).toEqual(page)
  await until('each node has a group', async () => new Set(Object.values(await places()).flat()).size === 5)
  // Its disk is lost while it gets the groups of another one.
  const [, { stdout }] = await Promise.all([cluster.loseDisk('n5'), cluster.cli('drain', 'n2')])
  expect(stdout).toMatch(/n2 is drained\n$/)
  expect(await run('drain', 'n3')).toMatch(/\nn3 is drained\n$|^n3 is drained\n$/)
  await allOn('n1', 'n4', 'n5')
  const refused = await cluster.cli('drain', 'n4')
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('synod replace n4') })
  for (const load of loads) await load.end()
  await cluster.verified()
})

test('[ND15] a node that joined, and lost its disk, is ready only when it votes in all its groups', async () => {
  const { url = '' } = (await cluster.nodes()).find(({ id }) => id === 'n4') ?? {}
  const groups = Object.keys(await places())
  await cluster.emptyDisk('n4')
  await until('n4 is ready', async () => (await fetch(`${url}/readyz`)).ok)
  const own = await (await asOwner(`${url}/admin/groups`)).json()
  expect(own).toMatchObject(groups.map(group => ({ group, votes: true })))
  await cluster.allReady()
})

test('[ME8] after a stop of all nodes, the cluster is as it was, and one that had left can join again', async () => {
  const before = await places()
  await cluster.stop()
  await cluster.start('--faults')
  expect(cluster.urls).toHaveLength(5)
  await until('the directory answers', async () => Object.keys(await places()).length > 0)
  expect(await places()).toEqual(before)
  await cluster.verified()
  expect(await run('join')).toMatch(/^n2 has joined: /)
  await until('n2 has a group', async () =>
    Object.values(await places())
      .flat()
      .includes('n2'),
  )
  expect(await cluster.nodes()).toHaveLength(5)
})

test('a dead node is replaced with one command, and its disk is not needed again', async () => {
  await cluster.fault({ kind: 'kill', node: 'n1' })
  const folder = join(cluster.data, 'n1')
  const said = (await run('replace', 'n1')).trim().split('\n')
  expect(said[0]).toBe('n3 has joined')
  expect(said.at(-1)).toBe(
    `n3 has replaced n1, which is drained. Erase its data: after the next stop, remove ${folder}`,
  )
  expect((await cluster.cli('replace', 'n1')).stderr).toContain('n1 is already drained or draining')
  await cluster.stop()
  rmSync(folder, { recursive: true })
  await cluster.start('--faults')
  await cluster.verified()
  // Nobody tells it the map now: it has left, and the directory keeps its leader.
  await cluster.loseDisk('n1')
  await cluster.verified()
})
