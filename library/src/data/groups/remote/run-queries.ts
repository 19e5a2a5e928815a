/** Reads of the run index, which any member of a group serves. */

import { heapSizeOf } from '@synod/actors'
import { withoutUndefined } from '@synod/runtime/protocol'
import { runState, type SagaFailure, type SagaState } from '../../../runs/journal/journal.ts'
import type { StoredJournal } from '../../../runs/journal/journal-format.ts'
import { type AwaitedLane, awaitedLanes } from '../../../runs/journal/lanes.ts'
import { type RunPhase, runPhase } from '../../../runs/journal/phase.ts'
import { waitingFor } from '../../../runs/journal/status.ts'
import { actorIn } from '../../model/actors/keys.ts'
import {
  type FlowHead,
  maxHeadSteps,
  type QueueCounts,
  type RunCount,
  type RunFilter,
  type RunIndex,
  type TicketFilter,
} from '../../replica/run-index.ts'
import { sortableLength } from '../../replica/timer-index.ts'
import type { Group } from '../groups.ts'

/** A run of a saga or workflow in a list. `sagas.status` has its details. */
export interface RunSummary {
  /** The name of its type. */
  readonly type: string
  /** The key that was passed to `run`. */
  readonly key: string
  /** Its current state. */
  readonly state: SagaState
  /** As in `SagaStatus`. */
  readonly phase: RunPhase
  /** In Unix milliseconds. Missing if the journal does not record it. */
  readonly startedAt?: number
  /** When it reached its final state. */
  readonly endedAt?: number
  /** As in `SagaStatus`. */
  readonly waitingFor?: string
  /** Present if the run has failed. */
  readonly failure?: SagaFailure
  /** Whether a workflow started it. */
  readonly isChild: boolean
}

export type RunQuery = { readonly point: number } & (
  | { readonly type: 'runs'; readonly filter: RunFilter; readonly limit: number; readonly withCounts?: true }
  | {
      readonly type: 'queueCounts'
      readonly queues: readonly string[]
      readonly withAge: boolean
    }
  | { readonly type: 'queueTickets'; readonly queue: string; readonly before: string; readonly limit: number }
  | {
      readonly type: 'queueFlows'
      readonly queue: string
      readonly from: string
      readonly to: string
      readonly limit: number
      readonly filter?: TicketFilter
    }
  | {
      readonly type: 'queueHeads'
      readonly queue: string
      readonly flows: readonly string[]
      readonly depth: number
      readonly perKey: number | null
      readonly filter?: TicketFilter
    }
)

export interface RunResponses {
  /** `more`: older matches may follow. */
  readonly runs: {
    readonly items: readonly {
      readonly position: string
      readonly run: RunSummary
      readonly awaited: readonly AwaitedLane[]
    }[]
    readonly more: boolean
    /** Of all runs, whatever the filter is. Present with `withCounts`. */
    readonly counts?: readonly RunCount[]
  }
  readonly queueCounts: {
    readonly items: readonly QueueCounts[]
    /** The log position of the replica. */
    readonly readAt: number
  }
  readonly queueTickets: { readonly items: readonly string[] }
  readonly queueFlows: { readonly items: readonly string[] }
  readonly queueHeads: { readonly items: readonly FlowHead[] }
}

export const maxRunItems = 1_000
const maxHeads = 128
/** Of the journals that one page decodes. */
const maxListedBytes = 8 << 20
const queryTypes: readonly string[] = [
  'runs',
  'queueCounts',
  'queueTickets',
  'queueFlows',
  'queueHeads',
] satisfies RunQuery['type'][]

export function isRunQuery(query: { readonly type: string }): query is RunQuery {
  return queryTypes.includes(query.type)
}

export function readRuns(group: Group, index: RunIndex, query: RunQuery): RunResponses[RunQuery['type']] {
  switch (query.type) {
    case 'runs':
      return {
        ...listRuns(group, index, query.filter, Math.min(query.limit, maxRunItems)),
        ...(query.withCounts && { counts: index.runCounts(group.journals.isRunType) }),
      }
    case 'queueCounts':
      return {
        items: query.queues.slice(0, maxRunItems).map(queue => index.counts(queue, query.withAge)),
        readAt: group.changeStream.point,
      }
    case 'queueTickets':
      return { items: index.tickets(query.queue, query.before, Math.min(query.limit, maxRunItems)) }
    case 'queueFlows':
      return {
        items: index.flows(query.queue, query.from, query.to, Math.min(query.limit, maxHeads), query.filter),
      }
    case 'queueHeads':
      return {
        items: query.flows
          .slice(0, maxHeads)
          .map(flow =>
            index.head(query.queue, flow, Math.min(query.depth, maxHeadSteps), query.perKey, query.filter),
          ),
      }
  }
}

function listRuns(
  { journals }: Group,
  index: RunIndex,
  filter: RunFilter,
  limit: number,
): RunResponses['runs'] {
  const items: RunResponses['runs']['items'][number][] = []
  let bytes = 0
  for (const position of index.list(filter, limit + 1, journals.isRunType)) {
    if (items.length === limit || bytes > maxListedBytes) return { items, more: true }
    const row = position.slice(sortableLength)
    const journal = journals.read(row)
    if (journal === undefined) continue
    bytes += heapSizeOf(journal)
    const run = runSummary(row, journal)
    // A workflow has one lane, however many of its steps wait in a queue.
    const awaited = new Map(awaitedLanes(run.type, journal).map(one => [`${one.queue} ${one.lane}`, one]))
    items.push({ position, run, awaited: [...awaited.values()] })
  }
  return { items, more: false }
}

/** @internal */
export function runSummary(row: string, journal: StoredJournal): RunSummary {
  return withoutUndefined({
    ...actorIn(row),
    state: runState(journal),
    phase: runPhase(journal),
    startedAt: journal.startedAtMs,
    endedAt: journal.endedAtMs,
    waitingFor: waitingFor(journal),
    failure: journal.failure ?? undefined,
    isChild: journal.parent !== undefined,
  }) as RunSummary
}
