/** What the latest polls say about the workers of a group's leader (QU14). Pure: the time is a parameter. */
import type { LaneCapacity, WorkQuery } from '../../data/groups/remote/client-protocol.ts'
import { maxQueryWaitMs } from '../../data/groups/remote/protocol.ts'
import type { Grant } from './model/grants.ts'
import type { QueueState } from './model/queue-actor.ts'

/** A worker that can take a grant now. */
export interface Grantee extends Pick<Grant, 'worker' | 'sinceMs' | 'durationMs'> {
  freeSlots(lane: string): number
}

export type Poll = Pick<WorkQuery, 'lanes' | 'grantee'> & { readonly worker: string }
export type GrantState = Pick<QueueState, 'sequence' | 'grants' | 'departed'>

/** A worker is absent this long after its latest poll. */
const presenceMs = 3 * maxQueryWaitMs

export class WorkerPolls {
  /** The oldest first. */
  readonly #polls = new Map<string, Poll & { readonly atMs: number }>()

  /** How many workers have appeared so far. */
  arrivals = 0

  record(poll: Poll, nowMs: number): void {
    if (!this.#polls.delete(poll.worker)) this.arrivals += 1
    this.#polls.set(poll.worker, { ...poll, atMs: nowMs })
    this.expire(nowMs)
  }

  expire(nowMs: number): void {
    for (const [worker, { atMs }] of this.#polls) {
      if (nowMs < atMs + presenceMs) return
      this.#polls.delete(worker)
    }
  }

  hasWorker(lane: string): boolean {
    return [...this.#polls.values()].some(poll => freeSlotsIn(poll, lane) !== undefined)
  }

  /** How many steps of a lane the workers can start. Undefined if none has the code. */
  demand(queue: string, lane: string, state: GrantState): number | undefined {
    let total: number | undefined
    for (const poll of this.#polls.values()) {
      const free = freeSlotsIn(poll, lane)
      if (free !== undefined) total = (total ?? 0) + (isCurrent(poll, queue, state) ? free : 0)
    }
    return total
  }

  /** The worker that has waited longest is first. One whose poll has ended may have crashed, and would waste attempts. */
  grantees(queue: string, state: GrantState, nowMs: number): Grantee[] {
    return [...this.#polls.values()].flatMap(poll => {
      const { worker, grantee, atMs } = poll
      // After a restore, the worker would take the grant for one that it has received.
      if (!grantee || nowMs > atMs + maxQueryWaitMs || receivedBy(poll, queue) > state.sequence) return []
      if (!isCurrent(poll, queue, state)) return []
      return {
        worker,
        sinceMs: Math.floor(grantee.nowMs + nowMs - atMs),
        durationMs: grantee.durationMs,
        freeSlots: lane => freeSlotsIn(poll, lane) ?? 0,
      }
    })
  }

  isReceived(queue: string, { worker, sequence }: Grant): boolean {
    const poll = this.#polls.get(worker)
    return poll !== undefined && receivedBy(poll, queue) >= sequence
  }
}

/** Every response repeats these until the worker acknowledges them, because a response can be lost (QU16). */
export function unreceived(poll: Poll, queue: string, grants: readonly Grant[]): Grant[] {
  return grants.filter(({ worker, sequence }) => worker === poll.worker && sequence > receivedBy(poll, queue))
}

function receivedBy({ grantee }: Poll, queue: string): number {
  return grantee?.received.find(([name]) => name === queue)?.[1] ?? 0
}

/** The free slots of a poll are outdated once its worker has a newer grant. */
function isCurrent(poll: Poll, queue: string, { grants = [], departed }: GrantState): boolean {
  return !departed?.includes(poll.worker) && unreceived(poll, queue, grants).length === 0
}

/** Undefined if the worker cannot run the steps of this lane, which includes its version. */
export function freeSlotsIn({ lanes = [] }: Poll, lane: string): number | undefined {
  const [name = '', version] = lane.split('@')
  // A deployment can turn a waiting call into a change.
  const renamed = name.replace(' execute call ', ' execute change ')
  const own: LaneCapacity | undefined = lanes.find(one => one.name === name || one.name === renamed)
  if (own === undefined || own.version < Number(version)) return undefined
  // A workflow that is running needs no further slot of its worker.
  return own.version > 0 ? Number.POSITIVE_INFINITY : own.free
}
