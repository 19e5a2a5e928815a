/** Random exchanges of messages, compared with a model. */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { actor, IndefiniteError, simulate, type Transaction, Unavailable } from '../../index.ts'
import { play } from './cluster.fixture.ts'
import { broken, differences, Gone, Peer } from './messages.fixture.ts'

const seeds = Number(process.env.SEEDS ?? 6)
const keys = ['a', 'b', 't/1', 't/2', 'é 🙂']

function randomStart(random: () => number) {
  const pick = () => keys[Math.floor(random() * keys.length)] as string
  const route = Array.from({ length: 1 + Math.floor(random() * 4) }, pick)
  if (random() < 0.3) route.push(random() < 0.5 ? 'gone' : 'poison')
  const count = random() < 0.2 ? Math.ceil(random() * 150) : 1
  return { key: pick(), args: { route, count, timerMs: random() < 0.3 ? random() * 500 : undefined } }
}

function unlessUnavailable(error: unknown): void {
  if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
}

test.each([{}, { clients: 2 }, { replicas: 3 }])(
  '[OB1, OB2, OB12] under faults, each message is applied once and in order, and only broken receivers wait: %o',
  { timeout: 600_000 },
  layout =>
    simulate(
      { actors: [Peer, Gone], seeds, callers: 3, failOnBackgroundErrors: false, ...layout },
      async app => {
        broken.add('poison')
        for (let step = 0; step < 12; step++) {
          const { key, args } = randomStart(Math.random)
          if (Math.random() < 0.1) broken.add(key)
          else broken.delete(key)
          await app.get(Peer, key).start(args).catch(unlessUnavailable)
          await sleep(Math.random() * 700)
        }
      },
      async app => {
        const compare = async () => differences(await app.query(db => db.list(Peer, '')))
        for (const key of keys) broken.delete(key)
        broken.add('poison')
        await app.get(Peer, 'a').start({ route: [...keys, 'poison'] })
        await sleep(150_000)
        const pending = await compare()
        expect([pending.length > 0, pending.filter(one => !/^sent .* poison \d+$/.test(one))]).toEqual([
          true,
          [],
        ])
        broken.clear()
        await sleep(65_000)
        expect(await compare()).toEqual([])
      },
    ),
)

/** It has neither the method that receives nor the version of the new code. */
const { receive: _, ...oldMethods } = Peer.definition.on
const OldPeer = actor({ ...Peer.definition, on: oldMethods } as never)

test.for(Array.from({ length: seeds }, (_, at) => at + 1))(
  '[OB2] during a rolling deployment, old code delays messages and loses none: seed %i',
  { timeout: 120_000 },
  seed =>
    play(
      async ({ connect, sim, jump }) => {
        broken.clear()
        const random = () => sim.random.next()
        const web = connect({ actors: [Peer, Gone], worker: false })
        for (let step = 0; step < 20; step++) {
          if (step === 10) connect({ actors: [Peer, Gone] })
          const { key, args } = randomStart(random)
          await web.get(Peer, key).start({ route: args.route }).catch(unlessUnavailable)
          await jump(0, random() * 1_000)
        }
        await jump(0, 300_000)
        const peers = await web.list(Peer, '')
        expect([peers.length > 0, differences(peers)]).toEqual([true, []])
      },
      { actors: [OldPeer, Gone] },
      seed,
    ),
)

test.for(Array.from({ length: seeds }, (_, at) => at + 1))(
  '[OB6, OB12] messages keep their order while processes disagree about the finalization: seed %i',
  { timeout: 120_000 },
  seed => {
    let isFinalized = (): boolean => false
    return play(
      async ({ app, sim, jump }) => {
        broken.clear()
        const random = () => sim.random.next()
        for (let step = 0; step < 40; step++) {
          if (step === 10) isFinalized = () => random() < 0.5
          if (step === 30) isFinalized = () => true
          const { key, args } = randomStart(random)
          if (random() < 0.3) broken.add(key)
          else broken.delete(key)
          await app.get(Peer, key).start({ ...args, count: Math.min(args.count, 30) })
          await jump(0, random() * 300)
        }
        broken.clear()
        await jump(0, 130_000)
        const peers = await app.list(Peer, '')
        expect([peers.length > 0, differences(peers)]).toEqual([true, []])
      },
      { actors: [Peer, Gone], clusterVersion: () => (isFinalized() ? 9 : 8) },
      seed,
    )
  },
)

test('[OB12] a receiver that replies to many senders is not starved by them', { timeout: 300_000 }, () => {
  const senders = 800
  const Hub = actor({
    type: 'hubs',
    state: () => ({ isAnswered: false }),
    on: {
      ask: (_, _args, { key, send }): void => send(Hub, 'hub').reply(key),
      reply: (_, to: string, { send }): void => send(Hub, to).answered(),
      answered: hub => void Object.assign(hub, { isAnswered: true }),
    },
  })
  return simulate({ actors: [Hub], faults: false }, async app => {
    await Promise.all(Array.from({ length: senders }, (_, at) => app.get(Hub, `s${at}`).ask()))
    const startMs = Date.now()
    while ((await app.list(Hub, '')).filter(({ state }) => state.isAnswered).length < senders)
      await sleep(250)
    // In virtual time. Senders that only wait for their next turn take three times as long.
    expect(Date.now() - startMs).toBeLessThan(1_500)
  })
})

test('[OB12] a tree of messages reaches all of its leaves', { timeout: 300_000 }, () => {
  const Branch = actor({
    type: 'branches',
    state: () => ({ leaves: 0 }),
    on: {
      grow(branch, depth: number, { key, send }): void {
        if (depth === 0) branch.leaves += 1
        else for (let n = 0; n < 40; n++) send(Branch, key === 'a' ? 'b' : 'a').grow(depth - 1)
      },
    },
  })
  return simulate({ actors: [Branch], faults: false }, async app => {
    await app.get(Branch, 'a').grow(2)
    await sleep(5_000)
    expect((await app.read(Branch, 'a')).state.leaves).toBe(1_600)
  })
})

test('[OB13] the cleanup of a placeholder does not reorder the messages of contended transactions', {
  timeout: 300_000,
}, () => {
  const Inbox = actor({
    type: 'inboxes',
    state: () => ({ received: [] as number[], isOpen: false }),
    on: {
      receive(inbox, number: number) {
        if (number > 1 && !inbox.isOpen) throw new Error('not yet')
        inbox.received.push(number)
      },
      open: inbox => void Object.assign(inbox, { isOpen: true }),
    },
  })
  const Router = actor({
    type: 'routers',
    state: () => ({ touches: 0 }),
    on: {
      touch: router => ++router.touches,
      route(_, numbers: number[], { key, send }) {
        for (const number of numbers) send(Inbox, key).receive(number)
      },
    },
  })
  const options = { actors: [Inbox, Router], faults: false, failOnBackgroundErrors: false }
  return simulate(options, async app => {
    const contend = (body: (tx: Transaction) => Promise<unknown>) =>
      app.transaction(tx =>
        tx
          .get(Router, 'hot')
          .touch()
          .then(() => body(tx)),
      )
    const endMs = Date.now() + 2_000
    const noise = async () => {
      await sleep(600)
      while (Date.now() < endMs) await contend(() => sleep(4))
    }
    const route = async (_: unknown, at: number) => {
      const send = (...numbers: number[]) => contend(tx => tx.get(Router, `${at}`).route(numbers))
      await sleep(5 * at)
      // The cleanup is due a second after the first send.
      const nextMs = Date.now() + 970 + 2 * at
      await send(1, 1, 1)
      await sleep(nextMs - Date.now())
      await send(2)
      await sleep(100)
      await send(3)
      await app.get(Inbox, `${at}`).open()
    }
    await Promise.all([noise(), noise(), noise(), ...Array.from({ length: 30 }, route)])
    await sleep(10_000)
    expect(new Set((await app.list(Inbox, '')).map(({ state }) => state.received.join()))).toEqual(
      new Set(['1,1,1,2,3']),
    )
  })
})

test.each([{}, { clients: 1 }])(
  '[OB14] stuck senders are retried at a bounded rate: %o',
  { timeout: 300_000 },
  layout => {
    let attempts = 0
    const Sink = actor({
      type: 'sinks',
      state: () => ({}),
      on: {
        ask: (_, _args, { key, send }): void => send(Sink, key).refuse(),
        refuse() {
          attempts += 1
          throw new Error('no')
        },
      },
    })
    return simulate(
      { actors: [Sink], faults: false, failOnBackgroundErrors: false, ...layout },
      async app => {
        await Promise.all(Array.from({ length: 600 }, (_, at) => app.get(Sink, `${at}`).ask()))
        await sleep(900)
        attempts = 0
        await sleep(3_000)
        // An attempt can run its method twice.
        expect(attempts).toSatisfy((count: number) => count > 100 && count <= 2 * 310)
      },
    )
  },
)
