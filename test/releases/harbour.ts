/**
 * An application with jobs in chunks, messages, feeds, a removed field and workflows. It stands for a program that follows the
 * manual of 0.8.0. The fixture contains histories of its workflow, whose operations therefore cannot be edited.
 */
import { createServer, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import {
  actor,
  connect,
  feed,
  type Joined,
  type JoinOptions,
  job,
  join,
  queue,
  type StartOptions,
  workflow,
} from '@synod/library'
import type { Start } from './office.ts'

export interface HarbourSettings extends Pick<JoinOptions, 'restore' | 'leaseMs' | 'replicas' | 'worker'> {
  /** The URL of the service that jobs, workflows and feeds call. */
  readonly provider: string
  /**
   * The version of this program. The fixture has seen 1 and 2. Deployment 2 removes the field `radio`. Deployment 3 fixes the
   * method that rejects the cargo `timber`.
   */
  readonly deployment: 1 | 2 | 3
  /** Makes the process a client of these members, which runs only the jobs of the type `tows`. */
  readonly client?: { readonly urls: string[]; readonly token: string }
  /** Added to the wall clock. */
  readonly clockOffsetMs?: number
}
const settings = JSON.parse(process.argv[2] ?? '') as Start & HarbourSettings
const { provider, deployment, client, clockOffsetMs = 0, ...start } = settings
const systemNow = Date.now
Date.now = () => systemNow() + clockOffsetMs

/** Append-only, so that a message that arrives twice or out of order is visible. */
const Berth = actor({
  type: 'berths',
  state: () => ({ cargo: [] as string[] }),
  on: {
    receive(berth, cargo: string) {
      if (cargo === 'timber' && deployment < 3) throw new Error('there is no crane for timber')
      berth.cargo.push(cargo)
    },
  },
})

export interface Delivery {
  readonly berth: string
  readonly cargo: string
}

const Ship = actor({
  type: 'ships',
  state: () => ({ name: '', unloaded: 0, ...(deployment === 1 && { radio: '' }) }),
  ...(deployment > 1 && { removed: ['radio'] }),
  on: {
    register(ship, fields: object) {
      Object.assign(ship, fields)
    },
    scrap: (_ship, _args, { deleteActor }) => deleteActor(),
    unload(ship, { berth, cargo }: Delivery, { send }) {
      ship.unloaded++
      send(Berth, berth).receive(cargo)
    },
  },
})

async function call(action: string, key: string, args: { order: string; changes?: unknown }): Promise<void> {
  const response = await fetch(provider, { method: 'POST', body: JSON.stringify({ action, key, args }) })
  await response.text()
  if (!response.ok) throw new Error(`${action} failed with ${response.status}`)
}

const feeds = ['register', 'customs'].map(name =>
  feed({ name, of: Ship, run: changes => call('report', name, { order: name, changes }) }),
)

async function work({ order }: { order: string }, { key }: { readonly key: string }): Promise<string> {
  await call('work', key, { order })
  return `${order} is done`
}

const centuryMs = 36_500 * 86_400_000
/** A failed attempt waits until a test calls `retry`. */
const backoff = { initialMs: centuryMs }

const runs = {
  tows: job({ type: 'tows', queue: queue({ name: 'tugs', concurrency: 2 }), run: work }),
  lifts: job({ type: 'lifts', queue: queue({ name: 'crane', concurrency: 1 }), backoff, run: work }),
  voyages: workflow({
    type: 'voyages',
    async run(ctx, { until = centuryMs }: { until?: number | { at: number } }) {
      await ctx.step('depart', ({ key }) => call('depart', key, { order: ctx.key }), { backoff })
      const clearance = (await ctx.race([ctx.receive('cleared'), ctx.sleep(until)])) ?? 'none'
      await ctx.transaction('moor', tx => tx.get(Berth, ctx.key).receive('moored'))
      return clearance
    },
  }),
}

export interface RunName {
  readonly type: keyof typeof runs
  readonly key: string
}

interface Row {
  readonly key: string
  readonly state: { name: string }
}

type Orders = Pick<StartOptions, 'priority'> & { readonly type: 'tows' | 'lifts'; readonly orders: string[] }

const routes: Readonly<Record<string, (call: never) => Promise<unknown>>> = {
  '/create': ({ key, state }: Row) => app.get(Ship, key).register(state),
  '/delete': ({ key }: Row) => app.get(Ship, key).scrap(),
  '/ships': async () => Object.fromEntries((await app.list(Ship, '')).map(({ key, state }) => [key, state])),
  '/unload': ({ key, berth, cargo }: Row & Delivery) => app.get(Ship, key).unload({ berth, cargo }),
  '/cargo': async ({ key }: Row) => (await app.read(Berth, key)).state.cargo,
  '/feeds': () => app.feeds.list(),
  // The jobs of one turn of the event loop share a chunk.
  '/enqueue': ({ type, orders, ...options }: Orders) =>
    Promise.all(orders.map(async order => (await app.start(runs[type], { order }, options)).key)),
  '/sail': async ({ key, args }: RunName & { args: object }) =>
    (await app.start(runs.voyages, args, { key })).key,
  '/clear': ({ key }: RunName) => app.transaction(tx => tx.signal(runs.voyages, key, 'cleared', 'granted')),
  '/status': ({ type, key }: RunName) => app.sagas.status({ type }, key),
  '/result': ({ type, key }: RunName) => app.handle(runs[type] as typeof runs.tows, key).result(),
  '/retry': ({ type, key }: RunName) => app.sagas.retry({ type }, key),
  '/pause': () => app.queues.pause('crane'),
  '/resume': () => app.queues.resume('crane'),
  '/check': async () => (await app.check({ actors })).problems,
  '/backup': ({ file }: { file: string }) => (app as Joined).backup(file),
}

async function handle(request: IncomingMessage): Promise<unknown> {
  // A member responds to this route itself. A client is ready when it listens.
  if (request.url === '/_synod/readyz') return true
  const route = routes[request.url ?? '']
  if (route === undefined) throw new Error(`no route ${request.url}`)
  return route(JSON.parse(await text(request)) as never)
}

const server = createServer((request, response) => {
  handle(request).then(
    result => response.end(JSON.stringify(result ?? null)),
    (error: Error) => response.writeHead(409).end(JSON.stringify(`${error.name}: ${error.message}`)),
  )
})
const actors = [Ship, Berth]
const { deadlineMs, leaseMs } = start
const app =
  client === undefined
    ? await join({ ...start, server, actors, runs: [...Object.values(runs), ...feeds] })
    : await connect({ ...client, actors: [], runs: [runs.tows], deadlineMs, leaseMs })
server.listen(Number(start.members[start.name]?.split(':')[1]), '127.0.0.1')
process.once('SIGTERM', () => void (app as Joined).leave().then(() => process.exit()))
