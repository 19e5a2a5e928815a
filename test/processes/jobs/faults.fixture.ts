/** Kills, pauses and partitions of processes that are in the middle of a job. */
import { expect } from 'vitest'
import type { Topology } from '../hosts.fixture.ts'
import { type JobCluster, startHost, startJobCluster } from './cluster.fixture.ts'
import { callerHost, JobLoad } from './load.fixture.ts'
import { type JobType, jobTypes, kinds, type StartKind } from './model.fixture.ts'

type Action = (cluster: JobCluster, name: string) => unknown

const faults: Readonly<Record<'kill' | 'pause' | 'partition', { inject: Action; repair: Action }>> = {
  kill: { inject: (cluster, name) => cluster.kill(name), repair: startHost },
  pause: {
    inject: (cluster, name) => cluster.host(name).child.kill('SIGSTOP'),
    repair: (cluster, name) => cluster.host(name).child.kill('SIGCONT'),
  },
  partition: {
    inject: (cluster, name) => cluster.host(name).request('isolate'),
    repair: (cluster, name) => cluster.host(name).request('heal'),
  },
}

/** Only a start that can be retried is certain to be acknowledged. */
type Step = readonly [
  fault: keyof typeof faults,
  type: JobType,
  startKind: Exclude<StartKind, 'lone' | 'crowd'>,
]

/** Applies a fault to the next process that runs such a job, and to `others`, until that job has ended. */
export async function interrupt(
  cluster: JobCluster,
  load: JobLoad,
  [fault, type, startKind]: Step,
  ...others: readonly string[]
): Promise<void> {
  const { id, host, release } = await cluster.service.hold(
    type,
    call => call.startKind === startKind && call.host !== callerHost,
  )
  const victims = [host, ...others]
  await Promise.all(victims.map(name => faults[fault].inject(cluster, name)))
  // A worker that survives the fault reports this outcome after it has lost its lease.
  release()
  await load.untilEnded(id)
  if (kinds[type].maxAttempts === 1)
    expect(load.runs.get(id)?.outcome, `${id} after a ${fault}`).toBe('failed')
  else expect(cluster.service.attemptsOf(id), `${id} after a ${fault}`).toBeGreaterThan(1)
  await load.progress(`during a ${fault} of ${victims.join(' and ')}`)
  await Promise.all(victims.map(name => faults[fault].repair(cluster, name)))
}

/** A fault of a client also hits a leader. */
export async function expectJobsSurviveFaults(topology: Topology, steps: readonly Step[]): Promise<void> {
  const cluster = await startJobCluster(topology)
  const load = await JobLoad.connect(cluster)
  load.add(jobTypes)
  await load.progress('without faults')
  for (const step of steps) {
    const others = kinds[step[1]].runsOn === 'client' ? [await cluster.leader()] : []
    await interrupt(cluster, load, step, ...others)
  }
  await Promise.all([load.progress('after the faults'), load.coverStartKinds('after the faults')])
  await load.stopAndCheck(cluster)
}
