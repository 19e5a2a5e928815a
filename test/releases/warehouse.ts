/**
 * An application with sagas, `once`, a timer and an index. A released library runs it first, and the current one resumes
 * from its folders. It stands for a user's program, whose steps cannot be edited.
 */
import { createServer, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import { actor, Impossible, join, type RunOptions, saga, Undone } from '@synod/library'
import type { Start } from './office.ts'

export interface WarehouseSettings {
  /** The URL of the service that external steps call. */
  readonly provider: string
  readonly restore?: string
}
const { provider, ...start } = JSON.parse(process.argv[2] ?? '') as Start & WarehouseSettings

/** Append-only, so that a change that runs twice is visible. */
const Ledger = actor({
  type: 'ledgers',
  state: () => ({ entries: [] as string[] }),
  on: {
    append(ledger, { entry }: { entry: string }) {
      return ledger.entries.push(entry)
    },
    read: ledger => ledger.entries,
  },
})
const Courier = actor({
  type: 'couriers',
  state: () => ({ zone: '', isBusy: false, trips: 0 }),
  index: { free: courier => (courier.isBusy ? undefined : courier.zone) },
  timers: {
    arrive(courier) {
      courier.isBusy = false
      courier.trips++
    },
  },
  on: {
    hire(courier, { zone }: { zone: string }) {
      courier.zone = zone
    },
    dispatch(courier, { forMs }: { forMs: number }, { timer }) {
      courier.isBusy = true
      timer('arrive', forMs)
    },
  },
})

interface OrderArgs {
  readonly order: string
}

function external(action: string): (args: OrderArgs, key: string) => Promise<string> {
  return async (args, key) => {
    const response = await fetch(provider, { method: 'POST', body: JSON.stringify({ action, key, args }) })
    const result = await response.text()
    if (response.status === 402) throw new Impossible(`${action} was declined`)
    if (!response.ok) throw new Error(`${action} failed with ${response.status}`)
    return result
  }
}

const Order = saga({
  type: 'orders',
  steps: {
    reserve: {
      change: (tx, { order }: OrderArgs) => tx.get(Ledger, order).append({ entry: 'reserved' }),
      undo: { change: (tx, { order }: OrderArgs) => tx.get(Ledger, order).append({ entry: 'released' }) },
    },
    charge: { call: external('charge'), undo: { call: external('refund') } },
    insure: { call: external('insure'), undo: { call: external('cancel') } },
    ship: { call: external('ship') },
    confirm: { change: (tx, { order }: OrderArgs) => tx.get(Ledger, order).append({ entry: 'confirmed' }) },
  },
})

async function outcomeOf(order: string): Promise<object> {
  try {
    return { results: await app.run(Order, order, { order }) }
  } catch (error) {
    if (error instanceof Undone) return { undoneAt: error.step, message: error.message }
    throw error
  }
}

type Call<Args = object> = { readonly key: string } & Args
const routes: Readonly<Record<string, (call: never) => Promise<unknown>>> = {
  '/run': ({ key }: Call) => outcomeOf(key),
  '/start': ({ key, ...options }: Call<RunOptions>) =>
    app.transaction(tx => tx.run(Order, key, { order: key }, options)),
  '/once': ({ key, result }: Call<{ result?: unknown }>) =>
    app.once(key, async tx => {
      await tx.get(Ledger, 'once').append({ entry: key })
      return result
    }),
  '/ledger': ({ key }: Call) => app.get(Ledger, key).read(),
  '/hire': ({ key, zone }: Call<{ zone: string }>) => app.get(Courier, key).hire({ zone }),
  '/dispatch': ({ key, forMs }: Call<{ forMs: number }>) => app.get(Courier, key).dispatch({ forMs }),
  '/free': ({ zone }: { zone: string }) => app.find(Courier, 'free', zone),
  '/backup': ({ file }: { file: string }) => app.backup(file),
}

async function handle(request: IncomingMessage): Promise<unknown> {
  const route = routes[request.url ?? '']
  if (route === undefined) throw new Error(`no route ${request.url}`)
  return route(JSON.parse(await text(request)) as never)
}

const server = createServer((request, response) => {
  handle(request).then(
    result => response.end(JSON.stringify(result ?? null)),
    (error: Error) => response.writeHead(409).end(JSON.stringify(error.message)),
  )
})
const app = await join({ ...start, actors: [Ledger, Courier], runs: [Order], server })
server.listen(Number(start.members[start.name]?.split(':')[1]), '127.0.0.1')
