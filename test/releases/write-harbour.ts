/** Runs two deployments of harbour.ts on a released library, and kills the second one while it has no worker. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import type { FeedStatus, SagaState } from '@synod/library'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { until } from '../processes/cluster.fixture.ts'
import { writtenAt } from './club-data.ts'
import type { ConfirmedByHarbour } from './confirmed.ts'
import type { HarbourSettings, RunName } from './harbour.ts'
import {
  deliveries,
  earlierLifts,
  type Harbour,
  lifts,
  radios,
  statusOf,
  tows,
  urgentLifts,
  voyages,
} from './harbour-data.ts'
import { harbourToday, Offices, officeOf, secret } from './offices.ts'
import { Provider } from './provider.ts'
import { assertMarkers, checkpointed, logOnly, removeRecordings } from './stored-files.ts'

/** It must outlast the backup. A test waits for it. */
const leaseMs = 10_000

/** `data/backup.synod` has the same data as the folders, except for the ship `logOnly`. */
export async function writeHarbour(source: string, data: string): Promise<ConfirmedByHarbour> {
  const program = officeOf(source, harbourToday)
  const provider = new Provider({})
  const common = { provider: await provider.listen(), clockOffsetMs: writtenAt - Date.now() }
  const create = (settings: Omit<HarbourSettings, 'provider'>, size = 3): Offices =>
    new Offices(() => program, data, { ...common, leaseMs: 120_000, replicas: 3, ...settings }, size)
  let app = create({ deployment: 1 })
  let tug: Offices | undefined
  const deploy = async (settings: Omit<HarbourSettings, 'provider'>): Promise<void> => {
    // A shutdown empties the write-ahead logs, which would otherwise be most of the archive.
    await app.stop('SIGTERM')
    app = create(settings)
    await app.start()
  }
  const createShip = (key: string, fields = {}): Promise<unknown> =>
    app.call(0, '/create', { key, state: { name: key, ...fields } })
  try {
    await app.start()
    await createShip(checkpointed)
    for (const [key, radio] of Object.entries(radios)) await createShip(key, { radio })
    await untilFeeds(app, ({ backlog }) => backlog === 0)

    await deploy({ deployment: 2 })
    provider.setFaults('customs', { report: 'fail' })
    await writeMessages(app)
    const keys = await writeLifts({ app, provider })
    await writeVoyages({ app, provider })
    await untilFeeds(app, ({ name, backlog, error }) =>
      name === 'customs' ? error !== undefined : backlog === 0,
    )

    await deploy({ deployment: 2, worker: false })
    await app.call(0, '/unload', { key: 'bea', berth: 'west', cargo: 'timber' })
    await app.call(0, '/delete', { key: 'eve' })
    await createShip('fay')
    await app.call(0, '/sail', { key: 'unstarted', args: voyages.unstarted })
    const client = { urls: app.names.map((_, at) => app.url(at)), token: adminToken(secret) }
    tug = create({ deployment: 2, client, leaseMs }, 1)
    await tug.start()
    const leasedMs = performance.now()
    Object.assign(keys, await writeTows({ app, provider }, tug))
    await app.call(0, '/backup', { file: join(data, 'backup.synod') })
    await createShip(logOnly)
    await app.stop('SIGKILL')

    assert.ok(performance.now() - leasedMs < leaseMs, 'the leases may have expired')
    assertMarkers(data, '*')
    for (const name of app.names) removeRecordings(join(data, name))
    const reports = provider.calls.filter(({ args }) => args.order === 'register')
    return { keys, reports }
  } finally {
    await Promise.all([app.stop('SIGKILL'), tug?.stop('SIGKILL')])
    provider.close()
  }
}

function untilFeeds(app: Offices, isExpected: (feed: FeedStatus) => boolean): Promise<void> {
  return until('the feeds have settled', async () => {
    const feeds = (await app.call(0, '/feeds')) as FeedStatus[]
    assert.ok(
      feeds.length === 2 && feeds.every(one => !one.isLoading && isExpected(one)),
      JSON.stringify(feeds),
    )
    return true
  })
}

function untilRun(app: Offices, run: RunName, state: SagaState, failedAttempts = 0): Promise<void> {
  return until(`${run.key} is ${state}`, async () => {
    const status = await statusOf(app, run)
    const hasFailed = status.steps.some(step => step.failedAttempts >= failedAttempts)
    assert.ok(status.state === state && hasFailed, JSON.stringify(status))
    return true
  })
}

async function writeMessages(app: Offices): Promise<void> {
  for (const delivery of deliveries) await app.call(0, '/unload', delivery)
  await app.call(0, '/delete', { key: 'cid' })
  const cargoAt = (key: string): Promise<unknown> => app.call(0, '/cargo', { key })
  await until('the messages that are not stuck have arrived', async () => {
    assert.deepEqual(await Promise.all(['north', 'south', 'east'].map(cargoAt)), [['salt'], ['tea'], []])
    return true
  })
}

/** Returns order → the generated key. */
async function enqueue(
  app: Offices,
  type: RunName['type'],
  orders: readonly string[],
  options = {},
): Promise<Record<string, string>> {
  const keys = (await app.call(0, '/enqueue', { type, orders, ...options })) as string[]
  for (const key of keys) assert.match(key, /~.+\.\d\d$/, 'the key names a position in a chunk')
  return Object.fromEntries(orders.map((order, at) => [order, keys[at] as string]))
}

async function writeLifts({ app, provider }: Harbour): Promise<Record<string, string>> {
  provider.setFaults('dropped', { work: 'fail' })
  const earlier = await enqueue(app, 'lifts', earlierLifts)
  await untilRun(app, { type: 'lifts', key: earlier.lifted as string }, 'completed')
  await untilRun(app, { type: 'lifts', key: earlier.dropped as string }, 'running', 1)
  await app.call(0, '/pause')
  const waiting = await enqueue(app, 'lifts', lifts)
  return { ...earlier, ...waiting, ...(await enqueue(app, 'lifts', urgentLifts, { priority: 10 })) }
}

async function writeVoyages({ app, provider }: Harbour): Promise<void> {
  provider.setFaults('retrying', { depart: 'fail' })
  for (const key of ['waiting', 'dated', 'retrying'] as const) {
    await app.call(0, '/sail', { key, args: voyages[key] })
    if (key !== 'retrying') await untilRun(app, { type: 'voyages', key }, 'waiting')
  }
  await untilRun(app, { type: 'voyages', key: 'retrying' }, 'running', 1)
  await app.call(0, '/clear', { key: 'retrying' })
}

/** Kills the worker before it renews its leases, which would move the leased jobs out of their chunk (JB76). */
async function writeTows({ app, provider }: Harbour, tug: Offices): Promise<Record<string, string>> {
  const leased = Object.keys(tows).filter(order => tows[order] === 'running')
  for (const order of leased) provider.setFaults(order, { work: 'hang' })
  const keys = await enqueue(app, 'tows', Object.keys(tows))
  await until('the worker holds both leases', () =>
    leased.every(order => provider.actionsOf(order).length > 0),
  )
  await tug.stop('SIGKILL')
  for (const [order, state] of Object.entries(tows))
    assert.equal((await statusOf(app, { type: 'tows', key: keys[order] as string })).state, state, order)
  return keys
}
