/**
 * Runs the user's code for one saga: claims a task, performs it, and records the outcome, for as long as a task is due.
 * It decides nothing about the saga itself; ../model/sagas/transitions.ts does.
 */
import { heapSizeOf } from '@synod/actors'
import { IndefiniteError, Unavailable } from '../../client/errors.ts'
import { type CallSpan, inSpan } from '../../client/tracing.ts'
import { oldLimitBytes } from '../../node/capacity/heap-limit.ts'
import type { Log } from '../../node/logging/log.ts'
import { smallRowBytes } from '../budget/heap-allowance.ts'
import { isStorageFull } from '../budget/storage-pause.ts'
import { NewerState } from '../model/actors/row.ts'
import type { Environment } from '../model/environment.ts'
import { CapacityExceeded } from '../model/idempotency/records.ts'
import { backoffMs, defaultTimeoutMs, type Saga, workOf } from '../model/sagas/definition.ts'
import { Fenced, Impossible, messageOf, ResultUnavailable } from '../model/sagas/errors.ts'
import { evaluate } from '../model/sagas/evaluation.ts'
import type { Claim, Failed, Fence, SagaEvent, Succeeded, TaskOutcome } from '../model/sagas/events.ts'
import {
  isFinished,
  isRunnable,
  isSafeToRepeat,
  type Journal,
  pendingRollback,
  sagaLimits,
  sagaState,
  stepNamed,
  supports,
  type Task,
} from '../model/sagas/journal.ts'
import type { StoredJournal } from '../model/sagas/journal-format.ts'
import { callSucceeded, inputFor, requireResult } from '../model/sagas/results.ts'
import { preview } from '../model/sagas/transitions.ts'
import { AccessDenied } from '../store/access-errors.ts'
import { type ConcurrencyLimiter, type Pool, poolOf } from './concurrency.ts'
import { Invocation } from './invocation.ts'
import { type JournalClient, renewIntervalMs } from './journal-client.ts'

export interface WorkerPorts {
  readonly environment: Environment
  readonly limiter: ConcurrencyLimiter
  readonly log: Log
  /** [SG10] When running calls are abandoned. Infinite until the process leaves. */
  shutdownMs(): number
  /** Records a call in the node's traces. */
  traced<Result>(name: string, span: CallSpan | undefined, run: () => Promise<Result>): Promise<Result>
  startSpan(task: Task): CallSpan | undefined
  /** [SG14] */
  report(journal: StoredJournal, span: CallSpan | undefined): Promise<void>
  count(event: 'completed' | 'failedAttempt'): void
  onError(error: unknown): void
}

/** [SG8] */
const quarantine: Pool = { name: 'quarantine', size: 1 }
/** [BW8] For the results of one step and size class that are being committed. */
const committingBytes = oldLimitBytes() / 64
/** [SG10] */
const shutdownGraceMs = 1_000
const never = Number.POSITIVE_INFINITY

export class Worker {
  readonly client: JournalClient
  readonly #saga: Saga
  readonly #key: string
  readonly #ports: WorkerPorts
  /** Those in which it has a slot, or waits for one. */
  readonly #pools = new Set<string>()
  /** [SG13] By step. */
  readonly #unstored = new Map<string, unknown>()

  constructor(saga: Saga, key: string, client: JournalClient, ports: WorkerPorts) {
    this.#saga = saga
    this.#key = key
    this.client = client
    this.#ports = ports
  }

  /** Never rejects. If it stops early, its lease expires, and another worker continues. */
  async run(isLastResort: boolean): Promise<void> {
    const { client } = this
    // Other processes have had their time only for the task that was due at the start.
    const overdueAttempt = isLastResort ? leaseOf(client).attempt : undefined
    try {
      for (;;) {
        const { lease, attempt } = leaseOf(client)
        const fence = { owner: client.owner, attempt }
        // [SG37] Only a change may start from a preview.
        if (client.hasDeferredWrite && !this.#isChange(lease?.task)) await client.flush()
        else if (lease !== null && client.holds(fence)) await this.#perform(lease.task, fence)
        else if (!(await this.#claim(attempt === overdueAttempt))) return
      }
    } catch (error) {
      this.#ports.onError(error)
    } finally {
      this.#releaseExcept([])
    }
  }

  /** Returns false if there is nothing to claim, or no room to wait (SG31). */
  #claim(isLastResort: boolean): Promise<boolean> | false {
    const claim = claimFor(this.#saga, this.client.owner, isLastResort)
    const claimed = this.#isLeaving ? undefined : preview(this.client.journal, claim)
    if (claimed === undefined) return false
    const pools = this.#poolsFor(claimed)
    this.#releaseExcept(pools)
    // No `await`, which would retain `claimed`.
    if (this.#acquire(pools))
      return this.client.commit([{ ...claim, only: claimed.lease?.task ?? null }]).then(() => true)
    if (pools.some(({ name }) => this.#ports.limiter.isOverflow(name, this.client))) return false
    this.client.unloadPayload()
    return this.client.wait().then(() => true)
  }

  /** The outcome, and a claim of the next task in the same commit if there is capacity for it. */
  #eventsFor(outcome: TaskOutcome, fence: Fence): SagaEvent[] {
    return this.#plan(outcome, fence).events
  }

  /** `claimed`: the journal after the events, if they include a claim. */
  #plan(outcome: TaskOutcome, fence: Fence): { events: SagaEvent[]; claimed?: StoredJournal } {
    const event = { ...outcome, ...fence }
    const claim = claimFor(this.#saga, fence.owner)
    const claimed = this.#isLeaving ? undefined : preview(this.client.journal, event, claim)
    if (!claimed?.lease || !this.#acquire(this.#poolsFor(claimed))) return { events: [event] }
    return { events: [event, { ...claim, only: claimed.lease.task }], claimed }
  }

  #isChange(task: Task | undefined): boolean {
    const { steps } = this.client.journal
    return (
      task?.type === 'execute' && steps.some(({ name, kind }) => name === task.steps[0] && kind === 'change')
    )
  }

  async #perform(task: Task, fence: Fence): Promise<void> {
    const { client } = this
    const pools = this.#poolsFor(client.journal)
    this.#releaseExcept(pools)
    // [SG6] The claim may have been acknowledged late, for example after a pause.
    while (!this.#acquire(pools) || client.leaseEndsMs - this.#ports.environment.nowMs() < renewIntervalMs) {
      await this.#wait(fence, never)
      if (!client.holds(fence)) return
    }
    if (task.type === 'report') await this.#report(task, fence)
    else if (task.type === 'evaluate') await this.#evaluate(task, fence)
    else if (workOf(this.#saga, task).call !== undefined) await this.#call(task, fence)
    else await this.#underLease(fence, new Invocation(client, () => this.#change(task, fence)))
    const { attempt, failure } = client.journal
    const isCompleted = failure === null && isFinished(client.journal)
    if (isCompleted && attempt === fence.attempt) this.#ports.count('completed')
  }

  /** [SG26] */
  #evaluate(task: Task, fence: Fence): Promise<void> {
    const { journal } = this.client
    const step = stepNamed(journal, task.steps[0])
    const input = inputFor(this.#saga, journal, step.name, this.#unstored)
    return this.client.commit(this.#eventsFor(evaluate(this.#saga, step, input, this.#key), fence))
  }

  /** [SG3] */
  async #change(task: Task, fence: Fence): Promise<void> {
    const { client } = this
    const { journal, hasDeferredWrite } = client
    const isForward = task.type === 'execute'
    const [first = ''] = task.steps
    let culprits = task.steps
    const span = this.#ports.startSpan(task)
    try {
      await client.commitWith(`${this.#saga.type}${isForward ? `.${first}` : ' undo'}`, span, async tx => {
        let value: unknown
        for (const name of task.steps) {
          culprits = [name]
          const input = inputFor(this.#saga, journal, name, this.#unstored)
          value = await workOf(this.#saga, { type: task.type, steps: [name] }).change?.(tx, input, this.#key)
        }
        culprits = task.steps
        if (!isForward) return this.#eventsFor({ type: 'compensated', steps: task.steps }, fence)
        const result = requireResult(this.#saga, journal, first, value)
        return this.#eventsFor({ type: 'succeeded', result }, fence)
      })
      span?.end()
    } catch (error) {
      span?.fail(error)
      span?.end()
      if (hasDeferredWrite) {
        await client.flush()
        // [SG37] The preview was wrong, so this was not an attempt of the step.
        if (error instanceof Fenced || !client.holds(fence)) return
      }
      const outcome: TaskOutcome = isInterruption(error)
        ? this.#failed(task, 'interrupted', error)
        : isForward && !(error instanceof ResultUnavailable)
          ? { type: 'rejected', message: messageOf(error) }
          : this.#failed({ type: task.type, steps: culprits }, failureKind(error), error)
      await client.commit(this.#eventsFor(outcome, fence))
    }
  }

  /** [SG4, SG7] */
  async #call(task: Task, fence: Fence): Promise<void> {
    const { client } = this
    const { type } = this.#saga
    const step = stepNamed(client.journal, task.steps[0])
    const work = workOf(this.#saga, task)
    const isForward = task.type === 'execute'
    const attempt = 1 + ((isForward ? step.failures : step.undoFailures) ?? 0)
    const input = inputFor(this.#saga, client.journal, step.name, this.#unstored)
    const span = this.#ports.startSpan(task)
    const call = new Invocation(client, ({ signal }) =>
      this.#ports.traced(`${type}.${step.name}${isForward ? '' : ' undo'}`, span, async () =>
        work.call?.(input, `${type}/${this.#key}/${step.name}`, { signal, attempt }),
      ),
    )
    try {
      await this.#supervise(call, fence, work.timeoutMs ?? defaultTimeoutMs(step), step.undo !== undefined)
    } finally {
      if (!call.hasSucceeded) span?.fail(call.abortReason ?? call.error)
      span?.end()
    }
    const isAbandoned = call.end === undefined
    const committed = this.#commitOutcome(this.#outcomeOf(call, task), task, fence)
    call.dropValue()
    // No `await`, which would retain the returned value beside its copy.
    if (!isAbandoned || !isForward) return committed
    await committed
    call.ended
      .then(() => client.commit([{ type: 'returned', attempt: fence.attempt }]))
      .catch(this.#ports.onError)
  }

  /** [BW8] Not `async`, which would retain `outcome`. */
  #commitOutcome(outcome: TaskOutcome, task: Task, fence: Fence): Promise<void> | undefined {
    if (outcome.type === 'succeeded') {
      const bytes = heapSizeOf(outcome.result)
      const stepPool = poolOf(this.#saga, task)
      this.#ports.limiter.recordResult(stepPool, bytes)
      const pool = bytes > smallRowBytes ? resultPool(stepPool, bytes) : undefined
      if (pool === undefined) return this.#commitOrDefer(outcome, task, fence)
      if (!this.#acquire([pool])) return this.#commitLater(Buffer.from(JSON.stringify(outcome)), pool, fence)
    }
    return this.client.commit(this.#eventsFor(outcome, fence))
  }

  /** [SG35] */
  #commitOrDefer(outcome: Succeeded, task: Task, fence: Fence): Promise<void> | undefined {
    const { client } = this
    const { events, claimed } = this.#plan(outcome, fence)
    const isRepeatable = isSafeToRepeat(stepNamed(client.journal, task.steps[0]))
    if (claimed === undefined || !isRepeatable || !this.#isChange(claimed.lease?.task))
      return client.commit(events)
    client.defer(events, claimed)
    return undefined
  }

  async #commitLater(outcome: Buffer, pool: Pool, fence: Fence): Promise<void> {
    while (!this.#acquire([pool])) await this.#wait(fence, never)
    return this.client.commit(this.#eventsFor(JSON.parse(outcome.toString()), fence))
  }

  /** Resolves when the call has returned, or must be abandoned. */
  async #supervise(call: Invocation, fence: Fence, timeoutMs: number, hasUndo: boolean): Promise<void> {
    const { client } = this
    const { environment, shutdownMs } = this.#ports
    const timeoutAtMs = environment.nowMs() + timeoutMs
    const hadFailed = client.journal.failure !== null
    let rollback: Invocation | undefined
    while (call.end === undefined) {
      const nowMs = environment.nowMs()
      const graceEndsMs = nowMs + sagaLimits.leaseMs
      const leaveAtMs = shutdownMs() - shutdownGraceMs
      const { failure } = client.journal
      if (nowMs >= timeoutAtMs) call.abort(`it timed out after ${timeoutMs} ms`, graceEndsMs, 'TimeoutError')
      if (nowMs >= leaveAtMs) call.abort('its process was shutting down', shutdownMs())
      if (!client.holds(fence)) call.abort('another process took over the saga', graceEndsMs)
      if (nowMs >= client.leaseEndsMs) call.abort('its lease could not be renewed', never)
      // A compensation must not overtake its own call, so that call keeps its whole timeout.
      if (failure !== null && !hadFailed) call.abort(failure.message, hasUndo ? never : graceEndsMs)
      if (nowMs >= call.abandonAtMs) break
      if (rollback === undefined || rollback.hasSucceeded) rollback = this.#startRollback(fence)
      const times = [timeoutAtMs, leaveAtMs, client.leaseEndsMs, call.abandonAtMs]
      await this.#wait(fence, Math.min(...times.filter(ms => ms > nowMs)))
    }
    if (rollback !== undefined) await this.#underLease(fence, rollback)
  }

  /** [SG11] Releases what the saga holds, without waiting for its running call. */
  #startRollback(fence: Fence): Invocation | undefined {
    const { journal } = this.client
    const steps = pendingRollback(journal)
    if (steps.length === 0 || !this.client.holds(fence)) return undefined
    if (!steps.every(step => supports(this.#saga.specs, journal, step))) return undefined
    return new Invocation(this.client, async () => {
      if (!steps.every(isRunnable)) await this.#ports.environment.sleep(renewIntervalMs)
      await this.#change({ type: 'compensate', steps: steps.map(({ name }) => name) }, fence)
    })
  }

  #outcomeOf({ end, abortReason }: Invocation, task: Task): TaskOutcome {
    const [name = ''] = task.steps
    if (end === undefined) {
      const failed = this.#failed(
        task,
        'abandoned',
        `${abortReason?.message}, and it ignored the abort signal`,
      )
      // At shutdown, the call has not had its grace period yet.
      return this.#isLeaving ? { ...failed, backoffMs: sagaLimits.leaseMs } : failed
    }
    if ('value' in end) {
      if (task.type !== 'execute') return { type: 'compensated', steps: task.steps }
      const succeeded = callSucceeded(this.#saga, this.client.journal, name, end.value)
      if (succeeded.resultError === undefined) return succeeded
      this.#unstored.set(name, end.value)
      this.#warn(`step ${name} succeeded, but its result was not stored: ${succeeded.resultError}`)
      return succeeded
    }
    const { error } = end
    if (task.type === 'execute' && error instanceof Impossible) {
      return { type: 'rejected', message: messageOf(error) }
    }
    if (abortReason?.name === 'TimeoutError') return this.#failed(task, 'timeout', abortReason)
    return this.#failed(task, failureKind(error), abortReason ?? error)
  }

  #failed(task: Task, kind: Failed['kind'], error: unknown): Failed {
    const step = stepNamed(this.client.journal, task.steps[0])
    const isForward = task.type === 'execute'
    const message = messageOf(error)
    if (!(error instanceof Fenced)) {
      this.#ports.count('failedAttempt')
      const what = `${isForward ? 'step' : 'the compensation of step'} ${step.name}`
      if (step.error !== message) this.#warn(`${what} failed: ${message}`)
    }
    const earlier = ((isForward ? step.failures : step.undoFailures) ?? 0) + (step.interruptions ?? 0)
    const delayMs = backoffMs(workOf(this.#saga, task), earlier, this.#ports.environment.random())
    return { type: 'failed', steps: task.steps, kind, message, backoffMs: delayMs }
  }

  /** [SG14] A callback that hangs must not hold the lease forever. */
  async #report(task: Task, fence: Fence): Promise<void> {
    const { environment, report } = this.#ports
    const isCompleted = sagaState(this.client.journal) === 'completed'
    const span = isCompleted ? undefined : this.#saga.onFailure && this.#ports.startSpan(task)
    const delivery = new Invocation(this.client, () => inSpan(span, () => report(this.client.journal, span)))
    await this.#underLease(fence, delivery, environment.nowMs() + sagaLimits.leaseMs)
    span?.end()
    await this.client.commit(this.#eventsFor({ type: 'reported' }, fence))
  }

  async #underLease(fence: Fence, work: Invocation, untilMs = never): Promise<void> {
    while (work.end === undefined && this.#ports.environment.nowMs() < untilMs)
      await this.#wait(fence, untilMs)
    if (work.end !== undefined && 'error' in work.end) throw work.end.error
  }

  #wait(fence: Fence, untilMs: number): Promise<void> {
    return this.client.waitRenewing(fence, untilMs)
  }

  #poolsFor(journal: Journal): Pool[] {
    const task = journal.lease?.task
    if (task === undefined || task.type === 'report' || task.type === 'evaluate') return []
    const { crashes = 0 } = stepNamed(journal, task.steps[0])
    return [...(crashes >= sagaLimits.maxCrashes - 1 ? [quarantine] : []), poolOf(this.#saga, task)]
  }

  #acquire(pools: readonly Pool[]): boolean {
    return pools.every(pool => {
      this.#pools.add(pool.name)
      return this.#ports.limiter.acquire(pool, this.client)
    })
  }

  /** Slots are acquired in order, to avoid deadlock. So none is kept without the first. */
  #releaseExcept(pools: readonly Pool[]): void {
    const kept = this.#pools.has(pools[0]?.name ?? '') ? pools : []
    for (const name of this.#pools) {
      if (kept.some(pool => pool.name === name)) continue
      this.#pools.delete(name)
      this.#ports.limiter.release(name, this.client)
    }
  }

  get #isLeaving(): boolean {
    return this.#ports.shutdownMs() !== never
  }

  #warn(text: string): void {
    const { type } = this.#saga
    this.#ports.log('warn', `saga ${type} ${this.#key}: ${text}`, { saga: type, key: this.#key })
  }
}

function resultPool({ name }: Pool, bytes: number): Pool {
  const classBytes = 2 ** Math.ceil(Math.log2(bytes))
  return {
    name: `${name} results ${classBytes}`,
    size: Math.ceil(committingBytes / classBytes),
    isWeightless: true,
  }
}

/** [BW2] A suspended function retains its temporary values, so it must not read the journal itself. */
function leaseOf({ journal: { lease, attempt } }: JournalClient): Pick<Journal, 'lease' | 'attempt'> {
  return { lease, attempt }
}

export function claimFor({ specs, onFailure }: Saga, owner: string, isLastResort = false): Claim {
  return { type: 'claim', owner, definition: specs, hasOnFailure: onFailure !== undefined, isLastResort }
}

/** The change was not committed, for a reason that says nothing about the step. */
function isInterruption(error: unknown): boolean {
  if (isStorageFull(error)) return true
  return [Unavailable, IndefiniteError, NewerState, CapacityExceeded, AccessDenied, Fenced].some(
    kind => error instanceof kind,
  )
}

function failureKind(error: unknown): Failed['kind'] {
  return error instanceof Impossible || error instanceof ResultUnavailable ? 'permanent' : 'error'
}
