import { setTimeout as sleep } from 'node:timers/promises'
import { beforeEach, expect, test } from 'vitest'
import {
  type Application,
  actor,
  type Context,
  ErasureBlocked,
  Invalid,
  PublicError,
  simulate,
  Unavailable,
} from '../index.ts'
import { Draft } from '../model/actors/draft.ts'
import { play } from './cluster.fixture.ts'
import { messageAgeMetric } from './message-ages.ts'
import { Agent, broken, differences, Peer, Ticket } from './messages.fixture.ts'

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
    async ({ app, log, processes, jump }) => {
      const ages = () =>
        processes.flatMap(({ application }) => messageAgeMetric(application?.wiring.groups.all ?? []).samples)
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
      expect(ages()).toMatchObject([{ labels: { type: 'tickets' }, value: 100 }])
      const blocked = await app.erase('acme/').catch(error => error)
      expect([blocked instanceof ErasureBlocked, blocked.sagas]).toEqual([true, []])
      expect(blocked.message).toContain('(release to agents ann) of tickets acme/a has not been delivered')
      broken.clear()
      await jump(0, 61_000)
      expect([await released(app, 'ann'), ages()]).toEqual([['#acme/a', '#acme/a'], []])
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

const Note = actor({ type: 'notes', state: () => ({ text: '' }) })
const Gate = actor({
  type: 'gates',
  state: () => ({}),
  on: {
    refuse() {
      throw new PublicError('it is closed')
    },
    stall() {
      throw new Unavailable('it is away')
    },
  },
})

test.each<[string, (context: Context<'expire'>) => void]>([
  ['does not exist', ({ send }) => send(Note, 'n').update({ text: 'a' })],
  ['it is closed', ({ send }) => send(Gate, 'g').refuse()],
])("[OB2] a simulation fails if a receiver throws one of the library's errors: %s", (message, body) =>
  expect(
    simulate({ actors: [Ticket, Note, Gate], faults: false }, async app => {
      await app.get(Ticket, 'a').run(body)
      await sleep(1_000)
    }),
  ).rejects.toThrow(message),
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

test('[OB3] an invalid message is rejected in its sender', () =>
  simulate(options, async app => {
    const { run, close } = app.get(Ticket, 'a')
    // @ts-expect-error The ticket is a string.
    await expect(run(({ send }) => send(Agent, 'ann').release({ ticket: 1 }))).rejects.toThrow(Invalid)
    const large = { ticket: 'x'.repeat(9_000) }
    await expect(run(({ send }) => send(Agent, 'ann').release(large))).rejects.toThrow('exceed 8192 bytes')
    await expect(close([''])).rejects.toThrow(TypeError)
    await expect(close(Array(101).fill('ann'))).rejects.toThrow('at most 100 messages')
    await sleep(1_000)
    expect([await app.count(Ticket), await app.count(Agent)]).toEqual([0, 0])
  }))

test.each(layouts)(
  '[OB4] actors with full outboxes and due timers reply to each other, and to themselves: %o',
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

const Clock = actor({
  type: 'clocks',
  state: () => ({ to: '', ticks: 0, ticksAtEnd: 0, received: 0 }),
  timers: {
    tick(clock, { send }): void {
      clock.ticks += 1
      for (let n = 0; n < 25; n++) send(Clock, clock.to).receive()
    },
    end(clock) {
      clock.ticksAtEnd = clock.ticks
    },
  },
  on: {
    start(clock, to: string, { timer, now }) {
      clock.to = to
      timer('tick', { cron: '* * * * *', timeZone: 'UTC', missed: 'all' })
      timer('end', { at: now() + 8 * 60_000 })
    },
    receive(clock) {
      clock.received += 1
    },
  },
})

test.each([[['a']], [['a', 'b']]])(
  '[OB4] missed runs before an overdue date can send in the cycle %o',
  keys =>
    play(
      async ({ app, jump }) => {
        for (const [at, key] of keys.entries()) await app.get(Clock, key).start(keys.at(at - 1) as string)
        await jump(10 * 60_000, 20_000)
        expect((await app.list(Clock, '')).map(({ state }) => state)).toMatchObject(
          keys.map(() => ({ ticks: 10, ticksAtEnd: 8, received: 250 })),
        )
      },
      { actors: [Clock] },
    ),
)

test('[OB7] the ID of a message does not look like an option', () => {
  const now = () => ({ earliestMs: 0, latestMs: 0, wallMs: 0 })
  const draft = new Draft(Ticket, 'a', { row: undefined, version: 0 }, now, () => '-random')
  draft.run({ name: 'close', args: ['ann'] })
  expect(draft.row?.outbox?.[0]?.id).toMatch(/^\w/)
})

test('[OB6] send is rejected until the upgrade is finalized', () => {
  let version = 7
  return play(
    async ({ app, jump }) => {
      await expect(app.get(Ticket, 'a').close(['ann'])).rejects.toThrow('synod upgrade --confirm')
      version = 8
      await app.get(Ticket, 'a').close(['ann'])
      await jump(0)
      expect(await released(app, 'ann')).toEqual(['#a'])
    },
    { actors: [Agent, Ticket], clusterVersion: () => version },
  )
})
