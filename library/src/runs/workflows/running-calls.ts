/** The calls of a workflow that run under one lease, and what they have reported but the journal does not have yet. */

import { heapSizeOf } from '@synod/actors'
import { type Json, rangeError, usageError } from '@synod/runtime/protocol'
import { smallRowBytes } from '../../data/budget/heap-allowance.ts'
import type { CallPacer } from '../../data/calls/call-pacer.ts'
import { checked, type Schema } from '../../data/model/actors/schema.ts'
import { toBuffer } from '../../data/model/values/tags.ts'
import { MisplacedContext, messageOf, storedError } from '../journal/errors.ts'
import { jsonForm } from '../journal/results.ts'
import { rejectsStep } from '../worker/attempts.ts'
import type { Invocation } from '../worker/invocation.ts'
import type { LeaseScope, Planner } from '../worker/planner.ts'
import type { Report, Result } from './batch.ts'
import { requirePayload, storedBytes } from './context.ts'
import { type Operation, workflowLimits } from './model/state.ts'
import { isCancelling } from './model/transitions.ts'
import type { Pending, Replay, Run } from './replay.ts'

interface RunningCall {
  /** `Operation.starts` of this attempt. */
  readonly starts: number | undefined
  readonly ended: Promise<void>
}

/** [WF10] Of the values that wait for their commit. Beyond the first, `emit` resolves late; beyond the second, it throws. */
const bufferBytes = { soft: 256 << 10, hard: 8 << 20 } as const
/** Half of the estimated heap sizes, because the limiter doubles them. */
const weights = { callBytes: 4 << 10, requestBytes: 256, freeCalls: 4 } as const

export class RunningCalls {
  reports: Report[] = []
  readonly #planner: Planner
  readonly #scope: LeaseScope
  readonly #pacer: CallPacer
  readonly #emits: Schema | undefined
  /** Until their outcome is stored. */
  readonly #calls = new Map<string, RunningCall>()
  /** The stream, with the values in `reports`. */
  readonly #stream: { length: number; bytes: number }
  #drained: PromiseWithResolvers<void> | undefined
  #isStopped = false
  /** By ID: the running calls that the end of the function has aborted. A cleanup can start others afterwards. */
  readonly #outlived = new Set<string>()

  constructor(planner: Planner, scope: LeaseScope, pacer: CallPacer, emits: Schema | undefined) {
    this.#emits = emits
    this.#pacer = pacer
    this.#planner = planner
    this.#scope = scope
    this.#stream = { length: 0, bytes: 0, ...this.#run.workflow.stream }
  }

  get #run(): Run {
    return this.#scope.client.journal as Run
  }

  /** [WF2, WF11] Starts the calls whose claims are stored, and aborts all once the function has ended. `replay` has seen only stored entries. */
  update(replay: Replay): void {
    const { client } = this.#scope
    for (const operation of this.#run.workflow.open) {
      const request =
        operation.isRunning && !this.#calls.has(operation.name) && replay.pending.get(operation.name)
      if (request && request.kind === 'call')
        this.#calls.set(operation.name, { starts: operation.starts, ended: this.#call(operation, request) })
    }
    if (replay.ending === undefined) return
    const { size } = this.#outlived
    for (const name of this.#calls.keys()) if (!replay.isShielded(name)) this.#outlived.add(name)
    if (this.#outlived.size > size) client.wake()
  }

  /** Whether a call of this journal is running, or is about to. */
  isBusy({ workflow }: Run, replay: Replay): boolean {
    return workflow.open.some(
      ({ name, isRunning }) =>
        isRunning && (this.#calls.has(name) || replay.pending.get(name)?.kind === 'call'),
    )
  }

  /** Returns whether the calls that the function has requested may start. */
  reserve(run: Run, replay: Replay): boolean {
    const { pending } = replay
    let calls = 0
    for (const { kind } of pending.values())
      if (kind === 'call' && ++calls === workflowLimits.openOperations) break
    if (calls <= weights.freeCalls) return true
    return this.#scope.reserve(
      calls * weights.callBytes + pending.size * weights.requestBytes,
      this.isBusy(run, replay),
    )
  }

  /** Forgets the reports that the journal has. No write may be deferred or in doubt. */
  acknowledge(): void {
    const { open, stream } = this.#run.workflow
    const running = new Map(
      open.flatMap(({ name, isRunning, starts }) => (isRunning ? [[name, starts]] : [])),
    )
    this.reports = this.reports.filter(report => {
      if (report.type === 'emitted') return report.index >= (stream?.length ?? 0)
      return (
        running.get(report.name) === this.#calls.get(report.name)?.starts || !this.#calls.delete(report.name)
      )
    })
    if (this.#bufferedBytes <= bufferBytes.soft) this.#release()
  }

  /** Resolves when all calls have returned, or were abandoned. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#release()
    if (this.#calls.size > 0) this.#scope.client.wake()
    await Promise.all(Array.from(this.#calls.values(), ({ ended }) => ended))
  }

  #release(): void {
    this.#drained?.resolve()
    this.#drained = undefined
  }

  get #bufferedBytes(): number {
    return this.#stream.bytes - (this.#run.workflow.stream?.bytes ?? 0)
  }

  async #call(step: Operation, request: Pending<'call'>): Promise<void> {
    const { client, attempts, fence } = this.#scope
    const { name } = step
    while (!client.isLeaseFresh && client.holds(fence))
      await client.waitRenewing(fence, Number.POSITIVE_INFINITY)
    if (!client.holds(fence)) return
    const attempt = { task: { type: 'execute', steps: [name] }, step, options: request.options } as const
    const key = this.#planner.idempotencyKey(step)
    let isOver = false
    const emit = (value: unknown): Promise<void> => {
      const isDiscarded = isOver || !client.holds(fence)
      const drained = isDiscarded ? undefined : this.#emit(step, value)
      return drained ?? this.#pacer.pause(isDiscarded) ?? Promise.resolve()
    }
    const stopReason = (): string | undefined => this.#stopReason(request)
    const call = await attempts.call(
      attempt,
      fence,
      context => request.call({ ...context, key, emit }),
      stopReason,
    )
    isOver = true
    const result = this.#resultOf(step, call)
    if (result !== undefined)
      this.reports.push({
        type: 'returned',
        name,
        result: heapSizeOf(result) > smallRowBytes ? toBuffer(result) : result,
      })
    else if (call.error instanceof MisplacedContext && step.maxAttempts !== 1) {
      const message = `${name}: ${call.error.message}`
      this.reports.push({ type: 'misused', name, error: { ...storedError(call.error), message } })
    } else {
      const isExpected =
        call.end !== undefined && call.abortReason !== undefined && call.abortReason.message === stopReason()
      const failed = isExpected
        ? ({
            type: 'failed',
            steps: [name],
            kind: 'error',
            message: call.abortReason?.message as string,
            backoffMs: 0,
          } as const)
        : attempts.failureOf(call, attempt)
      this.reports.push({ type: 'threw', name, failed, error: storedError(call.abortReason ?? call.error) })
    }
    if (call.end === undefined)
      call.ended
        .then(() => client.commit([{ type: 'returned', attempt: step.starts ?? 0, step: name }]))
        .catch(attempts.ports.onError)
    client.wake()
  }

  /** Why a call must be aborted, if it must. */
  #stopReason({ name, cancellable }: Pending<'call'>): string | undefined {
    const { failure, workflow } = this.#run
    if (failure !== null) return failure.message
    if (isCancelling(this.#run) && cancellable !== false) return workflow.cancellation?.message
    if (this.#outlived.has(name)) return 'its workflow has ended'
    return this.#isStopped ? 'its worker has stopped' : undefined
  }

  /** Undefined if the attempt has no definite outcome. */
  #resultOf(step: Operation, { end, error }: Invocation): Result | undefined {
    if (rejectsStep(error, step)) return { state: 'rejected', thrown: storedError(error) }
    if (end === undefined || !('value' in end)) return undefined
    const what = `the result of step ${step.name}`
    try {
      const result = requirePayload(end.value, what, workflowLimits.stepResultBytes)
      return { state: 'done', result }
    } catch (invalid) {
      // [SG13] It has happened, so its compensation gets what JSON can express.
      const json = jsonForm(this.#run, end.value)
      const fits = json !== undefined && storedBytes(json) <= workflowLimits.stepResultBytes
      return { state: 'done', result: fits ? json : undefined, resultError: messageOf(invalid) }
    }
  }

  /** Throws at once, because the caller may not await it. */
  #emit({ name, starts = 1, earlierStarts = 0 }: Operation, given: unknown): Promise<void> | undefined {
    const what = `a value that step ${name} emits`
    const value = requirePayload(checked(this.#emits, given, what), what, workflowLimits.emittedBytes)
    if (value === undefined) throw usageError(`step ${name} emits undefined: use null`)
    const entry = { step: name, attempt: earlierStarts + starts, value }
    const bytes = storedBytes(entry as Json)
    if (this.#stream.bytes + bytes > workflowLimits.streamBytes)
      throw rangeError(
        `the stream of a run cannot exceed ${workflowLimits.streamBytes} bytes: emit less, or call ctx.continueAs`,
      )
    if (this.#bufferedBytes > bufferBytes.hard)
      throw rangeError(`step ${name} emits faster than the cluster commits: await emit`)
    this.reports.push({ type: 'emitted', entry, bytes, index: this.#stream.length++ })
    this.#stream.bytes += bytes
    if (this.reports.length === 1) this.#scope.client.wake()
    if (this.#bufferedBytes <= bufferBytes.soft) return undefined
    this.#drained ??= Promise.withResolvers()
    return this.#drained.promise
  }
}
