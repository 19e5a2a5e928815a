/** The shoppers' knowledge of the shop: certain and possible changes, which are compared with the data at the end. */
import { assert } from '@synod/runtime/protocol'
import type { Called } from './service-caller.ts'

/** A number that clients changed: the certain changes, and the largest possible ones beyond them. */
export class Account {
  certain = 0
  maxIn = 0
  maxOut = 0

  change(amount: number, called: Called): void {
    if (called.status === 'ok') this.certain += amount
    if (called.status !== 'unknown') return
    if (amount > 0) this.maxIn += amount
    else this.maxOut -= amount
  }

  /** `spent`: the amount that the orders took, according to the data. */
  check(what: string, actual: number, spent: number): void {
    const expected = this.certain - spent
    assert(
      actual >= 0 && actual >= expected - this.maxOut && actual <= expected + this.maxIn,
      `shop: ${what} is ${actual}, not ${expected} (+${this.maxIn} −${this.maxOut} with unknown outcomes)`,
    )
  }
}

export interface KnownOrder {
  readonly id: string
  readonly user: string
  /** The number of units in it. */
  readonly units: Account
  /** `maybe`: the outcome of a checkout is unknown. */
  checkout: 'none' | 'maybe' | 'paid'
}

export interface FoundOrder {
  readonly paid: boolean
  readonly items: readonly (readonly [item: string, quantity: number])[]
  readonly user_id: string
  readonly total_cost: number
}

export class Books {
  /** Item → price and count. */
  readonly items = new Map<string, { readonly price: number; readonly count: Account }>()
  readonly users = new Map<string, Account>()
  /** Users who paid in advance. Their credit is not predicted, but it is conserved like all others. */
  readonly paidAhead = new Set<string>()
  readonly orders = new Map<string, KnownOrder>()

  checkOrder(order: KnownOrder, found: FoundOrder): void {
    const { id, checkout } = order
    assert(found.user_id === order.user, `shop: order ${id} is of ${found.user_id}, not ${order.user}`)
    assert(!found.paid || checkout !== 'none', `shop: order ${id} is paid, but nobody checked it out`)
    assert(found.paid || checkout !== 'paid', `shop: order ${id} is not paid, but its checkout was answered`)
    let total = 0
    let units = 0
    for (const [item, quantity] of found.items) {
      total += (this.items.get(item)?.price ?? 0) * quantity
      units += quantity
    }
    order.units.check(`the number of units in order ${id}`, units, 0)
    assert(total === found.total_cost, `shop: order ${id} costs ${found.total_cost}, its items ${total}`)
  }
}
