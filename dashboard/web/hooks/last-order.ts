/** The last order of this browser, as long as the nodes have its story. */
import type { OrderOutcome } from '@synod/cluster/workloads'
import { useEffect, useState } from 'react'
import { readView } from '../feed/index.ts'

const storage = 'synod.order'

export function useLastOrder() {
  const [last, offer] = useState<OrderOutcome>()
  useEffect(() => {
    const saved = localStorage.getItem(storage)
    if (saved === null) return
    const order = JSON.parse(saved) as OrderOutcome
    let isWanted = true
    readView('story', { id: order.trace, near: order.atMs }).then(
      () => isWanted && offer(newer => newer ?? order),
      // It is no longer recorded, or nobody answers.
      () => undefined,
    )
    return () => {
      isWanted = false
    }
  }, [])
  const keep = (order: OrderOutcome) => {
    localStorage.setItem(storage, JSON.stringify(order))
    offer(order)
  }
  return { last, keep }
}
