/** The steps of a first visit that were taken, on whichever page. This browser remembers them. */
import { useSyncExternalStore } from 'react'

export type TourStep = 'order' | 'story' | 'kill' | 'takeover' | 'proof'
/** When each step was taken, in Unix milliseconds. */
export type Taken = Readonly<Partial<Record<TourStep, number>>>

const storage = 'synod.visited'
let done: Taken | undefined
const listeners = new Set<() => void>()

export function visited(...steps: readonly TourStep[]): void {
  const known = taken()
  const news = steps.filter(step => known[step] === undefined)
  if (news.length === 0) return
  done = { ...known, ...Object.fromEntries(news.map(step => [step, Date.now()])) }
  localStorage.setItem(storage, JSON.stringify(done))
  for (const listener of listeners) listener()
}

export function useVisited(): Taken {
  return useSyncExternalStore(listen, taken)
}

function taken(): Taken {
  done ??= JSON.parse(localStorage.getItem(storage) ?? '{}') as Taken
  return done
}

function listen(listener: () => void): () => void {
  listeners.add(listener)
  return () => listeners.delete(listener)
}
