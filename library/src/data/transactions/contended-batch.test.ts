/** Batches together with the other features of a transaction. */
import { afterEach, expect, test, vi } from 'vitest'
import { type Cluster, keyIn, play, playGroups } from '../../app.fixture.ts'
import type { App } from '../../application/application.ts'
import { saga } from '../../runs/journal/definition.ts'
import { Chat, numbers, readAll } from '../collections/chat.fixture.ts'
import { RemoteClient } from '../groups/remote/client.ts'
import { counter } from '../model/actors/counter.ts'
import { actor } from '../model/actors/definition.ts'
import type { Transaction } from '../model/transaction.ts'
import { Courier } from '../queries/courier.fixture.ts'
import { Store } from '../store/store.ts'

const Cell = actor({
  type: 'cells',
  state: () => ({ n: 0 }),
  on: {
    next: cell => ++cell.n,
    value: cell => cell.n,
    remove: (_cell, _args, { deleteActor }) => deleteActor(),
  },
})
const Stock = actor({
  type: 'stocks',
  state: () => ({ left: counter(3) }),
  on: { sell: stock => stock.left.add(-1) },
})

afterEach(() => void vi.restoreAllMocks())

type Body = (tx: Transaction) => Promise<unknown>

const next = (app: App, key = 'hot') => app.transaction(tx => tx.get(Cell, key).next())

/** Queues the bodies behind a commit on a common row. Resolves to their results or error messages. */
async function inBatch(app: App, bodies: readonly Body[]) {
  await next(app, 'warm')
  const first = next(app)
  const results = bodies.map(body =>
    app
      .transaction(async tx => {
        await tx.get(Cell, 'hot').next()
        return body(tx)
      })
      .catch(String),
  )
  await first
  return Promise.all(results)
}

/** Group 0 loses its majority when the next commit is sent. */
function loseFirstGroupAtCommit(sim: Cluster['sim']) {
  const { commitAlone } = Store.prototype
  vi.spyOn(Store.prototype, 'commitAlone').mockImplementationOnce(function (this: Store, ...args) {
    for (const node of ['n1', 'n2']) sim.crash(node)
    return commitAlone.apply(this, args)
  })
}

test('[TB4] a batch deletes and recreates an actor', () =>
  play([Cell], async ({ apps: [app, other] }) => {
    const [add, remove]: [Body, Body] = [tx => tx.get(Cell, 'a').next(), tx => tx.get(Cell, 'a').remove()]
    await next(other, 'a')
    const results = await inBatch(app, [add, remove, add, add, remove, add])
    expect(results).toEqual([2, undefined, 1, 2, undefined, 1])
    expect([await next(app, 'a'), await next(other, 'a')]).toEqual([2, 3])
  }))

test('[TB4] a batch appends to a collection, clears it, and sets and cancels timers', () =>
  play([Cell, Chat], async ({ apps: [app], environment }) => {
    const chat = (tx: Transaction) => tx.get(Chat, 'a')
    await inBatch(app, [
      tx => chat(tx).post('cleared'),
      tx => chat(tx).arm('broken'),
      tx => chat(tx).clear(),
      tx => chat(tx).post(1),
      tx => chat(tx).arm('remind'),
      tx =>
        chat(tx)
          .post('discarded')
          .then(() => chat(tx).fail()),
      tx => chat(tx).repair(),
      tx => chat(tx).post(2),
    ])
    await environment.sleep(1_000)
    expect(await readAll(app, 'a')).toEqual([1, 2, 'reminder'])
  }))

test('[TB4] a batch starts sagas once, and delivers their signals', () => {
  const Order = saga({
    type: 'orders',
    steps: { paid: { wait: 'paid' }, ship: { change: (tx: Transaction) => tx.get(Cell, 'shipped').next() } },
  })
  return play(
    [Cell],
    async ({ apps: [app], environment }) => {
      const start = (key: string) => (tx: Transaction) => tx.run(Order, key)
      const pay = (key: string) => (tx: Transaction) => tx.signal(Order, key, 'paid')
      const results = await inBatch(app, [start('a'), start('a'), pay('a'), pay('a'), pay('b'), start('b')])
      expect(results.filter(result => result === 'duplicate')).toHaveLength(1)
      await environment.sleep(500)
      expect(await app.get(Cell, 'shipped').value()).toBe(2)
    },
    [Cell],
    () => [Order],
  )
})

test.each<[string, Body]>([
  ['a counter', tx => tx.get(Stock, 'a').sell()],
  [
    '`take`',
    async tx => {
      const courier = await tx.take(Courier, 'free', 'north')
      if (courier === undefined) throw new Error('no courier')
      await courier.assign({ order: 'x' })
    },
  ],
])('[TB4] a body that first uses %s in a batch does not oversell', (_, use) =>
  play([Cell, Stock, Courier], async ({ apps: [app] }) => {
    for (const key of 'abc') await app.get(Courier, key).start({ zone: 'north' })
    const body: Body = async tx => (await tx.get(Cell, 'hot').value()) > 1 && use(tx).then(() => 'sold')
    const results = await inBatch(app, Array(6).fill(body))
    expect(results.filter(result => result === 'sold')).toHaveLength(3)
    expect(await app.get(Cell, 'hot').value()).toBe(4)
  }),
)

test('[TB5, AP25] a nested transaction in a batch fails alone', () =>
  play([Cell], async ({ apps: [app] }) => {
    const value: Body = tx => tx.get(Cell, 'hot').value()
    const results = await inBatch(app, [value, async tx => (await value(tx)) !== 1 && next(app), value])
    expect(results).toEqual([2, expect.stringContaining('inside a transaction'), 3])
  }))

test('[TB1] read-only transactions that exceed the limits of a commit together succeed', () =>
  play([Cell], async ({ apps: [app] }) => {
    await next(app, '0')
    const read: Body = tx => Promise.all(numbers(70).map(at => tx.get(Cell, `${at}`).value()))
    const results = await Promise.all(numbers(16).map(() => app.transaction(read)))
    expect(results).toEqual(Array(16).fill([1, ...Array(69).fill(0)]))
  }))

test('[TB8] bodies that wait on unrelated rows run in parallel', () =>
  play([Cell], async ({ apps: [app], environment }) => {
    await next(app, 'warm')
    const startedMs = environment.nowMs()
    const slow = (key: string) =>
      app.transaction(async tx => {
        await tx.get(Cell, key).next()
        await environment.sleep(15)
      })
    await Promise.all(numbers(90).map(at => slow(`${at % 30}`)))
    expect(environment.nowMs() - startedMs).toBeLessThan(250)
  }))

test('[TB8] the outage of a group does not fail the transactions of other groups', () =>
  playGroups(
    () => [Cell],
    async ({ apps: [, , app], sim }) => {
      const [failing, healthy] = [keyIn(0), keyIn(2)]
      for (const key of [failing, healthy]) await next(app, key)
      await Promise.all(numbers(80).map(at => next(app, at % 2 === 0 ? failing : healthy)))
      loseFirstGroupAtCommit(sim)
      const results = await Promise.all([failing, healthy].map(key => next(app, key).catch(String)))
      expect(results[1]).toBe(42)
    },
  ))

test('[TB9] a full batch runs no further bodies', () =>
  play([Cell, Chat], async ({ apps: [app] }) => {
    const entries = Array(6).fill('x'.repeat(50_000))
    const body = vi.fn<Body>(tx => tx.get(Chat, 'a').postAll(entries))
    expect(await inBatch(app, Array(12).fill(body))).toEqual(Array(12).fill(undefined))
    expect(body.mock.calls.length).toBeLessThanOrEqual(3 * 12)
  }))

test('[TB10] a subscription gets the final states of a batch in one update', () =>
  play([Cell], async ({ apps: [app] }) => {
    const updates = app.watch(Cell, 'a/')
    await updates.next()
    await inBatch(
      app,
      ['a/1', 'a/2', 'a/1'].map(key => tx => tx.get(Cell, key).next()),
    )
    expect((await updates.next()).value?.actors).toMatchObject([
      { key: 'a/1', state: { n: 2 } },
      { key: 'a/2', state: { n: 1 } },
    ])
    await updates.return()
  }))

test('[TB11] a row that an outage keeps locked does not fail the requests for other rows', () =>
  playGroups(
    () => [Cell],
    async ({ apps: [, , app, other], sim, environment }) => {
      const [locked, free] = [keyIn(2, 'locked'), keyIn(2, 'free')]
      loseFirstGroupAtCommit(sim)
      const stuck = other
        .transaction(async tx => [await tx.get(Cell, locked).next(), await tx.get(Cell, keyIn(0)).next()])
        .catch(String)
      await environment.sleep(1_000)
      await next(app, keyIn(2, 'warm'))
      const startedMs = environment.nowMs()
      const blocked = Promise.allSettled([next(app, locked), app.read(Cell, locked)])
      await Promise.all([next(app, free), app.read(Cell, free)])
      expect(environment.nowMs() - startedMs).toBeLessThan(3_000)
      await Promise.all([stuck, blocked])
      expect(await app.get(Cell, free).value()).toBe(1)
    },
  ))

test('[TB11] a shared commit outlasts an outage that ends before its deadline', () =>
  playGroups(
    () => [Cell],
    async ({ apps: [, , app], sim, environment }) => {
      await next(app, keyIn(2, 'warm'))
      for (const node of ['n4', 'n5']) sim.crash(node)
      const results = Promise.all(['a', 'b'].map(name => next(app, keyIn(2, name))))
      await environment.sleep(4_000)
      for (const node of ['n4', 'n5']) sim.restart(node)
      expect(await results).toEqual([1, 1])
    },
  ))

test('[TB13] slow queries for the clock do not dissolve a batch', () =>
  playGroups(
    () => [Cell],
    async ({ apps: [app], environment }) => {
      const key = keyIn(1, 'hot')
      await app.read(Cell, key)
      const [{ round }, { read }] = [RemoteClient.prototype, Store.prototype]
      vi.spyOn(RemoteClient.prototype, 'round').mockImplementation(async function (
        this: RemoteClient,
        ...args
      ) {
        await environment.sleep(50)
        return round.apply(this, args)
      })
      // The clock goes stale while the claim waits.
      vi.spyOn(Store.prototype, 'read').mockImplementation(async function (this: Store, keys, caller, how) {
        if (how !== undefined) await environment.sleep(1_100)
        return read.call(this, keys, caller, how)
      })
      const commits = vi.spyOn(Store.prototype, 'commitAlone')
      expect(await Promise.all([1, 2, 3, 4].map(() => next(app, key)))).toEqual([1, 2, 3, 4])
      expect(commits.mock.calls.filter(([[first]]) => first?.key.includes('hot'))).toHaveLength(2)
    },
  ))

test('[TB14] [CL20] a batch across groups claims a contended row that it reads, and releases all after a conflict', () =>
  playGroups(
    () => [Cell],
    async ({ apps: [app, other] }) => {
      const [written, read] = [keyIn(1, 'written'), keyIn(2, 'read')]
      await Promise.all([next(app, written), next(other, read)])
      const { commitAlone } = Store.prototype
      let conflicts = 2
      vi.spyOn(Store.prototype, 'commitAlone').mockImplementation(async function (this: Store, ...args) {
        const [[first, second], caller] = args
        if (first !== undefined && second !== undefined && conflicts-- > 0) {
          const put = { op: 'put', keyspace: 'app', key: first.key, value: { state: { n: 0 } } } as const
          await commitAlone.call(this, [put], caller, false)
        }
        return commitAlone.apply(this, args)
      })
      const reads = vi.spyOn(Store.prototype, 'read')
      const claims = () =>
        reads.mock.calls.splice(0).flatMap(([keys, , how]) => {
          const claim = how?.().claim
          return claim === undefined ? [] : `${claim.over ? 'release' : 'claim'} ${keys.length}`
        })
      const copy = () =>
        app.transaction(async tx => [await tx.get(Cell, read).value(), await tx.get(Cell, written).next()])
      await copy()
      expect(claims().slice(0, 3)).toEqual(['claim 2', 'release 2', 'claim 2'])
      await Promise.all([copy(), copy()])
      expect(claims()).toEqual(['claim 2'])
    },
  ))
