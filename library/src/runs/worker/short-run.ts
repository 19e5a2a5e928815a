/**
 * Runs the first attempt of a job whose journal is short (../jobs/SPEC.md, JB84 and JB85). It handles only a job that returns a small
 * result before its lease is due for renewal. It hands any other job over to an ordinary worker, which adopts the running call.
 */
import { type CallSpan, isTracing } from '@synod/cluster/client/tracing.ts'
import { assert } from '@synod/runtime/protocol'
import type { Group } from '../../data/groups/groups.ts'
import { type StoredActor, treeIn } from '../../data/model/actors/row.ts'
import { defaultTimeout, type Saga, type Work } from '../journal/definition.ts'
import type { StepSpec } from '../journal/journal.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { decodePayload } from '../journal/payload.ts'
import { expand, onCompleted, type ShortJournal, stageIn, withResult } from '../journal/short-journal.ts'
import type { StepOrigin } from '../journal/step-spans.ts'
import type { ConcurrencyLimiter, Pool, SlotHolder } from './concurrency.ts'
import type { JournalClient } from './journal-client.ts'
import { stepKey } from './planner.ts'
import { type CallPorts, RunningCall } from './running-call.ts'
import type { ShortWrites } from './short-writes.ts'
import { RunningAttempt } from './step-transactions.ts'
import type { AdoptedCall } from './worker.ts'

/** A short journal that a commit has claimed for this process. */
export interface ShortClaim extends StepOrigin {
  readonly key: string
  readonly row: string
  readonly group: Group
  readonly job: ShortJournal
  readonly stored: StoredActor
  /** The lease did not start earlier, by the clock of this process. */
  readonly sinceMs: number
}

/** All jobs of a type share them. */
export interface ShortRunPorts extends CallPorts {
  readonly runType: Saga
  readonly work: Work
  readonly pool: Pool
  readonly limiter: ConcurrencyLimiter
  readonly writes: ShortWrites
  /** By row: the jobs that have started, and have neither completed nor been handed over. */
  readonly active: Map<string, ShortRun>
  startSpan(journal: StoredJournal, origin: StepOrigin): CallSpan | undefined
  /** Starts an ordinary worker. */
  handOver(claim: ShortClaim, adopted?: AdoptedCall): JournalClient
  onCompleted(): void
}

type Phase =
  | { readonly name: 'reserved' | 'released' }
  | { readonly name: 'completed'; readonly claim: ShortClaim }
  | {
      readonly name: 'running'
      readonly claim: ShortClaim
      readonly call: RunningCall
      readonly stopWatching: () => void
    }
  | { readonly name: 'handedOver'; readonly client: JournalClient }

export class ShortRun implements SlotHolder {
  readonly payloadBytes = 0
  readonly #ports: ShortRunPorts
  #phase: Phase = { name: 'reserved' }
  #ended: PromiseWithResolvers<void> | undefined

  /** [SG9] Takes a slot of the job's type, or returns undefined. Call `start` or `release` on the result. */
  static reserve(ports: ShortRunPorts): ShortRun | undefined {
    const run = new ShortRun(ports)
    if (ports.limiter.acquire(ports.pool, run)) return run
    run.release()
    return undefined
  }

  private constructor(ports: ShortRunPorts) {
    this.#ports = ports
  }

  get runType(): Saga {
    return this.#ports.runType
  }

  /** Resolves when the job has completed, or has a worker. */
  get ended(): Promise<void> {
    this.#ended ??= Promise.withResolvers()
    return this.#ended.promise
  }

  /** Returns the slot, unless the job has started. */
  release(): void {
    if (this.#phase.name !== 'reserved') return
    this.#phase = { name: 'released' }
    this.#ports.limiter.release(this.#ports.pool.name, this)
  }

  /** `renewalInMs`: until the lease must be renewed. */
  start(claim: ShortClaim, renewalInMs: number): void {
    assert(this.#phase.name === 'reserved', 'a job starts once, with its slot')
    const ports = this.#ports
    const { runType, work, environment } = ports
    const { key, row, job } = claim
    const [run, step] = [{ type: runType.type, key }, runType.specs[0] as StepSpec]
    const fence = { owner: job.owner, attempt: 1 }
    const attempt = new RunningAttempt(
      { run, journalId: job.id, fence, step, key: stepKey(run, step), epoch: undefined },
      () => this.#client(),
    )
    const call = new RunningCall(
      ports,
      attempt,
      1,
      isTracing() ? ports.startSpan(expand(job), claim) : undefined,
    )
    // The ordinary worker applies the timeout, renews the lease, and aborts a job that was cancelled.
    const cancel = environment.schedule(
      Math.min(renewalInMs, work.timeoutMs ?? defaultTimeout.ms),
      this.handOver,
    )
    const unsubscribe = this.#watch(claim)
    const stopWatching = (): void => {
      cancel()
      unsubscribe()
      if (ports.active.get(row) === this) ports.active.delete(row)
      this.#ended?.resolve()
    }
    this.#phase = { name: 'running', claim, call, stopWatching }
    ports.active.set(row, this)
    call.start(this, `${run.type}.${step.name}`, context =>
      work.call?.(decodePayload(job.args).value as never, attempt.key, context),
    )
  }

  #watch({ group: { isHere, journals }, row }: ShortClaim): () => void {
    if (isHere)
      return journals.subscribeToRow(row, stored => {
        if (stageIn(treeIn(stored)) === undefined) queueMicrotask(this.handOver)
      })
    // Without a replica, only a caller that awaits the job reports a change. The new worker has missed that report.
    return journals.subscribe(row, journal => {
      if (!journal?.failure) return
      queueMicrotask(() => {
        this.handOver()
        journals.publish(row, journal)
      })
    })
  }

  /** The function has returned. */
  wake(): void {
    const phase = this.#phase
    if (phase.name === 'handedOver') phase.client.wake()
    if (phase.name !== 'running') return
    const { claim, call, stopWatching } = phase
    const { end } = call.invocation
    const job = end !== undefined && 'value' in end ? withResult(claim.job, end.value) : undefined
    if (job === undefined) return void this.handOver()
    const { limiter, pool, writes } = this.#ports
    call.end()
    limiter.recordResult(pool, 0)
    // The next poll then reports the slot, so that the admission which follows this commit can use it.
    limiter.release(pool.name, this)
    const onStored = (stored: StoredActor | undefined): void => {
      if (stored === undefined || this.#phase !== phase) return void this.handOver()
      this.#phase = { name: 'completed', claim: { ...claim, stored } }
      this.#ports.onCompleted()
      stopWatching()
      claim.group.journals.publishRow(claim.row, stored.row)
    }
    // After an error, the worker finds out whether the commit has taken effect, and reports an error that persists.
    writes.update(claim.row, claim.stored, out => onCompleted(job, out)).then(onStored, this.handOver)
  }

  /** It has no effect unless the job is running, or its completion is being committed. */
  readonly handOver = (): void => {
    const phase = this.#phase
    if (phase.name !== 'running') return
    phase.stopWatching()
    const client = this.#ports.handOver(phase.claim, { call: phase.call, holder: this })
    this.#phase = { name: 'handedOver', client }
  }

  /** A function can keep its context after it has returned. The worker of a completed job only rejects its requests. */
  #client(): JournalClient {
    this.handOver()
    if (this.#phase.name === 'completed')
      this.#phase = { name: 'handedOver', client: this.#ports.handOver(this.#phase.claim) }
    assert(this.#phase.name === 'handedOver', 'only a job that has started has a context')
    return this.#phase.client
  }
}
