/** `synod/playwright` on the shop and on an application. Nothing polls for the effect of a call, which must hold when it resolves. */

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from '@playwright/test'
import { isSuspended } from '../../cluster/src/process/process-id.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { type Cluster, publicTest as test } from './cluster.ts'

const pidOf = (cluster: Cluster, node: string) => Number(cluster.nodes.find(({ id }) => id === node)?.pid)
const readiness = (cluster: Cluster, path = '') =>
  Promise.all(cluster.nodes.map(async ({ url }) => (await fetch(`${url}${path}/readyz`)).status))

test('each call resolves when its effect holds @ci', async ({ cluster, request }) => {
  await expect(await request.post('/payment/create_user')).toBeOK()
  const first = await cluster.leader()
  const pid = pidOf(cluster, first)
  await cluster.kill(first)
  expect(() => process.kill(pid, 0)).toThrow('ESRCH')
  expect(await cluster.leader()).not.toBe(first)
  await cluster.restart(first)
  expect(await readiness(cluster)).toEqual([200, 200, 200])

  const second = await cluster.leader('stock.0')
  await cluster.isolate(second)
  expect(await cluster.leader('stock.0')).not.toBe(second)
  await cluster.heal()

  const third = await cluster.leader()
  await cluster.pause(third)
  expect(isSuspended(pidOf(cluster, third))).toBe(true)
  expect(await cluster.leader()).not.toBe(third)
  await cluster.delay(20, { to: third })
  await cluster.resume(third)
  await cluster.kill('n2')
  await cluster.run('fault', 'reset')
  expect(await readiness(cluster)).toEqual([200, 200, 200])
  await cluster.verify()
})

test('after the loss of all nodes, they can be restarted one by one', async ({ cluster }) => {
  for (const { id } of cluster.nodes) await cluster.kill(id)
  await expect(cluster.leader()).rejects.toThrow('no node is running')
  await cluster.restart('n1')
  await expect(cluster.leader()).rejects.toThrow('no majority of n1, n2, n3 is running and connected')
  await cluster.restart('n2')
  expect(await cluster.leader()).toMatch(/^n[12]$/)
  await cluster.partition(['n1', 'n2'], ['n3'])
  await cluster.restart('n3')
  await cluster.heal()
  expect(await readiness(cluster)).toEqual([200, 200, 200])
})

test('errors name their cause', async ({ cluster }) => {
  await expect(cluster.kill('n9')).rejects.toThrow('there is no node n9; known nodes: n1, n2, n3')
  await expect(cluster.isolate('n9')).rejects.toThrow('there is no node n9')
  await expect(cluster.leader('nothing')).rejects.toThrow('there is no group nothing; known groups: ')
  await expect(cluster.resume('n1')).rejects.toThrow('cannot resume n1: it is ready')
  await cluster.kill('n3')
  const file = join(cluster.data, 'n3', 'node.yaml')
  writeFileSync(file, `${readFileSync(file, 'utf8')}\nunknownSetting: 1\n`)
  const cause = /the reset took effect, but n3 is not running: .*unknownSetting/s
  await expect(cluster.heal()).rejects.toThrow(cause)
  await expect(cluster.run('fault', 'reset')).rejects.toThrow(cause)
  rmSync(file)
  await cluster.restart('n3')
})

test.describe('an application with several groups', () => {
  test.use({ app: 'counter-server.ts', nodes: 5 })

  test('each group has its own leader', async ({ cluster, request }) => {
    await expect(await request.get('/')).toBeOK()
    expect(await cluster.leader()).toMatch(/^n[123]$/)
    const first = await cluster.leader('app.2')
    await cluster.kill(first)
    const second = await cluster.leader('app.2')
    expect(['n3', 'n4', 'n5'].filter(id => id !== first)).toContain(second)
    await cluster.isolate(second)
    await expect(cluster.leader('app.2')).rejects.toThrow('no majority of n3, n4, n5')
    await cluster.heal()
    expect(await readiness(cluster, '/_synod')).toEqual([200, 200, 200, 200, 200])

    const crash = (node: string, group: string) =>
      cluster.run('fault', 'crash', node, '--at', 'accept', '--group', group)
    await expect(crash('n1', 'app.2')).rejects.toThrow('n1 has no replica of app.2, which is on n3, n4, n5')
    await expect(crash('n1', 'app.99')).rejects.toThrow(/there is no group app.99; known groups: .*app\.4/)
    const leader = await cluster.leader('app.2')
    const follower = leader === 'n5' ? 'n4' : 'n5'
    await crash(follower, 'app.2')
    await expect(async () => {
      await request.get('/')
      expect(pidOf(cluster, follower)).toBeNaN()
    }).toPass()
    await cluster.heal()
    await cluster.verify()
  })
})

test.describe('with --no-restart', () => {
  test.use({ nodes: 1, startArgs: ['--no-restart'] })

  test('a reset leaves a node down that has exited, and heal starts it', async ({ cluster }) => {
    process.kill(pidOf(cluster, 'n1'), 'SIGKILL')
    await expect.poll(() => pidOf(cluster, 'n1')).toBeNaN()
    await cluster.run('fault', 'reset')
    expect(pidOf(cluster, 'n1')).toBeNaN()
    await cluster.heal()
    expect(await readiness(cluster)).toEqual([200])
  })
})

for (const reuseCluster of [false, true]) {
  test.describe(`with reuseCluster: ${reuseCluster}`, () => {
    test.describe.configure({ mode: 'serial' })
    test.use({ reuseCluster, nodes: 1 })
    let data = ''

    test('a test leaves data and a dead node', async ({ cluster }) => {
      expect(cluster.nodes).toHaveLength(1)
      data = cluster.data
      await cluster.run('kv', 'put', 'left', '1')
      await cluster.kill('n1')
    })

    test('the next test inherits no fault, and the data only on request', async ({ cluster }) => {
      expect(await readiness(cluster)).toEqual([200])
      expect((await asOwner(`${cluster.nodes[0]?.url}/kv/kv/left`)).ok).toBe(reuseCluster)
      expect(existsSync(data)).toBe(reuseCluster)
    })
  })
}
