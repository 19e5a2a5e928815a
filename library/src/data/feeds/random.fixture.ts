/** Random writes to a type with a feed. Afterwards, the destination must equal a map to which the same writes were applied. */

import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { Simulation } from '@synod/runtime/simulation'
import { expect } from 'vitest'
import type { App } from '../../application/application.ts'
import { simulate } from '../../hosts/simulation/simulate.ts'
import type { FallibleWorker } from '../../runs/worker/fallible-worker.fixture.ts'
import { hang } from '../../runs/worker/sagas.fixture.ts'
import { range, withCluster } from '../../runs/workflows/workflows.fixture.ts'
import { Destination, isCurrent, Ticket, type TicketState } from './tickets.fixture.ts'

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
function unreliable(
  random: Random,
  sleep: (ms: number) => Promise<void>,
  hasFaults: () => boolean,
): Destination {
  const destination = new Destination(500)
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
