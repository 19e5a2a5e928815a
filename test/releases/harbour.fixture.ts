/** Checks through the public API that the jobs, messages, feeds and workflows of harbour.ts continue. */
import type { SagaState } from '@synod/library'
import { expect, onTestFinished } from 'vitest'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { cli } from '../processes/cluster.fixture.ts'
import { outputOf } from './commands.ts'
import type { ConfirmedByHarbour } from './confirmed.ts'
import type { HarbourSettings, RunName } from './harbour.ts'
import { type Harbour, lifts, radios, statusOf, tows, urgentLifts } from './harbour-data.ts'
import { harbourToday, Offices, secret } from './offices.ts'
import { type ExternalCall, Provider } from './provider.ts'
import { checkpointed } from './stored-files.ts'

/** A lease that expired on an overloaded machine would repeat a call. */
const leaseMs = 120_000
const interval = 200

/** The processes are killed when the test ends. By default, they run the deployment that accepts the stuck messages. */
export async function startHarbour(
  data: string,
  size: number,
  settings: Partial<HarbourSettings>,
  programOf: (name: string) => string = () => harbourToday,
): Promise<Harbour> {
  const provider = new Provider({})
  const defaults = { provider: await provider.listen(), leaseMs, deployment: 3 } as const
  const app = new Offices(programOf, data, { ...defaults, ...settings }, size)
  onTestFinished(() => provider.close())
  onTestFinished(() => app.stop('SIGKILL'))
  await app.start()
  return { app, provider }
}

/** Checks the data of `writeHarbour`. `laterShips` were created after the backup. */
export async function expectHarbourResumes(
  harbour: Harbour,
  confirmed: ConfirmedByHarbour,
  laterShips: readonly string[] = [],
): Promise<void> {
  const unloaded = { ada: 5, bea: 1, dot: 0, fay: 0, [checkpointed]: 0 }
  const counts = [...Object.entries(unloaded), ...laterShips.map(name => [name, 0] as const)]
  const ships = Object.fromEntries(counts.map(([name, unloaded]) => [name, { name, unloaded }]))
  expect(await harbour.app.call(1, '/ships')).toEqual(ships)
  await Promise.all([
    expectMessagesArrive(harbour.app)
      .then(() => expectFeedsDeliver(harbour, confirmed, ships))
      .then(() => expectRadiosStored(harbour.app)),
    expectJobsRunOnce(harbour, confirmed),
    expectVoyagesEnd(harbour),
  ])
  const others = harbour.provider.calls.filter(({ action }) => action !== 'report')
  expect(others, 'there are no other calls').toEqual([])
  expect(await harbour.app.call(0, '/check')).toEqual([])
}

async function expectMessagesArrive(app: Offices): Promise<void> {
  const berths = {
    north: ['salt', 'timber', 'wool', 'coal'],
    south: ['tea'],
    east: ['timber', 'rice'],
    west: ['timber'],
  }
  for (const [key, cargo] of Object.entries(berths))
    await expect.poll(() => app.call(2, '/cargo', { key }), { message: key, interval }).toEqual(cargo)
}

interface Change {
  readonly key: string
  readonly state?: object
  readonly version: number
}

function changesIn(calls: readonly ExternalCall[]): Change[] {
  return calls.flatMap(({ args }) => (args as typeof args & { changes: Change[] }).changes)
}

/** Returns key → state, in a destination that ignores a change unless it has a higher version. */
function destinationOf(changes: readonly Change[]): Record<string, object | undefined> {
  const latest = new Map<string, Change>()
  for (const change of changes)
    if (change.version > (latest.get(change.key)?.version ?? -1)) latest.set(change.key, change)
  return Object.fromEntries([...latest.values()].map(({ key, state }) => [key, state]))
}

async function expectFeedsDeliver(
  { app, provider }: Harbour,
  { reports }: ConfirmedByHarbour,
  ships: Readonly<Record<string, object>>,
): Promise<void> {
  const current = ['customs', 'register'].map(name => ({ name, isLoading: false, backlog: 0 }))
  await expect.poll(() => app.call(0, '/feeds'), { interval }).toMatchObject(current)
  const { dot: _, [checkpointed]: __, ...changed } = ships
  const customs = destinationOf(changesIn(provider.takeCalls('customs')))
  expect(customs, 'the feed that failed').toMatchObject({ ...changed, cid: undefined, eve: undefined })
  const register = destinationOf(changesIn([...reports, ...provider.takeCalls('register')]))
  expect(register, 'the feed that had no worker').toMatchObject({ ...ships, cid: undefined, eve: undefined })
}

async function expectRadiosStored(app: Offices): Promise<void> {
  await app.call(0, '/unload', { key: 'dot', berth: 'quay', cargo: 'sand' })
  const access = ['--url', `${app.url(0)}/_synod`, '--token', adminToken(secret)]
  for (const key of ['ada', 'bea', 'dot'] as const) {
    const { state } = JSON.parse(await outputOf(cli('app', 'get', 'ships', key, '--json', ...access)))
    expect(state, 'writes keep a removed field').toMatchObject({ name: key, radio: radios[key] })
  }
}

async function expectRunState(app: Offices, run: RunName, state: SagaState): Promise<void> {
  await expect.poll(() => statusOf(app, run), { message: run.key, interval }).toMatchObject({ state })
}

async function expectJobsRunOnce({ app, provider }: Harbour, { keys }: ConfirmedByHarbour): Promise<void> {
  const runOf = (order: string): RunName => ({
    type: order in tows ? 'tows' : 'lifts',
    key: keys[order] ?? expect.fail(`there is no job ${order}`),
  })
  const queued = [...urgentLifts, ...lifts]
  const queuedCalls = () => provider.calls.map(({ args }) => args.order).filter(one => queued.includes(one))
  for (const order of Object.keys(tows)) await expectRunState(app, runOf(order), 'completed')
  expect(queuedCalls(), 'the queue is paused').toEqual([])
  await app.call(0, '/retry', runOf('dropped'))
  await app.call(0, '/resume')
  for (const order of Object.keys(keys)) await expectRunState(app, runOf(order), 'completed')
  expect(queuedCalls()).toEqual(queued)
  for (const order of Object.keys(keys)) {
    const run = runOf(order)
    const hadCompleted = order === 'lifted' || tows[order] === 'completed'
    const call = { action: 'work', key: `${run.type}/${run.key}/run`, args: { order } }
    expect(provider.takeCalls(order), order).toEqual(hadCompleted ? [] : [call])
    expect(await app.call(1, '/result', run), order).toBe(`${order} is done`)
  }
}

async function expectVoyagesEnd({ app, provider }: Harbour): Promise<void> {
  await app.call(0, '/retry', { type: 'voyages', key: 'retrying' })
  for (const key of ['waiting', 'unstarted']) await app.call(1, '/clear', { key })
  for (const key of ['waiting', 'dated', 'retrying', 'unstarted']) {
    const run = { type: 'voyages', key } as const
    await expectRunState(app, run, 'completed')
    expect(await app.call(2, '/result', run), key).toBe(key === 'dated' ? 'none' : 'granted')
    expect(await app.call(2, '/cargo', run), key).toEqual(['moored'])
    const departure = { action: 'depart', key: `voyages/${key}/depart#1`, args: { order: key } }
    expect(provider.takeCalls(key), key).toEqual(key === 'waiting' || key === 'dated' ? [] : [departure])
  }
}
