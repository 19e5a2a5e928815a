/** Checks through the public API that the jobs and schedules of depot.ts continue, and have each effect once. */
import type { SagaState } from '@synod/library'
import { expect, onTestFinished } from 'vitest'
import type { ConfirmedByDepot } from './confirmed.ts'
import type { DepotSettings, JobName } from './depot.ts'
import {
  allJobs,
  clientOf,
  couriers,
  type Depot,
  freight,
  freightLimits,
  jobStatus,
  overlapping,
  parcels,
  payment,
  schedulesOf,
  startJob,
  type WrittenJob,
  yearly,
} from './depot-jobs.ts'
import { depotToday, Offices } from './offices.ts'
import { Provider } from './provider.ts'
import { checkpointed } from './stored-files.ts'
import { queuesOf } from './studio-jobs.ts'

/** A lease that expired on an overloaded machine would repeat a call. */
const leaseMs = 120_000
const interval = 200

/** The processes are killed when the test ends. */
export async function startDepot(
  data: string,
  size: number,
  settings: Partial<DepotSettings>,
  programOf: (name: string) => string = () => depotToday,
): Promise<Depot> {
  const provider = new Provider({})
  const app = new Offices(programOf, data, { provider: await provider.listen(), leaseMs, ...settings }, size)
  onTestFinished(() => provider.close())
  onTestFinished(() => app.stop('SIGKILL'))
  await app.start()
  return { app, provider }
}

/** Starts a `connect` client of the members, which calls the same service. It is killed when the test ends. */
export async function connectTo(
  { app, provider }: Depot,
  program: string,
  settings: Partial<DepotSettings> = {},
): Promise<Depot> {
  const client = clientOf(app, program, { provider: provider.url, leaseMs, ...settings })
  onTestFinished(() => client.stop('SIGKILL'))
  await client.start()
  return { app: client, provider }
}

/** Checks the data of `writeDepot`. */
export async function expectDepotResumes(depot: Depot, confirmed: ConfirmedByDepot): Promise<void> {
  const { app, provider } = depot
  await expectCreditedOnce(app, checkpointed)
  expect(await app.call(1, '/paid-at', payment)).toContain(checkpointed)
  await Promise.all([
    expectJobsFinish(depot, confirmed.jobs),
    expectSuccessorRunsLast(depot, confirmed.edits),
    expectParcelsKeepOrder(depot),
    expectFreightResumes(depot, confirmed.pallet),
    expectSchedulesContinue(depot, confirmed.scheduled),
    ...couriers.map(key => expectDelivered(depot, { type: 'couriers', key })),
  ])
  const empty = { depth: 0, ready: 0, running: 0, paused: 0 }
  await expect
    .poll(() => queuesOf(app))
    .toMatchObject({ parcels: empty, couriers: empty, freight: empty, load: empty })
  expect(provider.calls, 'there are no other calls').toEqual([])
}

export async function expectJobState(app: Offices, run: JobName, state: SagaState): Promise<void> {
  await expect.poll(() => jobStatus(app, run), { message: run.key, interval }).toMatchObject({ state })
}

export async function expectCreditedOnce(app: Offices, key: string): Promise<void> {
  expect(await app.call(1, '/account', { key }), key).toEqual({
    cents: payment.cents,
    paidAt: payment.at,
    payments: 1,
  })
  expect(await app.call(2, '/payments', { key }), key).toMatchObject({ entries: [{ value: payment }] })
}

/** The job completes after one call, with the idempotency key of the release, and with its date and its bigint. */
async function expectDelivered(
  { app, provider }: Depot,
  run: JobName,
  { order = run.key, revision = 1, suffix = '/run' } = {},
): Promise<void> {
  await expectJobState(app, run, 'completed')
  expect(provider.takeCalls(order), order).toEqual([
    { action: 'deliver', key: `${run.type}/${run.key}${suffix}`, args: { order, revision, ...payment } },
  ])
  expect(await app.call(1, '/result', run), order).toEqual(payment)
}

export async function expectJobsFinish(depot: Depot, jobs: readonly WrittenJob[]): Promise<void> {
  await Promise.all(jobs.map((job, member) => expectJobFinishes(depot, job, member)))
}

async function expectJobFinishes(depot: Depot, job: WrittenJob, member: number): Promise<void> {
  const { app, provider } = depot
  const { name, order, type, key, status } = job
  const { resume, end, remains, revision = 1 } = allJobs[name] ?? expect.fail(`there is no case ${name}`)
  const run = { type, key }
  provider.setFaults(order, {})
  if (resume !== undefined) {
    expect(await jobStatus(app, run, member), order).toMatchObject(status)
    expect(provider.actionsOf(order), order).toEqual([])
  }
  if (resume === 'request')
    expect(await startJob(app, type, order, { debounce: order, revision }), order).toEqual(run)
  else if (resume === 'restart') {
    // A restart is rejected until the failure has been reported.
    await expect.poll(() => app.call(member, '/restart', run), { interval }).toMatchObject(run)
  } else if (resume === 'retry' || resume === 'cancel') await app.call(member, `/${resume}`, run)

  if (remains === undefined) {
    await expectJobState(app, run, end ?? 'completed')
    expect(provider.actionsOf(order), order).toEqual([])
  } else await expectDelivered(depot, run, { order, revision, suffix: remains })
  if (type === 'credits' || type === 'refunds') await expectCreditedOnce(app, order)
}

async function expectSuccessorRunsLast(depot: Depot, edits: readonly JobName[]): Promise<void> {
  const [first, second] = edits as [JobName, JobName]
  const order = 'edited'
  await depot.app.call(0, '/retry', first)
  await expectDelivered(depot, first, { order })
  expect(await startJob(depot.app, 'letters', order, { debounce: order, revision: 3 })).toEqual(second)
  await expectDelivered(depot, second, { order, revision: 3 })
}

async function expectParcelsKeepOrder(depot: Depot): Promise<void> {
  const runs = ['holder', ...Object.keys(parcels)].map(key => ({ type: 'parcels', key }) as const)
  for (const run of runs) await expectJobState(depot.app, run, 'completed')
  const orders = depot.provider.calls.map(({ args }) => args.order).filter(order => order in parcels)
  expect(orders).toEqual(['urgent', 'first', 'second', 'late'])
  for (const run of runs) await expectDelivered(depot, run)
}

async function expectFreightResumes(depot: Depot, pallet: JobName): Promise<void> {
  const { app } = depot
  expect(await startJob(app, 'freight', 'pallet', { dedupe: 'pallet', revision: 2 })).toEqual(pallet)
  const overridden = { limits: freightLimits, overrides: freightLimits }
  await expect
    .poll(async () => (await queuesOf(app)).freight)
    .toMatchObject({ ...overridden, isPaused: true, depth: freight.length + 1, admitted: 1 })
  await app.call(0, '/resume', { name: 'freight' })
  for (const key of freight) await expectDelivered(depot, { type: 'freight', key })
  await expectDelivered(depot, pallet, { order: 'pallet' })
  expect((await queuesOf(app)).freight).toMatchObject(overridden)
  await app.call(0, '/limit', { name: 'freight', limits: null })
  expect((await queuesOf(app)).freight?.limits, 'the limits of the code').toEqual({ concurrency: 1 })
}

async function expectSchedulesContinue(depot: Depot, blocking: JobName): Promise<void> {
  const { app } = depot
  await expect
    .poll(() => schedulesOf(app), { interval })
    .toMatchObject([
      { ...yearly, lastKey: expect.any(String) },
      { ...overlapping, lastKey: blocking.key, nextAt: expect.toSatisfy(at => at > Date.UTC(2021, 0)) },
    ])
  // Of all the years since the fixture was written, only the latest one runs.
  const [{ lastKey = '', nextAt = 0 } = {}] = await schedulesOf(app)
  const latest = new Date(nextAt)
  latest.setUTCFullYear(latest.getUTCFullYear() - 1)
  expect(lastKey).toBe(`${yearly.name}-${latest.toISOString()}`)
  await expectDelivered(depot, { type: yearly.type, key: lastKey }, { order: yearly.name })

  expect(await app.call(0, '/unschedule', overlapping)).toBe(true)
  await app.call(0, '/retry', blocking)
  await expectDelivered(depot, blocking, { order: overlapping.name })
}
