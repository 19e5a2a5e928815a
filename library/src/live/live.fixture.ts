/** An auction with its API, and a simulated cluster that serves it. */
import { Simulation } from '@synod/runtime/simulation'
import { z } from 'zod'
import type { Application } from '../application/application.ts'
import { clientOver } from '../browser/client.ts'
import type { Tabs } from '../browser/tabs.ts'
import type { LiveClient, QueryRef, QueryState, SessionOptions } from '../browser/types.ts'
import { immortal, nodesFor, Process, type ProcessOptions } from '../hosts/simulation/process.ts'
import { Program } from '../hosts/simulation/program.ts'
import { within, withVirtualGlobals } from '../hosts/simulation/virtual-globals.ts'
import {
  actor,
  collection,
  counter,
  type LiveApi,
  type LiveLimits,
  mutation,
  PublicError,
  query,
} from '../index.ts'
import { functionsOf } from './definition.ts'
import { Endpoint } from './endpoint.ts'
import type { Authenticate } from './handshake.ts'
import { limitsOf } from './options.ts'
import { localTransport } from './transports.ts'

export const Lot = actor({
  type: 'lots',
  alwaysStore: true,
  state: () => ({ category: '', price: 0, views: counter(0), bids: collection<string>() }),
  index: { byPrice: lot => (lot.category === '' ? undefined : [lot.category, lot.price]) },
  on: {
    set: (lot, fields: { category?: string; price?: number }) => void Object.assign(lot, fields),
    raise(lot, user: string) {
      lot.bids.append(user)
      return ++lot.price
    },
    view: lot => lot.views.add(1),
    price: lot => lot.price,
    remove: (_lot, _, { deleteActor }) => deleteActor(),
  },
})

export const auction = {
  price: query({ args: z.string(), run: async (db, _, id) => (await db.read(Lot, id)).state.price }),
  whoami: query({ run: (_, { user }) => user }),
  raise: mutation({ args: z.string(), run: (tx, { user }, id) => tx.get(Lot, id).raise(user) }),
  refuse: mutation({
    run() {
      throw new PublicError('too low', { minimum: 5n })
    },
  }),
}

export const sleep = (ms: number) => new Promise(resolve => setTimeout(resolve, ms))

/** Collects the states of a subscription. */
export function observe<Args, Data>(ref: QueryRef<Args, Data>, args?: Args) {
  const states: QueryState<Data>[] = []
  const stop = ref.subscribe(args as Args, state => states.push(state))
  return { states, stop, last: () => states.at(-1), data: () => states.at(-1)?.data }
}

/** The path of one client. A test changes its fields. */
export interface Network {
  /** The index of the application that the next connection reaches. */
  to: number
  carry(): Promise<boolean>
  readonly sent: string[]
  readonly received: string[]
  connections: number
  /** Reports a return to the page. */
  resume?(): void
}

export interface LiveCluster<Api> {
  readonly sim: Simulation
  /** The members, and then a client of theirs. */
  readonly apps: readonly [Application, Application, Application, Application, ...Application[]]
  readonly logs: { message: string; errorId?: string; cause?: string }[]
  endpoint(at: number): Endpoint
  connect(to?: number, options?: SessionOptions, tabs?: Tabs): [LiveClient<Api>, Network]
}

interface Options extends Partial<ProcessOptions> {
  readonly seed?: number
  readonly limits?: Partial<LiveLimits>
  readonly authenticate?: Authenticate
}

export function playLive<Api extends LiveApi>(
  api: Api,
  program: (cluster: LiveCluster<Api>) => Promise<unknown>,
  { seed = 1, limits, authenticate = ({ token = 'guest' }) => ({ user: token }), ...options }: Options = {},
) {
  const sim = new Simulation({ seed, nodes: nodesFor(options.replicas) })
  const play = (environment: ConstructorParameters<typeof Program>[0]) => {
    const world = new Program(environment)
    const run = async () => {
      const logs: LiveCluster<Api>['logs'] = []
      const logger = (_: string, message: string, fields?: object) => void logs.push({ message, ...fields })
      const processes = sim.nodes.map(
        node =>
          new Process({ sim, node, environment, asleepMs: () => 0 }, { actors: [Lot], logger, ...options }),
      )
      const remote = (processes[0] as Process).connect(processes, immortal, () => false)
      const apps = [
        ...processes.map(({ application }) => application),
        remote,
      ] as unknown as LiveCluster<Api>['apps']
      const endpoints: Endpoint[] = []
      const endpoint = (at: number) => {
        endpoints[at] ??= new Endpoint(
          (apps[at] as Application).wiring,
          { functions: functionsOf(api), limits: limitsOf(limits) },
          authenticate,
        )
        return endpoints[at]
      }
      const connect: LiveCluster<Api>['connect'] = (to = 0, session = {}, tabs) => {
        const network: Network = { to, carry: async () => true, sent: [], received: [], connections: 0 }
        const { open } = localTransport(() => ({ endpoint: endpoint(network.to), link: network }))
        const recording: typeof open = (hello, onText, onClose) => {
          network.connections++
          const { send, close } = open(hello, text => network.received.push(text) && onText(text), onClose)
          return { send: text => network.sent.push(text) && send(text), close }
        }
        const onResume = (resume: () => void) => {
          network.resume = resume
          return () => delete network.resume
        }
        return [clientOver({ open: recording, onResume, tabs }, session), network]
      }
      await apps[0].get(Lot, 'warm').price()
      await program({ sim, apps, logs, endpoint, connect })
    }
    return Promise.race([within(world, run), world.failure])
  }
  return withVirtualGlobals(() => sim.play(play))
}
