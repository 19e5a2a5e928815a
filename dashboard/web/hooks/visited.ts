/** The steps of a first visit that were taken, on whichever page. This browser remembers them. */

import { useSyncExternalStore } from 'react'
import { SharedValue } from './shared-value.ts'

export type TourStep = 'order' | 'story' | 'kill' | 'takeover' | 'proof'
/** When each step was taken, in Unix milliseconds. */
export type Taken = Readonly<Partial<Record<TourStep, number>>>

const storage = 'synod.visited'
const done = new SharedValue<Taken>()
let stored: Taken | undefined

export function visited(...steps: readonly TourStep[]): void {
  const known = taken()
  const news = steps.filter(step => known[step] === undefined)
  if (news.length === 0) return
  const all = { ...known, ...Object.fromEntries(news.map(step => [step, Date.now()])) }
  localStorage.setItem(storage, JSON.stringify(all))
  done.set(all)
}

export function useVisited(): Taken {
  return useSyncExternalStore(done.subscribe, taken)
}

function taken(): Taken {
  stored ??= JSON.parse(localStorage.getItem(storage) ?? '{}') as Taken
  return done.get() ?? stored
}
