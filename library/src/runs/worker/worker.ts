/**
 * Executes the user's code for one run: claims a task, performs it, and records the outcome, for as long as a task is due.
 * It decides nothing about the run itself; ../journal/transitions.ts does.
 */
import { heapSizeOf } from '@synod/actors'
import { type CallSpan, inSpan } from '@synod/cluster/client/tracing.ts'
import { oldLimitBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import { assert } from '@synod/runtime/protocol'
import { smallRowBytes } from '../../data/budget/heap-allowance.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { fromBuffer, toBuffer } from '../../data/model/values/tags.ts'
import type { Saga, StepContext } from '../journal/definition.ts'
import { Fenced, messageOf, ResultUnavailable, stackOf } from '../journal/errors.ts'
import { evaluate } from '../journal/evaluation.ts'
import type { Claim, Failed, Fence, RunEvent, Succeeded, TaskOutcome } from '../journal/events.ts'
import {
  crashesOf,
  isFinished,
  isRunnable,
  isSafeToRepeat,
  type Journal,
  pendingRollback,
  runLimits,
  runState,
  stepNamed,
  supports,
  type Task,
} from '../journal/journal.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { readinessOf, ticketsOf } from '../journal/lanes.ts'
import { callSucceeded, inputFor, requireResult } from '../journal/results.ts'
import { holdsLease, preview } from '../journal/transitions.ts'
import { lacksArgs } from '../workflows/model/moved-args.ts'
import { bodyName } from '../workflows/model/state.ts'
import {
  type Attempt,
  type AttemptPorts,
  Attempts,
  failureKind,
  isInterruption,
  rejectsStep,
} from './attempts.ts'
import { type ConcurrencyLimiter, type Pool, poolOf, queueLimits, type SlotHolder } from './concurrency.ts'
import { Invocation } from './invocation.ts'
import type { JournalClient } from './journal-client.ts'
import type { Planner } from './planner.ts'
import { gapMsOf, type Quarantine, quarantineLimits, type Suspect } from './quarantine.ts'
import type { RunningCall } from './running-call.ts'

export interface WorkerPorts extends AttemptPorts {
  readonly limiter: ConcurrencyLimiter
  readonly quarantine: Quarantine
  readonly planner: Planner
  claim(isLastResort: boolean): Claim
  hasRate(queue: string): Promise<boolean>
  /** [SG14] Logs a failure or a parking, and calls `onFailure`. */
  report(journal: StoredJournal, span: CallSpan | undefined): Promise<void>
  /** [WF9] Resolves to false if the parent cannot take the outcome yet. */
  notify(tx: Transaction, journal: StoredJournal): Promise<boolean>
}

/** [JB76] The call of a job that has started in a chunk, and the holder of its slot. */
export interface AdoptedCall {
  readonly call: RunningCall
  readonly holder: SlotHolder
}

/** A task needs these, in this order. The quarantine has its own queue, and the limiter has the others. */
type Requirement =
  | Pool
  | { readonly name: typeof quarantineName; readonly gapMs: number; readonly lane: string }

const quarantineName = 'quarantine'
/** For the results of one step and size class that are being committed. */
const committingBytes = oldLimitBytes() / 64
const never = Number.POSITIVE_INFINITY

export class Worker {
  readonly client: JournalClient
  readonly #runType: Saga
  readonly #key: string
  readonly #ports: WorkerPorts
  readonly #attempts: Attempts
  /** Those in which it has a slot, or waits for one. */
  readonly #pools = new Set<string>()
  /** [SG13] By step. */
  readonly #unstored = new Map<string, unknown>()
  readonly #suspect: Suspect
  /** The journal's attempt counter when the run last had its turn in its lane. A claim ends that turn. */
  #pulledAttempt: number | undefined
  /** Whether this worker waits for a slot or for the quarantine. It will try to claim the run afterwards. */
  #isWaiting = false

  constructor(runType: Saga, key: string, client: JournalClient, ports: WorkerPorts) {
    this.#runType = runType
    this.#key = key
    this.client = client
    this.#ports = ports
    this.#attempts = new Attempts({ type: runType.type, key }, client, ports, () => this.#onOverdue())
    this.#suspect = {
      lane: '',
      // Until its claim commits, the journal may not show the crash.
      isStillSuspect: () =>
        client.journal.isDue || client.journal.steps.some(step => crashesOf(client.journal, step) > 0),
      wake: () => client.wake(),
    }
  }

  /** Never rejects. If it stops early, its lease expires, and another worker continues. `isPulled`: it has had its turn in its lane. */
  async run(isLastResort: boolean, isPulled: boolean, adoption?: Promise<void>): Promise<void> {
    const { client } = this
    // Other processes have had their time only for the task that was due at the start.
    const firstAttempt = leaseOf(client).attempt
    if (isPulled) this.#pulledAttempt = firstAttempt
    try {
      if (adoption !== undefined) await adoption
      for (;;) {
        const { lease, attempt } = leaseOf(client)
        const fence = { owner: client.owner, attempt }
        // [SG37] Only a change may start from a preview.
        if (client.hasDeferredWrite && !this.#isChange(lease?.task)) await client.flush()
        else if (lease !== null && client.holds(fence)) await this.#perform(lease.task, fence)
        else if (
          !(await this.#claim(isLastResort && attempt === firstAttempt, attempt === this.#pulledAttempt))
        )
          return
      }
    } catch (error) {
      this.#ports.onError(error)
    } finally {
      this.#ports.planner.close?.()
      this.#releaseExcept([])
    }
  }

  /** Supervises a call that is already running, even if its lease has ended. Pass the result to `run`. */
  async adopt({ call, holder }: AdoptedCall, task: Task, fence: Fence): Promise<void> {
    const pool = poolOf(this.#runType, task)
    this.#pools.add(pool.name)
    this.#ports.limiter.transfer(pool, holder, this.client)
    // The function may have caused the adoption before its first `await`.
    await undefined
    await this.#call(task, fence, call)
    this.#afterTask(task, fence)
  }

  /** [SG41] Returns whether this worker takes the hint. Only a waiting one does, because any other may end without a claim. */
  takeHint(journal: StoredJournal): boolean {
    if (!this.#isWaiting || journal.id !== this.client.journal.id) return false
    this.#pulledAttempt = journal.attempt
    this.client.observe(journal)
    return true
  }

  /** Returns false if there is nothing to claim, or no room to wait (SG31). */
  #claim(isLastResort: boolean, isPulled: boolean): Promise<boolean> | false {
    const claim = this.#ports.claim(isLastResort)
    const claimed = this.#attempts.isLeaving ? undefined : preview(this.client.journal, claim)
    if (claimed === undefined) return false
    const pools = this.#poolsFor(claimed)
    this.#releaseExcept(pools)
    const waitsInLane = !isPulled && readinessOf(this.#runType.type, this.client.journal) !== undefined
    if (waitsInLane && (this.#wouldOvertake(pools) || !this.#acquire(pools))) return false
    // No `await`, which would retain `claimed`.
    if (this.#acquire(pools))
      return this.client.commit([{ ...claim, only: claimed.lease?.task ?? null }]).then(() => true)
    // The quarantine can take minutes, during which the run must not appear to be running on its lost worker.
    if (this.client.journal.lease !== null && pools[0]?.name === quarantineName)
      return this.client.commit([{ ...claim, only: null }]).then(() => true)
    if (pools.some(pool => this.#isOverflow(pool))) return false
    this.client.unloadPayload()
    this.#isWaiting = true
    return (pools[0]?.name === quarantineName ? this.#waitAsSuspect() : this.client.wait()).then(() => {
      this.#isWaiting = false
      return true
    })
  }

  /** [SG8] A queue gives half of the returned slots to new work, and the others to its suspects again. */
  async #waitAsSuspect(): Promise<void> {
    const { client } = this
    const { environment, hasRate } = this.#ports
    const releaseAtMs = environment.nowMs() + quarantineLimits.slotMs
    await client.wait(releaseAtMs)
    const slot = ticketsOf(client.journal).find(({ status }) => status === 'admitted')
    if (slot === undefined || environment.nowMs() < releaseAtMs) return
    // A rate limit counts each returned slot as an attempt.
    const mayHaveRate = await hasRate(slot.ticket.name).catch((error: unknown) =>
      isInterruption(error) ? true : Promise.reject(error),
    )
    if (!mayHaveRate) await client.commit([{ type: 'release' }])
  }

  /** The outcome, and a claim of the next task in the same commit if there is capacity for it. */
  #eventsFor(outcome: TaskOutcome, fence: Fence): RunEvent[] {
    return this.#plan(outcome, fence).events
  }

  /** `claimed`: the journal after the events, if they include a claim. */
  #plan(outcome: TaskOutcome, fence: Fence): { events: RunEvent[]; claimed?: StoredJournal } {
    const event = { ...outcome, ...fence }
    const claim = this.#ports.claim(false)
    const claimed = this.#attempts.isLeaving ? undefined : preview(this.client.journal, event, claim)
    const pools = claimed === undefined ? [] : this.#poolsFor(claimed)
    if (!claimed?.lease || this.#wouldOvertake(pools) || !this.#acquire(pools)) return { events: [event] }
    return { events: [event, { ...claim, only: claimed.lease.task }], claimed }
  }

  /** [SG43] A backlog in the lane goes first, also if this run has a slot from its previous task. */
  #wouldOvertake(pools: readonly Requirement[]): boolean {
    return pools.some(pool => 'size' in pool && this.#ports.limiter.hasBacklog(pool))
  }

  /** Whether more runs wait for it in this process than SG31 allows. */
  #isOverflow(pool: Requirement): boolean {
    const { limiter, quarantine } = this.#ports
    return 'size' in pool
      ? limiter.isOverflow(pool.name, this.client)
      : quarantine.waitingCount > queueLimits.runs
  }

  /** A call that outlives its timeout must not keep others waiting. The other steps of a workflow still need its slot. */
  #onOverdue(): void {
    if (this.#runType.workflow === undefined) this.#releaseExcept([])
    else this.#ports.quarantine.leave(this.#suspect)
  }

  #isChange(task: Task | undefined): boolean {
    const { steps } = this.client.journal
    return (
      task?.type === 'execute' &&
      steps.some(({ name, kind }) => name === task.steps[0] && (kind === 'change' || kind === 'workflow'))
    )
  }

  async #perform(task: Task, fence: Fence): Promise<void> {
    const { client } = this
    const pools = this.#poolsFor(client.journal)
    this.#releaseExcept(pools)
    while (!this.#acquire(pools) || !client.isLeaseFresh) {
      await this.client.waitRenewing(fence, never)
      if (!client.holds(fence)) return
    }
    if (lacksArgs(client.journal)) {
      await this.#underLease(fence, new Invocation(client, () => client.loadArgs(fence)))
      if (!client.holds(fence) || !client.isLeaseFresh) return
    }
    if (task.type === 'report') await this.#report(task, fence)
    else if (task.type === 'evaluate') await this.#evaluate(task, fence)
    else if (task.type === 'notify')
      await this.#underLease(fence, new Invocation(client, () => this.#notify(fence)))
    else await this.#execute(task, fence)
    this.#afterTask(task, fence)
  }

  #afterTask(task: Task, fence: Fence): void {
    const { client } = this
    const { attempt, failure, workflow } = client.journal
    // Later runs reserve for a history like this one.
    if (workflow !== undefined && task.type === 'execute')
      this.#ports.limiter.recordResult(poolOf(this.#runType, task), workflow.bytes + client.callBytes)
    // Its next claim reserves again.
    if (client.callBytes > 0 && client.journal.lease === null) this.#releaseExcept([])
    client.callBytes = 0
    const isCompleted = failure === null && isFinished(client.journal)
    if (!isCompleted || attempt !== fence.attempt) return
    this.#ports.count('completed')
    this.#ports.stats?.onOutcome(client.journal)
  }

  async #execute(task: Task, fence: Fence): Promise<void> {
    const { client } = this
    const { planner } = this.#ports
    if (planner.drive !== undefined && task.steps[0] === bodyName) {
      const eventsFor = (outcome: TaskOutcome): RunEvent[] => this.#eventsFor(outcome, fence)
      const reserve = (bytes: number, isUrgent: boolean): boolean => {
        client.callBytes = Math.max(client.callBytes, bytes)
        return this.#ports.limiter.grow(poolOf(this.#runType, task), client, isUrgent)
      }
      return this.#underLease(
        fence,
        new Invocation(client, async () =>
          planner.drive?.({ client, fence, attempts: this.#attempts, eventsFor, reserve }),
        ),
      )
    }
    if (planner.load !== undefined) {
      await this.#underLease(fence, new Invocation(client, async () => planner.load?.()))
      if (!client.holds(fence) || !client.isLeaseFresh) return
    }
    assert(holdsLease(client.journal, fence), 'a step starts only under its lease')
    if (planner.work(task).call !== undefined) return this.#call(task, fence)
    return this.#underLease(fence, new Invocation(client, () => this.#change(task, fence)))
  }

  /** [WF9] Delivers the outcome of a child to its parent. */
  async #notify(fence: Fence): Promise<void> {
    const { client } = this
    const notified = (isDelivered: boolean): RunEvent[] =>
      this.#eventsFor({ type: 'notified', isDelivered }, fence)
    try {
      await client.commitWith(`${this.#runType.type} notify`, undefined, async tx =>
        notified(await this.#ports.notify(tx, client.journal)),
      )
    } catch (error) {
      if (!(error instanceof Fenced))
        this.#attempts.warn(`its parent will be notified later: ${messageOf(error)}`)
      await client.commit(notified(false))
    }
  }

  /** [SG26] Records the results of `when` and `at` before the step starts. */
  #evaluate(task: Task, fence: Fence): Promise<void> {
    const { journal } = this.client
    const step = stepNamed(journal, task.steps[0])
    const input = inputFor(this.#runType, journal, step.name, this.#unstored)
    return this.client.commit(this.#eventsFor(evaluate(this.#runType, step, input, this.#key), fence))
  }

  /** [SG3] A change commits in one transaction with the journal, so it happens exactly once. */
  async #change(task: Task, fence: Fence): Promise<void> {
    const { client } = this
    const { journal, hasDeferredWrite } = client
    const isForward = task.type === 'execute'
    const [first = ''] = task.steps
    let culprits = task.steps
    const span = this.#ports.startSpan(task)
    try {
      await client.commitWith(`${this.#runType.type}${isForward ? `.${first}` : ' undo'}`, span, async tx => {
        let value: unknown
        for (const name of task.steps) {
          culprits = [name]
          const input = this.#ports.planner.input(journal, name, this.#unstored)
          value = await this.#ports.planner
            .work({ type: task.type, steps: [name] })
            .change?.(tx, input, this.#key)
        }
        culprits = task.steps
        if (!isForward) return this.#eventsFor({ type: 'compensated', steps: task.steps }, fence)
        const result = requireResult(this.#runType, journal, first, value)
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
          ? rejection(error)
          : this.#failed({ type: task.type, steps: culprits }, failureKind(error), error)
      await client.commit(this.#eventsFor(outcome, fence))
    }
  }

  /** [SG4, SG7] The claim has recorded the call as in doubt, so a takeover knows that it may have happened. */
  async #call(task: Task, fence: Fence, adopted?: RunningCall): Promise<void> {
    const { client } = this
    const { planner } = this.#ports
    const attempt = this.#attemptOf(task)
    const isForward = task.type === 'execute'
    assert(!client.hasDeferredWrite, 'a call starts only after its claim has committed')
    const hadFailed = adopted === undefined && client.journal.failure !== null
    let rollback: Invocation | undefined
    const onWake = (): string | undefined => {
      if (rollback === undefined || rollback.hasSucceeded) rollback = this.#startRollback(fence)
      return hadFailed ? undefined : client.journal.failure?.message
    }
    const input = planner.input(client.journal, attempt.step.name, this.#unstored)
    const run = (context: StepContext): unknown =>
      planner.work(task).call?.(input, planner.idempotencyKey(attempt.step), context)
    const call = await (adopted === undefined
      ? this.#attempts.call(attempt, fence, run, onWake)
      : this.#attempts.supervise(adopted, attempt, fence, onWake))
    if (rollback !== undefined) await this.#underLease(fence, rollback)
    // The steps of a workflow are replaced as its compensation proceeds.
    if (!client.journal.steps.some(({ name }) => name === attempt.step.name)) return
    const isAbandoned = call.end === undefined
    const committed = this.#commitOutcome(this.#outcomeOf(call, task), task, fence)
    call.dropValue()
    // No `await`, which would retain the returned value beside its copy.
    if (!isAbandoned || !isForward) return committed
    await committed
    call.ended
      .then(() => client.commit([{ type: 'returned', attempt: fence.attempt, step: attempt.step.name }]))
      .catch(this.#ports.onError)
  }

  /** Not `async`, which would retain `outcome`. */
  #commitOutcome(outcome: TaskOutcome, task: Task, fence: Fence): Promise<void> | undefined {
    if (outcome.type === 'succeeded') {
      const bytes = heapSizeOf(outcome.result)
      const stepPool = poolOf(this.#runType, task)
      this.#ports.limiter.recordResult(stepPool, bytes)
      const pool = bytes > smallRowBytes ? resultPool(stepPool, bytes) : undefined
      if (pool === undefined) return this.#commitOrDefer(outcome, task, fence)
      if (!this.#acquire([pool])) return this.#commitLater(toBuffer(outcome), pool, fence)
    }
    return this.client.commit(this.#eventsFor(outcome, fence))
  }

  /** [SG35] The result of a call can share the commit of the `change` that follows it. */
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
    while (!this.#acquire([pool])) await this.client.waitRenewing(fence, never)
    return this.client.commit(this.#eventsFor(fromBuffer(outcome), fence))
  }

  /** [SG11] Releases what the run holds, without waiting for its running call. */
  #startRollback(fence: Fence): Invocation | undefined {
    const { journal } = this.client
    const steps = pendingRollback(journal)
    if (steps.length === 0 || !this.client.holds(fence)) return undefined
    if (!steps.every(step => supports(this.#runType.specs, journal, step))) return undefined
    return new Invocation(this.client, async () => {
      if (!steps.every(isRunnable)) await this.#ports.environment.sleep(this.client.renewIntervalMs)
      await this.#change({ type: 'compensate', steps: steps.map(({ name }) => name) }, fence)
    })
  }

  #outcomeOf(call: Invocation, task: Task): TaskOutcome {
    const { end, error } = call
    const [name = ''] = task.steps
    if (end !== undefined && 'value' in end) {
      if (task.type !== 'execute') return { type: 'compensated', steps: task.steps }
      const succeeded = callSucceeded(this.#runType, this.client.journal, name, end.value)
      if (succeeded.resultError === undefined) return succeeded
      this.#unstored.set(name, end.value)
      this.#attempts.warn(`step ${name} succeeded, but its result was not stored: ${succeeded.resultError}`)
      return succeeded
    }
    const attempt = this.#attemptOf(task)
    if (task.type === 'execute' && rejectsStep(error, attempt.step)) return rejection(error)
    return this.#attempts.failureOf(call, attempt)
  }

  #failed(task: Task, kind: Failed['kind'], error: unknown): Failed {
    return this.#attempts.failed(this.#attemptOf(task), kind, error)
  }

  #attemptOf(task: Task): Attempt {
    return {
      task,
      step: stepNamed(this.client.journal, task.steps[0]),
      options: this.#ports.planner.work(task),
    }
  }

  /** [SG14] A callback that hangs must not hold the lease forever. */
  async #report(task: Task, fence: Fence): Promise<void> {
    const { environment, report } = this.#ports
    const isCompleted = runState(this.client.journal) === 'completed'
    const span = isCompleted ? undefined : this.#runType.onFailure && this.#ports.startSpan(task)
    const delivery = new Invocation(this.client, () => inSpan(span, () => report(this.client.journal, span)))
    await this.#underLease(fence, delivery, environment.nowMs() + runLimits.leaseMs)
    span?.end()
    await this.client.commit(this.#eventsFor({ type: 'reported' }, fence))
  }

  async #underLease(fence: Fence, work: Invocation, untilMs = never): Promise<void> {
    while (work.end === undefined && this.#ports.environment.nowMs() < untilMs)
      await this.client.waitRenewing(fence, untilMs)
    if (work.end !== undefined && 'error' in work.end) throw work.end.error
  }

  #poolsFor(journal: Journal): Requirement[] {
    const task = journal.lease?.task
    if (task === undefined || task.steps.length === 0 || task.type === 'evaluate') return []
    const [gapMs, pool] = [gapMsOf(journal), poolOf(this.#runType, task)]
    return gapMs === undefined ? [pool] : [{ name: quarantineName, gapMs, lane: pool.name }, pool]
  }

  #acquire(pools: readonly Requirement[]): boolean {
    const { limiter, quarantine } = this.#ports
    return pools.every(pool => {
      this.#pools.add(pool.name)
      if ('size' in pool) return limiter.acquire(pool, this.client)
      this.#suspect.lane = pool.lane
      return quarantine.enter(this.#suspect, pool.gapMs)
    })
  }

  /** Slots are acquired in order, to avoid deadlock. So none is kept without the first. */
  #releaseExcept(pools: readonly Requirement[]): void {
    const retained = this.#pools.has(pools[0]?.name ?? '') ? pools : []
    for (const name of this.#pools) {
      if (retained.some(pool => pool.name === name)) continue
      this.#pools.delete(name)
      if (name === quarantineName) this.#ports.quarantine.leave(this.#suspect)
      else this.#ports.limiter.release(name, this.client)
    }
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

/** A suspended function retains its temporary values, so it must not read the journal itself. */
function leaseOf({ journal: { lease, attempt } }: JournalClient): Pick<Journal, 'lease' | 'attempt'> {
  return { lease, attempt }
}

function rejection(error: unknown): TaskOutcome {
  return { type: 'rejected', message: messageOf(error), stack: stackOf(error) }
}
