/** Clients that place orders with warehouse.ts, and an unreliable payment service whose books must match them. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished } from 'vitest'
import { until } from '../processes/cluster.fixture.ts'
import { random } from '../seed.ts'
import type { Offices } from './offices.ts'
import type { ExternalCall } from './provider.ts'

/** Deduplicates by key. It is slow, fails before or after its effect, and declines some requests. */
export class PaymentService {
  /** The order of each payment that was made. */
  readonly charges: string[] = []
  readonly refunds: string[] = []
  readonly #statuses = new Map<string, number>()

  /** Returns the URL. */
  async listen(): Promise<string> {
    const server = createServer((request, response) => {
      json(request).then(
        async call => response.writeHead(await this.#handle(call as ExternalCall)).end('receipt'),
        // The caller was killed while it sent the request.
        () => response.destroy(),
      )
    })
    onTestFinished(() => server.close().closeAllConnections())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  async #handle({ action, key, args }: ExternalCall): Promise<number> {
    await sleep(400 * random())
    if (random() < 0.04) return 503
    const id = `${action} ${key}`
    if (!this.#statuses.has(id)) {
      const isDeclined = (action === 'charge' || action === 'ship') && random() < 0.2
      this.#statuses.set(id, isDeclined ? 402 : 200)
      if (action === 'charge' && !isDeclined) this.charges.push(args.order)
      if (action === 'refund') this.refunds.push(args.order)
    }
    await sleep(400 * random())
    return random() < 0.04 ? 503 : (this.#statuses.get(id) as number)
  }
}

/** Starts four orders a second. Each client repeats its request on any process until it has an outcome. */
export class Orders {
  readonly #app: Offices
  /** Order → whether its client was told that it completed. */
  readonly #outcomes = new Map<string, boolean>()
  readonly #timer: NodeJS.Timeout
  #started = 0
  #isOver = false
  #lastError = ''

  /** `deadlineShare`: of the orders, those with a deadline that many will miss. */
  constructor(app: Offices, deadlineShare: number) {
    this.#app = app
    this.#timer = setInterval(() => {
      // Every open order is retried, so without a limit a slow machine would never catch up.
      if (this.#started - this.#outcomes.size < 60)
        void this.#place(`order-${this.#started++}`, random() < deadlineShare)
    }, 250)
    onTestFinished(() => {
      clearInterval(this.#timer)
      this.#isOver = true
    })
  }

  async #place(key: string, hasDeadline: boolean): Promise<void> {
    while (!this.#isOver) {
      const at = Math.floor(3 * random())
      const call = (route: string, args: object) =>
        this.#app.call(at, route, args, AbortSignal.timeout(4_000))
      try {
        if (hasDeadline) await call('/start', { key, withinMs: 2_000 * random() })
        this.#outcomes.set(key, 'results' in ((await call('/run', { key })) as object))
        return
      } catch (error) {
        this.#lastError = `${key}: ${error}`
        await sleep(200)
      }
    }
  }

  async progress(): Promise<void> {
    const target = this.#outcomes.size + 10
    await until('ten more orders have an outcome', () => this.#outcomes.size >= target)
  }

  /** Resolves when every order that has started by now has an outcome. */
  async catchUp(): Promise<void> {
    const keys = Array.from({ length: this.#started }, (_, at) => `order-${at}`)
    const open = () => keys.filter(key => !this.#outcomes.has(key)).map(key => `${key} (${this.#lastError})`)
    await expect.poll(open).toEqual([])
  }

  /** Stops the clients, and returns the totals. */
  async expectBalanced({ charges, refunds }: PaymentService): Promise<string> {
    clearInterval(this.#timer)
    await this.catchUp()
    const completed = [...this.#outcomes.keys()].filter(key => this.#outcomes.get(key))
    const unbalanced = () =>
      [...this.#outcomes.keys()].filter(key => {
        const count = (orders: readonly string[]) => orders.filter(order => order === key).length
        return count(charges) - count(refunds) !== count(completed)
      })
    await expect.poll(unbalanced).toEqual([])
    for (const [key, isCompleted] of this.#outcomes) {
      const allowed = isCompleted ? [['reserved', 'confirmed']] : [['reserved', 'released'], []]
      expect(allowed, key).toContainEqual(await this.#app.call(0, '/ledger', { key }))
    }
    expect(Math.min(completed.length, refunds.length)).toBeGreaterThan(0)
    return `${this.#started} orders: ${charges.length} charges - ${refunds.length} refunds = ${completed.length} completed`
  }
}
