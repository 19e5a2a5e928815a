/** The two rows of a chunk, and the transactions that change them (../SPEC.md, JB73 to JB76). */

import { durationOf } from '../../../data/idempotency/model/periods.ts'
import type { RecordSettings } from '../../../data/idempotency/model/records.ts'
import { type Actor, actor, type Context } from '../../../data/model/actors/definition.ts'
import type { Transaction } from '../../../data/model/transaction.ts'
import type { JournalActor } from '../../journal/journal-actor.ts'
import { timerNames } from '../../journal/journal-format.ts'
import {
  type ChunkOutcome,
  isSettled,
  nextLeaseToEnd,
  onComplete,
  onExpire,
  onLease,
  onRemove,
} from './chunk-transitions.ts'
import { type Chunk, type ChunkedJob, type ChunkLease, chunkArgsType, chunkType, jobIn } from './chunks.ts'

/** They apply in this order. The first two apply entirely, or reject the change. */
export interface ChunkChange {
  readonly completed?: readonly ChunkOutcome[]
  readonly leased?: readonly Omit<ChunkLease, 'endsAtMs'>[]
  /** These jobs get a journal, if they are still in the chunk. */
  readonly promoted?: readonly number[] | 'waiting'
  /** Each is deleted if it is still waiting, or else if it has completed. */
  readonly deleted?: readonly { readonly position: number; readonly isWaiting: boolean }[]
  /** Ends the retention of the completed jobs now (IK8). */
  readonly expires?: true
}

export interface ChunkChanged {
  readonly promoted: readonly ChunkedJob[]
  readonly deleted: readonly number[]
  /** The promoted jobs, followed by all others that have left the chunk. */
  readonly removed: readonly number[]
}

interface HeadState {
  $chunk?: Chunk
}

export type ChunkActor = Actor<{
  create(state: HeadState, chunk: Chunk): void
  /** Undefined if the change is rejected. The transaction must then abort. */
  change(state: HeadState, change: ChunkChange): ChunkChanged | undefined
}>

export function retentionOf({ start }: Chunk, settings: RecordSettings): number {
  return durationOf(start.retention?.completedMs ?? 'generatedKey', settings)
}

export function chunkActor(settings: RecordSettings): ChunkActor {
  const apply = (chunk: Chunk, change: ChunkChange, { key, timer }: Context): boolean => {
    const { completed = [], leased = [] } = change
    const [wallMs = 0, nowMs] = [settings.wallMs(chunkType, key), settings.nowMs(chunkType, key)]
    if (completed.length > 0) timer(timerNames.expire, retentionOf(chunk, settings))
    return (
      completed.every(outcome => onComplete(chunk, outcome, wallMs)) &&
      leased.every(lease => onLease(chunk, { ...lease, endsAtMs: nowMs + lease.durationMs }))
    )
  }
  const setLeaseTimer = (chunk: Chunk, { key, timer, cancelTimer }: Context): void => {
    const lease = nextLeaseToEnd(chunk)
    // The group's clock goes back after a restore.
    const leftMs = lease && Math.min(lease.endsAtMs - settings.nowMs(chunkType, key), lease.durationMs)
    if (leftMs === undefined) cancelTimer(timerNames.wake)
    else timer(timerNames.wake, Math.max(0, leftMs))
  }
  const defined = actor({
    type: chunkType,
    alwaysStore: false,
    state: (): HeadState => ({}),
    // A timer fires when a transaction opens the head, and `change` then completes its work.
    timers: {
      [timerNames.wake]({ $chunk: chunk }: HeadState): void {
        const lease = chunk && nextLeaseToEnd(chunk)
        if (lease !== undefined) lease.isExpired = true
      },
      [timerNames.expire]({ $chunk: chunk }: HeadState): void {
        if (chunk !== undefined) onExpire(chunk)
      },
    },
    on: {
      create(state, chunk: Chunk): void {
        state.$chunk = chunk
      },
      change({ $chunk: chunk }, change: ChunkChange, context: Context): ChunkChanged | undefined {
        const { completed = [], leased = [], promoted = [], deleted = [] } = change
        if (chunk === undefined)
          return completed.length + leased.length > 0 ? undefined : { promoted: [], deleted: [], removed: [] }
        // A timer that has fired is gone, even if this change completes all jobs of its lease.
        const [next, hasFired] = [nextLeaseToEnd(chunk), chunk.leases.some(({ isExpired }) => isExpired)]
        if (!apply(chunk, change, context)) return undefined
        if (change.expires) onExpire(chunk)
        const lost = chunk.leases.flatMap(({ isExpired, positions }) => (isExpired ? positions : []))
        const jobAt = (position: number): ChunkedJob | undefined =>
          jobIn(chunk, { chunkKey: context.key, position })
        const moved = [...new Set([...(promoted === 'waiting' ? chunk.waiting : promoted), ...lost])].filter(
          jobAt,
        )
        const jobs = moved.map(jobAt) as ChunkedJob[]
        const dropped = deleted.flatMap(({ position, isWaiting }) =>
          (isWaiting ? chunk.waiting.includes(position) : jobAt(position)?.completion) ? position : [],
        )
        const removed = [...moved, ...dropped, ...(chunk.expired ?? [])]
        if (removed.length > 0) onRemove(chunk, removed)
        delete chunk.expired
        if (hasFired || nextLeaseToEnd(chunk)?.owner !== next?.owner) setLeaseTimer(chunk, context)
        if (isSettled(chunk) && chunk.completions.length === 0) context.deleteActor()
        return { promoted: jobs, deleted: dropped, removed }
      },
    },
  })
  return { type: chunkType, definition: defined.definition, isInternal: true }
}

interface ArgsState {
  args: string[]
}

const chunkArgs: Actor<{
  create(state: ArgsState, args: string[]): void
  /** Returns the payloads, and deletes the row with the last one. */
  take(state: ArgsState, positions: readonly number[]): string[]
}> = {
  type: chunkArgsType,
  isInternal: true,
  definition: actor({
    type: chunkArgsType,
    alwaysStore: false,
    state: (): ArgsState => ({ args: [] }),
    on: {
      create(state, args: string[]): void {
        state.args = args
      },
      take({ args }, positions: readonly number[], { deleteActor }: Context): string[] {
        const taken = positions.map(position => args[position] ?? '')
        for (const position of positions) if (position < args.length) args[position] = ''
        if (args.every(one => one === '')) deleteActor()
        return taken
      },
    },
  }).definition,
}

export interface ChunkActors {
  readonly chunks: ChunkActor
  actor(type: string): JournalActor
}

export function createChunk(
  tx: Transaction,
  { chunks }: ChunkActors,
  chunkKey: string,
  chunk: Chunk,
  args: string[],
): Promise<unknown> {
  return Promise.all([tx.get(chunks, chunkKey).create(chunk), tx.get(chunkArgs, chunkKey).create(args)])
}

/**
 * [JB75] Every change of a chunk goes through this function, which moves promoted jobs to their journals, and drops the arguments
 * of all jobs that leave. With undefined, the change was rejected, and the transaction must abort.
 */
export async function changeChunk(
  tx: Transaction,
  actors: ChunkActors,
  chunkKey: string,
  change: ChunkChange,
): Promise<ChunkChanged | undefined> {
  const changed = await tx.get(actors.chunks, chunkKey).change(change)
  if (changed === undefined || changed.removed.length === 0) return changed
  const args = await tx.get(chunkArgs, chunkKey).take(changed.removed)
  await Promise.all(
    changed.promoted.map((job, at) =>
      tx.get(actors.actor(job.start.type), job.key).adopt({ job, encodedArgs: args[at] as string }),
    ),
  )
  return changed
}
