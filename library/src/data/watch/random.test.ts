/**
 * Checks subscriptions against a model, under random faults. Each key has one writer, which raises its price by one. So a
 * lost, repeated or reordered change shows in the prices, and the acknowledgements bound the age of each view.
 */
import { expect, test } from 'vitest'
import { keyIn } from '../../app.fixture.ts'
import { type Application, IndefiniteError, Unavailable } from '../../index.ts'
import { type LiveCluster, Lot, playLive, sleep } from '../../live/live.fixture.ts'
import { forgetChanges } from './watch.fixture.ts'

const keys = [keyIn(0), keyIn(3)] as const
/** Four ticks, and the part of a tick before them. */
const maxAgeMs = 5_100
const pick = <Item>(items: readonly Item[]) => items[Math.floor(Math.random() * items.length)] as Item

interface View {
  readonly name: string
  readonly keys: readonly string[]
  readonly prices: Map<string, number>
  isStale: boolean
}

/** With several applications, the subscriber often resumes on another one. */
async function follow(view: View, apps: readonly Application[], range: string): Promise<never> {
  for (let after: string | undefined; ; ) {
    try {
      for await (const update of pick(apps).watch(Lot, range, { after })) {
        const prices = new Map(update.actors.map(({ key, state }) => [key, state.price]))
        for (const key of update.isSnapshot ? view.keys : prices.keys()) {
          const [before, price] = [view.prices.get(key) ?? 0, prices.get(key) ?? 0]
          if (!update.isSnapshot) expect(price, view.name).toBe(before + 1)
          else expect(price, view.name).toBeGreaterThanOrEqual(before)
          view.prices.set(key, price)
        }
        view.isStale = update.isStale === true
        after = update.cursor
        if (apps.length > 1 && !update.isSnapshot && Math.random() < 0.2) break
      }
    } catch (error) {
      if (!(error instanceof Unavailable)) throw error
    }
  }
}

async function injectFaults({ sim, apps }: LiveCluster<object>): Promise<void> {
  for (let count = 0; count < 10; count++) {
    const node = pick(sim.nodes)
    const others = sim.nodes.filter(other => other !== node)
    pick([
      () => sim.crash(node),
      () => sim.partition([node], others),
      () => sim.pause(node, 6_000),
      () => sim.slowDisk(node, 6_000),
      () => forgetChanges(pick(apps)),
      () => apps.forEach(forgetChanges),
      () => sim.heal(),
      () => sim.heal(),
    ])()
    await sleep(pick([100, 1_500, 7_000]))
  }
  sim.heal()
}

async function run(cluster: LiveCluster<object>): Promise<void> {
  const { sim, apps } = cluster
  const acknowledged: { key: string; price: number; atMs: number }[] = []
  const failure = Promise.withResolvers<never>()
  const subscribe = (name: string, on: readonly Application[]): View[] =>
    ['', keys[0]].map(range => {
      const view = { name, keys: range === '' ? keys : [range], prices: new Map(), isStale: true }
      follow(view, on, range).catch(failure.reject)
      return view
    })
  const fixed = apps.flatMap((app, at) => subscribe(`application ${at}`, [app]))
  const moving = subscribe('moving', apps)
  let isHealed = false
  const write = async (key: string): Promise<void> => {
    while (!isHealed) {
      try {
        acknowledged.push({ key, price: await pick(apps).get(Lot, key).raise('u'), atMs: sim.now })
      } catch (error) {
        if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
      }
      await sleep(pick([0, 100, 500, 3_000]))
    }
  }
  const checkAges = async (): Promise<void> => {
    for (; !isHealed; await sleep(250)) {
      const due = acknowledged.filter(({ atMs }) => atMs < sim.now - maxAgeMs)
      for (const view of fixed.filter(({ isStale }) => !isStale)) {
        const missed = due.find(({ key, price }) => (view.prices.get(key) ?? price) < price)
        expect(missed, view.name).toBeUndefined()
      }
    }
  }
  const faults = injectFaults(cluster).then(() => {
    isHealed = true
  })
  const settled = Promise.all([faults, checkAges(), ...keys.map(write)]).then(() => sleep(20_000))
  await Promise.race([failure.promise, settled])
  expect(acknowledged).not.toEqual([])
  for (const key of keys) {
    const price = await apps[0].get(Lot, key).price()
    for (const view of [...fixed, ...moving].filter(view => view.keys.includes(key)))
      expect(view.prices.get(key), view.name).toBe(price)
  }
  expect(fixed.filter(({ isStale }) => isStale)).toEqual([])
}

const from = Number(process.env.SEED ?? 1)
const seeds = Array.from({ length: Number(process.env.SEEDS ?? 12) }, (_, at) => from + at)

test.each(seeds)('[WS2, WS3, WS4, WS8, WS10] seed %i', { timeout: 300_000 }, seed =>
  playLive({}, run, { seed, ...(seed % 4 === 0 && { replicas: 3 }) }),
)
