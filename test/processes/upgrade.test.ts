/** The nodes of a cluster restart in turn, while clients buy, and then its dashboard. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { storeFacts } from '../../cluster/src/config/stored-layout.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { processesOf, readRunning } from '../../cluster/src/launcher/running.ts'
import { cli, RealCluster } from './cluster.fixture.ts'
import { Load } from './load.fixture.ts'
import { localMembers, Nodes } from './nodes.fixture.ts'

let cluster: RealCluster
beforeAll(async () => {
  cluster = await RealCluster.startWithDashboard()
})
afterAll(() => cluster.destroy())

test('each process restarts, nothing is lost, and a link to the dashboard stays valid', async () => {
  const pids = () => processesOf(readRunning(cluster.data)).map(({ pid }) => pid)
  const before = pids()
  const [link = ''] = (await cluster.cli('link')).stdout.split('\n')
  const load = new Load('shop', cluster.url(0), { create: true })
  await load.underWay()
  expect(await cluster.cli('upgrade', '--restart')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(
      /^n1 restarted\nn2 restarted\nn3 restarted\nthe dashboard restarted\n.*\nAll nodes run /s,
    ),
  })
  await load.end()
  expect(pids().filter(pid => before.includes(pid))).toEqual([])
  expect((await fetch(link)).status).toBe(200)
  await cluster.verified()
})

test.each([
  [['--nodes', '1'], 'a single-node cluster is unavailable during a restart: stop and start the cluster\n'],
  [['--no-restart'], 'automatic restarts are disabled (--no-restart): stop and start the cluster\n'],
])('a cluster of start %j is left alone', async (options, stderr) => {
  const other = await RealCluster.startWithDashboard(...options)
  try {
    expect(await other.cli('upgrade', '--restart')).toMatchObject({ code: 1, stderr })
  } finally {
    await other.destroy()
  }
})

test('[LV16] status and upgrade say what a node with an older folder waits for', async () => {
  const nodes = new Nodes({ members: localMembers(await freeBasePort()) })
  onTestFinished(() => nodes.destroy())
  await nodes.startAll()
  await nodes.stopAll()
  storeFacts(nodes.data('n1'), { written: 6 }, ['mayBeEmpty'])
  const waiting = nodes.start('n1')
  const reason = /stays unchanged until all members run .*n2 is unreachable.*lost permanently/
  await nodes.reaches('n1', 'it logs the reason', async () => reason.test(waiting.said()))
  const run = (...line: string[]) => cli(...line, '--url', nodes.url('n1'))
  expect((await run('status')).stdout).toMatch(reason)
  for (const line of [['upgrade'], ['upgrade', '--restart'], ['upgrade', '--confirm']])
    expect(await run(...line)).toMatchObject({ code: 1, stderr: expect.stringMatching(reason) })
})
