/** Checks that the data of club-data.ts is present, and that its sagas and schedules continue. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { newestClusterVersion } from '@synod/runtime/host'
import { expect, onTestFinished } from 'vitest'
import { asOwner } from '../as-owner.fixture.ts'
import { cli } from '../processes/cluster.fixture.ts'
import { opened } from './archives.fixture.ts'
import type { ClubSettings } from './club.ts'
import { clubSize, datedSagaCases, deposit, pastDate, type SagaCases, sagaCases } from './club-data.ts'
import type { ConfirmedByClub } from './confirmed.ts'
import { clubToday, Offices } from './offices.ts'
import { type ExternalCall, Provider } from './provider.ts'
import { checkpointed, logOnly } from './stored-files.ts'

export interface Club {
  readonly app: Offices
  readonly provider: Provider
}

/** The processes are killed when the test ends. */
export async function startClub(
  data: string,
  restore: Pick<ClubSettings, 'restore' | 'at'> = {},
  programOf: (name: string) => string = () => clubToday,
): Promise<Club> {
  const provider = new Provider({})
  const app = new Offices(programOf, data, { provider: await provider.listen(), ...restore }, clubSize)
  onTestFinished(() => provider.close())
  onTestFinished(() => app.stop('SIGKILL'))
  await app.start()
  return { app, provider }
}

export async function expectClubResumes(name: string): Promise<void> {
  const { data, confirmed } = await opened<ConfirmedByClub>(name)
  const club = await startClub(data)
  for (const team of [checkpointed, logOnly]) {
    expect(await club.app.call(0, '/payments', { key: `${team}-ann` }), team).toEqual([1])
    expect(await club.app.call(1, '/ranking', { team, gte: 0 })).toEqual([`${team}-ann`])
  }
  await expectBatches(club, ['initial'], confirmed.calls)
  await finalize(club.app)
  await expectBatches(club, ['latest'], confirmed.calls)
  await expectPartitioned(club.app, data)
  await club.app.verified()
}

export async function expectClubRestoresEarlierPoint(name: string): Promise<void> {
  const { data, confirmed } = await opened<ConfirmedByClub>(name)
  const restored = join(data, 'restored')
  const club = await startClub(restored, { restore: join(data, 'backups'), at: confirmed.at })
  await expectBatches(club, ['initial', 'earlier'], confirmed.calls)
  await expectNoBatch(club.app, 'latest')
  await expectPartitioned(club.app, restored)
  await club.app.verified()
}

/** Checks batches of write-club.ts. `released`: the external calls that the release made. */
export async function expectBatches(
  club: Club,
  batches: readonly string[],
  released: readonly ExternalCall[],
): Promise<void> {
  const checks = batches.flatMap(batch => [
    expectWallets(club.app, batch),
    expectSchedules(club.app, batch),
    expectSagasFinish(club, batch, { ...sagaCases, ...datedSagaCases }, released),
  ])
  await Promise.all(checks)
}

async function expectNoBatch(app: Offices, batch: string): Promise<void> {
  expect(await app.call(0, '/payments', { key: `${batch}-ann` })).toEqual([])
  expect(await app.call(1, '/ranking', { team: batch, gte: 0 })).toEqual([])
  expect(await app.call(2, '/status', { key: `${batch}-signalled` })).toBeNull()
  expect(await deposit(app, batch, 'ann', 202), 'the idempotency key is unknown').toBe(202)
}

/** Each of the five groups of actors has a state file on three members. */
export async function expectPartitioned(app: Offices, data: string): Promise<void> {
  const replicaCounts = (): number[] => {
    const groups = app.names.flatMap(name => {
      const files = readdirSync(join(data, name, 'state'))
      return files.flatMap(file => /^(\w+\.\d+)\.\d+\.db$/.exec(file)?.[1] ?? [])
    })
    return [...Map.groupBy(groups, group => group).values()].map(({ length }) => length)
  }
  await expect.poll(replicaCounts).toEqual([3, 3, 3, 3, 3])
}

export async function expectWallets(app: Offices, batch: string): Promise<void> {
  const [ann, bob, cem] = ['ann', 'bob', 'cem'].map(owner => `${batch}-${owner}`)
  expect(await app.call(0, '/payments', { key: ann })).toEqual([101, 202, 303])
  expect(await app.call(1, '/payments', { key: bob })).toEqual([54])
  expect(await app.call(2, '/ranking', { team: batch, gte: 10 })).toEqual([bob, ann])
  expect(await deposit(app, batch, 'ann', 202), 'a retry returns the first result').toBe(303)

  expect(await deposit(app, batch, 'bob', 1_000)).toBe(1_094)
  expect(await app.call(3, '/payments', { key: bob })).toEqual([54, 1_000])
  expect(await app.call(4, '/ranking', { team: batch, gte: 0 })).toEqual([cem, ann, bob])
  await expect.poll(() => app.call(0, '/team', { key: batch })).toEqual({ deposits: 7 })
}

async function expectSchedules(app: Offices, batch: string): Promise<void> {
  const runs = (name: string) => app.call(0, '/runs', { key: `${batch}-${name}` }) as Promise<number[]>
  // 09:00 in Tokyo is midnight in UTC. A new year may begin during the test, and add a run.
  const newYears = Array.from({ length: new Date().getUTCFullYear() - 2020 }, (_, at) => Date.UTC(2021 + at))
  await expect.poll(async () => (await runs('all-runs')).slice(0, newYears.length)).toEqual(newYears)
  await expect.poll(() => runs('latest-run')).toContain(newYears.at(-1))
  expect(await runs('latest-run')).not.toContain(newYears[0])
  await expect.poll(() => runs('past')).toEqual([pastDate])
  expect(await runs('future')).toEqual([])
}

/** The provider must have no faults, and only the calls since `writeSagas`. `before` has those of `writeSagas`. */
export async function expectSagasFinish(
  { app, provider }: Club,
  batch: string,
  cases: SagaCases,
  before: readonly ExternalCall[],
): Promise<void> {
  const checks = Object.entries(cases).map(async ([name, { left, resume, end, actions }], at) => {
    const key = `${batch}-${name}`
    const status = () => app.call(at, '/status', { key })
    if (resume !== undefined) {
      expect(await status(), key).toMatchObject({ state: left[0] })
      await app.call(at + 1, resume, { key })
    }
    await expect.poll(status, { message: key, interval: 250 }).toMatchObject({ state: end })
    expect(provider.actionsOf(key), key).toEqual(actions)
    const ledger = end === 'completed' ? ['reserved'] : ['reserved', 'released']
    expect(await app.call(at, '/ledger', { key }), key).toEqual(ledger)
    for (const call of provider.calls.filter(({ args }) => args.order === key))
      expectCall(call, batch, before)
  })
  await Promise.all([...checks, expectBufferedSignal(app, `${batch}-unstarted`)])
}

/** A step gets the idempotency key that it would have got before, and the results of its earlier steps. */
function expectCall(
  { action, key, args }: ExternalCall,
  batch: string,
  before: readonly ExternalCall[],
): void {
  const { order } = args
  // This saga made every kind of call.
  const model = `${batch}-compensated`
  const modelCall = before.find(call => call.action === action && call.args.order === model)
  expect(key).toBe(modelCall?.key.replace(model, order))
  expect(args).toMatchObject({
    reserve: 1,
    ...(action !== 'charge' && { charge: `charge of ${order}` }),
    ...(action === 'ship' && { approval: `approval of ${order}` }),
  })
}

async function expectBufferedSignal(app: Offices, key: string): Promise<void> {
  expect(await app.call(0, '/approve', { key })).toBe('duplicate')
  await app.call(0, '/start', { key })
  await expect.poll(() => app.call(1, '/status', { key })).toMatchObject({ state: 'completed' })
}

export async function finalize(app: Offices): Promise<void> {
  await expect
    .poll(() => cli('upgrade', '--confirm', '--url', `${app.url(0)}/_synod`))
    .toMatchObject({ code: 0 })
  await expectClusterVersion(app, newestClusterVersion)
}

export async function expectClusterVersion(app: Offices, clusterVersion: number): Promise<void> {
  for (const member of app.names.keys())
    await expect
      .poll(async () => (await asOwner(`${app.url(member)}/_synod/admin/level`)).json())
      .toMatchObject({ level: clusterVersion })
}
