import { AsyncLocalStorage } from 'node:async_hooks'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { play } from '../../app.fixture.ts'
import type { App } from '../../application/application.ts'
import { join } from '../../hosts/join/join.ts'
import { RowCache } from '../calls/row-cache.ts'
import { counter } from '../model/actors/counter.ts'
import { actor } from '../model/actors/definition.ts'
import type { Transaction } from '../model/transaction.ts'
import { Store } from '../store/store.ts'

const Cell = actor({
  type: 'cells',
  state: () => ({ n: 0, text: '' }),
  on: {
    next: cell => ++cell.n,
    value: cell => cell.n,
    fill(cell, length: number) {
      cell.text = 'x'.repeat(length)
    },
  },
})
const Stock = actor({
  type: 'stocks',
  state: () => ({ left: counter(0) }),
  on: { add: stock => stock.left.add(1), value: stock => stock.left.value },
})

afterEach(() => void vi.restoreAllMocks())

const range = (length: number) => Array.from({ length }, (_, at) => at + 1)
const next = (app: App, key = 'hot') => app.transaction(tx => tx.get(Cell, key).next())
const spyOnRequests = () => ({
  reads: vi.spyOn(Store.prototype, 'read'),
  commits: vi.spyOn(Store.prototype, 'commitAlone'),
})
const hideLocalRows = () => vi.spyOn(RowCache.prototype, 'local').mockReturnValue({ value: null, version: 0 })

test('[TB1] calls from separate callbacks of one event loop iteration share a request', async () => {
  const data = await mkdtemp(`${tmpdir()}/synod-batches-`)
  const app = await join({ actors: [Cell], data, deadlineMs: 60_000 })
  onTestFinished(() => app.leave().then(() => rm(data, { recursive: true })))
  await next(app)
  const { reads, commits } = spyOnRequests()
  const inCallbacks = (call: (key: string) => Promise<unknown>) =>
    Promise.all(range(16).map(at => new Promise(resolve => setImmediate(() => resolve(call(`${at}`))))))
  await inCallbacks(key => app.get(Cell, key).next())
  await inCallbacks(key => next(app, `other${key}`))
  await inCallbacks(key => app.read(Cell, key))
  // Deadlines in different seconds split a batch.
  expect(reads.mock.calls.length + commits.mock.calls.length).toBeLessThan(12)
})

test('[TB2] a transaction without conflicts needs one request', () =>
  play([Cell], async ({ apps }) => {
    for (const app of apps) await next(app)
    const { reads, commits } = spyOnRequests()
    for (const [at, app] of apps.entries()) {
      await app.transaction(async tx => [
        await tx.get(Cell, `a${at}`).next(),
        await tx.get(Cell, `b${at}`).next(),
      ])
    }
    expect([reads.mock.calls.length, commits.mock.calls.length]).toEqual([0, 3])
  }))

test.each<[string, (tx: Transaction) => unknown]>([
  ['a result', () => undefined],
  ['a write', tx => tx.get(Cell, 'other').next()],
  ['an error', () => Promise.reject(new Error('stale'))],
  ['an error of the library', () => Promise.reject(new Unavailable('stale'))],
  ['an oversized state', tx => tx.get(Cell, 'other').fill(2 << 20)],
])('[TB2] %s that follows from a stale replica is discarded', (_, ifStale) =>
  play([Cell], async ({ apps: [app] }) => {
    await next(app)
    const local = hideLocalRows()
    const result = await app.transaction(async tx =>
      (await tx.get(Cell, 'hot').value()) === 0 ? ifStale(tx) : 'current',
    )
    expect(local).toHaveBeenCalled()
    expect([result, await app.get(Cell, 'other').value()]).toEqual(['current', 0])
  }),
)

test('[TB3] counters and idempotency records are not read from a stale replica', () =>
  play([Cell, Stock], async ({ apps: [app] }) => {
    await app.get(Stock, 'a').add()
    hideLocalRows()
    const body = vi.fn((tx: Transaction) => tx.get(Stock, 'a').value())
    expect([await app.once('key', body), await app.once('key', body)]).toEqual([1, 1])
    expect(body).toHaveBeenCalledOnce()
  }))

test('[TB3] a transaction that starts during an outage has a definite outcome', () =>
  play([Cell], async ({ apps: [app], sim, environment }) => {
    await next(app)
    for (const node of ['n2', 'n3']) sim.crash(node)
    await environment.sleep(210)
    const { commits } = spyOnRequests()
    await expect(next(app)).rejects.toThrow(Unavailable)
    expect(commits).not.toHaveBeenCalled()
  }))

test('[TB4] transactions on a hot row share commits, and keep their async context and idempotency', () =>
  play([Cell], async ({ apps }) => {
    const request = new AsyncLocalStorage<number>()
    const { commits } = spyOnRequests()
    const invoice = (at: number) =>
      apps[(at % 3) as 0].once(`key${at % 60}`, async tx => {
        expect(request.getStore()).toBe(at)
        const number = await tx.get(Cell, 'hot').next()
        expect(await tx.get(Cell, `invoice${number}`).next()).toBe(1)
        return number
      })
    const numbers = await Promise.all(range(120).map(at => request.run(at, invoice, at)))
    expect(numbers.slice(0, 60)).toEqual(numbers.slice(60))
    expect(new Set(numbers)).toEqual(new Set(range(60)))
    expect(commits.mock.calls.length).toBeLessThan(15)
  }))

test.each<[string, (tx: Transaction) => Promise<unknown>, string]>([
  ['throws', () => Promise.reject(new Error('declined')), 'declined'],
  ['is too large', tx => tx.get(Cell, 'hot').fill(2 << 20), 'the limit is 1048576'],
  ['never ends', () => new Promise(() => {}), 'exceeded its deadline'],
])('[TB5] a transaction that %s in a batch fails alone', (_, misbehave, message) =>
  play([Cell], async ({ apps: [app], environment }) => {
    await next(app, 'warm')
    const startedMs = environment.nowMs()
    const before = range(5).map(() => next(app))
    const failing = app
      .transaction(async tx => (await tx.get(Cell, 'hot').next()) > 1 && misbehave(tx))
      .catch(String)
    const numbers = await Promise.all([...before, ...range(5).map(() => next(app))])
    expect(new Set(numbers)).toEqual(new Set(range(10)))
    expect(environment.nowMs() - startedMs).toBeLessThan(200)
    expect(await failing).toContain(message)
    expect(await app.get(Cell, 'hot').value()).toBe(10)
  }),
)

test('[TB5] a batch that waits for a claim does not delay other rows', () =>
  play([Cell], async ({ apps: [app], environment }) => {
    await next(app, 'warm')
    const { read } = Store.prototype
    vi.spyOn(Store.prototype, 'read').mockImplementation(async function (this: Store, ...args) {
      if (args[0].some(({ key }) => key === 'hot/cells')) await environment.sleep(900)
      return read.apply(this, args)
    })
    const startedMs = environment.nowMs()
    const blocked = range(5).map(() => next(app))
    await Promise.all(range(5).map(() => next(app, 'other')))
    expect(environment.nowMs() - startedMs).toBeLessThan(200)
    expect(new Set(await Promise.all(blocked))).toEqual(new Set(range(5)))
  }))

test('[TB6] a lost response is indefinite for writers, and confirms no error of a body', () =>
  play([Cell], async ({ apps: [app] }) => {
    await next(app, 'warm')
    const { commitAlone } = Store.prototype
    vi.spyOn(Store.prototype, 'commitAlone').mockImplementation(async function (
      this: Store,
      operations,
      caller,
      hasClaims,
    ) {
      const results = await commitAlone.call(this, operations, caller, hasClaims)
      if (hasClaims) throw new IndefiniteError('no response')
      return results
    })
    const buy = async (tx: Transaction) => {
      if ((await tx.get(Cell, 'hot').next()) > 3) throw new Error('sold out')
    }
    const errors = await Promise.all(range(4).map(() => app.transaction(buy).catch(({ name }) => name)))
    expect(errors).toEqual([undefined, 'IndefiniteError', 'IndefiniteError', 'Unavailable'])
    expect(await app.get(Cell, 'hot').value()).toBe(3)
  }))

test('[TB8] under contention unrelated rows share a batch, until the claim of one of them stalls', () =>
  play([Cell], async ({ apps: [app], environment }) => {
    const { commits } = spyOnRequests()
    await Promise.all(range(90).map(at => next(app, `${at % 30}`)))
    expect(commits.mock.calls.length).toBeLessThan(6)
    const store = commits.mock.contexts[0] as Store
    await store.committer({ dueAt: environment.nowMs() + 1_000 }).claim([{ keyspace: 'app', key: '0/cells' }])
    const startedMs = environment.nowMs()
    const blocked = next(app, '0')
    for (const count of range(5)) expect(await next(app, '1')).toBe(3 + count)
    expect(environment.nowMs() - startedMs).toBeLessThan(400)
    expect(await blocked).toBe(4)
  }))

test('[TB12] batches claim without a quorum round, but calls do not', () =>
  play([Cell], async ({ apps }) => {
    const { reads } = spyOnRequests()
    const hasFastClaim = async (call: (app: App) => Promise<number>) => {
      reads.mockClear()
      await Promise.all(apps.flatMap(app => range(4).map(() => call(app))))
      const claims = reads.mock.calls.map(([, , how]) => how?.()).filter(how => how?.claim)
      expect(claims).not.toEqual([])
      return claims.some(how => how?.fast)
    }
    expect(await hasFastClaim(app => app.get(Cell, 'other').next())).toBe(false)
    expect(await hasFastClaim(next)).toBe(true)
  }))
