/** An application of three processes in virtual time, without faults. */
import { type Application as Outside, Simulation } from '@synod/runtime/simulation'
import type { Application } from './application/application.ts'
import { type Actor, actor } from './data/model/actors/definition.ts'
import type { Update } from './data/watch/update.ts'
import { nodesFor, Process } from './hosts/simulation/process.ts'
import type { Saga } from './runs/journal/definition.ts'

export interface Cluster {
  readonly sim: Simulation
  readonly environment: Outside
  /** One for each process. */
  readonly apps: readonly [Application, Application, Application]
}

// biome-ignore lint/suspicious/noExplicitAny: methods and states are private to each type.
type Actors = readonly Actor<any, any>[]

// biome-ignore lint/suspicious/noExplicitAny: the steps are private to each type.
type Sagas = readonly Saga<any>[]

/** `later`: the actors of the second and third process, if they have other code. */
export async function play<T>(
  actors: Actors,
  program: (cluster: Cluster) => Promise<T>,
  later: Actors = actors,
  sagas: (process: number) => Sagas = () => [],
): Promise<T> {
  const sim = new Simulation({ seed: 1, nodes: ['n1', 'n2', 'n3'] })
  return sim.play(environment => {
    const apps = sim.nodes.map((node, process) => {
      const ports = { sim, node, environment, asleepMs: () => 0 }
      return new Process(ports, { actors: process === 0 ? actors : later, runs: sagas(process) }).application
    })
    return program({ sim, environment, apps: apps as unknown as Cluster['apps'] })
  })
}

/** Five processes with `replicas: 3`: `app.0` is on n1 to n3, `app.1` on n2 to n4, and so on. */
export function playGroups<T>(
  actors: (process: number) => Actors,
  program: (cluster: Five) => Promise<T>,
  sagas: Sagas = [],
): Promise<T> {
  const sim = new Simulation({ seed: 1, nodes: nodesFor(3) })
  return sim.play(environment => {
    const processes = sim.nodes.map((node, at) => {
      return new Process(
        { sim, node, environment, asleepMs: () => 0 },
        { actors: actors(at), runs: sagas, replicas: 3 },
      )
    })
    const apps = processes.map(({ application }) => application) as unknown as Five['apps']
    return program({ sim, environment, processes, apps })
  })
}

export interface Five extends Omit<Cluster, 'apps'> {
  readonly processes: readonly Process[]
  readonly apps: readonly [...Cluster['apps'], Application, Application]
}

/** A key that lies in this one of five groups. */
export function keyIn(group: number, name = ''): string {
  return `${(Math.ceil((16 * group) / 5) * 2 ** 28).toString(16).padStart(8, '0')}~${name}`
}

export class SoldOut extends Error {}

export const Shelf = actor({
  type: 'shelves',
  alwaysStore: false,
  state: () => ({ left: 3, sold: [] as string[] }),
  timers: {
    refill(shelf) {
      shelf.left = 3
    },
    close(shelf) {
      shelf.left = 0
    },
  },
  on: {
    take(shelf, { by }: { by: string }) {
      shelf.left -= 1
      if (shelf.left < 0) throw new SoldOut(by)
      shelf.sold.push(by)
      return shelf
    },
    putBack(shelf) {
      shelf.left = 3
      shelf.sold = []
    },
    look: shelf => shelf,
    refillIn(_shelf, { ms }: { ms: number }, { timer }) {
      timer('refill', ms)
    },
    closeIn(_shelf, { ms }: { ms: number }, { timer }) {
      timer('close', ms)
    },
    keepOpen(_shelf, _, { cancelTimer }) {
      cancelTimer('close')
    },
    spoil(shelf) {
      Object.assign(shelf, { when: new Map() })
    },
  },
})

/** The first update of a subscription that fits. What a process knows at first may be a moment old. */
export async function next<State>(
  updates: AsyncGenerator<Update<State>>,
  fits: (update: Update<State>) => boolean = () => true,
) {
  for (;;) {
    const { value, done } = await updates.next()
    if (done === true) throw new Error('the subscription has ended')
    if (fits(value)) return value
  }
}
