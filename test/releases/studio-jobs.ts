/** The jobs that are left waiting in the queues of studio.ts. Each has arrived before the next of its queue starts. */
import type { QueueStatus } from '@synod/library'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { until } from '../processes/cluster.fixture.ts'
import { type Offices, secret } from './offices.ts'
import type { JobArgs, RunName } from './studio.ts'
import { type Studio, untilState } from './studio-films.ts'

export async function queuesOf(app: Offices): Promise<Readonly<Record<string, QueueStatus>>> {
  const statuses = (await app.call(0, '/queues')) as readonly QueueStatus[]
  return Object.fromEntries(statuses.map(status => [status.name, status]))
}

export function job(key: string): RunName {
  return { type: 'jobs', key }
}

/** Two topics in which sagas and workflows alternate. The first message of each waits for a retry. */
export function outboxTopics(batch: string): RunName[][] {
  return [0, 1].map(topic =>
    [0, 1, 2].map(at => ({
      type: (topic + at) % 2 === 0 ? 'mails' : 'jobs',
      key: `${batch}-topic${topic}-${at}`,
    })),
  )
}

export async function writeOutbox({ app, provider }: Studio, batch: string): Promise<void> {
  const writes = outboxTopics(batch).map(async (runs, topic) => {
    for (const [at, run] of runs.entries()) {
      if (at === 0) provider.setFaults(run.key, { work: 'fail' })
      await app.call(at, '/start', {
        ...run,
        args: { order: run.key, queue: 'outbox', tenant: `${batch}-${topic}` },
      })
      await (at === 0 ? untilState(app, run, 'running', '503') : untilState(app, run, 'waiting'))
      provider.takeCalls(run.key)
    }
  })
  await Promise.all(writes)
}

/** In order of arrival. */
export const renders: Readonly<Record<string, Omit<JobArgs, 'queue'>>> = {
  late: { tenant: 'cem', priority: -10 },
  'ann-1': { tenant: 'ann' },
  'ann-2': { tenant: 'ann' },
  'ann-3': { tenant: 'ann' },
  'bob-1': { tenant: 'bob' },
  'bob-2': { tenant: 'bob' },
  urgent: { tenant: 'dan', priority: 10 },
}
export const archives: readonly RunName[] = [1, 2, 3].map(at => ({ type: 'archives', key: `archive-${at}` }))

/** Leaves jobs behind a rate limit, and jobs without a worker. In 0.4.0, the first of those holds a slot. */
export async function writeBlockedJobs({ app }: Studio): Promise<void> {
  const start = async (key: string, args: JobArgs, state: 'completed' | 'waiting'): Promise<void> => {
    await app.call(0, '/start', { ...job(key), args })
    await untilState(app, job(key), state)
  }
  for (const queue of ['renders', 'quota'] as const)
    await start(`first-of-${queue}`, { queue, tenant: 'eve' }, 'completed')
  for (const [key, args] of Object.entries(renders))
    await start(key, { queue: 'renders', ...args }, 'waiting')
  await start('over-quota', { queue: 'quota', tenant: 'eve' }, 'waiting')

  await app.call(0, '/archive', { keys: archives.map(({ key }) => key), token: adminToken(secret) })
  await until('the archives are in their queue', async () => {
    const { depth = 0, ready = 0, paused = 0 } = (await queuesOf(app)).archive ?? {}
    return depth + ready + paused === archives.length
  })
}

/** Leaves a job behind one that holds the only slot in a call that never returns. */
export async function writeHangingJob({ app, provider }: Studio): Promise<void> {
  provider.setFaults('holder', { work: 'hang' })
  await app.call(0, '/start', { ...job('holder'), args: { queue: 'mutex', tenant: 'eve' } })
  await until('the holder is in its call', () => provider.actionsOf('holder').includes('work'))
  await app.call(0, '/start', { ...job('successor'), args: { queue: 'mutex', tenant: 'eve' } })
  await untilState(app, job('successor'), 'waiting')
}
