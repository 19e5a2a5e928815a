/** Random exchanges of messages, compared with a model. */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { actor, IndefiniteError, simulate, Unavailable } from '../../index.ts'
import { play } from './cluster.fixture.ts'
import { broken, differences, Peer } from './messages.fixture.ts'

const seeds = Number(process.env.SEEDS ?? 6)
const keys = ['a', 'b', 't/1', 't/2', 'é 🙂']

function randomStart(random: () => number) {
  const pick = () => keys[Math.floor(random() * keys.length)] as string
  const route = Array.from({ length: 1 + Math.floor(random() * 4) }, pick)
  const count = random() < 0.2 ? Math.ceil(random() * 100) : 1
  return { key: pick(), args: { route, count, timerMs: random() < 0.3 ? random() * 500 : undefined } }
}

function unlessUnavailable(error: unknown): void {
  if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
}

test.each([{}, { clients: 2 }, { replicas: 3 }])(
  '[OB1, OB2, OB4] under faults, each message is applied once and in order: %o',
  { timeout: 600_000 },
  layout =>
    simulate(
      { actors: [Peer], seeds, callers: 3, failOnBackgroundErrors: false, ...layout },
      async app => {
        for (let step = 0; step < 12; step++) {
          const { key, args } = randomStart(Math.random)
          if (Math.random() < 0.1) broken.add(key)
          else broken.delete(key)
          await app.get(Peer, key).start(args).catch(unlessUnavailable)
          await sleep(Math.random() * 700)
        }
      },
      async app => {
        broken.clear()
        // All callers may have crashed before their first call. If they have not, the outbox may still be full.
        await app.get(Peer, 'a').start({ route: keys }).catch(unlessUnavailable)
        await sleep(150_000)
        const peers = await app.query(db => db.list(Peer, ''))
        expect([peers.length > 0, differences(peers)]).toEqual([true, []])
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
        const web = connect({ actors: [Peer], worker: false })
        for (let step = 0; step < 20; step++) {
          if (step === 10) connect({ actors: [Peer] })
          const { key, args } = randomStart(random)
          await web.get(Peer, key).start({ route: args.route }).catch(unlessUnavailable)
          await jump(0, random() * 1_000)
        }
        await jump(0, 300_000)
        const peers = await web.list(Peer, '')
        expect([peers.length > 0, differences(peers)]).toEqual([true, []])
      },
      { actors: [OldPeer] },
      seed,
    ),
)

test('[OB4] a receiver that replies to many senders is not starved by them', { timeout: 300_000 }, () => {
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
