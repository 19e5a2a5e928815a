/** A cluster that runs jobs, and a client that starts them. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import * as library from '@synod/library'
import { onTestFinished } from 'vitest'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { pollTimeoutMs } from '../../timeouts.ts'
import { HostCluster, type Topology } from '../hosts.fixture.ts'
import { type Definition, define, type JobType, jobTypes, sagaTypes } from './model.fixture.ts'
import { JobService } from './service.fixture.ts'

export type JobCluster = HostCluster<JobService>

export const definitions = Object.fromEntries(
  [...jobTypes, ...sagaTypes].map(type => [
    type,
    define(library, type, () => assert.fail('callers run no jobs')),
  ]),
) as Readonly<Record<JobType, Definition>>

/** The transactions that start jobs conflict on it, so some of them are rolled back and repeated. */
export const Starts = library.actor({
  type: 'starts',
  state: () => ({ count: 0 }),
  on: { add: starts => ++starts.count },
})

/** Starts the members, and the workers `w1` and `w2`. */
export async function startJobCluster(topology: Topology, releasedLibrary?: string): Promise<JobCluster> {
  const program = join(import.meta.dirname, 'host.fixture.ts')
  const cluster = new HostCluster(await freeBasePort(), program, new JobService(), topology)
  if (releasedLibrary !== undefined) cluster.args = [releasedLibrary]
  await cluster.bootstrap()
  await Promise.all(['w1', 'w2'].map(name => cluster.startWorker(name)))
  return cluster
}

export function startHost(cluster: JobCluster, name: string): Promise<void> {
  return cluster.members.includes(name) ? cluster.startMember(name) : cluster.startWorker(name)
}

export function connectCaller(cluster: JobCluster): Promise<library.Connected> {
  return connect(cluster, Object.values(definitions), false)
}

/** A client that also runs these jobs, so that their starts can claim them (JB84). */
export function connectWorkingCaller(cluster: JobCluster, runs: Definition[]): Promise<library.Connected> {
  return connect(cluster, runs, true)
}

async function connect(
  { urls, token }: JobCluster,
  runs: Definition[],
  worker: boolean,
): Promise<library.Connected> {
  const app = await library.connect({
    urls,
    token,
    actors: [Starts],
    runs,
    worker,
    shared: false,
    deadlineMs: pollTimeoutMs,
  })
  onTestFinished(() => app.close())
  return app
}
