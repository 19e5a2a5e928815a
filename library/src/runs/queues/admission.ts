/** Decides which waiting steps of a queue get a slot. It only reads, so a model can drive it. */

import type { ClusterTime } from '../../data/model/environment.ts'
import { valuesEqual } from '../../data/model/values/value.ts'
import type { QueueCounts, WaitingStep } from '../../data/replica/run-index.ts'
import type { Grant } from './model/grants.ts'
import {
  currentLog,
  type GroupUsage,
  limitsOf,
  type QueueState,
  type QueueUpdate,
  usageOf,
} from './model/queue-actor.ts'
import { admissionLimits, Selection, type SelectionPorts } from './selection.ts'
import type { GrantState } from './worker-polls.ts'

export interface Admission {
  readonly steps: readonly WaitingStep[]
  /** Without the slots of `steps`, which grants.ts adds to its grants and its usage. */
  readonly update: QueueUpdate
}

export interface AdmissionPorts extends SelectionPorts {
  /** The IDs of the unavailable sources. The queue's row must have their usage. */
  readonly missing: readonly string[]
  /** How many steps of a lane the workers can start after the `ready` ones. */
  demand(lane: string, ready: number, state: GrantState): number
  /** Whether its worker has received the grant, or its leases have ended. */
  isSettled(grant: Grant): boolean
  /** By the clock of the queue's row. */
  now(): ClusterTime
}

/**
 * Undefined if there is nothing to write. `timers` names the pending timers of the queue's row. `completed` is the number of
 * running jobs whose slots the same commit frees.
 */
export async function planAdmission(
  state: QueueState,
  timers: readonly string[],
  ports: AdmissionPorts,
  completed = 0,
): Promise<Admission | undefined> {
  const { sequence, isPaused, throttledUntilMs } = state
  const { concurrency = Number.POSITIVE_INFINITY, rate, perKey } = limitsOf(state)
  const { counts, usage } = await countSlots(state, ports)
  const unclaimed = sum(Object.values(usage), 'admitted')
  // The clock is read after the counts, so that no claim is logged before it happened (QU3).
  const now = ports.now()
  const log = currentLog(state, unclaimed, now)
  const tokens = log.reduce((left, [, count]) => left - count, rate?.count ?? Number.POSITIVE_INFINITY)
  const running = sum(Object.values(usage), 'running') - completed
  const slots = Math.min(concurrency - running, tokens) - unclaimed
  const isSuspended = isPaused || (throttledUntilMs !== undefined && now.wallMs < throttledUntilMs)
  // An unavailable group may have an earlier step of any key.
  const isOpen = !isSuspended && (perKey === undefined || ports.missing.length === 0)
  const grants = state.grants?.filter(grant => !ports.isSettled(grant)) ?? []
  const demand = isOpen ? demandOf(counts, { ...state, grants }, ports) : new Map<string, number>()
  const selection = new Selection(ports, {
    free: isOpen ? Math.min(slots, admissionLimits.steps) : 0,
    freeEntries: admissionLimits.unclaimed - sum(counts, 'admitted'),
    retryShare: retryShareOf(counts, concurrency, running + unclaimed, demand),
    demand,
    perKey: perKey?.concurrency ?? null,
    cursors: state.cursors,
    turns: state.turns,
  })
  await selection.fill(counts)
  const { steps, cursors, turns } = selection
  const isThrottled = isOpen && tokens - unclaimed <= steps.length && sum(counts, 'waiting') > steps.length
  const refillMs =
    rate && isThrottled && log[0] ? Math.ceil(log[0][0] + rate.perMs - now.earliestMs) : undefined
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
    grants,
    usage: isMoved && Object.keys(usage).length > 1 ? usage : undefined,
    schedulesCleanup: mayCleanUp && steps.length + grants.length > 0,
  }
  const needsWrite =
    steps.length + completed > 0 ||
    selection.isPartial ||
    (rate !== undefined && state.unclaimed !== unclaimed) ||
    (refillMs !== undefined && !timers.includes('refill')) ||
    (mayCleanUp && (state.grants !== undefined || !valuesEqual(update.usage, state.usage)))
  return needsWrite ? { steps, update } : undefined
}

/** An unavailable group keeps the slots that it had (QU19). */
async function countSlots(
  state: QueueState,
  { sources, missing }: AdmissionPorts,
): Promise<{ counts: QueueCounts[]; usage: Record<string, GroupUsage> }> {
  const counts = await Promise.all(sources.map(source => source.counts()))
  return {
    counts,
    usage: Object.fromEntries([
      ...counts.map(({ admitted, running }, at) => [sources[at]?.id, { admitted, running }]),
      ...missing.map(id => [id, usageOf(state, id)]),
    ]),
  }
}

function demandOf(
  counts: readonly QueueCounts[],
  state: GrantState,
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
