/** A mock of a payment provider. It moves no money. */

interface Charge {
  readonly user: string
  readonly amount: number
}

/** By idempotency key, because a step can run again after a crash. Unlike a real provider's, each process has its own. */
export const mockCharges = new Map<string, Charge>()

/** Resolves to false if the card is declined, which happens above $1,000. */
export async function mockCharge(key: string, charge: Charge): Promise<boolean> {
  if (charge.amount > 1_000) return false
  mockCharges.set(key, charge)
  return true
}
