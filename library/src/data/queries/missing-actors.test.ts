import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { actor, collection, counter, each, saga, unique } from '../../index.ts'
import { countTypes, listActors, readActor } from '../inspection/reads.ts'
import { encode } from '../model/indexes/encoding.ts'
import type { Transaction as Tx } from '../model/transaction.ts'
import { validationLimits } from '../replica/index-validation.ts'
import { type Deployment, deploy } from './deployments.fixture.ts'

/** No process registers it, so its requests stay in the outbox. */
const Mail = saga({ type: 'mails', steps: { send: { call: async () => null } } })
const Seat = actor({
  type: 'seats',
  alwaysStore: false,
  state: () => ({ buyer: '', note: '', views: counter(), log: collection<string>() }),
  index: {
    isFree: seat => seat.buyer === '',
    tag: each(seat => ['seat', `by ${seat.buyer}`]),
    buyer: unique(seat => seat.buyer),
  },
  on: {
    sell(seat, buyer: string) {
      seat.buyer = buyer
      seat.log.append(buyer)
    },
    annotate(seat, note: string) {
      seat.note = note
    },
    view: seat => seat.views.add(1),
    mail: (_seat, _, { run, key }) => run(Mail, `${key}/mail`, {}),
    remove: (_seat, _, { deleteActor }) => deleteActor(),
    removeAndMail(_seat, _, { deleteActor, run, key }) {
      run(Mail, `${key}/removed`, {})
      deleteActor()
    },
    exists: (_seat, _, { exists }) => exists(),
  },
})
const actors = [Seat]
const keysOf = (page: readonly { key: string }[]) => page.map(({ key }) => key)
const seatIn = (app: Pick<Tx, 'get'>) => app.get(Seat, 'show/b')
type Calls = ReturnType<typeof seatIn>

/** Each leaves rows of `show/b`, but no state. The flag tells whether the actor exists, because of a counter. */
const ways: [string, (seat: Calls) => Promise<unknown>, boolean][] = [
  ['deleted with a request', seat => seat.sell('bo').then(() => seat.removeAndMail()), false],
  [
    'deleted with its initial index values',
    seat => seat.annotate('x').then(() => seat.removeAndMail()),
    false,
  ],
  [
    'deleted after a request',
    seat =>
      seat
        .sell('bo')
        .then(() => seat.mail())
        .then(() => seat.remove()),
    false,
  ],
  ['never stored, with a request', seat => seat.mail(), false],
  [
    'reset, with a request',
    seat =>
      seat
        .annotate('x')
        .then(() => seat.mail())
        .then(() => seat.annotate('')),
    false,
  ],
  ['deleted, with entries to collect', seat => seat.sell('bo').then(() => seat.remove()), false],
  ['with only a counter', seat => seat.view(), true],
  ['with a counter and a request', seat => seat.view().then(() => seat.mail()), true],
]

async function readAll(db: Pick<Tx, 'list' | 'find' | 'count' | 'exists' | 'entries'>) {
  return {
    list: keysOf(await db.list(Seat, '')),
    prefix: keysOf(await db.list(Seat, 'show/', { limit: 2 })),
    reverse: keysOf(await db.list(Seat, 'show/', { reverse: true, limit: 2 })),
    offset: keysOf(await db.list(Seat, '', { offset: 2 })),
    prefixOffset: keysOf(await db.list(Seat, 'show/', { offset: 1, limit: 1 })),
    free: keysOf(await db.find(Seat, 'isFree', true)),
    tagged: keysOf(await db.find(Seat, 'tag', 'seat', { offset: 1, limit: 1 })),
    counts: [
      await db.count(Seat, ''),
      await db.count(Seat, 'show/'),
      await db.count(Seat, 'tag', 'seat'),
      await db.count(Seat, 'isFree', true),
    ],
    entries: (await db.entries(Seat, 'show/b', 'log')).length,
    exists: await db.exists(Seat, 'show/b'),
  }
}

const expected = (exists: boolean) => ({
  list: ['show/a', 'show/c'],
  prefix: ['show/a', 'show/c'],
  reverse: ['show/c', 'show/a'],
  offset: [],
  prefixOffset: ['show/c'],
  free: [],
  tagged: ['show/c'],
  counts: [2, 2, 2, 0],
  entries: 0,
  exists,
})

describe.each<[string, number | undefined, boolean]>([
  ['a member', undefined, false],
  ['a client', undefined, true],
  ['a member with replicas', 3, false],
])('on %s', (_, replicas, isClient) => {
  const run = (program: (app: Application, deployment: Deployment) => Promise<void>) =>
    deploy({ actors, replicas }, async deployment => {
      const app = isClient ? deployment.connect({ actors }) : deployment.members[0]
      await app.get(Seat, 'show/a').sell('ann')
      await app.get(Seat, 'show/c').sell('cy')
      await program(app, deployment)
    })

  test.each(ways)('[OQ50] no read returns an actor that is %s', (_, leave, exists) =>
    run(async app => {
      await leave(seatIn(app))
      expect(await readAll(app)).toEqual(expected(exists))
      expect(await app.query(readAll)).toEqual(expected(exists))
      expect(await app.transaction(readAll)).toEqual(expected(exists))
      expect(await app.transaction(tx => tx.take(Seat, 'isFree', true))).toBeUndefined()
      expect(await seatIn(app).exists()).toBe(exists)
      for (const keys of ['', 'show/', 'show/b']) {
        for await (const { actors, deleted = [] } of app.watch(Seat, keys)) {
          expect([keysOf(actors), deleted]).toEqual(
            keys === 'show/b' ? [[keys], [keys]] : [['show/a', 'show/c'], []],
          )
          break
        }
      }
      // It does not occupy the initial value of the unique index.
      await app.get(Seat, 'show/d').annotate('free')
      await expect(seatIn(app).annotate('free')).rejects.toThrow('unique index buyer')
      await seatIn(app).sell('bo')
      expect([await app.count(Seat, ''), await app.count(Seat, 'tag', 'seat')]).toEqual([4, 4])
    }),
  )

  test.each(ways)(
    '[OQ50] [TQ2] a transaction does not find an actor that it has left %s',
    (_, leave, exists) =>
      run(app =>
        app.transaction(async tx => {
          await leave(seatIn(tx))
          expect(await readAll(tx)).toEqual(expected(exists))
          expect(await tx.take(Seat, 'isFree', true)).toBeUndefined()
        }),
      ),
  )

  test('[OQ50] a subscription reports a deletion while its request waits', () =>
    run(async app => {
      await seatIn(app).sell('bo')
      for await (const { isSnapshot, deleted } of app.watch(Seat, 'show/')) {
        if (isSnapshot) await seatIn(app).removeAndMail()
        else return expect(deleted).toEqual(['show/b'])
      }
    }))

  test.each<[string, (tx: Tx) => Promise<number>]>([
    ['keys', tx => tx.count(Seat, 'show/')],
    ['an index', tx => tx.count(Seat, 'tag', 'seat')],
  ])('[OQ50] [TQ3] a count of %s conflicts with a write from or to a placeholder', (_, count) =>
    run(async (app, { environment }) => {
      await seatIn(app).mail()
      for (const [write, counts] of [
        [() => seatIn(app).annotate('x'), [2, 3]],
        [() => seatIn(app).remove(), [3, 2]],
      ] as const) {
        await environment.sleep(500)
        const { promise, resolve } = Promise.withResolvers<void>()
        const written = promise.then(write)
        const seen: number[] = []
        await app.transaction(async tx => {
          seen.push(await count(tx))
          resolve()
          await written
        })
        expect(seen).toEqual(counts)
      }
    }),
  )
})

test('[OQ50] the start of a run does not store a deleted actor whose initial state varies', () => {
  let serial = 0
  const Ticket = actor({
    type: 'tickets',
    alwaysStore: false,
    state: () => ({ serial: serial++ }),
    on: {
      close(_ticket, _, { deleteActor, run }) {
        run(Mail, 'closed', {})
        deleteActor()
      },
    },
  })
  return deploy({ actors: [Ticket], runs: [Mail] }, async ({ members: [app], environment }) => {
    await app.get(Ticket, 'a').close()
    await environment.sleep(2_000)
    expect(await app.exists(Ticket, 'a')).toBe(false)
  })
})

test.each(ways)('[OQ50] inspection shows no state of an actor that is %s', (_, leave, exists) =>
  deploy({ actors }, async ({ members: [app], environment }) => {
    await app.get(Seat, 'show/a').sell('ann')
    await leave(seatIn(app))
    const [ports, caller] = [app.wiring.listPorts, { dueAt: environment.nowMs() + 5_000 }]
    const keys = exists ? ['show/a', 'show/b'] : ['show/a']
    expect(keysOf((await listActors(ports, { type: 'seats' }, caller)).actors)).toEqual(keys)
    expect((await countTypes(ports, caller)).types).toEqual([{ type: 'seats', count: keys.length }])
    expect((await readActor(ports, { type: 'seats', key: 'show/b' }, caller))?.state).toBeUndefined()
  }),
)

test.each([20_000, 1])(
  '[OQ51] a stored entry of a placeholder is removed (types up to %i actors are checked in full)',
  limit =>
    deploy({ actors }, async ({ members: [app] }) => {
      const defaults = { ...validationLimits }
      onTestFinished(() => void Object.assign(validationLimits, defaults))
      validationLimits.actors = limit
      await app.get(Seat, 'show/a').sell('ann')
      await app.get(Seat, 'show/c').sell('cy')
      expect(await app.count(Seat, 'isFree', true)).toBe(0)
      const { changeStream } = app.wiring.groups.all[0]
      const index = changeStream.definitions.all.find(({ name }) => name === 'seats/isFree')
      // An old folder can hold such an entry.
      const position = vi.spyOn(index as Required<NonNullable<typeof index>>, 'position')
      position.mockReturnValue(`${encode(true)}show/b`)
      await seatIn(app).mail()
      expect([...(changeStream.storedIndex('seats/isFree')?.scan() ?? [])]).toHaveLength(3)
      position.mockRestore()
      const Reloaded = actor({ ...Seat.definition } as never) as unknown as typeof Seat
      app.wiring.define([Reloaded])
      expect(await app.count(Reloaded, 'isFree', true)).toBe(0)
      expect([...(changeStream.storedIndex('seats/isFree')?.scan() ?? [])]).toHaveLength(2)
    }),
)

test('[OQ50] an actor with only a timer is stored, until its handler deletes it and requests a run', () => {
  const Trial = actor({
    type: 'trials',
    alwaysStore: false,
    state: () => ({ plan: '' }),
    index: { plan: trial => trial.plan },
    on: { start: (_trial, _, { timer }) => timer('expire', 1_000) },
    timers: {
      expire(_trial, { deleteActor, run }) {
        run(Mail, 'expired', {})
        deleteActor()
      },
    },
  })
  return deploy({ actors: [Trial] }, async ({ members: [app], environment }) => {
    const read = async () => [
      await app.exists(Trial, 'a'),
      await app.count(Trial),
      await app.count(Trial, 'plan', ''),
    ]
    await app.get(Trial, 'a').start()
    expect(await read()).toEqual([true, 1, 1])
    await environment.sleep(3_000)
    expect(await read()).toEqual([false, 0, 0])
  })
})

test('[OQ50] no read returns an actor of an erased tenant', () =>
  deploy({ actors, runs: [Mail] }, async ({ members: [app] }) => {
    for (const [at, [, leave]] of ways.entries()) await leave(app.get(Seat, `show/${at}`))
    await seatIn(app).sell('bo')
    await app.erase('show/', { cancelSagas: true })
    const empty = {
      list: [],
      prefix: [],
      free: [],
      tagged: [],
      counts: [0, 0, 0, 0],
      entries: 0,
      exists: false,
    }
    expect(await readAll(app)).toMatchObject(empty)
    expect(await app.transaction(readAll)).toMatchObject(empty)
  }))
