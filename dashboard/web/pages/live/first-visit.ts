/** The first visit in five steps. */
import type { HealthInput, Overview } from '@synod/cli/overview'
import { useEffect, useState } from 'react'
import { type Taken, type TourStep, useVisited, visited } from '../../hooks/visited.ts'

export const steps: readonly { readonly name: TourStep; readonly words: string }[] = [
  { name: 'order', words: 'Place an order.' },
  { name: 'story', words: 'Open its trace: every message and fsync.' },
  { name: 'kill', words: 'Repeat it and kill the leader mid-commit.' },
  { name: 'takeover', words: 'Inspect the failover.' },
  { name: 'proof', words: 'Wait for the consistency check.' },
]

/**
 * The steps that a reader of this page has seen: a leader that stays dead, and a proof after it. All others are taken by
 * what a reader opens.
 */
export function doneWith(done: Taken, overview: HealthInput): readonly TourStep[] {
  const isDown = Object.values(overview.nodes).some(({ state }) => state === 'killed')
  const news: TourStep[] = []
  if (isDown) news.push('kill')
  if (done.takeover !== undefined && isProvedSince(done.kill ?? done.takeover, overview)) news.push('proof')
  return news.filter(step => done[step] === undefined)
}

/** And nothing is broken any more. */
function isProvedSince(atMs: number, { faults, nodes, proof }: HealthInput): boolean {
  const isWhole = Object.values(nodes).every(({ state }) => state === 'ready')
  return isWhole && Object.keys(faults).length === 0 && (proof?.atMs ?? 0) > atMs
}

/** Counts replicas instead of nodes: a read replica has no vote, and a keyspace can have one replica in a larger cluster. */
export function durabilityText({ groups, replicaSets }: HealthInput): string {
  const counts = Object.values({ ...groups, ...replicaSets }).map(
    ({ members }) => Object.keys(members).length,
  )
  if (counts.length === 0) return ''
  if (!counts.includes(1))
    return 'Synod replicates data across nodes. Committed writes survive the loss of a minority of replicas.'
  const subject = counts.every(count => count === 1) ? 'The data' : 'Some data'
  return `${subject} has only one voting replica. Committed writes survive a restart, but can be lost with its disk.`
}

export function useFirstVisit(overview: Overview) {
  const done = useVisited()
  const isWhole = steps.every(({ name }) => done[name] !== undefined)
  // Whoever takes the last step sees its tick.
  const [isOver, end] = useState(isWhole)
  const news = doneWith(done, overview).join()
  useEffect(() => {
    if (news !== '') visited(...(news.split(',') as TourStep[]))
  }, [news])
  const hide = () => {
    visited(...steps.map(({ name }) => name))
    end(true)
  }
  return { done, isOver, hide }
}

export function useIsFirstVisit(): boolean {
  const done = useVisited()
  return steps.some(({ name }) => done[name] === undefined)
}
