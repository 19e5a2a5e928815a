/** HTTP callers for one system. Requests go to its processes round-robin, as from a load balancer. */
import { setTimeout as sleep } from 'node:timers/promises'
import { Pool } from 'undici'
import type { Measured } from '../figures/figure.ts'
import { Latencies } from '../figures/latencies.ts'
import { waitFor } from '../harness/wait.ts'
import { ExpectedBalances, type Outcome } from './balances.ts'
import { ExpectedBookings } from './bookings.ts'
import { itemCount } from './items.ts'
import { rejectedStatus } from './routes.ts'
import type { System } from './systems.ts'
import {
  accounts,
  add,
  type MixedKind,
  mixedCall,
  type Operation,
  ping,
  read,
  type Workload,
} from './workloads.ts'

const initialBalance = 1_000_000_000
const setupCallers = 64
const timeoutMs = 60_000
const retryMs = 50
const rowsPerInsert = 250
const insertCallers = 3

/** The sum of several rounds. */
export class Totals {
  readonly latencies = new Latencies()
  readonly rates: number[] = []
  readonly outcomes: Record<Outcome, number> = { done: 0, rejected: 0, unknown: 0 }
  serverCpuSeconds = 0
  loadCpuSeconds = 0

  measured(): Measured {
    const { done, rejected } = this.outcomes
    const perOperation = (seconds: number): number | undefined =>
      done > 0 && seconds > 0 ? (seconds * 1e6) / done : undefined
    return {
      ...this.latencies.measured(1),
      rate: this.rates.reduce((sum, rate) => sum + rate, 0) / this.rates.length,
      serverCpuUs: perOperation(this.serverCpuSeconds),
      loadCpuUs: perOperation(this.loadCpuSeconds),
      rejected,
      roundRates: this.rates,
    }
  }
}

/** The sum of several rounds at a fixed rate. */
export class MixedTotals {
  readonly latencies: Readonly<Record<MixedKind, Latencies>> = {
    write: new Latencies(),
    read: new Latencies(),
    saga: new Latencies(),
    ping: new Latencies(),
  }
  /** Without pings. */
  calls = 0
  serverCpuSeconds = 0
}

const pingShare = 0.2

const exponential = (mean: number): number => -mean * Math.log(1 - Math.random())

export class ServiceLoad {
  readonly system: System
  readonly #pools: readonly Pool[]
  readonly #expected = new ExpectedBalances()
  readonly #bookings = new ExpectedBookings()
  #sent = 0
  /** Of the whole run, including warm-ups. */
  readonly failures = { rejected: 0, unknown: 0, last: '' }

  constructor(system: System) {
    this.system = system
    this.#pools = system.urls.map(
      url => new Pool(url, { headersTimeout: timeoutMs, keepAliveTimeout: 600_000 }),
    )
  }

  async createAccounts(): Promise<void> {
    await this.sendAll(Array.from({ length: accounts }, (_, account) => add(account, initialBalance)))
    this.#expected.takeTouched()
  }

  async createItems(): Promise<void> {
    let nextId = 0
    await concurrently(insertCallers, async () => {
      while (nextId < itemCount) {
        const path = `/insert/${nextId}/${Math.min(rowsPerInsert, itemCount - nextId)}`
        nextId += rowsPerInsert
        await this.#sendUntilDone({ path, changes: [] })
      }
    })
    await this.sendAll([{ path: '/analyze', changes: [] }])
  }

  async prepare({ prepare }: Workload): Promise<void> {
    await this.sendAll(prepare?.() ?? [])
  }

  /** Reads every account that was written since the last check. Throws if a balance or a booking is wrong. */
  async verify(): Promise<void> {
    this.#bookings.check()
    await this.sendAll(this.#expected.takeTouched().map(read))
  }

  /** Each caller's time includes its last request. Dropping requests that finish late would penalize slow systems. */
  async round(
    { callers, next, sendsMessages }: Workload,
    seconds: number,
    totals = new Totals(),
  ): Promise<void> {
    const receivedBefore = sendsMessages ? await this.#received() : 0
    const serverBefore = this.system.cpuSeconds()
    const loadBefore = process.cpuUsage()
    const from = performance.now()
    const until = from + seconds * 1_000
    const doneBefore = totals.outcomes.done
    let callerMs = 0
    await concurrently(callers, async () => {
      for (let start = from; start < until; ) {
        const outcome = await this.#send(next())
        const end = performance.now()
        totals.outcomes[outcome]++
        if (outcome === 'done') totals.latencies.add(end - start)
        callerMs += end - start
        start = end
      }
    })
    const done = totals.outcomes.done - doneBefore
    if (sendsMessages) callerMs += callers * (await this.#waitForMessages(receivedBefore + done))
    const { user, system } = process.cpuUsage(loadBefore)
    totals.loadCpuSeconds += (user + system) / 1e6
    totals.serverCpuSeconds += this.system.cpuSeconds() - serverBefore
    totals.rates.push((done * callers * 1_000) / callerMs)
  }

  /** Open loop: calls arrive at random times, `rate` a second on average, whether or not earlier ones have ended. */
  async roundAtRate(rate: number, seconds: number, totals: MixedTotals): Promise<void> {
    const serverBefore = this.system.cpuSeconds()
    const calls: Promise<void>[] = []
    const call = async (kind: MixedKind, operation: Operation): Promise<void> => {
      const start = performance.now()
      if ((await this.#send(operation)) === 'done') totals.latencies[kind].add(performance.now() - start)
    }
    const until = performance.now() + seconds * 1_000
    for (let due = performance.now(); due < until; due += exponential(1_000 / rate / (1 + pingShare))) {
      const waitMs = due - performance.now()
      if (waitMs > 0) await sleep(waitMs)
      const [kind, operation] =
        Math.random() < pingShare / (1 + pingShare) ? (['ping', ping] as const) : mixedCall()
      if (kind !== 'ping') totals.calls++
      calls.push(call(kind, operation))
      // Its error is thrown at the end of the round.
      calls.at(-1)?.catch(() => {})
    }
    await Promise.all(calls)
    totals.serverCpuSeconds += this.system.cpuSeconds() - serverBefore
  }

  async close(): Promise<void> {
    await Promise.all(this.#pools.map(pool => pool.destroy()))
  }

  /** Sends requests that are not measured. */
  sendAll(operations: readonly Operation[]): Promise<void> {
    const remaining = operations.values()
    return concurrently(setupCallers, async () => {
      for (const operation of remaining) await this.#sendUntilDone(operation)
    })
  }

  /** A system may fail requests while its disk catches up with a bulk load. A wrong response is not retried. */
  async #sendUntilDone(operation: Operation): Promise<void> {
    const deadline = performance.now() + timeoutMs
    while ((await this.#send(operation)) !== 'done') {
      if (performance.now() > deadline) throw new Error(`${this.system.name}: ${this.failures.last}`)
      await sleep(retryMs)
    }
  }

  async #received(): Promise<number> {
    const responses = await Promise.all(this.#pools.map(pool => request(pool, 'GET', '/received')))
    return responses.reduce((total, { body }) => total + Number(body), 0)
  }

  /** Resolves to the time that it waited, in milliseconds. */
  async #waitForMessages(total: number): Promise<number> {
    const start = performance.now()
    const hasAll = async (): Promise<true | undefined> => (await this.#received()) >= total || undefined
    await waitFor(`the messages of ${this.system.name}`, timeoutMs, hasAll, 10)
    return performance.now() - start
  }

  async #send(operation: Operation): Promise<Outcome> {
    const { path, reads, expected, books } = operation
    const pool = this.#pools[this.#sent++ % this.#pools.length] as Pool
    try {
      const { status, body } = await request(pool, (reads ?? expected) === undefined ? 'POST' : 'GET', path)
      const outcome = status === 200 ? 'done' : status === rejectedStatus ? 'rejected' : 'unknown'
      this.#expected.record(operation, outcome)
      if (books !== undefined) this.#bookings.record(books, outcome, body)
      if (outcome !== 'done') {
        this.failures[outcome]++
        this.failures.last = `${path}: ${body}`
      } else if (reads !== undefined) this.#expected.check(reads, Number(body))
      else if (expected !== undefined && body !== expected)
        throw new Error(`got ${body}, expected ${expected}`)
      return outcome
    } catch (cause) {
      throw new Error(`${this.system.name}: ${path}: ${cause}`, { cause })
    }
  }
}

async function concurrently(callers: number, caller: () => Promise<void>): Promise<void> {
  await Promise.all(Array.from({ length: callers }, caller))
}

/** Uses `dispatch`, which creates no stream: the generator shares its cores with the system under test. */
function request(pool: Pool, method: string, path: string): Promise<{ status: number; body: string }> {
  return new Promise((resolve, reject) => {
    const response = { status: 0, body: '' }
    pool.dispatch(
      { method, path },
      {
        onRequestStart: () => undefined,
        onResponseStart(_, status) {
          response.status = status
        },
        onResponseData(_, chunk) {
          response.body += chunk
        },
        onResponseEnd: () => resolve(response),
        onResponseError: (_, error) => reject(error),
      },
    )
  })
}
