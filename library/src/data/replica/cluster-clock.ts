/**
 * The clock of the cluster, as this process knows it: that of the group that keeps the actors. A process that has just
 * started does not know it, until the others have reported it.
 */
import type { ReplicaData } from '@synod/actors'
import { Unavailable } from '@synod/cluster/client/errors.ts'
import type { ClusterTime, Environment } from '../model/environment.ts'

/** The pause before this process looks again. */
const pauseMs = 10

/** By a replica, when the monotonic clock of its node shows this time. */
export function clusterTime(
  replica: ReplicaData | undefined,
  monotonicMs: number,
  wallMs: () => number,
): ClusterTime | undefined {
  if (replica?.aheadMs === undefined) return undefined
  return {
    earliestMs: monotonicMs + replica.aheadMs,
    latestMs: monotonicMs + replica.maxAheadMs,
    wallMs: wallMs(),
    steadyOffsetMs: replica.steadyOffsetMs,
  }
}

const unknown: ClusterTime = {
  earliestMs: Number.NEGATIVE_INFINITY,
  latestMs: Number.NEGATIVE_INFINITY,
  wallMs: Number.NEGATIVE_INFINITY,
  steadyOffsetMs: undefined,
}

interface Fence {
  requireOpen(): void
}

export class ClusterClock {
  readonly #environment: Environment
  /** The time by the replica in this process. */
  readonly #reported: () => ClusterTime | undefined
  readonly #waits: () => string | undefined
  /** The cluster's clock minus that of this process. */
  #ahead = unknown
  /** Calls that wait for the time go on together, and so they can share commits. */
  #pause: Promise<void> | undefined

  /** `waits`: the reason why the node of this process does not take part yet. */
  constructor(
    environment: Environment,
    reported: () => ClusterTime | undefined,
    waits: () => string | undefined = () => undefined,
  ) {
    this.#environment = environment
    this.#reported = reported
    this.#waits = waits
  }

  /** In milliseconds. Before every other time while it is unknown. */
  now(): ClusterTime {
    const reported = this.#reported()
    const nowMs = this.#environment.nowMs()
    if (reported !== undefined) this.#ahead = plus(reported, -nowMs)
    return plus(this.#ahead, nowMs)
  }

  /** For a process that has no replica: a member's response, and when it arrived, by the local clock. */
  set(time: ClusterTime, receivedAt: number): void {
    this.#ahead = plus(time, -receivedAt)
  }

  readonly #isKnown = (): boolean =>
    this.#ahead !== unknown || this.now().earliestMs !== Number.NEGATIVE_INFINITY

  /**
   * Returns a promise unless the time is known, or `isEnough` says so. It rejects with `Unavailable` at `dueAt`, by the clock of
   * this process.
   */
  known(dueAt: number, isEnough = this.#isKnown, fence?: Fence): Promise<void> | undefined {
    return isEnough() ? undefined : this.#wait(dueAt, isEnough, fence)
  }

  async #wait(dueAt: number, isEnough: () => boolean, fence: Fence | undefined): Promise<void> {
    while (!isEnough()) {
      fence?.requireOpen()
      if (this.#environment.nowMs() > dueAt) {
        throw new Unavailable(
          `${this.#waits() ?? 'no other member of the cluster could be reached in time'}; no changes were applied. ` +
            'If this persists, check that the servers of all members are listening, and see node.log in the data folder',
        )
      }
      this.#pause ??= this.#environment.sleep(pauseMs).finally(() => {
        this.#pause = undefined
      })
      await this.#pause
    }
  }
}

function plus({ earliestMs, latestMs, wallMs, steadyOffsetMs }: ClusterTime, ms: number): ClusterTime {
  return { earliestMs: earliestMs + ms, latestMs: latestMs + ms, wallMs: wallMs + ms, steadyOffsetMs }
}
