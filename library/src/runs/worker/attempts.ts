import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import type { CallSpan } from '@synod/cluster/client/tracing.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { isStorageFull, type StoragePause } from '../../data/budget/storage-pause.ts'
import { CapacityExceeded } from '../../data/idempotency/model/records.ts'
import { NewerState } from '../../data/model/actors/row.ts'
import { IncompatibleDefinition } from '../../data/model/actors/unreadable.ts'
import { MissingConstraint } from '../../data/model/indexes/constraints.ts'
import { UniqueViolation } from '../../data/model/indexes/uniqueness.ts'
import { AccessDenied } from '../../data/store/access-errors.ts'
import {
  backoffMs,
  defaultTimeoutMs,
  type Step,
  type StepContext,
  type StepOptions,
} from '../journal/definition.ts'
import {
  Fenced,
  Impossible,
  MisplacedContext,
  messageOf,
  ResultUnavailable,
  RetryAfter,
  stackOf,
} from '../journal/errors.ts'
import type { Failed, Fence } from '../journal/events.ts'
import {
  actionFor,
  earlierAttempts,
  nounOf,
  runLimits,
  type StepRecord,
  type Task,
} from '../journal/journal.ts'
import { withoutInstance } from '../workflows/model/operation-ids.ts'
import type { Operation } from '../workflows/model/state.ts'
import { Invocation } from './invocation.ts'
import type { JournalClient } from './journal-client.ts'
import type { RunName } from './journal-store.ts'
import { type TakeKeyRate, withKeyRate } from './key-rate.ts'
import type { Planner } from './planner.ts'
import { type CallPorts, Postponed, RunningCall } from './running-call.ts'
import { RunningAttempt } from './step-transactions.ts'

export interface AttemptPorts extends CallPorts {
  readonly log: Log
  readonly planner: Pick<Planner, 'idempotencyKey'>
  readonly storage: Pick<StoragePause, 'rejectsNewData'>
  /** The option `exclusiveAttempts` of the definition. */
  readonly isExclusive: boolean
  /** [SG10] When running calls are abandoned. Infinite until the process leaves. */
  shutdownMs(): number
  /** True from the start of a shutdown, including the time in which the process still starts tasks. */
  isShuttingDown(): boolean
  throttle(queue: string, delayMs: number): Promise<void>
  readonly takeKeyRate: TakeKeyRate
  startSpan(task: Task): CallSpan | undefined
  count(event: 'completed' | 'failedAttempt'): void
  onError(error: unknown): void
}

export interface Attempt {
  readonly task: Task
  readonly step: StepRecord
  readonly options: StepOptions & Pick<Step, 'queue'>
}

/** [SG10] A shutdown waits this long for a call whose signal it has aborted. */
const shutdownGraceMs = 1_000
const shuttingDown = 'its process was shutting down'
const never = Number.POSITIVE_INFINITY
/** Each postponed attempt takes two commits, and a whole backlog can be waiting. */
const postponedBackoffMs = { first: 5_000, max: 300_000 } as const

export class Attempts {
  readonly ports: AttemptPorts
  readonly #name: RunName
  readonly #client: JournalClient
  readonly #onOverdue: () => void

  /** `onOverdue`: an exclusive attempt has ignored its timeout, and keeps its lease. */
  constructor(name: RunName, client: JournalClient, ports: AttemptPorts, onOverdue: () => void) {
    this.#onOverdue = onOverdue
    this.#name = name
    this.#client = client
    this.ports = ports
  }

  get isLeaving(): boolean {
    return this.ports.shutdownMs() !== never
  }

  /** For traces, like `orders.hold`. It omits the occurrence of an operation. */
  label({ type, steps: [step = ''] }: Task): string {
    const name = this.#client.journal.workflow === undefined ? step : withoutInstance(step)
    return `${this.#name.type}.${name}${type === 'execute' ? '' : ' undo'}`
  }

  /**
   * [SG4, SG7] Resolves when the call has returned, or must be abandoned. `onWake` runs whenever the worker wakes, and may
   * return a reason to abort it.
   */
  call(
    attempt: Attempt,
    fence: Fence,
    run: (context: StepContext) => unknown,
    onWake: () => string | undefined,
  ): Promise<Invocation> {
    const client = this.#client
    const { task, step } = attempt
    const { id: journalId, workflow } = client.journal
    const key = this.ports.planner.idempotencyKey(step)
    const running = new RunningCall(
      this.ports,
      new RunningAttempt(
        { run: this.#name, journalId, fence, step, key, epoch: workflow?.epoch },
        () => client,
      ),
      1 + earlierAttempts(step, task.type === 'execute'),
      this.ports.startSpan(task),
    )
    const limited = withKeyRate(run, this.ports.takeKeyRate, attempt.options.queue, step.queue)
    running.start(client, this.label(task), this.#mustAwaitSpace(attempt) ? undefined : limited)
    return this.supervise(running, attempt, fence, onWake)
  }

  /** Like `call`, for one that has started. */
  async supervise(
    running: RunningCall,
    attempt: Attempt,
    fence: Fence,
    onWake: () => string | undefined,
  ): Promise<Invocation> {
    const client = this.#client
    const { step, options } = attempt
    const { environment, shutdownMs } = this.ports
    const call = running.invocation
    const timeoutMs = options.timeoutMs ?? defaultTimeoutMs(step)
    let timeoutAtMs = running.startMs + timeoutMs
    let overdueAtMs: number | undefined
    const timedOut = `it timed out after ${timeoutMs} ms`
    while (call.end === undefined) {
      const nowMs = environment.nowMs()
      const graceEndsMs = nowMs + runLimits.leaseMs
      const leaveAtMs = shutdownMs() - shutdownGraceMs
      if (options.timeoutMs === undefined && overdueAtMs === undefined)
        timeoutAtMs = running.progressMs + timeoutMs
      if (nowMs >= timeoutAtMs) {
        overdueAtMs ??= graceEndsMs
        call.abort(
          timedOut,
          this.#mustAwaitReturn(attempt) ? never : Math.min(overdueAtMs, graceEndsMs),
          'TimeoutError',
        )
      }
      if (nowMs >= leaveAtMs) call.abortForShutdown(shuttingDown, shutdownMs())
      if (!client.holds(fence)) call.abort('another process took over the run', graceEndsMs)
      if (nowMs >= client.abortAtMs) call.abort('its lease could not be renewed', never)
      if (nowMs >= call.abandonAtMs) break
      if (nowMs >= (overdueAtMs ?? never)) {
        overdueAtMs = never
        this.#reportOverdue(attempt, fence, timedOut)
      }
      const reason = onWake()
      // A compensation must not overtake its own call, so that call keeps its whole timeout.
      if (reason !== undefined) call.abort(reason, step.undo === undefined ? graceEndsMs : never)
      const times = [timeoutAtMs, overdueAtMs ?? never, leaveAtMs, client.abortAtMs, call.abandonAtMs]
      await client.waitRenewing(fence, Math.min(...times.filter(ms => ms > nowMs)))
    }
    running.end()
    if (call.error instanceof RetryAfter && call.error.pauseQueue && step.queue !== undefined)
      await this.#pauseQueue(step.queue.name, call.error.delayMs, fence)
    return call
  }

  /** A rejected write would fail a call that has only one attempt, or make one repeat its external effects again. */
  #mustAwaitSpace(attempt: Attempt): boolean {
    return (attempt.step.needsSpace === true || isAtMostOnce(attempt)) && this.ports.storage.rejectsNewData
  }

  /** [SG55] Whether abandoning this attempt would start another one beside it, against the wish of its definition. */
  #mustAwaitReturn({ task, step }: Attempt): boolean {
    const isRepeated = actionFor(this.#client.journal, step) === task.type
    return this.ports.isExclusive && isRepeated && attemptsLeftOf(step, task.type === 'execute') > 1
  }

  /** The attempt keeps its lease, but no longer occupies a slot that other runs could use. */
  #reportOverdue({ step }: Attempt, fence: Fence, cause: string): void {
    const message = `${cause}, but has not returned; the next attempt waits until it does, or until its process ends`
    this.warn(`step ${step.name}: ${message}`)
    this.#onOverdue()
    const { starts } = step as Operation
    this.#client
      .commit([{ type: 'overdue', ...fence, step: step.name, starts, message }])
      .catch(this.ports.onError)
  }

  /** It precedes the outcome, whose free slot would start the next step at once (QU13). */
  async #pauseQueue(queue: string, delayMs: number, fence: Fence): Promise<void> {
    const pause = new Invocation(this.#client, () => this.ports.throttle(queue, delayMs))
    while (pause.end === undefined) await this.#client.waitRenewing(fence, never)
    if (!pause.hasSucceeded) this.warn(`queue ${queue} could not be paused: ${messageOf(pause.error)}`)
  }

  /** For a call that was abandoned, or threw an error that does not reject its step. */
  failureOf({ end, error, abortReason, isShutdown }: Invocation, attempt: Attempt): Failed {
    if (end === undefined) {
      const failed = this.failed(
        attempt,
        'abandoned',
        `${abortReason?.message}, and it ignored the abort signal`,
      )
      // At shutdown, the call has not had its grace period yet.
      return this.isLeaving ? { ...failed, backoffMs: runLimits.leaseMs, isShutdown } : failed
    }
    if (error instanceof Postponed) {
      const { first, max } = postponedBackoffMs
      const delayMs = Math.min(max, first * 2 ** (attempt.step.interruptions ?? 0))
      const backoff = Math.round(delayMs * (1 - this.ports.environment.random() / 2))
      const { steps } = attempt.task
      return {
        type: 'failed',
        steps,
        kind: 'interrupted',
        message: error.message,
        backoffMs: error.waitMs ?? backoff,
        needsSpace: error.needsSpace,
        isThrottled: error.waitMs !== undefined,
        isPostponed: true,
      }
    }
    if (isShutdown)
      return {
        type: 'failed',
        steps: attempt.task.steps,
        kind: failureKind(error),
        message: shuttingDown,
        backoffMs: 0,
        isShutdown,
      }
    if (abortReason?.name === 'TimeoutError') return this.failed(attempt, 'timeout', abortReason)
    // Like a shutdown, full storage uses no attempt, unless the call may happen at most once.
    if (!isAtMostOnce(attempt) && failureKind(error) === 'error' && isCausedBy(error, isStorageFull))
      return { ...this.failed(attempt, 'interrupted', abortReason ?? error), needsSpace: true }
    // [UQ11] A deployment or `drop` lets the write succeed.
    if (!isAtMostOnce(attempt) && failureKind(error) === 'error' && isCausedBy(error, isMissingConstraint))
      return this.failed(attempt, 'interrupted', abortReason ?? error)
    return {
      ...this.failed(attempt, failureKind(error), abortReason ?? error),
      ...(abortReason && { isFailure: false }),
      // [SG40] It keeps its backoff, because this process may still start the next attempt.
      ...(this.ports.isShuttingDown() && isCausedBy(error, isOutage) && { isShutdown: true }),
    }
  }

  failed({ task, step, options }: Attempt, kind: Failed['kind'], error: unknown): Failed {
    const isForward = task.type === 'execute'
    const failed = { type: 'failed', steps: task.steps, kind, message: messageOf(error) } as const
    if (error instanceof RetryAfter)
      return { ...failed, backoffMs: error.delayMs, isThrottled: error.pauseQueue }
    const stack = kind === 'interrupted' ? undefined : stackOf(error)
    if (!(error instanceof Fenced)) {
      this.ports.count('failedAttempt')
      this.ports.stats?.onFailedAttempt(error)
      const what = `${isForward ? 'step' : 'the compensation of step'} ${step.name}`
      if (step.error !== failed.message) this.warn(`${what} failed: ${failed.message}`, stack)
    }
    const earlier = earlierAttempts(step, isForward) + (step.interruptions ?? 0)
    const delayMs = backoffMs(options, earlier, this.ports.environment.random())
    return { ...failed, stack, backoffMs: delayMs, isFailure: kind !== 'interrupted' }
  }

  warn(text: string, stack?: string): void {
    const { type, key } = this.#name
    this.ports.log('warn', `${nounOf(this.#client.journal)} ${type} ${key}: ${text}`, {
      saga: type,
      key,
      ...(stack && { stack }),
    })
  }
}

/** Including the current one. */
function attemptsLeftOf(step: StepRecord, isForward: boolean): number {
  const max = (isForward ? step.maxAttempts : step.maxUndoAttempts) ?? Number.POSITIVE_INFINITY
  return max - ((isForward ? step.failures : step.undoFailures) ?? 0)
}

function isAtMostOnce({ task, step }: Attempt): boolean {
  return (task.type === 'execute' ? step.maxAttempts : step.maxUndoAttempts) === 1
}

/** The change was not committed, for a reason that says nothing about the step. */
export function isInterruption(error: unknown): boolean {
  if (isStorageFull(error)) return true
  return [
    Unavailable,
    IndefiniteError,
    NewerState,
    IncompatibleDefinition,
    CapacityExceeded,
    AccessDenied,
    Fenced,
    MissingConstraint,
  ].some(kind => error instanceof kind)
}

/** [UQ7] Whether the error of a call fails its step. A violation does not show that a call has left nothing to compensate. */
export function rejectsStep(error: unknown, { undo }: Pick<StepRecord, 'undo'>): boolean {
  return error instanceof Impossible || (error instanceof UniqueViolation && undo === undefined)
}

/** The code of a step may have wrapped the error. */
function isCausedBy(error: unknown, matches: (error: unknown) => boolean, depth = 8): boolean {
  return (
    matches(error) || (depth > 0 && error instanceof Error && isCausedBy(error.cause, matches, depth - 1))
  )
}

function isOutage(error: unknown): boolean {
  return error instanceof Unavailable || error instanceof IndefiniteError
}

function isMissingConstraint(error: unknown): boolean {
  return error instanceof MissingConstraint
}

export function failureKind(error: unknown): Failed['kind'] {
  return [Impossible, ResultUnavailable, MisplacedContext, UniqueViolation].some(
    kind => error instanceof kind,
  )
    ? 'permanent'
    : 'error'
}
