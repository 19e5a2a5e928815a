/**
 * The workload of a scenario. It has its own users, items and orders, so other clients cannot affect its totals.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { NodeAt } from '../verify/snapshot.ts'
import { drive } from '../workloads/drive.ts'
import { below, runName } from '../workloads/kv-clients.ts'
import { detailOf } from '../workloads/order-something.ts'
import { ShopUser } from '../workloads/shop-user.ts'
import type { WorkloadStep } from '../workloads/workload.ts'
import { Unexpected } from './scenario.ts'

const items = 10
const unitsPerOrder = 2
/** The initial credit of each user, and stock of each item. */
const supply = 1_000_000
/** A scenario is a demonstration, and leaves the CPU to the cluster. */
const maxPerSecond = 100
const maxSeconds = 86_400
const rateOverMs = 1_000
const retryMs = 100

export class Shoppers {
  readonly #prefix = `story-${runName()}-`
  readonly #users: readonly ShopUser[]
  readonly #undecided: string[] = []
  readonly #stop = new AbortController()
  #paid = 0
  #recentPayments: number[] = []
  #beganAt = 0
  #driven: Promise<unknown> = Promise.resolve()

  constructor(nodes: readonly NodeAt[], users: number) {
    this.#users = Array.from({ length: users }, (_, at) => new ShopUser(nodes, at))
  }

  get paid(): number {
    return this.#paid
  }

  /** Over the last second, or since the start. */
  get perSecond(): number {
    const now = performance.now()
    this.#recentPayments = this.#recentPayments.filter(at => at >= now - rateOverMs)
    return Math.round((this.#recentPayments.length * 1_000) / Math.min(rateOverMs, now - this.#beganAt))
  }

  async prepare(): Promise<void> {
    await this.#must(`/payment/batch_init/${this.#users.length}/${supply}/${this.#prefix}`)
    await this.#must(`/stock/batch_init/${items}/${supply}/1/${this.#prefix}`)
  }

  begin(): void {
    this.#beganAt = performance.now()
    const pace = { users: this.#users.length, seconds: maxSeconds, rate: maxPerSecond }
    this.#driven = drive(this, pace, () => undefined, this.#stop.signal)
  }

  async step(user: number): Promise<WorkloadStep> {
    const shopper = this.#user(user)
    const open = this.#undecided.pop()
    if (open !== undefined) return this.#checkout(shopper, open)
    const goods = Array.from({ length: unitsPerOrder }, () => `${this.#prefix}${below(items)}`)
    const order = await shopper.createOrder(`${this.#prefix}${user}`, goods)
    return typeof order === 'string' ? this.#checkout(shopper, order) : order
  }

  /** Resolves when each checkout has a definite outcome. `probe` throws if the cluster has stopped. */
  async end(withinMs: number, probe: () => Promise<unknown>): Promise<void> {
    this.#stop.abort()
    await this.#driven
    const until = performance.now() + withinMs
    for (let open = this.#undecided.pop(); open !== undefined; open = this.#undecided.pop()) {
      const { outcome, reason } = await this.#checkout(this.#user(0), open)
      if (outcome !== 'ok' && performance.now() > until) {
        throw new Unexpected(`the payment status of order ${open} is unknown: ${reason}`)
      }
      if (outcome === 'ok') continue
      await probe()
      await sleep(retryMs)
    }
  }

  /** Compares the credit and the stock that are left with the orders that were paid. Throws `Unexpected`. */
  async verify(read: (path: string) => Promise<unknown>): Promise<string> {
    const users = [...this.#users.keys()].map(at => `/payment/find_user/${this.#prefix}${at}`)
    const goods = Array.from({ length: items }, (_, at) => `/stock/find/${this.#prefix}${at}`)
    const credits = (await Promise.all(users.map(read))) as { credit: number }[]
    const stocks = (await Promise.all(goods.map(read))) as { stock: number }[]
    const money = credits.reduce((sum, { credit }) => sum + supply - credit, 0)
    const units = stocks.reduce((sum, { stock }) => sum + supply - stock, 0)
    return checkTotals(this.#paid, units, money)
  }

  close(): void {
    this.#stop.abort()
    for (const user of this.#users) user.close()
  }

  async #checkout(shopper: ShopUser, order: string): Promise<WorkloadStep> {
    const { step } = await shopper.post(`/orders/checkout/${order}`, 'paid')
    if (step.outcome === 'ok') {
      this.#paid += 1
      this.#recentPayments.push(performance.now())
    } else if (step.outcome !== 'refused') this.#undecided.push(order)
    return step
  }

  async #must(path: string): Promise<void> {
    const { step, body } = await this.#user(0).post(path, 'ready')
    if (step.outcome !== 'ok') throw new Unexpected(`shop setup failed: ${step.reason} ${detailOf(body)}`)
  }

  #user(at: number): ShopUser {
    const user = this.#users[at]
    if (user === undefined) throw new Error(`there is no user ${at}`)
    return user
  }
}

/** Each order has two units, at a price of 1. */
export function checkTotals(orders: number, units: number, money: number): string {
  const due = orders * unitsPerOrder
  const seen = `${orders} orders paid, ${units} units sold, ${money} paid for them`
  if (units === due && money === due) return seen
  throw new Unexpected(`${seen}; expected ${due} for both`)
}
