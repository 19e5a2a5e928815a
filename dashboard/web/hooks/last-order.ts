/** The last order of this browser, as long as the nodes have its trace. */
import type { OrderOutcome } from '@synod/cli/workloads'
import { useEffect, useSyncExternalStore } from 'react'
import { act, readView } from '../feed/index.ts'
import { SharedValue } from './shared-value.ts'

const storage = 'synod.order'
const last = new SharedValue<OrderOutcome>()

/** Forgets the previous order first, because this one may fail without an outcome. */
export async function placeOrder(options?: { readonly fault: object }): Promise<OrderOutcome> {
  localStorage.removeItem(storage)
  last.set(undefined)
  const order = await act<OrderOutcome>('POST', '/api/order', options)
  localStorage.setItem(storage, JSON.stringify(order))
  last.set(order)
  return order
}

export function useLastOrder(): OrderOutcome | undefined {
  useEffect(() => {
    const saved = localStorage.getItem(storage)
    if (saved === null) return
    const order = JSON.parse(saved) as OrderOutcome
    const offer = (value?: OrderOutcome): unknown =>
      localStorage.getItem(storage) === saved && last.set(value)
    readView('story', { id: order.trace, near: order.atMs }).then(
      () => offer(order),
      // It is no longer recorded, or no node responds.
      () => offer(),
    )
  }, [])
  return useSyncExternalStore(last.subscribe, last.get)
}
