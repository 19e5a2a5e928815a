/** A web process of the service and actors benchmarks. All systems share this HTTP code, and differ only in their `Backend`. */
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { saveProfile, startProfile } from '../harness/cpu-profile.ts'
import type { Booking } from './bookings.ts'
import { createItems, type Item, summarize } from './items.ts'

export interface ItemStore {
  /** A repeated call has no further effect. */
  insert(items: readonly Item[]): Promise<unknown>
  /** Runs once after the last insert. */
  analyze?(): Promise<unknown>
  /** Resolves to the first `limit` items from the position `from`, in index order. */
  find(from: number, limit: number): Promise<readonly Item[]>
  /** Counts the positions from `from` up to, but excluding, `to`. */
  count(from: number, to: number): Promise<number>
}

/** One index has the name, and another the category and the price. */
export interface Product {
  readonly name: string
  readonly category: number
  readonly price: number
}

export interface ProductStore {
  create(id: string, product: Product): Promise<unknown>
  /** Increments a field that is in no index. */
  view(id: string): Promise<unknown>
}

export interface Messages {
  /** Adds one to `from`, which sends a message that adds one to `to`. */
  send(from: string, to: string): Promise<unknown>
  /** The number of messages that this process has handled. */
  received(): number
}

export interface Backend {
  /** Resolves to the new balance. */
  add(account: string, amount: number): Promise<number>
  read(account: string): Promise<number>
  /** Moves one unit atomically. No balance may become negative. */
  transfer?(from: string, to: string): Promise<unknown>
  /** Debits `from`, calls `charge`, and credits `to`, with durable progress. Resolves after the last step. */
  saga?(from: string, to: string, id: string): Promise<unknown>
  /** The same steps as an async function. Default: `saga`, for systems with only one form. */
  readonly workflow?: Backend['saga'] | undefined
  /** A saga of three external calls. Only Synod implements it. */
  calls?(id: string): Promise<unknown>
  /** Only the systems that run the query workloads have it. */
  readonly items?: ItemStore
  /** Stores the booking in a serializable transaction, unless another one overlaps it. Resolves to whether it was stored. */
  book?(id: string, booking: Booking): Promise<boolean>
  /** Only Synod has it. */
  readonly products?: ProductStore
  /** Only the systems of the actors benchmark have it. They have no transfers and sagas. */
  readonly messages?: Messages
  /** Whether the error guarantees that the request had no effect. */
  isRejection?(error: unknown): boolean
}

export type Command<Settings> =
  | { readonly type: 'start'; readonly port: number; readonly settings: Settings }
  | { readonly type: 'startProfile' }
  | { readonly type: 'saveProfile'; readonly file: string }

export const rejectedStatus = 503

/** The external call of a saga. It returns immediately, so that only the cost of durability is measured. */
export async function charge(): Promise<string> {
  return 'receipt'
}

function route(backend: Backend, url: string): Promise<unknown> {
  const [, name, first = '', second = '', id = ''] = url.split('/')
  switch (name) {
    case 'ping':
      return Promise.resolve()
    case 'add':
      return backend.add(first, Number(second))
    case 'read':
      return backend.read(first)
    case 'transfer':
      return backend.transfer?.(first, second) ?? noRoute(url)
    case 'saga':
      return backend.saga?.(first, second, id) ?? noRoute(url)
    case 'workflow':
      return (backend.workflow ?? backend.saga)?.(first, second, id) ?? noRoute(url)
    case 'send':
      return backend.messages?.send(first, second) ?? noRoute(url)
    case 'received':
      return Promise.resolve(backend.messages?.received() ?? noRoute(url))
    case 'calls':
      return backend.calls?.(first) ?? noRoute(url)
    case 'book': {
      const booking = { room: Number(first), start: Number(second) }
      return backend.book?.(id, booking).then(isBooked => (isBooked ? 'booked' : 'taken')) ?? noRoute(url)
    }
    case 'product': {
      const product = { name: `product ${id}`, category: Number(first), price: Number(second) }
      return backend.products?.create(id, product) ?? noRoute(url)
    }
    case 'view':
      return backend.products?.view(first) ?? noRoute(url)
    default:
      return backend.items === undefined ? noRoute(url) : routeItems(backend.items, url)
  }
}

function noRoute(url: string): never {
  throw new Error(`no route for ${url}`)
}

async function routeItems(items: ItemStore, url: string): Promise<unknown> {
  const [, name, ...parameters] = url.split('/')
  const [first = 0, second = 0] = parameters.map(Number)
  switch (name) {
    case 'insert':
      return items.insert(createItems(first, second))
    case 'analyze':
      return items.analyze?.()
    case 'find':
      return summarize(await items.find(first, second))
    case 'count':
      return items.count(first, second)
    default:
      return noRoute(url)
  }
}

export function routes(backend: Backend): RequestListener {
  return async ({ url = '' }, response) => {
    try {
      const result = await route(backend, url)
      response.end(typeof result === 'number' || typeof result === 'string' ? String(result) : 'ok')
    } catch (error) {
      response.statusCode = backend.isRejection?.(error) ? rejectedStatus : 500
      response.end(String(error))
    }
  }
}

/** Executes the commands of the parent process, and responds to each. */
export function serve<Settings>(open: (settings: Settings) => Promise<Backend>): void {
  process.on('disconnect', () => process.exit(1))
  const execute = async (command: Command<Settings>): Promise<unknown> => {
    switch (command.type) {
      case 'start': {
        const server = createServer({ keepAliveTimeout: 0 }, routes(await open(command.settings)))
        return once(server.listen(command.port, '127.0.0.1'), 'listening')
      }
      case 'startProfile':
        return startProfile()
      case 'saveProfile':
        return saveProfile(command.file)
    }
  }
  process.on('message', async (command: Command<Settings>) => {
    await execute(command)
    process.send?.('done')
  })
}
