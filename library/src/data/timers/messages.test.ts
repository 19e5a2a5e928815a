import { setTimeout as sleep } from 'node:timers/promises'
import type { Operation } from '@synod/actors'
import { beforeEach, expect, test } from 'vitest'
import {
  type Application,
  actor,
  ErasureBlocked,
  Invalid,
  PublicError,
  simulate,
  Unavailable,
} from '../../index.ts'
import { Draft } from '../model/actors/draft.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import { play } from './cluster.fixture.ts'
import { Agent, ages, broken, Clock, differences, Peer, Ticket, type Ticking } from './messages.fixture.ts'

const options = { actors: [Agent, Ticket, Peer], faults: false }
const layouts = [{}, { clients: 1 }, { replicas: 3 }]
const released = async (app: Pick<Application, 'read'>, key: string) =>
  (await app.read(Agent, key)).state.released

beforeEach(() => broken.clear())

test.each(layouts)('[OB1] a message commits with its method or timer, and is applied once: %o', layout =>
  simulate({ ...options, ...layout }, async app => {
    await app.get(Ticket, 'a').close(['ann', 'ann', 'bob'])
    const failed = app.get(Ticket, 'b').run(({ send }) => {
      send(Agent, 'ann').release({ ticket: 'never' })
      throw new Error('no')
    })
    await expect(failed).rejects.toThrow('no')
    await app.get(Ticket, 'c').run(({ send, deleteActor }) => {
      send(Agent, 'cy').release({ ticket: 'deleted', at: new Date(5) })
      deleteActor()
    })
    await app.get(Ticket, 'd').run(({ timer }) => timer('expire', 100))
    await sleep(3_000)
    expect(Object.fromEntries((await app.list(Agent, '')).map(({ key, state }) => [key, state]))).toEqual({
      ann: { released: ['#a', '#a'], at: new Date(0) },
      bob: { released: ['#a'], at: new Date(0) },
      cy: { released: ['#deleted'], at: new Date(5) },
      timer: { released: ['#d'], at: new Date(0) },
    })
    expect(await app.exists(Ticket, 'c')).toBe(false)
  }),
)

test('[OB2, OB7, OB9] a receiver that throws holds back only its pair, and is reported', () =>
  play(
    async ({ app, log, jump, processes }) => {
      broken.add('ann')
      await app.get(Ticket, 'acme/a').close(['ann', 'bob'])
      await jump(0, 100_000)
      await app.get(Ticket, 'acme/a').close(['ann', 'bob'])
      await jump(0, 200)
      expect(await released(app, 'bob')).toHaveLength(2)
      expect(log[0]).toMatch(
        /^message \S+ \(release to agents ann\) of tickets acme\/a failed and will be retried: it is broken/,
      )
      expect(log.length).toBeLessThan(30)
      expect(ages(processes)).toMatchObject([{ labels: { type: 'tickets' }, value: 100 }])
      const blocked = await app.erase('acme/').catch(error => error)
      expect([blocked instanceof ErasureBlocked, blocked.sagas]).toEqual([true, []])
      expect(blocked.message).toContain('(release to agents ann) of tickets acme/a has not been delivered')
      broken.clear()
      await jump(0, 61_000)
      expect([await released(app, 'ann'), ages(processes)]).toEqual([['#acme/a', '#acme/a'], []])
      expect(await app.erase('acme/')).toEqual({ rows: 1 })
    },
    { actors: [Agent, Ticket] },
  ))

test('[OB2] a simulation fails if a receiver throws', async () => {
  broken.add('ann')
  const program = (app: Application) =>
    app
      .get(Ticket, 'a')
      .close(['ann'])
      .then(() => sleep(1_000))
  await expect(simulate(options, program)).rejects.toThrow('(release to agents ann) of tickets a failed')
})

let stalls = 0
const Note = actor({ type: 'notes', state: () => ({ text: '' }) })
const Gate = actor({
  type: 'gates',
  state: () => ({}),
  on: {
    refuse() {
      throw new PublicError('it is closed')
    },
    stall() {
      stalls += 1
      throw new Unavailable('it is away')
    },
  },
})

test("[OB2] a simulation fails if a receiver throws one of the library's errors", () =>
  expect(
    simulate({ actors: [Ticket, Gate], faults: false }, async app => {
      await app.get(Ticket, 'a').run(({ send }) => send(Gate, 'g').refuse())
      await sleep(1_000)
    }),
  ).rejects.toThrow('it is closed'))

test('[OB2] a message to a record that does not exist is discarded, and the next one is delivered', () =>
  play(
    async ({ app, jump, log, processes }) => {
      await app.get(Ticket, 'a').run(({ send }) => {
        send(Note, 'n').update({ text: 'early' })
        send(Note, 'n').create({ text: 'created' })
      })
      await jump(0, 100)
      expect([(await app.read(Note, 'n')).state.text, ages(processes)]).toEqual(['created', []])
      expect(log).toEqual([expect.stringMatching(/\(update to notes n\) of tickets a was discarded/)])
    },
    { actors: [Ticket, Note] },
  ))

test('[OB2] new messages neither reset the backoff of their pair nor stop their sender', () =>
  simulate({ actors: [Ticket, Gate], faults: false }, async app => {
    stalls = 0
    for (let call = 0; call < 150; call++) {
      await app.get(Ticket, 'a').run(({ send }) => send(Gate, 'g').stall())
      await sleep(100)
    }
    expect(stalls).toSatisfy((count: number) => count >= 4 && count <= 12)
  }))

test('[OB13] a deleted sender keeps the order of its messages, and then leaves no row', () =>
  play(
    async ({ app, jump }) => {
      const send = (ticket: string) =>
        app.get(Ticket, 'acme/a').run(({ send, deleteActor }) => {
          send(Agent, 'ann').release({ ticket })
          deleteActor()
        })
      broken.add('ann')
      for (const ticket of 'abc') {
        await send(ticket)
        await jump(0, 3_000)
      }
      broken.clear()
      await jump(0, 130_000)
      expect([await released(app, 'ann'), await app.erase('acme/')]).toEqual([
        ['#a', '#b', '#c'],
        { rows: 0 },
      ])
    },
    { actors: [Agent, Ticket] },
  ))

test.each(layouts)('[OB12] the messages of one method may be larger than a row: %o', layout =>
  simulate({ ...options, ...layout }, async app => {
    const agents = Array.from({ length: 400 }, (_, at) => `agent ${at}`)
    await app.get(Ticket, 'a').run(({ send }) => {
      for (const agent of agents) send(Agent, agent).release({ ticket: 'x'.repeat(8_000) })
    })
    await sleep(5_000)
    expect(await app.count(Agent)).toBe(400)
  }),
)

test('[OB2, WT9] an unavailable receiver does not stop the timers of its sender', () =>
  simulate({ actors: [Agent, Ticket, Gate], faults: false }, async app => {
    await app.get(Ticket, 'a').run(({ send, timer }) => {
      send(Gate, 'g').stall()
      timer('expire', 100)
    })
    await sleep(3_000)
    expect(await released(app, 'timer')).toEqual(['#a'])
  }))

test('[OB2] a receiver that throws Unavailable is retried with backoff', () =>
  simulate({ actors: [Ticket, Gate], faults: false }, async app => {
    stalls = 0
    await app.get(Ticket, 'a').run(({ send }) => send(Gate, 'g').stall())
    await sleep(9_000)
    const before = stalls
    await sleep(5_000)
    expect([before > 0, stalls - before < 5]).toEqual([true, true])
  }))

test('[OB7] younger messages of many senders do not hide the oldest one', () =>
  play(
    async ({ app, jump, processes }) => {
      broken.add('ann')
      // The actors of a tenant are adjacent in key order.
      await app.get(Ticket, 'acme/z').close(['ann'])
      await jump(100_000, 0)
      await app.transaction(tx =>
        Promise.all(Array.from({ length: 501 }, (_, at) => tx.get(Ticket, `acme/${at}`).close(['ann']))),
      )
      await app.get(Peer, 'a').start({ route: ['ann'] })
      await jump(0, 100)
      expect(ages(processes).map(({ labels, value }) => [labels?.type, value])).toEqual([
        ['peers', 0],
        ['tickets', 100],
      ])
    },
    { actors: [Agent, Ticket, Peer] },
  ))

test.each([false, true])('[OB8] an imported message waits without a log entry; in a client: %s', isInClient =>
  play(
    async ({ app, connect, jump, log }) => {
      const reader = isInClient
        ? connect({ actors: [Agent, Ticket], logger: (_, line) => void log.push(line) })
        : app
      const { store, calls } = app.wiring
      const commit = (...operations: Operation[]) =>
        calls.run('import', '', caller => store.commit(operations, caller))
      const importRow = rowKey('#import', 'test')
      const message = {
        id: 'm',
        type: 'agents',
        key: 'ann',
        method: 'release',
        args: { ticket: 'a' },
        atMs: 0,
      }
      const row = { state: { isClosed: true }, outbox: [{ ...message, importRow }] }
      await commit(
        { op: 'put', keyspace, key: importRow, value: {} },
        { op: 'put', keyspace, key: rowKey('tickets', 'a'), value: row },
      )
      await jump(0, 3_000)
      expect([await released(reader, 'ann'), log.filter(line => line.includes('message m'))]).toEqual([
        [],
        [],
      ])
      await commit({ op: 'delete', keyspace, key: importRow })
      await jump(0, 8_000)
      expect(await released(reader, 'ann')).toEqual(['#a'])
    },
    { actors: isInClient ? [] : [Agent, Ticket] },
  ),
)

test('[OB3] an invalid message is rejected in its sender', () =>
  simulate(options, async app => {
    const { run, close } = app.get(Ticket, 'a')
    // @ts-expect-error The ticket is a string.
    await expect(run(({ send }) => send(Agent, 'ann').release({ ticket: 1 }))).rejects.toThrow(Invalid)
    const large = { ticket: 'x'.repeat(9_000) }
    await expect(run(({ send }) => send(Agent, 'ann').release(large))).rejects.toThrow('exceed 8192 bytes')
    await expect(close([''])).rejects.toThrow(TypeError)
    await expect(close(Array(401).fill('ann'))).rejects.toThrow('at most 400 messages')
    await sleep(1_000)
    expect([await app.count(Ticket), await app.count(Agent)]).toEqual([0, 0])
  }))

test.each(layouts)(
  '[OB12] actors with many messages and due timers reply to each other, and to themselves: %o',
  layout =>
    simulate({ ...options, ...layout }, async app => {
      const routes = { a: ['b', 'a', 'b'], b: ['a', 'b', 'a'], c: ['c', 'c'] }
      await app.transaction(async tx => {
        for (const [key, route] of Object.entries(routes))
          await tx.get(Peer, key).start({ route, count: 100, timerMs: 0 })
      })
      await sleep(8_000)
      const peers = await app.list(Peer, '')
      expect([differences(peers), ...peers.map(({ state }) => state.received)]).toEqual([
        [],
        { b: 303 },
        { a: 303 },
        { c: 202 },
      ])
    }),
)

test.each<[Record<string, Ticking>, number]>([
  [{ a: { to: 'a', counts: [25] } }, 500],
  [{ a: { to: 'b', counts: [25] }, b: { to: 'a', counts: [25] } }, 500],
  [{ a: { to: 'b', counts: [45, 60] }, b: { to: 'a', counts: [45, 60] } }, 1_050],
  [{ a: { to: 'echo', counts: [25], replyTo: 'a' } }, 500],
])(
  '[WT18] missed runs send in a cycle, and a late message follows the overdue date: %j',
  (clocks, received) =>
    play(
      async ({ app, jump, processes }) => {
        for (const [key, ticking] of Object.entries(clocks)) await app.get(Clock, key).start(ticking)
        await jump(20 * 60_000, 0)
        await app.get(Clock, 'bidder').placeBids('a')
        await jump(0, 100)
        for (let seconds = 0; seconds < 40 && ages(processes).length > 0; seconds++) await jump(0, 1_000)
        for (const key of Object.keys(clocks))
          expect((await app.read(Clock, key)).state).toMatchObject({
            ticks: 20,
            ticksAtEnd: 18,
            received,
            receivedOpen: 0,
          })
        expect(ages(processes)).toEqual([])
      },
      { actors: [Clock] },
    ),
)

test('[WT18] replies to missed runs wait behind a late message, and all arrive', () =>
  play(
    async ({ app, jump, processes }) => {
      await app.get(Clock, 'a').start({ to: 'echo', counts: [25], replyTo: 'a' })
      await jump(20 * 60_000, 0)
      await app.get(Clock, 'echo').placeBids('a')
      await jump(0, 3_000)
      expect((await app.read(Clock, 'a')).state).toMatchObject({ ticks: 20, received: 500, receivedOpen: 0 })
      expect(ages(processes)).toEqual([])
    },
    { actors: [Clock] },
  ))

test('[OB14] a message to an actor with a backlog does not occupy a worker, and is not logged', () =>
  play(
    async ({ connect, jump, log }) => {
      const app = connect({ actors: [Clock, Agent, Ticket], logger: (_, line) => void log.push(line) })
      await app.get(Clock, 'a').start({ to: 'a', counts: [0] })
      await jump(200_000 * 60_000, 0)
      await app.get(Clock, 'bidder').placeBids('a')
      await jump(0, 20)
      await app.get(Ticket, 'a').close(['ann'])
      await jump(0, 100)
      expect((await app.read(Clock, 'a')).state.ticks).toBeLessThan(200_000)
      expect([await released(app, 'ann'), log]).toEqual([['#a'], []])
    },
    { actors: [] },
  ))

test('[OB7] the ID of a message does not look like an option', () => {
  const now = () => ({ earliestMs: 0, latestMs: 0, wallMs: 0 })
  const draft = new Draft(Ticket, 'a', { row: undefined, version: 0 }, { now, unique: () => '-random' })
  draft.run({ name: 'close', args: ['ann'] })
  expect(draft.row?.outbox?.[0]?.id).toMatch(/^\w/)
})

test('[OB14] a failure under a wall clock that is a year ahead does not postpone its pair', () =>
  play(
    async ({ app, jump }) => {
      const yearMs = 365 * 86_400_000
      broken.add('ann')
      await jump(yearMs, 3_000)
      await app.get(Ticket, 'a').close(['ann'])
      await jump(0, 500)
      await jump(-yearMs, 0)
      broken.clear()
      await jump(0, 5_000)
      expect(await released(app, 'ann')).toEqual(['#a'])
    },
    { actors: [Agent, Ticket] },
  ))
