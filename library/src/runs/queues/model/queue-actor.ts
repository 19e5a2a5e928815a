/** The rows of a queue (../SPEC.md), and what its rate log permits. */

import { type Actor, actor, type Context } from '../../../data/model/actors/definition.ts'
import { actorIn, rowKey } from '../../../data/model/actors/keys.ts'
import { isRow, treeIn } from '../../../data/model/actors/row.ts'
import type { ClusterTime } from '../../../data/model/environment.ts'
import { valuesEqual } from '../../../data/model/values/value.ts'
import type { QueueLease } from '../../../upgrade/queue-leases.ts'
import type { QueueLimits } from './definition.ts'
import { type Grant, grantLimits } from './grants.ts'
import { afterPublication, type Published, type PublisherRole, publishedLimits } from './publications.ts'
import { advance, type RateLog } from './rate-log.ts'
import type { Turns } from './turns.ts'

export const queueType = 'synod.queue'

/** The key of the row with the published limits. These rows share a partition, so that one scan lists all queues. */
export function queueKey(name: string): string {
  return `${queueType}/${name}`
}

export function queueRow(name: string): string {
  return rowKey(queueType, queueKey(name))
}

/** The state of a queue has its own partition, so that queues depend on different groups (QU19). */
export function slotsKey(name: string): string {
  return `${queueType}.${name}`
}

export function slotsRow(name: string): string {
  return rowKey(queueType, slotsKey(name))
}

/** The name of the queue, for either of its rows. */
export function queueIn(row: string): string | undefined {
  const found = actorIn(row)
  return found?.type === queueType ? found.key.slice(queueType.length + 1) : undefined
}

export function stateIn(row: unknown): QueueState | undefined {
  return isRow(row) ? (treeIn(row) as QueueState) : undefined
}

/** Upper bounds for the slots that the journals of one group hold. */
export interface GroupUsage {
  readonly admitted: number
  readonly running: number
  /** A journal that the latest admission has written. */
  readonly lastRow?: string
}

/** Undefined if no admission has recorded it. */
export function usageOf({ usage, admitted, movedAt }: QueueState, group: string): GroupUsage | undefined {
  return admitted === 0 && movedAt !== undefined ? { admitted: 0, running: 0 } : usage?.[group]
}

/** In `slotsRow`, `limits` is a copy of `publishedLimits` of the other row, and `publications` has no meaning. */
export interface QueueState extends Published {
  /** An operator's limits. They are separate, because any process can replace `limits`. */
  overrides?: QueueLimits | undefined
  isPaused?: true | undefined
  /** The end of the pause that a step has requested, in Unix milliseconds. */
  throttledUntilMs?: number | undefined
  /** [QU1] An admission requires the value that its leader read before it counted the slots, so that count is an upper bound. */
  sequence: number
  /** All admissions so far. */
  admitted: number
  /** [QU3] The admitted steps that are not in the log yet. */
  unclaimed: number
  /** By the clock of the row's group. */
  log: RateLog
  /** [QU4] By priority, with the prefix `r` for its retries: the key that had the last turn. */
  cursors: Readonly<Record<string, string>>
  /** Whether a retry or a first attempt is next. */
  turns?: Turns | undefined
  /** In both rows: the sequence number at which the state moved to `slotsRow`. */
  movedAt?: number | undefined
  /** [QU16] The oldest first. */
  grants?: readonly Grant[] | undefined
  /** [QU25] The first claims that a leader from before 0.8.0 has recorded only in this row. */
  leases?: readonly QueueLease[] | undefined
  /** The latest workers that have left. Their last polls may still be open. */
  departed?: readonly string[] | undefined
  /** The lanes of waiting steps that no worker polls (QU23). */
  unserved?: readonly string[] | undefined
  /** By group, if there are several. */
  usage?: Readonly<Record<string, GroupUsage>> | undefined
}

export function initialState(): QueueState {
  return { limits: null, sequence: 0, admitted: 0, unclaimed: 0, log: [], cursors: {} }
}

/** Missing fields stay as they are. */
export interface QueueSettings {
  readonly isPaused?: boolean
  readonly overrides?: QueueLimits | null
}

export function limitsOf({ limits, overrides }: QueueState): QueueLimits {
  const perKey = overrides?.perKey && { perKey: { ...limits?.perKey, ...overrides.perKey } }
  return { ...limits, ...overrides, ...perKey }
}

export interface QueueUpdate
  extends Pick<
    QueueState,
    'sequence' | 'admitted' | 'unclaimed' | 'log' | 'cursors' | 'turns' | 'grants' | 'usage'
  > {
  /** Whether to start the timer after which received grants and outdated usage are removed. */
  readonly schedulesCleanup: boolean
  /** When the rate limit permits more. */
  readonly refillMs: number | undefined
}

const cleanupDelayMs = 1_000

export const queueActor: Actor<{
  sequence(state: QueueState): number
  /** [QU25] Removes the oldest lease, and returns it. The caller records its claims in the same transaction. */
  takeLease(state: QueueState): Pick<QueueState, 'leases'>
  /** Returns the state for `moveIn`, or undefined if no process has published the queue. */
  moveOut(state: QueueState): QueueState | undefined
  moveIn(state: QueueState, moved: QueueState): void
  /** The status reads this copy while the group that has the state is unavailable. */
  copyAdmitted(state: QueueState, admitted: number): void
  /** Returns the grants of a worker that leaves. It gets no further ones. */
  depart(state: QueueState, worker: string): Grant[]
  publish(
    state: QueueState,
    publication: { readonly limits: QueueLimits; readonly role: PublisherRole },
  ): void
  copyLimits(state: QueueState, limits: QueueLimits): void
  setUnserved(state: QueueState, lanes: readonly string[]): void
  /** Returns false if no process has published the queue. */
  configure(state: QueueState, settings: QueueSettings): boolean
  throttle(state: QueueState, delayMs: number): void
  /** Returns false if the row has changed since `sequence`. */
  update(state: QueueState, update: QueueUpdate): boolean
}> = {
  type: queueType,
  isInternal: true,
  definition: actor({
    type: queueType,
    alwaysStore: false,
    state: initialState,
    // The change of the row starts an admission.
    timers: { refill(): void {}, cleanup(): void {} },
    on: {
      sequence: ({ sequence }): number => sequence,
      takeLease(state): Pick<QueueState, 'leases'> {
        const { leases: all = [] } = state
        const leases = all.length > 1 ? all.slice(1) : undefined
        // The slots move to the groups of the journals, so the next admission counts all groups again.
        Object.assign(state, { leases, usage: undefined, sequence: state.sequence + 1 })
        return { leases: all.slice(0, 1) }
      },
      moveOut(state): QueueState | undefined {
        if (state.limits === null) return undefined
        // The new number rejects the admissions that were planned on this row.
        state.movedAt ??= ++state.sequence
        return { ...state, limits: publishedLimits(state), publications: undefined }
      },
      moveIn(state, moved: QueueState): void {
        if (state.limits === null) Object.assign(state, moved)
      },
      copyAdmitted(state, admitted: number): void {
        state.admitted = Math.max(state.admitted, admitted)
      },
      depart(state, worker: string): Grant[] {
        if (state.limits === null) return []
        state.departed = [...(state.departed ?? []), worker].slice(-grantLimits.departedWorkers)
        state.sequence += 1
        return state.grants?.filter(grant => grant.worker === worker) ?? []
      },
      publish(
        state,
        { limits, role }: { readonly limits: QueueLimits; readonly role: PublisherRole },
        { now }: Context,
      ): void {
        const next = afterPublication(state, limits, role, now())
        if (!valuesEqual(next.limits, state.limits) || !valuesEqual(next.publications, state.publications))
          Object.assign(state, next, { sequence: state.sequence + 1 })
      },
      setUnserved(state, lanes: readonly string[]): void {
        state.unserved = lanes.length > 0 ? lanes : undefined
      },
      copyLimits(state, limits: QueueLimits): void {
        if (JSON.stringify(limits) !== JSON.stringify(state.limits))
          Object.assign(state, { limits, sequence: state.sequence + 1 })
      },
      configure(state, { isPaused, overrides }: QueueSettings): boolean {
        if (state.limits === null) return false
        if (isPaused !== undefined) state.isPaused = isPaused || undefined
        if (isPaused === false) state.throttledUntilMs = undefined
        if (overrides !== undefined)
          state.overrides = overrides === null ? undefined : { ...state.overrides, ...overrides }
        // An admission that was planned under the earlier settings must not commit.
        state.sequence += 1
        return true
      },
      throttle(state, delayMs: number, { now, timer }: Context): void {
        if (now() + delayMs <= (state.throttledUntilMs ?? 0)) return
        Object.assign(state, { throttledUntilMs: now() + delayMs, sequence: state.sequence + 1 })
        timer('refill', delayMs)
      },
      update(state, { refillMs, schedulesCleanup, ...next }: QueueUpdate, { timer }: Context): boolean {
        if (next.sequence !== state.sequence) return false
        Object.assign(state, next, { sequence: state.sequence + 1 })
        if (refillMs !== undefined) timer('refill', refillMs)
        if (schedulesCleanup) timer('cleanup', cleanupDelayMs)
        return true
      },
    },
  }).definition,
}

/** [QU3] The log without expired entries, and with the steps that have been claimed since it was written. */
export function currentLog(state: QueueState, stillUnclaimed: number, now: ClusterTime): RateLog {
  const perMs = limitsOf(state).rate?.perMs
  return perMs === undefined ? [] : advance(state.log, state.unclaimed - stillUnclaimed, perMs, now)
}
