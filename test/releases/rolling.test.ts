/** A short test of mixed releases for the CI suite. It never finalizes the upgrade. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { release } from '../../cluster/src/config/release.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { releasedNodeFlags } from '../build/programs.ts'
import { cli, main, runProgram } from '../processes/cluster.fixture.ts'
import { CountedLoad } from '../processes/counted-load.fixture.ts'
import { localMembers, Nodes } from '../processes/nodes.fixture.ts'
import { leadAll } from './leaders.ts'
import { previousSources } from './previous.fixture.ts'
import { previous } from './released.ts'

test('[LV1, LV2] Paxos and VR lose no write in a rolling upgrade and a rollback', async () => {
  const source = await previousSources()
  const { version, clusterVersion } = previous
  const released = { version, program: join(source, 'cli/src/main.ts') }
  const current = { version: release, program: main }
  let program = released.program
  const nodes = new Nodes({
    members: localMembers(await freeBasePort()),
    // A checkout then spans a Paxos group and a VR group.
    config: { keyspaces: { stock: { replication: 'vr' } } },
    command: () => [
      process.execPath,
      ...(program === main ? [] : releasedNodeFlags),
      program,
      'node',
      '--config',
    ],
  })
  onTestFinished(({ task }) => (task.result?.state === 'fail' ? nodes.stopAll('SIGKILL') : nodes.destroy()))
  const start = (id: string): Promise<void> => {
    nodes.start(id)
    return nodes.ready(id)
  }
  await nodes.startAll()
  await expectOnAll(nodes, '/admin/level', { level: clusterVersion })
  const load = await CountedLoad.create(nodes)
  const command = (...args: string[]) => cli(...args, '--url', nodes.url('n1'))
  await expect.poll(async () => (await command('upgrade')).stdout).toContain('restart one node at a time')
  const backup = join(nodes.folder, 'upgraded.synod')

  for (const target of [current, released]) {
    program = target.program
    // n1 gets all its data from nodes of the other version.
    await load.during(async () => {
      await nodes.stop('n1', 'SIGKILL')
      rmSync(nodes.data('n1'), { recursive: true })
      await start('n1')
    })
    expect(await nodes.soundness()).toBe('ok')
    // Without n2, every election and every commit needs both versions.
    await nodes.stop('n2', 'SIGKILL')
    for (const leader of ['n1', 'n3']) await load.during(() => leadAll(nodes, leader))
    // n2 and n3 open the files of the other version, after a crash and after a shutdown.
    await load.during(async () => {
      await start('n2')
      await nodes.stop('n3')
      await start('n3')
    })
    await expectOnAll(nodes, '/admin/status', { release: target.version })
    await expectOnAll(nodes, '/admin/level', { level: clusterVersion })
    expect(await load.storedIn(nodes)).toEqual(load.acknowledged)
    if (target === current) await expect.poll(() => command('backup', backup)).toMatchObject({ code: 0 })
  }
  await nodes.verified()
  // A backup from the rollback window must remain usable after the rollback.
  expect(await runProgram(released.program, 'verify', backup)).toMatchObject({ code: 0 })
})

async function expectOnAll(nodes: Nodes, path: string, expected: object): Promise<void> {
  for (const id of nodes.ids)
    await expect.poll(() => nodes.admin(new URL(path, nodes.url(id)))).toMatchObject(expected)
}
