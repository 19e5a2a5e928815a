/** HTTP requests that tolerate a leader election, which an overloaded machine can cause at any time. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Asked, ask, type Exchange } from './confirmed.ts'

const timeoutMs = 120_000
const backoffMs = 50

/** Repeats a request while the response is 503 or 504. A write that can take effect needs an idempotency key. */
export async function send(url: string, request: Asked): Promise<Exchange> {
  const deadline = performance.now() + timeoutMs
  for (;;) {
    const exchange = await ask(url, request)
    const isTransient = exchange.status === 503 || exchange.status === 504
    if (!isTransient || performance.now() > deadline) return exchange
    await sleep(backoffMs)
  }
}

/** Sends the requests in order. Throws unless each one succeeds. */
export async function sendAll(url: string, requests: readonly Asked[]): Promise<Exchange[]> {
  const exchanges: Exchange[] = []
  for (const request of requests) {
    const exchange = await send(url, request)
    assert.equal(exchange.status, 200, JSON.stringify(exchange))
    exchanges.push(exchange)
  }
  return exchanges
}

export function get(path: string): Asked {
  return { method: 'GET', path }
}

/** Adds 1 to a number, so a second execution is visible in the data. */
export function increment(keyspace: string, key: string, idempotencyKey: string): Asked {
  const operations = [{ op: 'add', keyspace, key, amount: 1, initial: 0 }]
  return { method: 'POST', path: '/tx', key: idempotencyKey, body: { operations } }
}
