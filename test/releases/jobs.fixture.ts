/** A rolling deployment from the previous release with full queues. The worker `w1` is upgraded last. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { newestClusterVersion } from '@synod/runtime/host'
import { expect } from 'vitest'
import { asOwner } from '../as-owner.fixture.ts'
import { cli } from '../processes/cluster.fixture.ts'
import type { Topology } from '../processes/hosts.fixture.ts'
import { startHost, startJobCluster } from '../processes/jobs/cluster.fixture.ts'
import { interrupt } from '../processes/jobs/faults.fixture.ts'
import { JobLoad } from '../processes/jobs/load.fixture.ts'
import { type JobType, jobTypes, kinds, sagaTypes } from '../processes/jobs/model.fixture.ts'
import { installationOf, previous, previousCommit } from './released.ts'

export async function expectJobsSurviveDeployment(topology: Topology): Promise<void> {
  const { version, clusterVersion } = previous
  const cluster = await startJobCluster(
    topology,
    join(await installationOf(previousCommit), 'library/src/index.ts'),
  )
  const expectClusterVersion = async (clusterVersion: number): Promise<void> => {
    for (const url of cluster.urls)
      await expect
        .poll(async () => (await asOwner(`${url}/admin/level`)).json())
        .toMatchObject({ level: clusterVersion })
  }
  const hasShortJournal = (): boolean =>
    globSync(join(cluster.folder, '**/{node.db*,state/*.db*}')).some(file =>
      readFileSync(file).includes('$sagaJob'),
    )
  const load = await JobLoad.connect(cluster)
  // No worker for the other types runs before the first deployment.
  const isEarly = (type: JobType): boolean => kinds[type].runsOn !== 'client'
  load.add([...sagaTypes, ...jobTypes.filter(isEarly)])
  await load.progress(`on ${version}`)

  const released = cluster.args
  const deploy = async (args: typeof released, names: readonly string[]): Promise<void> => {
    cluster.args = args
    for (const name of names) {
      // One member crashes instead of shutting down.
      if (name !== 'n2') await cluster.host(name).request('close')
      await cluster.kill(name)
      await startHost(cluster, name)
      await load.progress(`after ${name} was ${args === released ? 'rolled back' : 'upgraded'}`)
    }
  }
  await deploy([], ['n1', 'w2', ...cluster.members.slice(1)])
  await load.coverStartKinds('before the finalization')
  expect(hasShortJournal(), 'a rollback finds no short journal').toBe(false)
  // Releases can index waiting steps differently, so each must rebuild the index of the other.
  if (topology.replicas === undefined) for (const args of [released, []]) await deploy(args, cluster.members)
  await cluster.startWorker('w3')
  await expectClusterVersion(clusterVersion)

  // With a path as its argument, it keeps the job types of a released client.
  await deploy(['@synod/library'], ['w1'])
  cluster.args = []

  // These calls occupy slots from before the finalization, so new jobs must not get those slots.
  const first = await cluster.service.hold('faxes', ({ tenant }) => tenant === 'large')
  const second = await cluster.service.hold('cheques', ({ tenant }) => tenant === 'small')
  expect(hasShortJournal(), 'a short journal precedes the finalization').toBe(false)
  await expect
    .poll(() => cli('upgrade', '--confirm', '--url', cluster.urls[0] as string))
    .toMatchObject({ code: 0 })
  await expectClusterVersion(newestClusterVersion)
  load.add(jobTypes.filter(type => !isEarly(type)))
  await load.progress('beside calls from before the finalization')
  first.release()
  second.release()

  await interrupt(cluster, load, ['kill', 'charges', 'own key'], await cluster.leader())
  await load.coverStartKinds('after the finalization')
  await expect.poll(hasShortJournal).toBe(true)

  // [LV19] A released client cannot read a short journal.
  cluster.args = released
  await expect(cluster.startWorker('w4')).rejects.toThrow('upgrade its synod package')
  await cluster.kill('w4')
  await load.stopAndCheck(cluster)
}
