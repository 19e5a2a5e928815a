/** A mock payment provider that prints its requests. Calls can be repeated, so a real one must deduplicate by `key`. */

export interface Payment {
  readonly id: string
  readonly cents: number
}

export const provider = {
  /** Asks the customer to pay. The provider reports each payment to `POST /webhook`. */
  async request(bill: { order: string; cents: number }, key: string, _signal: AbortSignal): Promise<void> {
    console.log(`request ${bill.cents} cents for order ${bill.order} (${key})`)
  },
  /** Sends money to the card that made payment `id`. The balance of a deleted account can exceed that payment. */
  async refund({ id, cents }: Payment, key: string, _signal: AbortSignal): Promise<void> {
    console.log(`refund ${cents} cents to the card of ${id} (${key})`)
  },
}
