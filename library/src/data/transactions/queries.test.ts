import { describe, expect, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { actor, collection, counter, range, UniqueViolation, unique } from '../../index.ts'
import { labelBounds, mergedLabels } from '../model/indexes/labels.ts'
import type { Transaction as Tx } from '../model/transaction.ts'
import { type Deployment, deploy, numbered } from '../queries/deployments.fixture.ts'
import { maxQueriedRows } from './reader.ts'
import { WriteBatch } from './write-batch.ts'

const Booking = actor({
  type: 'bookings',
  state: () => ({ room: '', at: 0, note: '' }),
  index: { room: ({ room, at }) => [room, at] },
})
const User = actor({
  type: 'users',
  state: () => ({ email: '', name: '' }),
  index: { email: unique(({ email }) => email || undefined) },
})
const Log = actor({
  type: 'logs',
  state: () => ({ total: counter(), lines: collection<string>() }),
  on: {
    write({ total, lines }, line: string) {
      total.add(1)
      lines.append(line)
    },
  },
})
const actors = [Booking, User, Log]
const inRoom = (room: string) => range({ prefix: [room] })
const keysOf = (page: readonly { key: string }[]) => page.map(({ key }) => key)
const book = (app: Pick<Tx, 'get'>, key: string, room: string, at: number) =>
  app.get(Booking, key).create({ room, at })

/** Runs `interfere` between the body of the first attempt and its commit. Resolves to the results of all attempts. */
async function attemptsOf<Result>(
  app: Application,
  body: (tx: Tx) => Promise<Result>,
  interfere: () => Promise<unknown>,
) {
  const { promise, resolve } = Promise.withResolvers<void>()
  const done = promise.then(interfere)
  const results: Result[] = []
  await app.transaction(async tx => {
    results.push(await body(tx))
    resolve()
    await done
  })
  return results
}

type Program = (app: Application, other: Application, deployment: Deployment) => Promise<void>

describe.each<[string, number | undefined, boolean]>([
  ['a member', undefined, false],
  ['a client', undefined, true],
  ['a member with replicas', 3, false],
])('on %s', (_, replicas, isClient) => {
  const run = (program: Program) =>
    deploy({ actors, replicas }, async deployment => {
      const [first, other] = deployment.members
      await book(other, 'warm', 'lobby', 0)
      await deployment.environment.sleep(500)
      await program(isClient ? deployment.connect({ actors }) : first, other, deployment)
    })

  test('[TQ1] concurrent transactions with an overlap check book a room once', () =>
    run(async (app, other) => {
      const bookIfFree = (one: Application, at: number) =>
        one.transaction(async tx => {
          if ((await tx.count(Booking, 'room', inRoom('a'))) > 0) throw new Error('taken')
          await book(tx, `b${at}`, 'a', at)
        })
      const outcomes = await Promise.allSettled([app, other, app, other, app, other].map(bookIfFree))
      expect(outcomes.flatMap(one => (one.status === 'rejected' ? one.reason.message : []))).toEqual(
        Array(5).fill('taken'),
      )
      expect(await app.count(Booking, 'room', inRoom('a'))).toBe(1)
    }))

  test.each<[string, (app: Application) => Promise<unknown>, string[]]>([
    ['an insert', app => book(app, 'new', 'a', 0), ['new', 'one']],
    ['a deletion', app => app.get(Booking, 'one').delete(), ['two', 'three']],
    ['a move into the page', app => app.get(Booking, 'three').update({ at: 0 }), ['three', 'one']],
    ['a change of a returned state', app => app.get(Booking, 'two').update({ note: 'x' }), ['one', 'two']],
  ])('[TQ1] %s restarts a transaction that has read a page', (_, interfere, keys) =>
    run(async (app, other, { environment }) => {
      for (const [at, key] of ['one', 'two', 'three'].entries()) await book(other, key, 'a', at + 1)
      await environment.sleep(500)
      const page = async (tx: Tx) => keysOf(await tx.find(Booking, 'room', inRoom('a'), { limit: 2 }))
      expect(await attemptsOf(app, page, () => interfere(other))).toEqual([['one', 'two'], keys])
    }),
  )

  test('[TQ1] [TQ3] an insert restarts a list, and an error that follows from it', () =>
    run(async (app, other) => {
      const { promise, resolve } = Promise.withResolvers<void>()
      const done = promise.then(() => other.get(User, 'acme/ann').create({}))
      const first = await app.transaction(async tx => {
        const [found] = await tx.list(User, 'acme/')
        resolve()
        await done
        if (found === undefined) throw new Error('not found')
        return found.key
      })
      expect(first).toBe('acme/ann')
    }))

  test('[TQ3] [TB4] a batch keeps the labels of a write that a later one replaces', () =>
    run(async (app, other, { environment }) => {
      await book(other, 'hot', 'b', 0)
      await environment.sleep(500)
      // The first one commits alone, and the others queue behind it.
      const changes = [{ note: 'first' }, { note: 'second' }, { room: 'a' }, { note: 'last' }]
      const move = () =>
        Promise.all(changes.map(change => other.transaction(tx => tx.get(Booking, 'hot').update(change))))
      expect(await attemptsOf(app, tx => tx.count(Booking, 'room', inRoom('a')), move)).toEqual([0, 1])
    }))

  test('[TQ4] writes outside the ranges cause no conflict', () =>
    run(async (app, other, { environment }) => {
      for (const [at, key] of ['one', 'two', 'three'].entries()) await book(other, key, 'a', at + 1)
      await book(other, 'counted', 'c', 1)
      await environment.sleep(500)
      const body = async (tx: Tx) => {
        await tx.find(Booking, 'room', inRoom('a'), { limit: 2 })
        await tx.count(Booking, 'room', inRoom('c'))
        await tx.list(Booking, 'acme/')
        await book(tx, 'own', 'a', 0)
      }
      const elsewhere = async () => {
        await book(other, 'behind', 'a', 9)
        await book(other, 'acmes/x', 'b', 1)
        await other.get(Booking, 'three').delete()
        await other.get(Booking, 'counted').update({ note: 'the count is the same' })
        await other.get(User, 'acme/ann').create({})
      }
      expect(await attemptsOf(app, body, elsewhere)).toHaveLength(1)
    }))

  test('[TX56] an insert by code without the index is detected', () =>
    run(async (app, _, { connect }) => {
      const Old = actor({ type: 'bookings', state: Booking.definition.state })
      const old = connect({ actors: [Old] })
      const count = (tx: Tx) => tx.count(Booking, 'room', inRoom('a'))
      expect(await attemptsOf(app, count, () => old.get(Old, 'x').create({ room: 'a' }))).toEqual([0, 1])
    }))

  test('[TQ2] queries see the writes of their transaction', () =>
    run(async app => {
      for (const [at, key] of ['a', 'b', 'c', 'd'].entries()) await book(app, key, 'r', at + 1)
      await app.get(Log, 'l').write('stored')
      const seen = await app.transaction(async tx => {
        await tx.get(Booking, 'a').delete()
        const before = await tx.count(Booking, 'room', inRoom('r'))
        await tx.get(Booking, 'b').update({ room: 'other' })
        await tx.get(Booking, 'c').update({ note: 'changed' })
        await book(tx, 'e', 'r', 0)
        await tx.get(Log, 'l').write('own')
        const page = await tx.find(Booking, 'room', inRoom('r'), { limit: 2 })
        return {
          counts: [before, await tx.count(Booking, 'room', inRoom('r')), await tx.count(Booking)],
          page: page.map(({ key, state }) => `${key} ${state.note}`),
          next: keysOf(await tx.find(Booking, 'room', inRoom('r'), { after: page.next })),
          offset: keysOf(await tx.find(Booking, 'room', inRoom('r'), { offset: 1, reverse: true })),
          list: keysOf(await tx.list(Booking, '')),
          exists: [await tx.exists(Booking, 'a'), await tx.exists(Booking, 'e')],
          log: (await tx.read(Log, 'l')).state,
          lines: (await tx.entries(Log, 'l', 'lines')).entries.map(({ value }) => value),
        }
      })
      expect(seen).toEqual({
        counts: [3, 3, 5],
        page: ['e ', 'c changed'],
        next: ['d'],
        offset: ['c', 'e'],
        list: ['b', 'c', 'd', 'e', 'warm'],
        exists: [false, true],
        log: { total: 2, lines: 2 },
        lines: ['stored', 'own'],
      })
    }))

  test.each([true, false])(
    '[TQ5] [TX60] a slow transaction finishes during steady inserts (writes: %s)',
    writes =>
      run(async (app, other, { environment }) => {
        let [isOver, attempts] = [false, 0]
        const loops = [app, other].map(async (one, at) => {
          for (let round = 0; !isOver; round++) {
            await book(one, `k${at}.${round}`, 'a', round)
            await environment.sleep(20)
          }
        })
        const counted = await app.transaction(async tx => {
          attempts += 1
          const count = await tx.count(Booking, 'room', inRoom('a'))
          await environment.sleep(150)
          if (writes) await book(tx, 'own', 'a', count)
          return count
        })
        isOver = true
        await Promise.all(loops)
        expect(attempts).toBe(2)
        expect(counted).toBeGreaterThan(2)
      }),
  )

  test('[UQ1] concurrent calls and transactions create one actor for a unique value', () =>
    run(async (app, other) => {
      const create = (tx: Pick<Tx, 'get'>, key: string) =>
        tx.get(User, key).create({ email: 'ann@example.test' })
      const outcomes = await Promise.allSettled(
        [app, other].flatMap((one, at) => [
          create(one, `a${at}`),
          create(one, `b${at}`),
          one.transaction(tx => create(tx, `c${at}`)),
        ]),
      )
      const errors = outcomes.flatMap(one => (one.status === 'rejected' ? [one.reason] : []))
      expect(errors).toHaveLength(5)
      for (const error of errors) expect(error).toBeInstanceOf(UniqueViolation)
      expect(errors[0]).toMatchObject({ type: 'users', index: 'email' })
      expect(await app.count(User)).toBe(1)
    }))

  test('[UQ1] actors can swap values and omit them, but a transaction cannot create a duplicate', () =>
    run(async app => {
      for (const key of ['a', 'b']) await app.get(User, key).create({ email: key })
      for (const key of ['x', 'y']) await app.get(User, key).create({})
      await app.transaction(async tx => {
        await tx.get(User, 'a').update({ email: 'b' })
        await tx.get(User, 'b').update({ email: 'a' })
      })
      expect(keysOf(await app.find(User, 'email', 'a'))).toEqual(['b'])
      const both = (tx: Tx) => Promise.all(['x', 'y'].map(key => tx.get(User, key).update({ email: 'new' })))
      await expect(app.transaction(both)).rejects.toThrow(UniqueViolation)
      await app.get(User, 'a').delete()
      await app.get(User, 'x').update({ email: 'b' })
    }))

  test('[UQ1] only the call with the duplicate fails, even if the next one in its batch would remove it', () =>
    run(async app => {
      for (const key of ['a', 'b']) await app.get(User, key).create({ email: key })
      const changes = [{ name: 'first' }, { name: 'Ann' }, { email: 'b' }, { email: 'c' }]
      const outcomes = await Promise.allSettled(changes.map(change => app.get(User, 'a').update(change)))
      expect(outcomes.map(({ status }) => status)).toEqual([
        'fulfilled',
        'fulfilled',
        'rejected',
        'fulfilled',
      ])
      expect(await app.get(User, 'a').get()).toEqual({ email: 'c', name: 'Ann' })
    }))

  test('[UQ1] a unique insert finishes while code without the index keeps writing', () =>
    run(async (app, _, { connect }) => {
      const Old = actor({ type: 'users', state: User.definition.state })
      const old = connect({ actors: [Old] })
      let isOver = false
      const loops = numbered('old', 8).map(async key => {
        for (let round = 0; !isOver; round++) await old.get(Old, `${key}.${round}`).create({})
      })
      for (const key of numbered('new', 3)) await app.get(User, key).create({ email: key })
      isOver = true
      await Promise.all(loops)
      expect(await app.count(User, 'email', range({}))).toBe(3)
    }))
})

test('[TB15] transactions with queries and unique values share the commits of a hot actor', () =>
  deploy({ actors }, async ({ members: [app, other] }) => {
    const commands = () => app.wiring.groups.all[0].changeStream.point
    const visit = (one: Application, key: string) =>
      one.transaction(async tx => {
        const [found] = await tx.find(Booking, 'room', inRoom('hall'))
        if (found === undefined) await book(tx, key, 'hall', 1)
        else await tx.get(Booking, found.key).update({ at: 1, note: `${found.state.note}x` })
        await tx.get(User, key).create({ email: key })
      })
    await visit(app, 'first')
    await visit(other, 'second')
    const before = commands()
    await Promise.all(numbered('k', 60).map((key, at) => visit(at % 2 ? app : other, key)))
    expect((await app.find(Booking, 'room', inRoom('hall'))).map(({ state }) => state.note.length)).toEqual([
      61,
    ])
    expect(commands() - before).toBeLessThan(15)
  }))

test('[TB15] a transaction in a batch sees the entries that earlier ones have added to its range', () =>
  deploy({ actors }, async ({ members: [app] }) => {
    await app.get(User, 'hot').create({})
    const insert = (key: string) =>
      app.transaction(async tx => {
        await tx.get(User, 'hot').update({ name: key })
        const count = await tx.count(Booking, 'room', inRoom('a'))
        await book(tx, key, 'a', count)
        return count
      })
    const counts = await Promise.all(numbered('k', 12).map(insert))
    expect(counts.toSorted((a, b) => a - b)).toEqual(counts.map((_, at) => at))
  }))

test('[TB4] every read of a transaction in a batch sees the rows that earlier ones have created or deleted', () =>
  deploy({ actors }, async ({ members: [app] }) => {
    const toggle = () =>
      app.transaction(async tx => {
        const [exists, { state }] = [await tx.exists(User, 'a'), await tx.read(User, 'a')]
        const record = await tx.get(User, 'a').get()
        await (record ? tx.get(User, 'a').delete() : tx.get(User, 'a').create({ name: 'Ann' }))
        return [exists, state.name === 'Ann', record !== undefined].join()
      })
    const results = await Promise.all(Array.from({ length: 12 }, toggle))
    expect(results.toSorted()).toEqual([
      ...Array(6).fill('false,false,false'),
      ...Array(6).fill('true,true,true'),
    ])
  }))

test('[TB4] a batch rejects a transaction that has read two versions of a row', () => {
  const check = (version: number) => ({ op: 'check', keyspace: 'app', key: 'a/users', version }) as const
  const batch = new WriteBatch([], () => -1)
  expect([batch.isCurrent([check(2), check(2)]), batch.isCurrent([check(2), check(1)])]).toEqual([
    true,
    false,
  ])
})

test('[TB15] a client finishes a burst on a hot actor while inserts change the range that it reads', () =>
  deploy({ actors }, async ({ members: [other], connect, environment }) => {
    const app = connect({ actors })
    const send = vi.spyOn(app.wiring.store, 'commitAlone')
    await app.get(Booking, 'hot').create({ room: 'hall' })
    let isOver = false
    const inserts = (async () => {
      for (let round = 0; !isOver; round++)
        await book(other, `k${round}`, 'a', round).then(() => environment.sleep(3))
    })()
    const visit = () =>
      app.transaction(async tx => {
        const hot = await tx.get(Booking, 'hot').get()
        await tx.get(Booking, 'hot').update({ note: `${hot?.note}x` })
        await tx.count(Booking, 'room', inRoom('a'))
      })
    await Promise.all(Array.from({ length: 8 }, visit))
    isOver = true
    await inserts
    expect((await app.get(Booking, 'hot').get())?.note).toHaveLength(8)
    const holds = send.mock.calls.map(([operations]) => operations).filter(([first]) => first?.hold?.ms)
    expect(holds.length).toBeGreaterThan(0)
    expect(holds.flat().filter(one => 'version' in one && one.version !== 0)).toEqual([])
  }))

test('[TQ6] a query states its limit, and a page within it can be changed completely', () =>
  deploy({ actors }, async ({ members: [app] }) => {
    const keys = numbered('k', maxQueriedRows + 1)
    await app.transaction(tx => Promise.all(keys.map(key => book(tx, key, 'a', 0))))
    await expect(app.transaction(tx => tx.list(Booking, ''))).rejects.toThrow(/can return 900 actors.*limit/)
    await app.transaction(async tx => {
      for (const { key } of await tx.list(Booking, '', { limit: maxQueriedRows }))
        await tx.get(Booking, key).delete()
    })
    expect(await app.count(Booking)).toBe(1)
    const endless = async (tx: Tx) => {
      for (;;) await tx.count(Booking)
    }
    await expect(app.transaction(endless)).rejects.toThrow(/can make 1000 queries/)
  }))

test('[TQ6] a query does not omit an actor that newer code has written', () =>
  deploy({ actors }, async ({ members: [app], connect }) => {
    const Newer = actor({ type: 'bookings', version: 2, state: Booking.definition.state })
    await connect({ actors: [Newer] })
      .get(Newer, 'x')
      .create({ room: 'a' })
    for (const read of [(tx: Tx) => tx.list(Booking, ''), (tx: Tx) => tx.find(Booking, 'room', inRoom('a'))])
      await expect(app.transaction(read)).rejects.toThrow(
        /bookings cannot read the actor x.*version 2.*cannot omit/,
      )
  }))

test('[TQ3] a long value conflicts with its range, although its label is truncated', () =>
  deploy({ actors }, async ({ members: [app, other] }) => {
    const room = 'r'.repeat(400)
    const count = (tx: Tx) => tx.count(Booking, 'room', inRoom(room))
    expect(await attemptsOf(app, count, () => book(other, 'x', room, 1))).toEqual([0, 1])
    const key = `${'k'.repeat(159)}😀`
    expect(labelBounds(key, `${key}0`)).toSatisfy(
      ({ from, to }) => from.isWellFormed() && from <= key && from < to,
    )
  }))

test('[TQ3] merged labels omit an entry that is restored, and an index that one write has not evaluated', () => {
  const long = 'l'.repeat(160)
  expect(mergedLabels([0, 7, 'a', 'b', long, 8], [0, 'key', 7, 'b', 'c', long, 9])).toEqual([
    0,
    'key',
    7,
    'a',
    'c',
    long,
  ])
  const many = (prefix: string) => [0, 7, ...numbered(prefix, 400)]
  expect(mergedLabels(many('a'), many('b'))).toEqual([0])
})
