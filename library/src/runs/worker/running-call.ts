/** One call of a step's function, with its context, its span and its statistics. attempts.ts decides when to abort it. */
import type { CallSpan } from '@synod/cluster/client/tracing.ts'
import type { CallPacer } from '../../data/calls/call-pacer.ts'
import type { Environment } from '../../data/model/environment.ts'
import type { JobContext } from '../jobs/model/definition.ts'
import type { StepContext } from '../journal/definition.ts'
import { Invocation } from './invocation.ts'
import type { OverdueLeases } from './overdue-leases.ts'
import type { RunStats } from './run-stats.ts'
import type { RunningAttempt, StepTransactions } from './step-transactions.ts'

export interface CallPorts {
  readonly environment: Environment
  readonly transactions: StepTransactions
  readonly pacer: Pick<CallPacer, 'pause'>
  /** [SG54] Keeps the leases of this process while calls block its event loop. */
  readonly overdueLeases: OverdueLeases
  readonly stats?: RunStats | undefined
  /** Records a call in the node's traces. */
  traced<Result>(
    name: string,
    key: string,
    span: CallSpan | undefined,
    run: () => Promise<Result>,
  ): Promise<Result>
}

/** Ends an attempt before the user's code has started. */
export class Postponed extends Error {
  /** Without it, the step backs off. */
  readonly waitMs: number | undefined
  readonly needsSpace: true | undefined

  constructor(message: string, { waitMs, needsSpace }: { waitMs?: number; needsSpace?: true } = {}) {
    super(message)
    this.waitMs = waitMs
    this.needsSpace = needsSpace
  }
}

const source = Symbol('source')

interface Sourced {
  readonly [source]: { readonly invocation: Invocation; readonly attempt: RunningAttempt }
}

/**
 * Most functions read neither the signal nor the key, and both are expensive. Own getters survive `{ ...context }`. All contexts
 * share them, because V8 puts the getters of an object literal into the old generation, with all that they refer to.
 */
function lazyField(get: (this: Sourced) => unknown): PropertyDescriptor {
  return { get, enumerable: true, configurable: true }
}

const signalField = lazyField(function () {
  return this[source].invocation.signal
})
const keyField = lazyField(function () {
  return this[source].attempt.uniqueKey
})

export class RunningCall {
  /** It is set once the function has returned or awaited something. */
  invocation!: Invocation
  readonly startMs: number
  /** When the call started, or last reported progress. */
  progressMs: number
  readonly #ports: CallPorts
  readonly #attempt: RunningAttempt
  readonly #number: number
  readonly #span: CallSpan | undefined
  #hasEnded = false

  /** `number`: the `attempt` of its context. */
  constructor(ports: CallPorts, attempt: RunningAttempt, number: number, span: CallSpan | undefined) {
    this.#ports = ports
    this.#attempt = attempt
    this.#number = number
    this.#span = span
    this.startMs = ports.environment.nowMs()
    this.progressMs = this.startMs
  }

  /** `label`: for traces, like `orders.hold`. Without `run`, the call is postponed. */
  start(
    supervisor: { wake(): void },
    label: string,
    run: ((context: StepContext) => unknown) | undefined,
  ): void {
    const { overdueLeases, traced, transactions } = this.#ports
    const attempt = this.#attempt
    overdueLeases.onCallStarted()
    this.invocation = new Invocation(supervisor, invocation =>
      run === undefined
        ? Promise.reject(new Postponed('storage is full, so the call waits for space', { needsSpace: true }))
        : traced(label, attempt.run.key, this.#span, () =>
            transactions.during(attempt, () => run(this.#contextFor(invocation))),
          ),
    )
  }

  /** Call it when the function has returned, or is abandoned. Only the first call counts. */
  end(): void {
    if (this.#hasEnded) return
    this.#hasEnded = true
    const { environment, overdueLeases, stats } = this.#ports
    const { invocation } = this
    overdueLeases.onCallEnded()
    if (this.#attempt.step.isJob && !(invocation.error instanceof Postponed))
      stats?.onJobAttempt(invocation, environment.nowMs() - this.startMs, this.#number > 1)
    if (!invocation.hasSucceeded) this.#span?.fail(invocation.abortReason ?? invocation.error)
    this.#span?.end()
  }

  #contextFor(invocation: Invocation): StepContext {
    const attempt = this.#attempt
    const context = { attempt: this.#number } as StepContext
    Object.defineProperty(context, source, { value: { invocation, attempt } })
    Object.defineProperty(context, 'signal', signalField)
    Object.defineProperty(context, 'idempotencyKey', keyField)
    if (!attempt.step.isJob) return context
    const { environment, overdueLeases, pacer, transactions } = this.#ports
    return Object.assign(context, {
      key: attempt.key,
      progress: value => {
        // A timer that the function has left behind must not give a completed job a journal.
        if (invocation.end === undefined) attempt.client.setProgress(attempt.fence, value)
        this.progressMs = environment.nowMs()
        overdueLeases.renewIfBlocked()
        // Its type is void, but a loop may await it (CY1).
        return pacer.pause(invocation.abortReason !== undefined)
      },
      transaction: (name, body, options) => {
        overdueLeases.renewIfBlocked()
        return transactions.transaction(attempt, name, body, options) as never
      },
    } satisfies Omit<JobContext, keyof StepContext>)
  }
}
