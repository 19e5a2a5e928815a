/** The requests of the service benchmark, and the effect that each must have. */
import { randomUUID } from 'node:crypto'
import type { Booking } from './bookings.ts'
import { expectedSummary, itemCount } from './items.ts'

export interface Operation {
  readonly path: string
  readonly changes: readonly (readonly [account: number, amount: number])[]
  /** The account whose balance the response must contain. Only for workloads without concurrent writes. */
  readonly reads?: number
  /** The only correct response of a query. */
  readonly expected?: string
  readonly books?: Booking
}

export interface Workload {
  readonly title: string
  readonly callers: number
  /** The target rate, as a multiple of PostgreSQL's. */
  readonly target?: number
  /** The same with a delayed fsync. */
  readonly slowDiskTarget?: number
  /** The largest acceptable p99, as a multiple of PostgreSQL's. */
  readonly maxP99Ratio?: number
  /** The target rates as multiples of other systems', or of the `reference`. */
  readonly otherTargets?: Readonly<Record<string, number>>
  /** The same with the delays between zones. */
  readonly zonesTargets?: Readonly<Record<string, number>>
  /** The name of a workload that Synod runs in the same rounds, as a further baseline. */
  readonly reference?: string
  /** It runs only on Synod, and on the commit of `--against`. */
  readonly isSynodOnly?: true
  /** It runs only on Synod and on these baselines, and not on the commit of `--against`. */
  readonly baselines?: readonly string[]
  /** It writes an indexed type. */
  readonly writesIndexedType?: true
  /** It reads the items, and runs only on the systems that store them. */
  readonly isQuery?: true
  /** Each request sends a message. A round ends when all have been received. */
  readonly sendsMessages?: true
  /** The requests that create its rows. */
  prepare?(): Operation[]
  next(): Operation
}

export const accounts = 10_000

export function add(account: number, amount = 1): Operation {
  return { path: `/add/${account}/${amount}`, changes: [[account, amount]] }
}

export function read(account: number): Operation {
  return { path: `/read/${account}`, changes: [], reads: account }
}

function move(route: string, pick: () => number, id = ''): Operation {
  const from = pick()
  let to = pick()
  while (to === from) to = pick()
  return {
    path: `/${route}/${from}/${to}/${id}`,
    changes: [
      [from, -1],
      [to, 1],
    ],
  }
}

/** The first ID of a random range of `count` items. */
function randomRange(count: number): number {
  return Math.floor(Math.random() * (itemCount - count + 1))
}

function find(limit: number): Operation {
  const id = randomRange(limit)
  return {
    path: `/find/${id}/${limit}`,
    changes: [],
    expected: expectedSummary(id, limit),
  }
}

function count(rows: number): Operation {
  const id = randomRange(rows)
  return {
    path: `/count/${id}/${id + rows}`,
    changes: [],
    expected: String(rows),
  }
}

export const below = (bound: number): number => Math.floor(Math.random() * bound)

/** A random hour of 19 years in one of 1,000 rooms. Few requests overlap a booking, so nearly all of them write. */
function book(): Operation {
  const books = { room: below(1_000), start: below(10_000_000) }
  return { path: `/book/${books.room}/${books.start}/${randomUUID()}`, changes: [], books }
}

const bookings = {
  baselines: ['connect', 'postgres', 'postgres-interactive'],
  writesIndexedType: true,
  next: book,
} as const

const products = 10_000

function createProduct(id: string | number): Operation {
  return { path: `/product/${below(100)}/${below(100_000)}/${id}`, changes: [] }
}

/** Returns a sampler of 0 to `size` − 1, in which rank k has the weight 1 / k^`exponent`. */
export function zipf(size: number, exponent: number, random = Math.random): () => number {
  let total = 0
  const cumulative = Array.from({ length: size }, (_, at) => (total += (at + 1) ** -exponent))
  return () => {
    const point = random() * total
    let [low, high] = [0, size - 1]
    while (low < high) {
      const middle = (low + high) >> 1
      if ((cumulative[middle] as number) <= point) low = middle + 1
      else high = middle
    }
    return low
  }
}

const uniform = (): number => below(accounts)
const skewed = zipf(accounts, 0.99)

/** Sagas and workflows run last, so that their journals do not affect the other workloads. */
export const workloads: Readonly<Record<string, Workload>> = {
  increment: { title: 'increment', callers: 64, target: 2, slowDiskTarget: 1.6, next: () => add(uniform()) },
  single: { title: 'increment, 1 caller', callers: 1, target: 0.8, next: () => add(uniform()) },
  hot: { title: 'one hot actor', callers: 64, target: 5, next: () => add(0) },
  transfer: { title: 'transfer, uniform', callers: 64, target: 1.2, next: () => move('transfer', uniform) },
  zipf: {
    title: 'transfer, Zipf 0.99',
    callers: 64,
    target: 1,
    maxP99Ratio: 2,
    next: () => move('transfer', skewed),
  },
  read: { title: 'linearizable read', callers: 64, target: 1, next: () => read(uniform()) },
  find10: {
    title: 'find, 10 rows',
    callers: 64,
    target: 1,
    isQuery: true,
    next: () => find(10),
  },
  find100: {
    title: 'find, 100 rows',
    callers: 64,
    target: 0.8,
    isQuery: true,
    next: () => find(100),
  },
  count: {
    title: 'count of 1,100 rows',
    callers: 64,
    target: 1,
    isQuery: true,
    next: () => count(1_100),
  },
  booking: { ...bookings, title: 'booking', callers: 64, zonesTargets: { 'postgres-interactive': 1 } },
  // With one caller, the rate is the inverse of the mean latency, whose target is 0.6 times the baseline's.
  booking1: {
    ...bookings,
    title: 'booking, 1 caller',
    callers: 1,
    zonesTargets: { 'postgres-interactive': 1.67 },
  },
  unindexed: {
    title: 'write that changes no index',
    callers: 64,
    isSynodOnly: true,
    writesIndexedType: true,
    prepare: () => Array.from({ length: products }, (_, id) => createProduct(id)),
    next: () => ({ path: `/view/${below(products)}`, changes: [] }),
  },
  insert: {
    title: 'insert with two indexes',
    callers: 64,
    isSynodOnly: true,
    writesIndexedType: true,
    next: () => createProduct(randomUUID()),
  },
  saga: {
    title: 'saga of three steps',
    callers: 64,
    target: 1,
    slowDiskTarget: 1.3,
    next: () => move('saga', uniform, randomUUID()),
  },
  calls: {
    title: 'saga of three calls',
    callers: 64,
    isSynodOnly: true,
    next: () => ({ path: `/calls/${randomUUID()}`, changes: [] }),
  },
  workflow: {
    title: 'workflow of three steps',
    callers: 64,
    otherTargets: { saga: 0.8, dbos: 4, restate: 4 },
    reference: 'saga',
    next: () => move('workflow', uniform, randomUUID()),
  },
}

export const mixedKinds = ['write', 'read', 'saga', 'ping'] as const
export type MixedKind = (typeof mixedKinds)[number]

/** A call of the fixed-rate load: 40% writes, 50% reads and 10% sagas. */
export function mixedCall(): readonly [MixedKind, Operation] {
  const draw = Math.random()
  if (draw < 0.4) return ['write', add(uniform())]
  // Writes run concurrently, so the balance is not checked.
  if (draw < 0.9) return ['read', { path: read(uniform()).path, changes: [] }]
  return ['saga', move('saga', uniform, randomUUID())]
}

/** A route that uses no database, and so shows whether the web process is blocked. */
export const ping: Operation = { path: '/ping', changes: [] }
