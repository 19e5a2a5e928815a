/**
 * A load whose effect is known exactly. Each client repeats a request under one idempotency key until it succeeds, so a
 * lost write and a write that ran twice both show up in the totals.
 */

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { asOwner } from '../as-owner.fixture.ts'
import { type RealCluster, until } from './cluster.fixture.ts'
import { inParallel } from './shop.fixture.ts'

export interface Target extends Pick<RealCluster, 'url'> {
  /** Whether `send` also retries a 507. A small disk rejects writes for a while after fast growth (FU6). */
  readonly mayBeFull?: boolean | undefined
  /** For nodes behind a proxy, whose token cannot be found by their URL. */
  readonly token?: string | undefined
}

export function fetchFrom(target: Target, node: number, path: string, init: RequestInit): Promise<Response> {
  const headers = new Headers(init.headers)
  if (target.token !== undefined) headers.set('Authorization', `Bearer ${target.token}`)
  return asOwner(target.url(node) + path, { ...init, headers })
}

const clients = 3
/** Caps the rate, because every order is read back after every step. */
const minIterationMs = 200
const price = 7
const initialStock = 1_000_000
const initialCredit = price * initialStock
/** Enough keys that every shard of `kv` has some. One transaction increments all of them. */
const counterKeys = Array.from({ length: 16 }, (_, index) => `counter${index}`)
const increment = {
  operations: counterKeys.map(key => ({ op: 'add', keyspace: 'kv', key, amount: 1, initial: 0 })),
}
/** Sent again before each count: if its idempotency record is lost, it runs twice. */
const firstIncrement: RequestInit = {
  method: 'POST',
  headers: { 'Idempotency-Key': 'first' },
  body: JSON.stringify(increment),
}

export interface Totals {
  readonly checkouts: number
  readonly increments: number
}

export class CountedLoad {
  readonly #cluster: Target
  #user = ''
  #item = ''
  #firstResponse: unknown
  #requests = 0
  readonly #paidOrders: string[] = []
  #increments = 0

  static async create(cluster: Target): Promise<CountedLoad> {
    const load = new CountedLoad(cluster)
    load.#user = (await load.#post<{ user_id: string }>('/payment/create_user')).user_id
    load.#item = (await load.#post<{ item_id: string }>(`/stock/item/create/${price}`)).item_id
    await load.#post(`/payment/add_funds/${load.#user}/${initialCredit}`)
    await load.#post(`/stock/add/${load.#item}/${initialStock}`)
    load.#firstResponse = await send(cluster, 0, '/tx', firstIncrement)
    load.#increments += 1
    return load
  }

  private constructor(cluster: Target) {
    this.#cluster = cluster
  }

  get acknowledged(): Totals {
    return { checkouts: this.#paidOrders.length, increments: this.#increments }
  }

  /** Clients write before, during and after `action`. No request is outstanding when this resolves. */
  async during(action: () => Promise<unknown>): Promise<void> {
    let isRunning = true
    const client = async (): Promise<void> => {
      while (isRunning) await Promise.all([this.#iterate(), sleep(minIterationMs)])
    }
    const operator = async (): Promise<void> => {
      await this.#iterate()
      await action()
      await this.#iterate()
    }
    const tasks = [operator(), ...Array.from({ length: clients }, client)]
    const stop = (): void => {
      isRunning = false
    }
    await Promise.all(tasks.map(task => task.finally(stop)))
  }

  /** Reads the totals from an idle cluster. Throws if a transaction is incomplete, or an order in `expected` is unpaid. */
  async storedIn(cluster: Target, expected: Totals = this.acknowledged): Promise<Totals> {
    const get = <Body>(path: string): Promise<Body> => send<Body>(cluster, this.#requests++, path, {})
    assert.deepEqual(await send(cluster, this.#requests, '/tx', firstIncrement), this.#firstResponse)
    const reads = this.#paidOrders.slice(0, expected.checkouts).map(order => async () => {
      assert.ok((await get<{ paid: boolean }>(`/orders/find/${order}`)).paid, `order ${order} is not paid`)
    })
    await inParallel(16, reads)
    const { stock } = await get<{ stock: number }>(`/stock/find/${this.#item}`)
    const { credit } = await get<{ credit: number }>(`/payment/find_user/${this.#user}`)
    const checkouts = initialStock - stock
    assert.equal(initialCredit - credit, checkouts * price, 'the money paid does not match the goods sold')
    const counters = await Promise.all(counterKeys.map(key => get<{ value: number }>(`/kv/kv/${key}`)))
    const values = counters.map(({ value }) => value)
    assert.equal(new Set(values).size, 1, `the counters differ: ${values}`)
    return { checkouts, increments: Math.min(...values) }
  }

  async #iterate(): Promise<void> {
    const { order_id: order } = await this.#post<{ order_id: string }>(`/orders/create/${this.#user}`)
    await this.#post(`/orders/addItem/${order}/${this.#item}/1`)
    await this.#post(`/orders/checkout/${order}`)
    this.#paidOrders.push(order)
    await this.#post('/tx', increment)
    this.#increments += 1
  }

  #post<Body>(path: string, body?: object): Promise<Body> {
    const request = this.#requests++
    const headers = { 'Idempotency-Key': `request-${request}` }
    return send(this.#cluster, request, path, {
      method: 'POST',
      headers,
      body: body ? JSON.stringify(body) : null,
    })
  }
}

/** Tries the next node after a connection error, a 503 or a 504. Any other status than 200 fails the test. */
export async function send<Body>(
  cluster: Target,
  firstNode: number,
  path: string,
  init: RequestInit,
): Promise<Body> {
  let node = firstNode
  let last = { status: 0, text: '', isJson: false }
  await until(`${path} gets a definite response`, async () => {
    const response = await fetchFrom(cluster, node++, path, init)
    const isJson = /\bjson\b/.test(response.headers.get('content-type') ?? '')
    last = { status: response.status, text: await response.text(), isJson }
    assert.ok(last.status !== 503 && last.status !== 504, last.text)
    assert.ok(last.status !== 507 || !cluster.mayBeFull, last.text)
    return true
  })
  assert.equal(last.status, 200, `${path}: ${last.text}`)
  return (last.isJson ? JSON.parse(last.text) : last.text) as Body
}
