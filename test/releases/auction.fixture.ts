/** Checks through the public API that the data of auction.ts keeps its meaning. */
import type { SagaState } from '@synod/library'
import { expect, onTestFinished } from 'vitest'
import type { AuctionSettings, RunName } from './auction.ts'
import { type Auction, bills, constraints, type SaleCase, sales, statusOf } from './auction-data.ts'
import type { ConfirmedByAuction } from './confirmed.ts'
import { auctionToday, Offices } from './offices.ts'
import { Provider } from './provider.ts'
import { checkpointed } from './stored-files.ts'

/** A lease that expired on an overloaded machine would repeat a call. */
const leaseMs = 120_000
const interval = 200

/** The processes are killed when the test ends. By default, they run the deployment that follows the upgrade steps. */
export async function startAuction(
  data: string,
  size: number,
  settings: Partial<AuctionSettings>,
  programOf: (name: string) => string = () => auctionToday,
): Promise<Auction> {
  const provider = new Provider({})
  const defaults = { provider: await provider.listen(), leaseMs, deployment: 3 } as const
  const app = new Offices(programOf, data, { ...defaults, ...settings }, size)
  onTestFinished(() => provider.close())
  onTestFinished(() => app.stop('SIGKILL'))
  await app.start()
  return { app, provider }
}

/** Checks the data of `writeAuction`. */
export async function expectAuctionResumes(auction: Auction, confirmed: ConfirmedByAuction): Promise<void> {
  await expectSellerTaken(auction.app, checkpointed)
  await Promise.all([
    expectActorsMigrate(auction.app).then(() => expectConstraintsHold(auction.app)),
    expectJobsRunOnce(auction),
    ...Object.keys(confirmed.histories).map(key =>
      expectSaleCompletes(auction, key as keyof typeof sales, confirmed),
    ),
  ])
  expect(auction.provider.calls, 'there are no other calls').toEqual([])
}

export async function expectSellerTaken(app: Offices, name: string): Promise<void> {
  expect(await app.call(1, '/find', { type: 'sellers', index: 'name', value: name })).toEqual([name])
  const copy = { type: 'sellers', key: 'copy', state: { name } }
  await expect(app.call(2, '/create', copy)).rejects.toThrow('UniqueViolation')
}

async function expectActorsMigrate(app: Offices): Promise<void> {
  const queries: [type: string, index: string, value: unknown, keys: string[]][] = [
    ['lots', 'hall', 'east', ['chair', 'clock']],
    ['lots', 'word', 'oak', ['chair', 'clock']],
    ['lots', 'band', 0, ['vase']],
    ['lots', 'band', 1, ['chair', 'clock']],
    ['notes', 'author', 'ann', ['new', 'old']],
    ['notes', 'length', 2, ['new', 'old']],
  ]
  for (const member of app.names.keys())
    for (const [type, index, value, keys] of queries) {
      expect(await app.call(member, '/find', { type, index, value }), index).toEqual(keys)
      expect(await app.call(member, '/count', { type, index, value }), index).toBe(keys.length)
    }
  const get = (type: string, key: string) => app.call(1, '/get', { type, key })
  expect(await get('lots', 'clock')).toEqual({
    title: 'oak clock',
    hall: 'east',
    cents: 15_000,
    isSold: false,
  })
  expect(await get('lots', 'chair')).toEqual({
    title: 'oak chair',
    hall: 'east',
    cents: 12_000,
    isSold: false,
  })
  expect(await get('notes', 'old')).toEqual({ author: 'ann', lines: ['chipped', 'restored'] })
  expect(await get('notes', 'new')).toEqual({ author: 'ann', lines: ['signed', 'dated'] })
  expect(await app.call(0, '/check')).toEqual([])
}

async function expectConstraintsHold(app: Offices): Promise<void> {
  const writes: [type: string, duplicate: object, distinct: object][] = [
    ['bidders', { name: 'Dee', email: 'ann@example.com' }, { name: 'Dee', email: 'dee@example.com' }],
    ['bidders', { name: 'ANN', email: 'eve@example.com' }, { name: 'Eve', email: 'eve@example.com' }],
    ['paddles', { hall: 'west', number: 1 }, { hall: 'west', number: 2 }],
    ['sellers', { name: 'BOB' }, { name: 'Fay' }],
  ]
  for (const [at, [type, duplicate, distinct]] of writes.entries()) {
    const create = (state: object) => app.call(at, '/create', { type, key: `later-${at}`, state })
    await expect(create(duplicate), type).rejects.toThrow('UniqueViolation')
    await create(distinct)
  }
  const enforced = constraints.map(one => ({ ...one, state: 'enforced', rejectsOtherWriters: true }))
  expect(await app.call(0, '/constraints'), 'an upgrade ends no enforcement').toEqual(enforced)
}

export async function expectRunState(app: Offices, run: RunName, state: SagaState): Promise<void> {
  // As text, so that a failure shows the whole status.
  const stateOrStatus = async () => {
    const status = await statusOf(app, run)
    return status?.state === state ? state : JSON.stringify(status)
  }
  await expect.poll(stateOrStatus, { message: run.key, interval }).toBe(state)
}

async function expectJobsRunOnce({ app, provider }: Auction): Promise<void> {
  const fees = ['retrying', 'dated-fee', 'delayed'].map(key => ({ type: 'fees', key }) as const)
  const queued = Object.keys(bills).map(key => ({ type: 'bills', key }) as const)
  await app.call(0, '/retry', { type: 'fees', key: 'retrying' })
  for (const run of fees) await expectRunState(app, run, 'completed')
  const queuedCalls = () => provider.calls.map(({ args }) => args.order).filter(order => order in bills)
  expect(queuedCalls(), 'the queue is paused').toEqual([])
  await app.call(0, '/resume')
  for (const run of queued) await expectRunState(app, run, 'completed')
  expect(queuedCalls()).toEqual(['urgent', 'first', 'second', 'dated'])
  for (const { type, key } of [...fees, ...queued]) {
    const call = { action: 'bill', key: `${type}/${key}/run`, args: { order: key } }
    expect(provider.takeCalls(key), key).toEqual([call])
    expect(await app.call(1, '/ledger', { key }), key).toEqual(['billed'])
  }
  expect(await statusOf(app, { type: 'fees', key: 'distant' })).toMatchObject({ phase: 'delayed' })
}

/** Sends the signals of a workflow, each after the race that must not take it. */
export async function sendBids({ app, provider }: Auction, key: keyof typeof sales): Promise<void> {
  const { plan, bids }: SaleCase = sales[key]
  if (typeof plan.until === 'object') await expect.poll(() => provider.actionsOf(key)).toEqual(['announce'])
  for (const bid of bids) expect(await app.call(1, '/bid', { key, bid }), key).toBe('accepted')
}

export async function expectSaleResult(
  { app, provider }: Auction,
  key: keyof typeof sales,
  { histories }: ConfirmedByAuction,
): Promise<void> {
  const { earlierBids, result }: SaleCase = sales[key]
  const run = { type: 'sales', key } as const
  await expectRunState(app, run, 'completed')
  expect(await app.call(2, '/result', run), key).toEqual(result)
  expect(await app.call(2, '/ledger', run), key).toEqual(['closed'])
  const announcement = { action: 'announce', key: `sales/${key}/announce#1`, args: { order: key } }
  expect(provider.takeCalls(key), key).toEqual(earlierBids === undefined ? [announcement] : [])
  const recorded = histories[key] ?? expect.fail(`there is no history of ${key}`)
  const history = (await app.call(0, '/history', run)) as unknown[]
  expect(history.slice(0, recorded.length), key).toMatchObject(recorded)
}

export async function expectSaleCompletes(
  auction: Auction,
  key: keyof typeof sales,
  confirmed: ConfirmedByAuction,
): Promise<void> {
  await sendBids(auction, key)
  await expectSaleResult(auction, key, confirmed)
}
