/** The real cluster of the quick suite. `lifecycle.test.ts` continues with the other failures and operations. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { isFree } from '../../cluster/src/launcher/ports.fixture.ts'
import { builtProgram } from '../build/programs.ts'
import { RealCluster, until } from './cluster.fixture.ts'
import { CountedLoad } from './counted-load.fixture.ts'

let cluster: RealCluster
beforeAll(async () => {
  cluster = await RealCluster.start('--faults')
})
afterAll(() => cluster?.destroy())

test('every acknowledged write is applied exactly once when the leader is killed under load', async () => {
  const load = await CountedLoad.create(cluster)
  await load.during(async () => {
    const node = await cluster.leaderOf('orders.0')
    await cluster.fault({ kind: 'kill', node })
    const { checkouts } = load.acknowledged
    await until('the other nodes serve checkouts', () => load.acknowledged.checkouts > checkouts + 10)
    await cluster.fault({ kind: 'restart', node })
  })
  await cluster.allReady()
  expect(await load.storedIn(cluster)).toEqual(load.acknowledged)
  await cluster.verified()
})

test('the launcher and the nodes run from the same build as the CLI', () => {
  const count = (program: string) =>
    cluster.processes().filter(({ command }) => command.includes(program)).length
  expect([count(builtProgram('launcher')), count(builtProgram('node'))]).toEqual([1, 3])
})

test('with --no-dashboard, the base port stays free, and commands work or name the cause', async () => {
  expect(await isFree(cluster.port)).toBe(true)
  expect(await cluster.cli('token')).toMatchObject({ code: 0, stdout: expect.stringMatching(/^\S+\n$/) })
  expect((await cluster.cli('link')).stderr).toContain('the dashboard is disabled by --no-dashboard')
})
