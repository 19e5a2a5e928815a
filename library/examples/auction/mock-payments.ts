/** A mock of a payment provider. It moves no money. */
import { once } from 'node:events'
import { Impossible } from 'synod'

interface Charge {
  readonly user: string
  readonly amount: number
}

/** By idempotency key, because a step can run again. Unlike a real provider's, each process has its own. */
export const mockCharges = new Map<string, Charge>()

/** It declines more than $1,000. For $503 and $504, the first request takes the money, and then fails or hangs. */
export async function mockCharge(key: string, charge: Charge, signal: AbortSignal): Promise<void> {
  // Only `Impossible` ends the retries, so throw it only if the provider has definitely taken no money.
  if (charge.amount > 1_000) throw new Impossible('the card was declined: its limit is $1,000')
  if (mockCharges.has(key)) return
  mockCharges.set(key, charge)
  if (charge.amount === 503) throw new Error('the payment provider is unavailable')
  if (charge.amount === 504) await once(signal, 'abort').then(() => signal.throwIfAborted())
}

export async function mockRefund(key: string): Promise<void> {
  mockCharges.delete(key)
}
