/**
 * Runs the jobs of one lease on a chunk (../jobs/SPEC.md, JB74 and JB76). It handles only a job that returns a small result before the
 * lease is due for renewal. It hands any other job over to an ordinary worker, which adopts the running call.
 */
import { type CallSpan, isTracing } from '@synod/cluster/client/tracing.ts'
import { storedSizeOf } from '../../data/model/values/tags.ts'
import { tryCapture, Unstorable } from '../../data/model/values/value.ts'
import type { JournalIndex } from '../../data/replica/journal-index.ts'
import type { ChunkOutcome } from '../jobs/model/chunk-transitions.ts'
import {
  type Chunk,
  type ChunkedJob,
  chunkIn,
  chunkLimits,
  chunkRow,
  jobIn,
  jobKey,
  journalOf,
} from '../jobs/model/chunks.ts'
import { defaultTimeout, type Saga, type Work, workOf } from '../journal/definition.ts'
import type { Fence } from '../journal/events.ts'
import type { Task } from '../journal/journal.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { decodePayload, encodePayload } from '../journal/payload.ts'
import { maxValueDepth } from '../journal/results.ts'
import { type ConcurrencyLimiter, type Pool, poolOf, type SlotHolder } from './concurrency.ts'
import type { JournalClient } from './journal-client.ts'
import { stepKey } from './planner.ts'
import { type CallPorts, RunningCall } from './running-call.ts'
import { RunningAttempt } from './step-transactions.ts'
import type { AdoptedCall } from './worker.ts'

export interface LeasedChunkPorts extends CallPorts {
  readonly limiter: ConcurrencyLimiter
  readonly replica: Pick<JournalIndex, 'subscribeToRow'>
  startSpan(journal: StoredJournal, task: Task): CallSpan | undefined
  /** Starts an ordinary worker. */
  handOver(journal: StoredJournal, adopted: AdoptedCall): JournalClient
  /** `takeOutcome` has something to return. */
  onOutcome(leased: LeasedChunk): void
  onCompleted(count: number): void
  /** A lease is in this set while it has jobs. */
  readonly active: Set<LeasedChunk>
}

export interface ChunkGrant {
  readonly runType: Saga
  readonly chunkKey: string
  /** As of the grant. */
  readonly chunk: Chunk
  readonly fence: Fence
  /** By the clock of this process. */
  readonly renewalDueMs: number
}

interface Job extends SlotHolder {
  readonly position: number
  readonly encodedArgs: string
  readonly call: RunningCall
  /** Set once it was handed over. */
  client: JournalClient | undefined
  result: string | undefined
}

export class LeasedChunk {
  readonly #grant: ChunkGrant
  readonly #ports: LeasedChunkPorts
  readonly #task: Task
  readonly #work: Work
  readonly #pool: Pool
  /** By position: the jobs that have started, and were neither recorded nor handed over. */
  readonly #jobs = new Map<number, Job>()
  /** Those that have returned since the last `takeOutcome`. */
  #returned: Job[] = []
  /** Of the results that it has accepted. Without a limit, a report could exceed the size of a request. */
  #resultsLength = 0
  #stopWatching: (() => void) | undefined

  constructor(grant: ChunkGrant, ports: LeasedChunkPorts) {
    this.#grant = grant
    this.#ports = ports
    this.#task = { type: 'execute', steps: [grant.chunk.start.step.name] }
    this.#work = workOf(grant.runType, this.#task)
    this.#pool = poolOf(grant.runType, this.#task)
  }

  /** Returns false if the job must wait for something, which only an ordinary worker can do. */
  start(position: number, encodedArgs: string): boolean {
    const { runType, chunkKey, chunk, fence, renewalDueMs } = this.#grant
    const ports = this.#ports
    if (ports.environment.nowMs() >= renewalDueMs || !ports.limiter.fitsAtOnce(this.#pool)) return false
    const { step } = chunk.start
    const run = { type: runType.type, key: jobKey(chunkKey, position) }
    const attempt = new RunningAttempt(
      { run, journalId: run.key, fence, step, key: stepKey(run, step), epoch: undefined },
      () => this.#handOver(job),
    )
    const span = isTracing() ? ports.startSpan(this.#journalOf(position, encodedArgs), this.#task) : undefined
    const job: Job = {
      position,
      encodedArgs,
      call: new RunningCall(ports, attempt, 1, span),
      client: undefined,
      result: undefined,
      payloadBytes: 0,
      wake: () => (job.client === undefined ? this.#onReturned(job) : job.client.wake()),
    }
    ports.limiter.acquire(this.#pool, job)
    this.#jobs.set(position, job)
    this.#stopWatching ??= this.#watch()
    job.call.start(job, `${runType.type}.${step.name}`, context =>
      this.#work.call?.(decodePayload(encodedArgs).value as never, attempt.key, context),
    )
    return true
  }

  /** The ordinary worker applies the timeout, renews the lease, and aborts a job that was cancelled. */
  #watch(): () => void {
    const { environment, replica, active } = this.#ports
    active.add(this)
    const { chunkKey, renewalDueMs } = this.#grant
    const after = (delayMs: number, selects: (job: Job) => boolean): (() => void) =>
      environment.schedule(delayMs, () => this.handOverAll(selects))
    const [leftMs, { timeoutMs = defaultTimeout.ms }] = [renewalDueMs - environment.nowMs(), this.#work]
    const stops = [
      after(leftMs, () => true),
      timeoutMs < leftMs ? after(timeoutMs, isRunning) : undefined,
      replica.subscribeToRow(chunkRow(chunkKey), head => {
        const present = positionsIn(chunkIn(head))
        const isGone = (job: Job): boolean => isRunning(job) && !present.has(job.position)
        if ([...this.#jobs.values()].some(isGone)) queueMicrotask(() => this.handOverAll(isGone))
      }),
    ]
    return () => {
      for (const stop of stops) stop?.()
    }
  }

  #onReturned(job: Job): void {
    const { end } = job.call.invocation
    const result = end !== undefined && 'value' in end ? encodedResult(end.value) : null
    const length = this.#resultsLength + (result?.length ?? 0)
    if (result === null || length > chunkLimits.resultsLength) return void this.#handOver(job)
    this.#resultsLength = length
    job.result = result
    if (this.#returned.push(job) === 1) this.#ports.onOutcome(this)
    job.call.end()
  }

  /** Frees the slots of the jobs that have returned, so that the commit of their outcome can grant them again. */
  takeOutcome(): ChunkOutcome {
    const { chunkKey, fence } = this.#grant
    const jobs = this.#returned.filter(({ client }) => client === undefined)
    const results: Record<number, string> = {}
    this.#returned = []
    for (const job of jobs) {
      if (job.result !== undefined) results[job.position] = job.result
      this.#ports.limiter.release(this.#pool.name, job)
    }
    return { chunkKey, owner: fence.owner, positions: jobs.map(({ position }) => position), results }
  }

  /** Without a response, nothing counts as recorded. The worker of such a job finds out whether it was. */
  onRecorded({ positions }: ChunkOutcome, recorded: readonly number[] = []): void {
    this.#ports.onCompleted(recorded.filter(position => this.#jobs.delete(position)).length)
    if (recorded.length < positions.length) this.handOverAll(({ position }) => positions.includes(position))
    this.#endIfIdle()
  }

  handOverAll(selects: (job: Job) => boolean = () => true): void {
    for (const job of this.#jobs.values()) if (selects(job)) this.#handOver(job)
  }

  #handOver(job: Job): JournalClient {
    if (job.client !== undefined) return job.client
    const { position, encodedArgs, call } = job
    const journal = this.#journalOf(position, encodedArgs)
    this.#jobs.delete(position)
    job.client = this.#ports.handOver(journal, { call, holder: job })
    this.#endIfIdle()
    return job.client
  }

  #endIfIdle(): void {
    if (this.#jobs.size > 0) return
    this.#stopWatching?.()
    this.#stopWatching = undefined
    this.#ports.active.delete(this)
  }

  #journalOf(position: number, encodedArgs: string): StoredJournal {
    const { chunk, chunkKey } = this.#grant
    return journalOf(jobIn(chunk, { chunkKey, position }) as ChunkedJob, encodedArgs)
  }
}

function isRunning({ call }: Job): boolean {
  return call.invocation?.end === undefined
}

function positionsIn(chunk: Chunk | undefined): Set<number> {
  return new Set(chunk && [...chunk.waiting, ...chunk.leases.flatMap(({ positions }) => positions)])
}

/** Null if a chunk cannot store the value. */
function encodedResult(value: unknown): string | undefined | null {
  if (value === undefined) return undefined
  const captured = tryCapture(value, maxValueDepth)
  if (captured instanceof Unstorable || storedSizeOf(captured.value) > chunkLimits.resultsLength) return null
  return encodePayload({ value: captured.value as never })
}
