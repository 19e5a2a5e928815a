/** A cluster whose workers call a mock payment service. */
import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Handlers } from '../contract/channel.ts'
import { HostCluster } from './hosts.fixture.ts'

export interface ChargeCall {
  readonly order: string
  readonly tenant: string
  /** The receipts of the calls in progress when it arrived, including its own. */
  readonly concurrent: readonly number[]
}

/** Makes calls overlap. */
const chargeLatencyMs = 300

/** It deduplicates by key, also after a refund. */
export class PaymentService extends EventEmitter<{ charge: [worker: string, order: string] }> {
  /** The order of each idempotency key. */
  readonly charges = new Map<string, string>()
  readonly refunds = new Set<string>()
  readonly screened = new Set<string>()
  /** The index of a call is its receipt. */
  readonly calls: ChargeCall[] = []
  readonly #open = new Set<number>()

  handlersFor(worker: string): Handlers {
    return {
      screen: (order: string) => void this.screened.add(order),
      refund: (key: string) => void this.refunds.add(key),
      charge: async (key: string, order: string, tenant: string): Promise<number> => {
        const receipt = this.calls.length
        this.calls.push({ order, tenant, concurrent: [...this.#open.add(receipt)] })
        this.charges.set(key, order)
        this.emit('charge', worker, order)
        await sleep(chargeLatencyMs)
        this.#open.delete(receipt)
        return receipt
      },
    }
  }

  /** Charges minus refunds. An order that was charged under two keys appears twice. */
  paidOrders(): string[] {
    for (const key of this.refunds) assert(this.charges.has(key), `${key} was refunded without a charge`)
    return [...this.charges].flatMap(([key, order]) => (this.refunds.has(key) ? [] : order)).sort()
  }
}

export class WorkflowCluster extends HostCluster<PaymentService> {
  constructor(basePort: number) {
    super(basePort, join(import.meta.dirname, 'workflows-host.fixture.ts'), new PaymentService())
  }
}
