/** The debounced jobs and workflows that are left in forum.ts. The name of a case is its debounce ID. */
import assert from 'node:assert/strict'
import type { SagaStatus, StartOptions } from '@synod/library'
import { until } from '../processes/cluster.fixture.ts'
import { pastDate } from './club-data.ts'
import type { RunName } from './forum.ts'
import type { Offices } from './offices.ts'
import type { Provider } from './provider.ts'

export interface Forum {
  readonly app: Offices
  readonly provider: Provider
}

export interface DebounceCase {
  readonly type: RunName['type']
  /** The options of the requests with the revisions 2 and 3, which share a run. */
  readonly start?: StartOptions
  /** Why an earlier run, with revision 1, has not ended. */
  readonly active?: 'fail' | 'decline' | 'signal'
  /** A test makes the waiting run due, instead of retrying the earlier one. */
  readonly supersedes?: boolean
}

const delayMs = 36_500 * 86_400_000
/** It must outlast the backup. A test waits for the rest of it. */
export const maxWaitMs = 8_000

export const idleCases: Readonly<Record<string, DebounceCase>> = {
  'dated-job': { type: 'digests', start: { at: pastDate } },
  'dated-workflow': { type: 'reviews', start: { at: pastDate } },
  'delayed-job': { type: 'invoices', start: { delayMs } },
  'delayed-workflow': { type: 'audits', start: { delayMs } },
  // By the wall clock of a test, these jobs have been failing for years. A due successor would supersede them at any moment.
  'behind-failing-job': { type: 'digests', active: 'fail', start: { delayMs } },
  'behind-superseded-job': { type: 'digests', active: 'fail', start: { delayMs }, supersedes: true },
  // The job responds to a declined call with `RetryAfter`.
  'behind-polling-job': { type: 'digests', active: 'decline', start: { delayMs } },
  'behind-job-with-transaction': { type: 'invoices', active: 'fail', start: { delayMs } },
  'behind-strict-workflow': { type: 'reviews', active: 'signal' },
  'behind-workflow': { type: 'audits', active: 'signal', start: { at: pastDate } },
}

export const limitedCases: Readonly<Record<string, DebounceCase>> = {
  'limited-job': { type: 'digests', start: { delayMs, maxWaitMs } },
  'limited-workflow': { type: 'reviews', start: { delayMs, maxWaitMs } },
}

export interface WrittenRuns {
  readonly order: string
  readonly active?: RunName
  readonly waiting: RunName
}

export function statusOf(app: Offices, run: RunName): Promise<SagaStatus> {
  return app.call(0, '/status', run) as Promise<SagaStatus>
}

export async function request(
  app: Offices,
  type: RunName['type'],
  order: string,
  revision: number,
  options: StartOptions = {},
): Promise<RunName> {
  const key = await app.call(revision, '/start', {
    type,
    args: { order, revision },
    debounce: order,
    ...options,
  })
  return { type, key: key as string }
}

export function writeRuns(
  forum: Forum,
  cases: Readonly<Record<string, DebounceCase>>,
): Promise<WrittenRuns[]> {
  const writes = Object.entries(cases).map(async ([order, { type, start, active }]) => {
    const earlier = active && { active: await writeActive(forum, type, order, active) }
    const waiting = await request(forum.app, type, order, 2, start)
    assert.deepEqual(await request(forum.app, type, order, 3, start), waiting)
    return { order, ...earlier, waiting }
  })
  return Promise.all(writes)
}

async function writeActive(
  { app, provider }: Forum,
  type: RunName['type'],
  order: string,
  reason: NonNullable<DebounceCase['active']>,
): Promise<RunName> {
  if (reason !== 'signal') provider.setFaults(order, { send: reason })
  const run = await request(app, type, order, 1)
  await until(`${order} waits`, async () => {
    const { state, steps } = await statusOf(app, run)
    return reason === 'signal' ? state === 'waiting' : steps[0]?.failedAttempts === 1
  })
  provider.takeCalls(order)
  return run
}
