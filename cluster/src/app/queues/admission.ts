/** Decides which waiting steps of a queue get a slot. It only reads, so a model can drive it. */

import type { ClusterTime } from '../model/environment.ts'
import { filterJobs, type QueueLease } from '../model/queues/leases.ts'
import {
  currentLog,
  type GroupUsage,
  limitsOf,
  type QueueState,
  type QueueUpdate,
  usageOf,
} from '../model/queues/queue-actor.ts'
import { valuesEqual } from '../model/values/value.ts'
import type { QueueCounts, WaitingStep } from '../replica/run-index.ts'
import { admissionLimits, Selection, type SelectionPorts } from './selection.ts'
import type { LeaseState } from './worker-polls.ts'

export interface Admission {
  readonly steps: readonly WaitingStep[]
  /** The claims that must move to their journals. */
  readonly expired: readonly QueueLease[]
  /** Without the slots of `steps` and `expired`, which grants.ts adds to its leases and its usage. */
  readonly update: QueueUpdate
}

export interface AdmissionPorts extends SelectionPorts {
  /** The IDs of the unavailable sources. The queue's row must have their usage. */
  readonly missing: readonly string[]
  /** How many steps of a lane the workers can start after the `ready` ones. */
  demand(lane: string, ready: number, state: LeaseState): number
  hasExpired(lease: QueueLease): boolean
  /** By the clock of the queue's row. */
  now(): ClusterTime
}

/** Undefined if there is nothing to write. `timers` names the pending timers of the queue's row. */
export async function planAdmission(
  state: QueueState,
  timers: readonly string[],
  ports: AdmissionPorts,
): Promise<Admission | undefined> {
  const { sequence, isPaused, throttledUntilMs } = state
  const { concurrency = Number.POSITIVE_INFINITY, rate, perKey } = limitsOf(state)
  const { counts, leases, usage } = await countSlots(state, ports)
  const leased = leases.flatMap(({ jobs }) => jobs)
  const unclaimed = sum(Object.values(usage), 'admitted') + leased.length
  // The clock is read after the counts, so that no claim is logged before it happened (QU3).
  const now = ports.now()
  const log = currentLog(state, unclaimed, now)
  const tokens = log.reduce((left, [, count]) => left - count, rate?.count ?? Number.POSITIVE_INFINITY)
  const running = sum(Object.values(usage), 'running')
  const slots = Math.min(concurrency - running, tokens) - unclaimed
  const isSuspended = isPaused || (throttledUntilMs !== undefined && now.wallMs < throttledUntilMs)
  // An unavailable group may have an earlier step of any key.
  const isOpen = !isSuspended && (perKey === undefined || ports.missing.length === 0)
  const demand = isOpen ? demandOf(counts, { ...state, leases }, ports) : new Map<string, number>()
  const selection = new Selection(ports, {
    free: isOpen ? Math.min(slots, admissionLimits.unclaimed - sum(counts, 'admitted')) : 0,
    retryShare: retryShareOf(counts, concurrency, running + unclaimed, demand),
    demand,
    perKey: perKey?.concurrency ?? null,
    cursors: state.cursors,
    turns: state.turns,
    leased,
  })
  await selection.fill(counts)
  const { steps, cursors, turns } = selection
  const isThrottled = isOpen && tokens - unclaimed <= steps.length && sum(counts, 'waiting') > steps.length
  const refillMs =
    rate && isThrottled && log[0] ? Math.ceil(log[0][0] + rate.perMs - now.earliestMs) : undefined
  const expired = filterJobs(leases.filter(ports.hasExpired), ([row]) =>
    ports.sources.some(one => one.has(row)),
  )
  const expiredJobs = new Set(expired.flatMap(({ jobs }) => jobs))
  const isMoved = state.movedAt !== undefined
  const mayCleanUp = isMoved && !timers.includes('cleanup')
  const update: QueueUpdate = {
    sequence,
    admitted: state.admitted + steps.length,
    unclaimed: unclaimed + steps.length,
    log,
    cursors,
    turns,
    refillMs,
    leases: filterJobs(leases, job => !expiredJobs.has(job)),
    usage: isMoved && Object.keys(usage).length > 1 ? usage : undefined,
    schedulesCleanup: mayCleanUp && steps.length + leases.length > 0,
  }
  const needsWrite =
    steps.length + expired.length > 0 ||
    selection.isPartial ||
    (rate !== undefined && state.unclaimed !== unclaimed) ||
    (refillMs !== undefined && !timers.includes('refill')) ||
    (mayCleanUp && (state.leases !== undefined || !valuesEqual(update.usage, state.usage)))
  return needsWrite ? { steps, expired, update } : undefined
}

/** Each holder of a slot is in `leases` or in `usage`. An unavailable group keeps the slots that it had (QU19). */
async function countSlots(
  state: QueueState,
  { sources, missing }: AdmissionPorts,
): Promise<{ counts: QueueCounts[]; leases: QueueLease[]; usage: Record<string, GroupUsage> }> {
  const { leases = [] } = state
  const leased = leases.flatMap(({ jobs }) => jobs)
  const counts = await Promise.all(
    sources.map(source => source.counts(leased.filter(([row]) => source.has(row)))),
  )
  const unrecorded = new Set(counts.flatMap(one => one.unrecorded))
  return {
    counts,
    leases: filterJobs(leases, ([row, id]) => unrecorded.has(id) || !sources.some(source => source.has(row))),
    usage: Object.fromEntries([
      ...counts.map(({ admitted, running }, at) => [sources[at]?.id, { admitted, running }]),
      ...missing.map(id => [id, usageOf(state, id)]),
    ]),
  }
}

function demandOf(
  counts: readonly QueueCounts[],
  state: LeaseState,
  ports: AdmissionPorts,
): Map<string, number> {
  const ready = new Map<string, number>()
  for (const [lane, count] of counts.flatMap(({ lanes }) => lanes))
    ready.set(lane, (ready.get(lane) ?? 0) + count)
  return new Map(Array.from(ready, ([lane, count]) => [lane, ports.demand(lane, count, state)]))
}

/** Retries that hang until their timeout would take all slots by turns alone. So they leave half of the usable ones (QU20). */
function retryShareOf(
  counts: readonly QueueCounts[],
  concurrency: number,
  holders: number,
  demand: ReadonlyMap<string, number>,
): number {
  const usable = [...demand.values()].reduce((total, free) => total + Math.max(0, free), holders)
  return Math.min(concurrency, usable) / 2 - counts.reduce((total, one) => total + one.retries.holders, 0)
}

export function sum<Field extends string>(
  all: readonly Readonly<Record<NoInfer<Field>, number>>[],
  field: Field,
): number {
  return all.reduce((total, one) => total + one[field], 0)
}
