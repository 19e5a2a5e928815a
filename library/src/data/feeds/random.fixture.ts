/** Random writes to a type with a feed. Afterwards, the destination must equal a map to which the same writes were applied. */

import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { Simulation } from '@synod/runtime/simulation'
import { expect } from 'vitest'
import type { App } from '../../application/application.ts'
import { simulate } from '../../hosts/simulation/simulate.ts'
import type { FallibleWorker } from '../../runs/worker/fallible-worker.fixture.ts'
import { hang } from '../../runs/worker/sagas.fixture.ts'
import { range, withCluster } from '../../runs/workflows/workflows.fixture.ts'
import { codeOf, type OrderState, ordersOf, recordOf, setPrices, unitsOf } from './orders.fixture.ts'
import {
  Destination,
  isCurrent,
  poison,
  rejectPoison,
  Ticket,
  type TicketState,
  writeTickets,
} from './tickets.fixture.ts'

type Random = Simulation['random']
type Model = Map<string, TicketState>

const keys = range(12).map(at => `t${at % 6}/${at}`)

/** Changes one or two actors, which may be in different groups. The key makes a retry safe, so the model is exact. */
async function change(app: App, model: Model, random: Random, id: string): Promise<void> {
  const steps = [...new Set([random.pick(keys), random.pick(keys)])].map(key => ({
    key,
    kind: random.pick(['write', 'write', 'vote', 'remove'] as const),
  }))
  for (;;) {
    try {
      await app.once(id, async tx => {
        for (const { key, kind } of steps) {
          const ticket = tx.get(Ticket, key)
          await (kind === 'write' ? ticket.write(id) : kind === 'vote' ? ticket.vote() : ticket.remove())
        }
      })
      break
    } catch (error) {
      if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
    }
  }
  for (const { key, kind } of steps) {
    const { subject = '', votes = 0 } = model.get(key) ?? {}
    if (kind === 'remove') model.delete(key)
    else model.set(key, kind === 'write' ? { subject: id, votes } : { subject, votes: votes + 1 })
  }
}

/** Its calls are slow, and fail before or after they take effect. */
function unreliable<State = TicketState>(
  random: Random,
  sleep: (ms: number) => Promise<void>,
  hasFaults: () => boolean,
): Destination<State> {
  const destination = new Destination<State>(500)
  destination.intercept = async changes => {
    if (!hasFaults()) return
    await sleep(random.pick([0, 0, 30, 200]))
    const fault = random.pick(['none', 'none', 'none', 'none', 'rejects', 'loses its response', 'is late'])
    if (fault === 'is late') await sleep(2_500)
    if (fault === 'loses its response') destination.store(changes)
    if (fault === 'rejects' || fault === 'loses its response') throw new Error(`the destination ${fault}`)
  }
  return destination
}

/** Workers crash, and are replaced by code with or without the feed. The writer never has it, and loses responses. */
export function playDeployments(seed: number, writes: number): Promise<void> {
  const random = new Simulation({ seed, nodes: ['n1'] }).random.fork('workload')
  const model: Model = new Map()
  let hasFaults = true
  const program: Parameters<typeof withCluster>[0] = async cluster => {
    const destination = unreliable(random, cluster.sleep, () => hasFaults)
    const code = () => ({ runs: random.chance(0.6) ? [destination.feed] : [] })
    cluster.deploy()
    const writer = cluster.connect({ worker: false }, () => hasFaults && random.chance(0.03))
    const workers: FallibleWorker[] = [cluster.startWorker(), cluster.startWorker()]
    const { intercept } = destination
    destination.intercept = async (...call) => {
      await intercept(...call)
      if (!hasFaults || !random.chance(0.1)) return
      for (const worker of workers) worker.kill()
      await hang()
    }
    for (const at of range(writes)) {
      await change(writer, model, random, `change ${at}`)
      if (random.chance(0.3)) await cluster.sleep(random.pick([20, 100, 600]))
      if (!random.chance(0.2)) continue
      if (random.chance(0.3)) cluster.restart(code())
      workers.shift()?.kill()
      workers.push(cluster.startWorker(code()))
    }
    hasFaults = false
    cluster.startWorker({ runs: [destination.feed] })
    while (!(await isCurrent(writer))) await cluster.sleep(500)
    expect(destination.states, `seed ${seed}`).toEqual(Object.fromEntries(model))
  }
  return withCluster(program, { actors: [Ticket], replicas: seed % 2 === 0 ? 3 : undefined }, seed)
}

/**
 * Workers of three releases, whose prices have different units, start, crash and reload their code in any order. Whenever the feed is
 * current, the destination must have every price in the unit of the recorded version.
 */
export function playReleases(seed: number, steps: number): Promise<void> {
  const random = new Simulation({ seed, nodes: ['n1'] }).random.fork('workload')
  const dollars = new Map<string, number>()
  let hasFaults = true
  const program: Parameters<typeof withCluster>[0] = async cluster => {
    const destination = unreliable<OrderState>(random, cluster.sleep, () => hasFaults)
    const workers = new Map<FallibleWorker, number>()
    const startWorker = (version: number): FallibleWorker => {
      const worker = cluster.startWorker(codeOf(destination, version))
      workers.set(worker, version)
      return worker
    }
    const check = async (): Promise<void> => {
      hasFaults = false
      for (const { app } of workers.keys()) await app.wiring.feeds.declared
      await cluster.sleep(1_000)
      const { stateVersion = 1 } = await recordOf(cluster)
      if (![...workers.values()].includes(stateVersion)) startWorker(stateVersion)
      while (!(await isCurrent(writer, 'orders'))) await cluster.sleep(500)
      const expected = [...dollars].map(([key, price]) => [key, { price: price * unitsOf(stateVersion) }])
      expect(destination.states, `seed ${seed}`).toEqual(Object.fromEntries(expected))
      hasFaults = true
    }
    cluster.deploy()
    const writer = cluster.connect({ worker: false })
    await startWorker(1).app.wiring.feeds.declared
    for (const at of range(steps)) {
      const key = random.pick(keys)
      await setPrices(writer, { [key]: at + 1 })
      dollars.set(key, at + 1)
      await cluster.sleep(random.pick([0, 20, 100, 600]))
      const [worker, version] = [random.pick([...workers.keys()]), random.pick([1, 2, 3])]
      const event = random.pick(['start', 'crash', 'reload', 'none', 'none', 'none'])
      if (event === 'start') startWorker(version)
      if (event === 'crash' && workers.size > 1 && workers.delete(worker)) worker.kill()
      if (event === 'reload') {
        const { actors, runs } = codeOf(destination, version)
        worker.app.wiring.define(actors, runs)
        worker.app.wiring.feeds.declare()
        workers.set(worker, version)
      }
      if (at % 12 === 11) await check()
    }
  }
  return withCluster(program, { actors: [ordersOf(1)], replicas: seed % 2 === 0 ? 3 : undefined }, seed)
}

/**
 * Actors become poison and are corrected, while two writers never pause and workers are replaced. Whenever the destination has been
 * reliable for a few seconds, it must have every healthy actor, and a recent state of the healthy writer.
 */
export function playPoison(seed: number, steps: number): Promise<void> {
  const random = new Simulation({ seed, nodes: ['n1'] }).random.fork('workload')
  const subjects = new Map<string, string>()
  const settleMs = 12_000
  let [hasFaults, isWriting] = [true, true]
  const program: Parameters<typeof withCluster>[0] = async cluster => {
    const destination = unreliable(random, cluster.sleep, () => hasFaults)
    const { intercept } = destination
    destination.intercept = async (changes, context) => {
      rejectPoison(changes)
      await intercept(changes, context)
    }
    cluster.deploy()
    const writer = cluster.connect({ worker: false })
    const workers = range(2).map(() => cluster.startWorker({ runs: [destination.feed] }))
    const write = async (some: readonly string[], subject: string): Promise<void> => {
      await writeTickets(writer, some, subject)
      for (const key of some) subjects.set(key, subject)
    }
    const writers = ['', poison].map(async suffix => {
      for (; isWriting; await cluster.sleep(100))
        await writeTickets(writer, [suffix ? 'busy poison' : 'busy'], `${cluster.nowMs()}${suffix}`)
    })
    await write(
      range(random.pick([3, 20, 40])).map(at => `bad${at}`),
      poison,
    )
    for (const at of range(steps)) {
      await write([random.pick([...keys, 'bad0', 'bad1'])], random.chance(0.3) ? `${at}${poison}` : `${at}`)
      await cluster.sleep(random.pick([0, 20, 100, 600]))
      if (random.chance(0.1)) {
        workers.shift()?.kill()
        workers.push(cluster.startWorker({ runs: [destination.feed] }))
      }
      if (at % 12 !== 11) continue
      hasFaults = false
      await cluster.sleep(settleMs)
      const healthy = [...subjects].filter(([, subject]) => !subject.includes(poison))
      const arrived = healthy.map(([key]) => [key, destination.states[key]?.subject])
      expect(arrived, `seed ${seed}`).toEqual(healthy)
      const ageMs = cluster.nowMs() - Number(destination.states.busy?.subject)
      expect(ageMs, `seed ${seed}`).toBeLessThan(settleMs / 2)
      hasFaults = true
    }
    hasFaults = isWriting = false
    await Promise.all(writers)
    await write([...subjects.keys(), 'busy', 'busy poison'], 'corrected')
    await cluster.until(() => isCurrent(writer))
    const expected = [...subjects].map(([key, subject]) => [key, { subject, votes: 0 }])
    expect(destination.states, `seed ${seed}`).toEqual(Object.fromEntries(expected))
  }
  return withCluster(program, { actors: [Ticket], replicas: seed % 2 === 0 ? 3 : undefined }, seed)
}

/** The nodes crash, lose messages and lose their disks. */
export function playFaults(seed: number): Promise<void> {
  const random = new Simulation({ seed, nodes: ['n1'] }).random.fork('workload')
  const model: Model = new Map()
  const sleep = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))
  let hasFaults = true
  const destination = unreliable(random, sleep, () => hasFaults)
  const layout = { ...(seed % 2 === 0 && { replicas: 3 }), ...(seed % 3 === 0 && { clients: 2 }) }
  return simulate(
    { actors: [Ticket], runs: [destination.feed], from: seed, seeds: 1, ...layout },
    async app => {
      for (const at of range(30)) {
        await change(app, model, random, `change ${at}`)
        await sleep(random.pick([0, 0, 50, 1_200]))
      }
    },
    async app => {
      hasFaults = false
      while (!(await isCurrent(app))) await sleep(1_000)
      expect(destination.states).toEqual(Object.fromEntries(model))
    },
  )
}
