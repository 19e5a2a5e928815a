/** Workflows and a queue on real processes, under kills, pauses, a rolling deployment and a restore. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { join } from 'node:path'
import { type Connected, connect, IndefiniteError, Unavailable, Undone } from '@synod/library'
import { expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { longTestTimeoutMs, pollTimeoutMs } from '../timeouts.ts'
import { until } from './cluster.fixture.ts'
import { type ChargeCall, WorkflowCluster } from './workflows.fixture.ts'
import { checkout, limits, type Order, Sales } from './workflows-model.fixture.ts'

const tenants = ['a', 'b', 'c', 'd', 'e']
const workers = ['w1', 'w2']
const noService = (): never => assert.fail('callers run no steps')
const [Old, New] = [checkout(1, noService), checkout(2, noService)]

interface Caller {
  readonly app: Connected
  readonly Checkout: typeof Old
}

/** The state of the queue at some time between `fromMs` and `toMs`. */
interface Sample {
  readonly fromMs: number
  readonly toMs: number
  readonly slots: number
  readonly admitted: number
}

async function connectCaller({ urls, token }: WorkflowCluster, Checkout: typeof Old): Promise<Caller> {
  const app = await connect({
    urls,
    token,
    actors: [Sales],
    runs: [Checkout],
    worker: false,
    deadlineMs: pollTimeoutMs,
  })
  onTestFinished(() => app.close())
  return { app, Checkout }
}

/** Keeps two orders of each tenant open, and samples the queue. */
class Load {
  caller: Caller
  /** By key: the version of a completed order. */
  readonly outcomes = new Map<string, number | 'undone'>()
  readonly samples: Sample[] = []
  readonly #ended: Promise<unknown>
  #isStopped = false
  #orders = 0

  constructor(caller: Caller) {
    this.caller = caller
    this.#ended = Promise.all([
      ...[...tenants, ...tenants].map(tenant => this.#shop(tenant)),
      until(
        'the load stops',
        async () => this.#isStopped || this.#sample().then(() => false),
        longTestTimeoutMs,
      ),
    ])
  }

  /** Waits for more orders than can be open, so that some have started after this call. */
  async progress(what: string): Promise<void> {
    const target = this.outcomes.size + 2 * tenants.length
    await Promise.race([this.#ended, until(`orders finish ${what}`, () => this.outcomes.size > target)])
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#ended
  }

  ordersWith(...outcomes: readonly (number | 'undone')[]): string[] {
    return [...this.outcomes].flatMap(([key, outcome]) => (outcomes.includes(outcome) ? key : [])).sort()
  }

  async #shop(tenant: string): Promise<void> {
    while (!this.#isStopped) {
      const key = `order-${++this.#orders}`
      const order = { tenant, isDeliverable: this.#orders % 4 !== 0, needsApproval: false }
      const outcome = await this.#run(key, order)
      expect(outcome !== 'undone', key).toBe(order.isDeliverable)
      this.outcomes.set(key, outcome)
    }
  }

  async #run(key: string, order: Order, retries = 2): Promise<number | 'undone'> {
    try {
      return await this.caller.app.run(this.caller.Checkout, key, order)
    } catch (error) {
      if (error instanceof Undone) return 'undone'
      if (retries === 0 || !(error instanceof IndefiniteError || error instanceof Unavailable)) throw error
      return this.#run(key, order, retries - 1)
    }
  }

  async #sample(): Promise<void> {
    const fromMs = performance.now()
    for (const { ready, running, admitted } of await this.caller.app.sagas.queues())
      this.samples.push({ fromMs, toMs: performance.now(), slots: ready + running, admitted })
  }
}

async function injectFaults(cluster: WorkflowCluster, load: Load): Promise<void> {
  const { service } = cluster
  /** Signals a worker before it gets the response to a charge, and waits for the takeover. */
  const interruptCharge = async (interrupt: (worker: string) => unknown): Promise<string> => {
    const [worker, order] = await once(service, 'charge', { signal: AbortSignal.timeout(pollTimeoutMs) })
    await interrupt(worker)
    await until(`another worker finishes ${order}`, () => load.outcomes.has(order))
    expect(service.calls.filter(call => call.order === order).length).toBeGreaterThan(1)
    return worker
  }
  await cluster.startWorker(await interruptCharge(worker => cluster.kill(worker)), 1)
  cluster
    .host(await interruptCharge(worker => cluster.host(worker).child.kill('SIGSTOP')))
    .child.kill('SIGCONT')

  const killed = await cluster.leader()
  await cluster.kill(killed)
  await load.progress('after the leader was killed')
  await cluster.startMember(killed)

  const paused = cluster.host(await cluster.leader()).child
  paused.kill('SIGSTOP')
  await load.progress('while the leader is paused')
  paused.kill('SIGCONT')
}

async function deploy(cluster: WorkflowCluster, load: Load): Promise<void> {
  const caller = await connectCaller(cluster, New)
  expect(await caller.app.sagas.check(New)).toMatchObject({ problems: [] })
  for (const worker of workers) {
    await cluster.host(worker).request('close')
    await cluster.kill(worker)
    await cluster.startWorker(worker, 2)
    load.caller = caller
    await load.progress(`after ${worker} was deployed`)
  }
}

/** A call can outlive its lease. But one whose receipt is in a history held its claim throughout. */
async function expectQueueLimits(
  { caller, outcomes, samples }: Load,
  calls: readonly ChargeCall[],
): Promise<void> {
  const receipts = new Set<number>()
  for (const key of outcomes.keys()) {
    const { steps } = await caller.app.sagas.history(New, key)
    receipts.add(steps.find(({ name }) => name.startsWith('charge'))?.result as number)
  }
  expect([...receipts].map(receipt => calls[receipt]?.order)).toEqual([...outcomes.keys()])
  const holders = calls.map(({ concurrent }) =>
    concurrent.filter(one => receipts.has(one)).map(one => calls[one]?.tenant),
  )
  expect(
    holders.filter(keys => keys.length > limits.concurrency || new Set(keys).size < keys.length),
  ).toEqual([])
  // The samples also count the claims of killed and paused workers.
  expect(Math.max(...samples.map(({ slots }) => slots))).toBe(limits.concurrency)

  // Each claim needs an admission. A slow sample only widens its period.
  expect((await caller.app.sagas.queues())[0]?.admitted).toBeGreaterThanOrEqual(calls.length)
  const { count, perMs } = limits.rate
  for (const [at, first] of samples.entries()) {
    const excess = samples
      .slice(at)
      .find(last => last.admitted - first.admitted > count * Math.ceil((last.toMs - first.fromMs) / perMs))
    expect(excess, `admissions since ${JSON.stringify(first)}`).toBeUndefined()
  }
}

async function expectPaid({ service }: WorkflowCluster, app: Connected, orders: string[]): Promise<void> {
  expect(service.paidOrders()).toEqual(orders)
  const sales = await Promise.all(tenants.map(tenant => app.get(Sales, tenant).count()))
  expect(sales.reduce((sum, count) => sum + count)).toBe(orders.length)
}

test('[WF5, WF6, WF12, QU1, QU3, QU5] orders are paid once and within the limits, under faults, a deployment and a restore', async () => {
  const cluster = new WorkflowCluster(await freeBasePort())
  const { service, folder } = cluster
  await cluster.bootstrap()
  await Promise.all(workers.map(worker => cluster.startWorker(worker, 1)))
  const first = await connectCaller(cluster, Old)
  const held: Order = { tenant: 'a', isDeliverable: true, needsApproval: true }
  await first.app.transaction(tx => tx.run(Old, 'held', held))
  await expect.poll(async () => (await first.app.sagas.status(Old, 'held'))?.waitingFor).toMatch('approved')

  const load = new Load(first)
  onTestFinished(() => void load.stop().catch(() => undefined))
  await load.progress('without faults')
  await injectFaults(cluster, load)
  await deploy(cluster, load)
  await load.stop()

  const listed = async (state: 'completed' | 'failed'): Promise<string[]> =>
    (await load.caller.app.sagas.list({ state, limit: 1_000 })).runs.map(({ key }) => key).sort()
  await expect.poll(() => listed('failed')).toEqual(load.ordersWith('undone'))
  const completed = await listed('completed')
  expect(completed).toEqual(load.ordersWith(1, 2))
  expect(load.ordersWith(2)).not.toEqual([])
  expect(completed.filter(key => service.screened.has(key))).toEqual(load.ordersWith(2))
  await expectPaid(cluster, load.caller.app, ['held', ...completed])
  await expectQueueLimits(load, service.calls)

  const backup = join(folder, 'open.synod')
  await cluster.host('n1').request('backup', backup)
  await Promise.all([first.app.close(), load.caller.app.close()])
  await cluster.killAll()
  const callsBefore = service.calls.length
  await cluster.bootstrap(backup)
  await cluster.startWorker('w1', 2)
  const { app } = await connectCaller(cluster, New)
  expect(await app.transaction(tx => tx.signal(New, 'held', 'approved'))).toBe('accepted')
  expect(await app.run(New, 'held', held)).toBe(1)
  expect(service.calls).toHaveLength(callsBefore)
  expect(await app.run(New, 'restored', { ...held, needsApproval: false })).toBe(2)
  await expectPaid(cluster, app, ['held', ...completed, 'restored'])
  expect(cluster.crashes).toEqual([])
})
