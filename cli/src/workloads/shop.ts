/**
 * Checkouts over HTTP, as the shop's clients do them, by users, items and orders of this run alone. Only newly paid orders count: each order belongs to this run
 * and is unpaid at first. It counts when the first 200 for it arrives. After an undecided answer (a lost connection,
 * 503, 504), the order is put back and checked out again. At the end, the replicas are asked how many orders were
 * paid.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { Failure } from '@synod/cluster/process/failure.ts'
import { tooFew } from '../verify/answering.ts'
import type { Finding } from '../verify/finding.ts'
import { latest } from '../verify/latest.ts'
import { auditGroups, shardMap } from '../verify/snapshot.ts'
import { below } from './kv-clients.ts'
import { detailOf } from './order-something.ts'
import { ShopUser } from './shop-user.ts'
import type { Setup, Workload, WorkloadStep } from './workload.ts'

/** Enough that nobody runs out. */
const plenty = 1_000_000_000
const price = 1
const unitsPerOrder = 2
const prepareMs = 130_000
/** Rows that still change cannot be counted. After a load, they settle within a second or two. */
const countAgainMs = 500
const maxCounts = 10

export class Shop implements Workload {
  readonly unit = 'newly paid orders'
  readonly #setup: Setup
  readonly #items: number
  readonly #customers: number
  readonly #users: readonly ShopUser[]
  readonly #open: string[] = []
  #next = 0
  #paid = 0
  /** Orders with an undecided checkout. */
  readonly #inDoubt = new Set<string>()
  #unitsBefore: number | undefined

  constructor(setup: Setup, items: number = setup.keys) {
    this.#setup = setup
    this.#items = items
    this.#customers = Math.max(items, 1_000)
    this.#users = Array.from({ length: setup.users }, (_, user) => new ShopUser(setup.nodes, user))
  }

  async prepare(): Promise<void> {
    const { orders, create, prefix } = this.#setup
    const own = prefix === '' ? '' : `/${prefix}`
    await this.#init(`/payment/batch_init/${this.#customers}/${plenty}${own}`)
    await this.#init(`/stock/batch_init/${this.#items}/${plenty}/${price}${own}`)
    if (!create) {
      await this.#init(`/orders/batch_init/${orders}/${this.#items}/${this.#customers}/${price}${own}`)
    }
    this.#unitsBefore = await this.#soldUnits()
  }

  step(user: number): Promise<WorkloadStep> | undefined {
    const shopper = this.#users[user]
    if (shopper === undefined) throw new Error(`there is no user ${user}`)
    if (this.#setup.create) return this.#createAndPay(shopper)
    const order = this.#open.pop() ?? (this.#next < this.#setup.orders ? this.#id(this.#next++) : undefined)
    return order === undefined ? undefined : this.#checkout(shopper, order)
  }

  async finish(): Promise<readonly Finding[]> {
    const after = await this.#soldUnits()
    if (after === undefined || this.#unitsBefore === undefined) return []
    return [judgeSold(this.#paid, this.#inDoubt.size, (after - this.#unitsBefore) / unitsPerOrder)]
  }

  close(): void {
    for (const user of this.#users) user.close()
  }

  async #checkout(shopper: ShopUser, order: string): Promise<WorkloadStep> {
    const { step } = await shopper.post(`/orders/checkout/${order}`, 'paid')
    if (step.outcome === 'ok') {
      this.#paid += 1
      this.#inDoubt.delete(order)
    } else if (step.outcome !== 'refused') {
      this.#open.push(order)
      if (step.outcome === 'unknown') this.#inDoubt.add(order)
    }
    return step
  }

  async #createAndPay(shopper: ShopUser): Promise<WorkloadStep> {
    const again = this.#open.pop()
    if (again !== undefined) return this.#checkout(shopper, again)
    const items = Array.from({ length: unitsPerOrder }, () => this.#id(below(this.#items)))
    const order = await shopper.createOrder(this.#id(below(this.#customers)), items)
    if (typeof order !== 'string') return order
    const began = performance.now()
    const step = await this.#checkout(shopper, order)
    return { ...step, ms: performance.now() - began }
  }

  #id(number: number): string {
    return `${this.#setup.prefix}${number}`
  }

  /** Safe to repeat, so a node that is not ready yet only costs time. */
  async #init(path: string): Promise<void> {
    const tries = 5
    for (let at = 1; ; at++) {
      const { step, body } = (await this.#users[0]?.post(path, 'ready', { waitMs: prepareMs })) ?? {
        step: undefined,
        body: '',
      }
      if (step?.outcome === 'ok') return
      if (at === tries || step?.outcome === 'refused') {
        const why = detailOf(body)
        throw new Failure(`POST ${path}: ${step?.reason}${why === '' ? '' : `: ${why}`}`)
      }
    }
  }

  /** The units of goods in paid orders, by the replicas' own counts. Undefined if they cannot be asked. */
  async #soldUnits(): Promise<number | undefined> {
    const { admin, nodes } = this.#setup
    if (admin === undefined) return undefined
    const cluster = { nodes, get: admin }
    const map = await shardMap(cluster)
    const groups = Object.entries(map.groups).filter(([group]) => group.startsWith('orders.'))
    for (let tries = 1; ; tries++) {
      const views = await auditGroups(cluster, { ...map, groups: Object.fromEntries(groups) })
      if (tooFew(views) === undefined) {
        return views.reduce((sum, view) => sum + Number(latest(view)?.audit?.held?.orders?.goods ?? 0), 0)
      }
      if (tries === maxCounts) return undefined
      await sleep(countAgainMs)
    }
  }
}

export function judgeSold(paid: number, inDoubt: number, counted: number): Finding {
  const check = 'newly paid'
  const acknowledged = `${paid} acknowledged to clients${inDoubt > 0 ? `, ${inDoubt} are in doubt` : ''}`
  if (counted < paid) {
    return {
      check,
      verdict: 'violated',
      detail: `${acknowledged}; the replicas hold only ${counted}: acknowledged orders are lost`,
    }
  }
  if (counted > paid + inDoubt) {
    return {
      check,
      verdict: 'unknown',
      detail: `${acknowledged}; the replicas hold ${counted}, including orders of other clients`,
    }
  }
  return { check, verdict: 'ok', detail: `${acknowledged}; the replicas hold ${counted}` }
}
