/**
 * Knowing that a write is complete saves the second phase of a read (RG13). The answers of a read show it if they have
 * the votes of a write. Where a read needs fewer votes, coordinators tell the replicas of their complete writes.
 */
import type { CoordinatorContext, CoordinatorState, ReplicaSetQueue, Round } from './coordinator-state.ts'
import type { Completed } from './messages.ts'
import { needsCompletionNotices } from './quorum.ts'
import type { ReplicaState } from './replica-state.ts'
import type { Entry } from './stamp.ts'

/** More coordinators than can start between two rounds of forgetting, unless a replica stays away. */
const maxCoordinators = 1_000

/** The highest counter up to which no write of this coordinator is open. */
function completeUpTo({ rounds }: CoordinatorState, place: ReplicaSetQueue): number {
  let to = place.completed.last
  for (const { place: other, work } of rounds.values()) {
    if (other === place && work.kind === 'write') to = Math.min(to, (work.entries[0]?.[2] ?? to + 1) - 1)
  }
  return to
}

/** Whether this coordinator wrote the entry, and the write is complete. */
export function isOwnComplete(
  state: CoordinatorState,
  place: ReplicaSetQueue,
  [, , counter, by]: Entry,
): boolean {
  return by === state.writer && counter >= place.completed.from && counter <= completeUpTo(state, place)
}

/** Nobody waits for this write any longer, and it may never be complete. Nothing is said of earlier ones again. */
export function giveUp({ place, work }: Round): void {
  if (work.kind !== 'write') return
  // A later write may have been given up before.
  place.completed.from = Math.max(place.completed.from, (work.entries.at(-1)?.[2] ?? 0) + 1)
}

export function hasNews(state: CoordinatorState, place: ReplicaSetQueue): boolean {
  const { from, announced } = place.completed
  return needsCompletionNotices(place.config) && completeUpTo(state, place) >= Math.max(from, announced + 1)
}

export function tellCompleted({ state, out }: CoordinatorContext): void {
  for (const place of Object.values(state.keyspaces).flat()) {
    if (!hasNews(state, place)) continue
    const to = completeUpTo(state, place)
    place.completed.announced = to
    const news: Completed = { type: 'completed', by: state.writer, from: place.completed.from, to }
    for (const { replica } of place.members) out.send(replica, news)
  }
}

/** A replica that was away may have started again, and knows nothing of complete writes. */
export function tellAgain({ keyspaces }: CoordinatorState): void {
  for (const { completed } of Object.values(keyspaces).flat()) completed.announced = 0
}

export function onCompleted({ completed }: ReplicaState, { by, from, to }: Completed): void {
  completed.delete(by)
  completed.set(by, { from, to })
  if (completed.size <= maxCoordinators) return
  const [oldest] = completed.keys()
  if (oldest !== undefined) completed.delete(oldest)
}

/** Entries up to the bound of forgetting are on all replicas (RG9). */
export function isComplete({ forgotten, completed }: ReplicaState, [, , counter, by]: Entry): boolean {
  if (counter <= forgotten) return true
  const own = completed.get(by)
  return own !== undefined && counter >= own.from && counter <= own.to
}
