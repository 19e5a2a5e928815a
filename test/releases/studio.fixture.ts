/** Checks through the public API that the workflows and jobs of studio.ts continue, and have each effect once. */
import type { Emitted, RunList, SagaState } from '@synod/library'
import { expect, onTestFinished } from 'vitest'
import type { ConfirmedByStudio } from './confirmed.ts'
import { Offices, studioToday } from './offices.ts'
import { Provider } from './provider.ts'
import type { RunName, StudioSettings } from './studio.ts'
import {
  allFilms,
  childrenOf,
  type FilmCase,
  type FilmCommand,
  type Studio,
  statusOf,
  viewOf,
  type WrittenFilm,
} from './studio-films.ts'
import { archives, job, outboxTopics, queuesOf, renders } from './studio-jobs.ts'

/** A lease that expired on an overloaded machine would repeat a call. */
const leaseMs = 120_000
const interval = 200

/** The processes are killed when the test ends. */
export async function startStudio(
  data: string,
  size: number,
  settings: Partial<StudioSettings>,
  programOf: (name: string) => string = () => studioToday,
): Promise<Studio> {
  const provider = new Provider({})
  const app = new Offices(
    programOf,
    data,
    { provider: await provider.listen(), deployment: 2, leaseMs, ...settings },
    size,
  )
  onTestFinished(() => provider.close())
  onTestFinished(() => app.stop('SIGKILL'))
  await app.start()
  return { app, provider }
}

/** Checks the data of `writeOpenRuns`. */
export async function expectStudioResumes(studio: Studio, { films }: ConfirmedByStudio): Promise<void> {
  const { app } = studio
  expect(await app.call(0, '/check')).toMatchObject({ incompatible: 0, problems: [] })
  expect((await queuesOf(app)).outbox).toMatchObject({ depth: 4, paused: 2, running: 0 })
  await Promise.all([
    expectFilmsFinish(studio, films),
    expectOutboxDrains(studio, 'open'),
    expectBlockedJobsRun(studio),
  ])
  expect(await expectJobsRunOnce(studio, [job('holder'), job('successor')])).toEqual(['holder', 'successor'])
  const empty = { depth: 0, ready: 0, running: 0, paused: 0 }
  await expect
    .poll(() => queuesOf(app))
    .toMatchObject({ outbox: empty, mutex: empty, renders: empty, quota: empty, archive: empty })
  expect(studio.provider.calls, 'there are no other calls').toEqual([])
}

async function expectState(app: Offices, run: RunName, state: SagaState): Promise<void> {
  await expect.poll(() => statusOf(app, run), { message: run.key, interval }).toMatchObject({ state })
}

export async function expectFilmsFinish(studio: Studio, films: readonly WrittenFilm[]): Promise<void> {
  const expectListed = async (expected: readonly { key: string; state: SagaState }[]): Promise<void> => {
    for (const [state, some] of Map.groupBy(expected, run => run.state)) {
      const list = async (): Promise<string[]> =>
        ((await studio.app.call(1, '/list', { type: 'films', state, limit: 1_000 })) as RunList).runs.map(
          ({ key }) => key,
        )
      await expect.poll(list, { message: state }).toEqual(expect.arrayContaining(some.map(({ key }) => key)))
    }
  }
  await expectListed(films.filter(film => caseOf(film).resume !== undefined).map(({ view }) => view.status))
  await Promise.all(films.map((film, member) => expectFilmFinishes(studio, film, member)))
  await expectListed(films.map(film => ({ key: film.view.status.key, state: caseOf(film).end })))
}

function caseOf({ name }: WrittenFilm): FilmCase {
  return allFilms[name] ?? expect.fail(`there is no case ${name}`)
}

async function expectFilmFinishes(
  { app, provider }: Studio,
  film: WrittenFilm,
  member: number,
): Promise<void> {
  const { resume, isSignalled, left, end, calls, ledger } = caseOf(film)
  const { key } = film.view.status
  const run = { type: 'films', key } as const
  provider.setFaults(key, {})
  if (resume !== undefined) {
    // A parked run is replayed from time to time, and is running meanwhile.
    await expect.poll(() => viewOf(app, run, member), { message: key, interval }).toMatchObject(film.view)
    expect(provider.actionsOf(key), key).toEqual([])
    if (isSignalled) expect(await app.call(member, '/approve', { key, by: 'writer' }), key).toBe('duplicate')
    for (const command of resume) await send(app, run, command, member + 1)
  } else if (left[0] === 'parked') await endReplayBackoff(app, run)
  await expectState(app, run, end)

  const prefixes = [run, ...childrenOf(film.view)].map(one => `${one.type}/${one.key}/`)
  const shorten = (text: string): string => prefixes.reduce((rest, prefix) => rest.replace(prefix, ''), text)
  const made = provider.takeCalls(key)
  expect(
    made.map(call => `${call.action} ${shorten(call.key)}`),
    key,
  ).toEqual(calls)
  for (const { action, args } of made)
    if (action === 'refund') expect(args).toEqual({ order: key, charge: `charge of ${key}` })
  expect(await app.call(member, '/ledger', run), key).toEqual(ledger)
  await expectStream(app, film, [...film.calls, ...made].filter(({ action }) => action === 'ship').length)
  if (end === 'completed') await expectResult(app, film)
}

async function send(app: Offices, run: RunName, command: FilmCommand, member: number): Promise<void> {
  if (command === 'await-parking') await expectState(app, run, 'parked')
  else if (command === 'retry-child') {
    const { steps } = await statusOf(app, run)
    await app.call(member, '/retry', steps.find(({ child }) => child !== undefined)?.child)
  } else if (command === 'skip') {
    // The command is rejected while the parked run is being replayed.
    await expect.poll(() => app.call(member, '/skip', run), { interval }).toMatchObject(run)
  } else await app.call(member, `/${command}`, { ...run, by: 'reader' })
}

/** The backoff can end at any time, after which `retry` is rejected. */
async function endReplayBackoff(app: Offices, run: RunName): Promise<void> {
  const retry = async (): Promise<unknown> => {
    const status = await statusOf(app, run)
    return status.state === 'parked' ? app.call(0, '/retry', run) : status
  }
  await expect.poll(retry).not.toMatchObject({ state: 'parked' })
}

/** Each attempt of the step `ship` emits one value. */
async function expectStream(app: Offices, { view }: WrittenFilm, attempts: number): Promise<void> {
  const { key } = view.status
  const shipping = Array.from({ length: attempts }, (_, at) => ({
    index: 2 + at,
    step: expect.stringMatching(/^ship#1/),
    value: 'shipping',
  }))
  const stream = (await app.call(0, '/stream', { key })) as readonly Emitted[]
  expect(stream, key).toMatchObject([...view.stream, ...shipping])
  expect(await app.call(1, '/stream', { key, after: 0 }), key).toEqual(stream.slice(1))
}

/** The result has the values that the function saw when the release ran it. */
async function expectResult(app: Offices, film: WrittenFilm): Promise<void> {
  const { plan = {}, faults, failsFirst, resume, approvals = [] } = caseOf(film)
  const { key } = film.view.status
  const isRestarted = failsFirst !== undefined || resume?.includes('restart')
  expect(await app.call(2, '/result', { key, args: plan }), key).toEqual({
    ...film.calls.find(({ action }) => action === 'script')?.args,
    ...(isRestarted && { beganAt: expect.any(Number) }),
    sponsor: faults?.sponsor === 'decline' ? 'none' : `sponsor of ${key}`,
    script: `script of ${key}`,
    charge: `charge of ${key}`,
    scenes: (plan.scenes ?? []).map(scene => `shoot-${scene} of ${key}`),
    approvals,
  })
}

/** Each job makes one call and one transaction. Returns their keys in the order of the calls. */
async function expectJobsRunOnce({ app, provider }: Studio, runs: readonly RunName[]): Promise<string[]> {
  for (const run of runs) await expectState(app, run, 'completed')
  const order = provider.calls.map(({ args }) => args.order).filter(key => keysOf(runs).includes(key))
  for (const { type, key } of runs) {
    expect(provider.takeCalls(key), key).toMatchObject([
      { key: `${type}/${key}/${type === 'jobs' ? 'work#1' : 'work'}` },
    ])
    expect(await app.call(1, '/ledger', { key }), key).toEqual(['finished'])
  }
  return order
}

function keysOf(runs: readonly RunName[]): string[] {
  return runs.map(({ key }) => key)
}

/** A new message does not overtake the stored ones. */
export async function expectOutboxDrains(studio: Studio, batch: string): Promise<void> {
  const checks = outboxTopics(batch).map(async (stored, topic) => {
    const added = job(`${batch}-topic${topic}-added`)
    await studio.app.call(0, '/start', { ...added, args: { queue: 'outbox', tenant: `${batch}-${topic}` } })
    await expectState(studio.app, added, 'waiting')
    for (const { key } of stored) studio.provider.setFaults(key, {})
    await studio.app.call(1, '/retry', stored[0])
    expect(await expectJobsRunOnce(studio, [...stored, added])).toEqual(keysOf([...stored, added]))
  })
  await Promise.all(checks)
}

/** The processes must run deployment 2. */
export async function expectBlockedJobsRun(studio: Studio): Promise<void> {
  // Priorities come first, and then the tenants take turns. Either may start.
  expect([
    'urgent ann-1 bob-1 ann-2 bob-2 ann-3 late',
    'urgent bob-1 ann-1 bob-2 ann-2 ann-3 late',
  ]).toContain((await expectJobsRunOnce(studio, Object.keys(renders).map(job))).join(' '))
  // Their order is not guaranteed: a job that has no worker for a minute is parked, and the next one gets its slot.
  await expectJobsRunOnce(studio, archives)

  const { app } = studio
  expect((await queuesOf(app)).quota, 'the first attempt still counts').toMatchObject({
    depth: 1,
    admitted: 1,
  })
  await app.call(0, '/cancel', job('over-quota'))
  await expectState(app, job('over-quota'), 'compensated')
}
