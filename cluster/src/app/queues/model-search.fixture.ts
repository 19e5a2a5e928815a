/** A finite model of one queue over two groups. It runs the real `planAdmission`, `grant`, queue actor, index and journals. */

import type { IndexReader } from '@synod/actors'
import { rowKey } from '../model/actors/keys.ts'
import { namePrefix } from '../model/indexes/row-index.ts'
import type { QueueLimits } from '../model/queues/definition.ts'
import {
  claimEvents,
  fenceOf,
  isUnrecorded,
  type LeasedJob,
  leaseOf,
  type QueueLease,
} from '../model/queues/leases.ts'
import { type QueueState, type QueueUpdate, queueActor } from '../model/queues/queue-actor.ts'
import type { SagaEvent, TaskOutcome } from '../model/sagas/events.ts'
import { copyJournal, isTerminal, type Journal, type StepSpec } from '../model/sagas/journal.ts'
import type { StoredJournal } from '../model/sagas/journal-format.ts'
import { type QueuedStep, ticketsOf } from '../model/sagas/lanes.ts'
import { noEffects, preview, startSaga, transition } from '../model/sagas/transitions.ts'
import { RunIndex, runIndex } from '../replica/run-index.ts'
import { type Admission, planAdmission } from './admission.ts'
import { grant } from './grants.ts'
import type { TicketSource } from './selection.ts'
import { cached, Interned, type Model, type Move, rule } from './state-search.fixture.ts'
import { type Poll, unreceived, WorkerPolls } from './worker-polls.ts'

interface Job {
  readonly group: 0 | 1
  readonly key: string
  readonly priority?: number
  /** No worker has its code. */
  readonly isOrphan?: boolean
}

export interface Scenario {
  readonly limits: QueueLimits
  /** In order of arrival. */
  readonly jobs: readonly Job[]
  /** How many have arrived at the start. */
  readonly arrived: number
  /** Failed attempts, takeovers and cancellations together. */
  readonly faults: number
  /** Whether a worker takes leases. It can then crash or leave, and its responses can be lost or repeated. */
  readonly hasLeases?: boolean
  /** Whether group 1 can be unavailable for an admission. */
  readonly hasOutages?: boolean
  /** Admissions are atomic, and the only faults are failed attempts, so that a scenario can afford more of them. */
  readonly hasOnlyFailures?: boolean
  readonly goals: readonly Goal[]
}

type Goal =
  | 'the concurrency limit is reached'
  | 'the rate limit is reached'
  | 'a retry blocks its key'
  | 'two retries and a first attempt wait'
  | 'two dispatchers compete'
  | 'a plan is stale'
  | 'a leased job runs'
  | 'a lease has expired'
  | 'a leased job is cancelled'

export interface Implementation {
  readonly plan: typeof planAdmission
  readonly grant: typeof grant
  readonly leaseOf: typeof leaseOf
  readonly unreceived: typeof unreceived
  update(state: QueueState, update: QueueUpdate): boolean
}

const methods = queueActor.definition.on as unknown as {
  update(state: QueueState, update: QueueUpdate, context: object): boolean
  depart(state: QueueState, departure: { worker: string; received: number }): void
}

export const correct: Implementation = {
  plan: planAdmission,
  grant,
  leaseOf,
  unreceived,
  update: (state, update) => methods.update(state, update, { timer() {} }),
}

type Read = { readonly group: number } & (
  | { readonly type: 'counts'; readonly leased: readonly LeasedJob[] }
  | { readonly type: 'catchUp' }
  | { readonly type: 'flows'; readonly args: Parameters<TicketSource['flows']> }
  | { readonly type: 'heads'; readonly args: Parameters<TicketSource['heads']> }
)

interface Conditions {
  readonly isOutage?: boolean
  /** The leases of this worker have expired, whether it is slow or has crashed. */
  readonly expired?: string
}

interface Worker {
  readonly id: string
  received: number
  /** The latest response with leases. It can arrive any number of times. */
  response: readonly QueueLease[]
  /** By job: the first attempts in progress. */
  running: Record<number, QueueLease>
}

/** A suspended `planAdmission`. It resumes by running again with the same responses. */
interface Dispatch {
  readonly row: QueueState
  readonly conditions: Conditions
  /** By the number of the read. */
  readonly responses: Readonly<Record<number, unknown>>
  readonly clockReadings: readonly number[]
  readonly pending: readonly (readonly [number, Read])[]
  readonly admission?: Admission | undefined
}

interface Dispatcher {
  dispatch: number
  /** The jobs that it cannot overlook, because they waited before it began. Unused with a limit per key. */
  readonly waiting: readonly number[]
  /** If its replica of group 0 lags: the journals when it began, or last caught up. */
  stale?: readonly number[]
}

interface World {
  row: QueueState
  /** Of the jobs that have arrived. */
  journals: number[]
  slow: Dispatcher | null
  worker: Worker
  /** The jobs that have started under a lease. */
  started: number[]
  faults: number
  nowMs: number
  /** The times of the claims within the last period. */
  claims: number[]
  /** By priority. */
  lastKeys: Record<number, string>
  /** Whether the latest slot went to a retry. */
  wasRetry: boolean
  /** The jobs whose latest attempt has failed, in the order of those failures. */
  failed: number[]
}

const queue = 'mail'
const jobOf = (row: string): number => Number.parseInt(row, 10)
const newWorker = (id: string): Worker => ({ id, received: 0, response: [], running: {} })
const pollOf = ({ id, received }: Worker): Poll => ({
  worker: id,
  lanes: [{ name: 'jobs execute call send', version: 0, free: 2 }],
  leasing: { nowMs: 0, durationMs: 1, received: [[queue, received]] },
})
const failure: TaskOutcome = { type: 'failed', steps: ['send'], kind: 'error', message: '', backoffMs: 1 }

/**
 * Anything can happen between two reads of the slow dispatcher, and before its commit. The fast one plans and commits in
 * one move. The slow one then finishes at once, because its commit must fail whenever it arrives.
 */
export class QueueModel implements Model<World> {
  readonly initial: World
  readonly goals: Model<World>['goals']
  readonly settled: Model<World>['settled'] = {
    rule: 'SG19 every step finishes',
    holds: ({ journals }) =>
      journals.every((id, job) => this.#job(job).isOrphan || isTerminal(this.#journals.get(id))),
  }
  readonly #scenario: Scenario
  readonly #code: Implementation
  readonly #journals = new Interned<StoredJournal>()
  readonly #dispatches = new Interned<Dispatch>()
  readonly #indexes = new Map<string, RunIndex>()
  readonly #resumed = new Map<string, Promise<number>>()

  constructor(scenario: Scenario, bug: Partial<Implementation> = {}) {
    const { limits, arrived, faults } = scenario
    this.#scenario = scenario
    this.#code = { ...correct, ...bug }
    const row = {
      limits,
      sequence: 0,
      admitted: 0,
      unclaimed: 0,
      log: [],
      cursors: {},
      movedAt: scenario.hasOutages ? 0 : undefined,
    }
    this.initial = {
      row,
      worker: newWorker('w'),
      started: [],
      journals: [],
      slow: null,
      faults,
      nowMs: 0,
      claims: [],
      lastKeys: {},
      wasRetry: false,
      failed: [],
    }
    while (this.initial.journals.length < arrived) this.#arrive(this.initial)
    const has = (world: World, status: QueuedStep['status']): boolean => this.#jobs(world, status).length > 0
    const planned = ({ slow }: World): readonly number[] =>
      (slow && this.#dispatches.get(slow.dispatch).admission?.steps.map(step => step.queuedAt - 1)) ?? []
    const leased = (world: World): Journal[] =>
      Object.keys(world.worker.running).map(job => this.#journal(world, Number(job)))
    const goals: Record<Goal, (world: World) => boolean> = {
      'the concurrency limit is reached': world =>
        this.#jobs(world, 'running').length === limits.concurrency && has(world, 'waiting'),
      'the rate limit is reached': world =>
        world.claims.length === limits.rate?.count && has(world, 'waiting'),
      'a retry blocks its key': world =>
        this.#jobs(world, 'paused').includes(0) && this.#jobs(world, 'waiting').includes(1),
      'two retries and a first attempt wait': world =>
        world.failed.length === 2 && this.#jobs(world, 'waiting').length === 3,
      'a leased job runs': world => this.#unrecorded(world).length > 0,
      'a lease has expired': world => leased(world).some(({ isDue, lease }) => isDue && lease),
      'a leased job is cancelled': world => leased(world).some(({ failure }) => failure),
      'two dispatchers compete': world => planned(world).length > 0,
      'a plan is stale': world => planned(world).some(job => !this.#jobs(world, 'waiting').includes(job)),
    }
    this.goals = Object.fromEntries(scenario.goals.map(name => [name, goals[name]]))
  }

  *moves(current: World): Generator<Move<World>> {
    const { jobs, limits } = this.#scenario
    if (current.journals.length < jobs.length)
      yield { name: 'a job arrives', isOptional: true, apply: world => this.#arrive(world) }
    if (current.nowMs < (limits.rate?.perMs ?? 0))
      yield { name: 'time passes', apply: world => world.nowMs++ }
    for (const job of current.journals.keys()) yield* this.#movesOf(current, job)
    yield { name: 'fast admits', apply: world => this.#overtake(world) }
    if (this.#scenario.hasLeases) yield* this.#leaseMoves(current)
    if (this.#scenario.hasOutages)
      yield {
        name: 'fast admits without group 1',
        isOptional: true,
        apply: world => this.#overtake(world, { isOutage: true }),
      }
    if (this.#scenario.hasOnlyFailures) return
    if (current.slow === null) {
      yield {
        name: 'slow begins',
        apply: async world => Object.assign(world, { slow: await this.#begin(world) }),
      }
      yield {
        name: 'slow begins with a lagging replica',
        isOptional: true,
        apply: async world =>
          Object.assign(world, {
            slow: { ...(await this.#begin(world)), stale: this.#snapshot(world.journals) },
          }),
      }
      return
    }
    const { pending } = this.#dispatches.get(current.slow.dispatch)
    if (pending.length === 0) yield { name: 'slow commits', apply: world => this.#finishSlow(world) }
    for (const [at, read] of pending)
      yield {
        name: `slow reads ${read.type} of group ${read.group}`,
        apply: world => this.#respond(world, world.slow as Dispatcher, at, read),
      }
  }

  *#leaseMoves({ row, worker, faults }: World): Generator<Move<World>> {
    const fault = (name: string, apply: (world: World) => unknown): Move<World> => ({
      name,
      isOptional: true,
      apply: world => {
        world.faults -= 1
        return apply(world)
      },
    })
    const response = unreceived(pollOf(worker), queue, row.leases ?? [])
    if (response.length > 0)
      yield { name: 'the leader responds', apply: world => Object.assign(world.worker, { response }) }
    if (worker.response.length > 0)
      yield { name: 'the response arrives', apply: world => this.#receive(world) }
    for (const { worker: expired } of row.leases ?? []) {
      const apply = (world: World): unknown => this.#overtake(world, { expired })
      if (expired !== worker.id) yield { name: 'a lease expires', apply }
      else if (faults > 0) yield fault('the lease of a slow worker expires', apply)
    }
    if (faults === 0 || row.leases === undefined) return
    const replace = (world: World): unknown => Object.assign(world, { worker: newWorker(`${worker.id}+`) })
    yield fault('the worker crashes', replace)
    yield fault('the worker leaves', world => {
      methods.depart(world.row, { worker: worker.id, received: worker.received })
      replace(world)
    })
  }

  /** The worker starts from the copy in the response, whatever has happened to the journal since. */
  #receive(world: World): void {
    const { worker, started } = world
    for (const lease of this.#code.unreceived(pollOf(worker), queue, worker.response)) {
      worker.received = lease.sequence
      for (const job of lease.jobs.map(([row]) => jobOf(row))) {
        rule('QU16 a first attempt starts once', !started.includes(job))
        started.push(job)
        worker.running[job] = lease
      }
    }
    started.sort()
  }

  *#movesOf(current: World, job: number): Generator<Move<World>> {
    const journal = this.#journal(current, job)
    const own = current.worker.running[job]
    if (this.#job(job).isOrphan || (isTerminal(journal) && !journal.lease && !own)) return
    const fence = own ? fenceOf(own) : { owner: 'worker', attempt: journal.attempt }
    const claim = { type: 'claim', owner: 'worker', definition: this.#definitionOf(job) } as const
    const move = (
      name: string,
      isFault: boolean,
      lease: QueueLease | undefined,
      ...events: SagaEvent[]
    ): Move<World> => ({
      name: `job ${job} ${name}`,
      isOptional: isFault,
      apply: world => {
        const recorded = (lease && preview(journal, ...claimEvents(lease, journal))) ?? journal
        if (isFault) world.faults -= 1
        // Only the order of the failures matters, so the wall clock advances with each fault.
        const out = { ...noEffects, wallMs: this.#scenario.faults - world.faults }
        const copy = copyJournal(recorded)
        const next = events.every(event => transition(copy, event, out)) ? copy : recorded
        const hasFailed = (next.steps[0]?.failures ?? 0) > (journal.steps[0]?.failures ?? 0)
        if (hasFailed || isTerminal(next)) world.failed = world.failed.filter(other => other !== job)
        if (hasFailed && !isTerminal(next)) world.failed.push(job)
        if (events.some(event => 'attempt' in event)) delete world.worker.running[job]
        if (next.attempt > journal.attempt) world.claims.push(world.nowMs)
        if (next.failure !== null && leaseOf(world.row.leases, journal.id))
          rule('QU18 a leased job that is cancelled is in doubt', next.steps[0]?.state !== 'pending')
        // Finished jobs are alike, unless they keep a ticket.
        const isGone = isTerminal(next) && ticketsOf(next).length === 0
        world.journals[job] = this.#journals.id(
          isGone ? { ...startSaga({ args: null, definition: [] }, noEffects), id: '', revision: 0 } : next,
        )
      },
    })
    const isRunning = own !== undefined || journal.lease?.owner === 'worker'
    const takeover = move(
      'is taken over',
      isRunning,
      undefined,
      { type: 'wake' },
      { ...claim, owner: 'other' },
    )
    if (own && journal.isLeasable) yield move('records its claim', false, own)
    if (isRunning) yield move('succeeds', false, own, { type: 'succeeded', ...fence })
    else if (journal.lease !== null) yield takeover
    else if (journal.isDue) yield move('is claimed', false, undefined, claim)
    else if (journal.steps[0]?.backoffMs !== undefined)
      yield move('ends its backoff', false, undefined, { type: 'wake' })
    if (current.faults === 0) return
    if (isRunning) yield move('fails', true, own, { ...failure, ...fence })
    if (this.#scenario.hasOnlyFailures) return
    const lease = this.#code.leaseOf(current.row.leases, journal.id)
    if (journal.lease === null) yield move('is cancelled', true, lease, { type: 'cancel', message: '' })
    else if (isRunning) yield takeover
    if (!isRunning && journal.isDue) yield move('loses its slot', true, undefined, { type: 'release' })
  }

  check(world: World): void {
    const { concurrency, rate, perKey } = this.#scenario.limits
    if (concurrency)
      rule(
        'QU1 the slots are limited',
        [...this.#jobs(world, 'admitted', 'running'), ...this.#unrecorded(world)].length <= concurrency,
      )
    if (rate) rule('QU3 the claims of a period are limited', world.claims.length <= rate.count)
    if (perKey === undefined) return
    const retries = this.#jobs(world, 'waiting').filter(
      job => this.#journals.get(world.journals[job] as number).attempt > 0,
    )
    const keys = [
      ...retries,
      ...this.#unrecorded(world),
      ...this.#jobs(world, 'admitted', 'running', 'paused'),
    ].map(job => this.#job(job).key)
    rule(
      'QU5 the steps of a key are limited',
      keys.every(key => keys.filter(one => one === key).length <= perKey.concurrency),
    )
  }

  /** Between admissions, only the ages of the log entries matter, and the sequence number does not. */
  normalize(world: World): void {
    const { row, nowMs } = world
    const perMs = row.limits?.rate?.perMs ?? 0
    world.claims = world.claims.filter(atMs => atMs + perMs > nowMs)
    if (world.slow !== null) return
    world.claims = world.claims.map(atMs => atMs - nowMs)
    world.row = {
      ...row,
      sequence: this.#scenario.hasLeases ? row.sequence : 0,
      admitted: this.#scenario.hasOutages ? Math.min(1, row.admitted) : 0,
      unclaimed: perMs && row.unclaimed,
      log: row.log.map(([atMs, count]) => [Math.max(atMs - nowMs, -perMs), count]),
    }
    world.nowMs = 0
  }

  #job(job: number): Required<Job> {
    return { priority: 0, isOrphan: false, ...(this.#scenario.jobs[job] as Job) }
  }

  #jobs({ journals }: World, ...statuses: QueuedStep['status'][]): number[] {
    return [...journals.keys()].filter(job =>
      ticketsOf(this.#journals.get(journals[job] as number)).some(({ status }) => statuses.includes(status)),
    )
  }

  #journal({ journals }: World, job: number): StoredJournal {
    return this.#journals.get(journals[job] as number)
  }

  /** The jobs that are running, although their journals show no claim. */
  #unrecorded(world: World): number[] {
    return Object.keys(world.worker.running)
      .map(Number)
      .filter(job => this.#journal(world, job).isLeasable)
  }

  #definitionOf(job: number): StepSpec[] {
    const { key, priority } = this.#job(job)
    return [{ name: 'send', kind: 'call', queue: { name: queue, key, priority } }]
  }

  #arrive({ journals }: World): void {
    const out = { ...noEffects, order: () => journals.length + 1 }
    const journal = startSaga({ args: null, definition: this.#definitionOf(journals.length) }, out)
    const isLeasable = this.#scenario.hasLeases || undefined
    journals.push(this.#journals.id({ ...journal, id: String(journals.length), revision: 0, isLeasable }))
  }

  /** Omits group 1, so that it does not distinguish states. */
  #snapshot(journals: readonly number[]): number[] {
    return journals.map((id, job) => (this.#job(job).group === 0 ? id : 0))
  }

  async #begin(world: World, conditions: Conditions = {}): Promise<Dispatcher> {
    const id = this.#dispatches.id({
      row: world.row,
      conditions,
      responses: {},
      clockReadings: [],
      pending: [],
    })
    return {
      dispatch: await this.#resume(id, {}, world.nowMs),
      waiting: this.#scenario.limits.perKey || conditions.isOutage ? [] : this.#waiting(world),
    }
  }

  async #respond({ journals, nowMs }: World, dispatcher: Dispatcher, at: number, read: Read): Promise<void> {
    if (read.type === 'catchUp') dispatcher.stale &&= this.#snapshot(journals)
    const visible = read.group === 0 ? (dispatcher.stale ?? journals) : journals
    const own = [...visible.entries()].filter(([job]) => this.#job(job).group === read.group)
    const index = cached(this.#indexes, own.join(), () =>
      indexOver(
        own.map(([job, id]) => [
          rowKey(this.#job(job).isOrphan ? 'orphans' : 'jobs', String(job)),
          this.#journals.get(id),
        ]),
      ),
    )
    const journalOf = (row: string): StoredJournal => this.#journals.get(visible[jobOf(row)] as number)
    dispatcher.dispatch = await this.#resume(
      dispatcher.dispatch,
      { [at]: responseTo(read, index, journalOf) },
      nowMs,
    )
  }

  #resume(id: number, responses: Dispatch['responses'], nowMs: number): Promise<number> {
    return cached(this.#resumed, JSON.stringify([id, responses, nowMs]), async () => {
      const before = this.#dispatches.get(id)
      return this.#dispatches.id(
        await resume(
          this.#code,
          this.#scenario,
          { ...before, responses: { ...before.responses, ...responses } },
          nowMs,
        ),
      )
    })
  }

  async #overtake(world: World, conditions?: Conditions): Promise<void> {
    if (await this.#finish(world, await this.#begin(world, conditions))) await this.#finishSlow(world)
  }

  async #finishSlow(world: World): Promise<void> {
    if (world.slow !== null) await this.#finish(world, world.slow)
    world.slow = null
  }

  /** Resolves to whether it has committed. */
  async #finish(world: World, dispatcher: Dispatcher): Promise<boolean> {
    for (;;) {
      const { pending, admission } = this.#dispatches.get(dispatcher.dispatch)
      if (pending[0] === undefined)
        return admission !== undefined && this.#commit(world, admission, dispatcher)
      await this.#respond(world, dispatcher, ...pending[0])
    }
  }

  /** One transaction, as in `QueueStore.exchange`. */
  async #commit(world: World, admission: Admission, dispatcher: Dispatcher): Promise<boolean> {
    const draft = { ...world, row: { ...world.row }, journals: [...world.journals] }
    const apply = async (row: string, ...events: readonly SagaEvent[]): Promise<boolean> => {
      const next = preview(this.#journal(draft, jobOf(row)), ...events)
      if (next !== undefined) draft.journals[jobOf(row)] = this.#journals.id(next)
      return next !== undefined
    }
    const polls = new WorkerPolls()
    polls.record(pollOf(world.worker), 0)
    const leases = await this.#code.grant(admission, polls.lessees(queue, world.row, 0), 0, {
      read: async row => this.#journal(draft, jobOf(row)),
      apply: (row, _id, events) => apply(row, ...events),
      admit: ({ row, queuedAt }) => apply(row, { type: 'admit', queuedAt }),
      update: async update => this.#code.update(draft.row, update),
      sourceOf: row => String(this.#job(jobOf(row)).group),
    })
    if (leases === undefined) return false
    Object.assign(world, draft)
    this.check(world)
    for (const { row } of admission.steps) this.#checkOrder(world, jobOf(row), dispatcher)
    return true
  }

  #waiting(world: World): number[] {
    const isLeased = (job: number): unknown =>
      this.#journal(world, job).isLeasable && leaseOf(world.row.leases, String(job))
    return this.#jobs(world, 'waiting').filter(job => !this.#job(job).isOrphan && !isLeased(job))
  }

  #checkOrder(world: World, job: number, { waiting }: Dispatcher): void {
    const { key, priority } = this.#job(job)
    const isRetry = world.failed.includes(job)
    // A retry whose key has had the last turn yields to the next key.
    const hadTurn = world.failed.some(
      one => this.#job(one).key !== key && this.#job(one).key === world.lastKeys[priority],
    )
    for (const left of this.#waiting(world)) {
      const other = this.#job(left)
      const isOtherRetry = world.failed.includes(left)
      const isOrdered = other.key === key && (this.#scenario.limits.perKey || !(isRetry || isOtherRetry))
      rule('QU4 a key keeps its order', !isOrdered || other.priority !== priority || left > job)
      if (isOrdered && isOtherRetry && this.#scenario.hasOnlyFailures)
        rule('QU5 no lower priority of its key passes a retry', other.priority <= priority)
      if (!waiting.includes(left)) continue
      rule('QU4 higher priorities go first', isOtherRetry || other.priority <= priority)
      if (isRetry !== isOtherRetry)
        rule(
          'QU20 retries and first attempts take turns',
          isRetry !== world.wasRetry || (!isRetry && (other.priority < priority || hadTurn)),
        )
      else if (other.priority !== priority) continue
      else if (!isRetry) rule('QU4 keys take turns', other.key === key || world.lastKeys[priority] !== key)
      else if (other.key === key)
        rule(
          'QU20 the retries of a key go in order of failure',
          world.failed.indexOf(job) < world.failed.indexOf(left),
        )
    }
    if (!isRetry) world.lastKeys[priority] = key
    world.wasRetry = isRetry
  }
}

/** Runs the plan until it ends, or needs responses that it does not have. */
async function resume(
  { plan }: Implementation,
  { jobs }: Scenario,
  { row, conditions, responses, clockReadings: known }: Dispatch,
  nowMs: number,
): Promise<Dispatch> {
  const pending: [number, Read][] = []
  const clockReadings: number[] = []
  let reads = 0
  const request = (read: Read): Promise<never> => {
    const at = reads++
    return at in responses
      ? Promise.resolve(responses[at] as never)
      : new Promise(() => pending.push([at, read]))
  }
  const planning = plan(row, ['refill', 'cleanup'], {
    missing: conditions.isOutage ? ['1'] : [],
    demand: lane => (lane.startsWith('jobs ') ? jobs.length : 0),
    hasExpired: ({ worker }) => worker === conditions.expired,
    sources: (conditions.isOutage ? [0] : [0, 1]).map(
      (group): TicketSource => ({
        id: String(group),
        has: one => jobs[jobOf(one)]?.group === group,
        counts: leased => request({ group, type: 'counts', leased }),
        flows: (...args) => request({ group, type: 'flows', args }),
        heads: (...args) => request({ group, type: 'heads', args }),
      }),
    ),
    now() {
      const ms = known[clockReadings.length] ?? nowMs
      clockReadings.push(ms)
      return { earliestMs: ms, latestMs: ms, wallMs: ms }
    },
    catchUp: () => request({ group: 0, type: 'catchUp' }),
    pause: async () => undefined,
  })
  const admission = await Promise.race([
    planning,
    new Promise<undefined>(resolve => setImmediate(resolve, undefined)),
  ])
  return pending.length > 0
    ? { row, conditions, responses, clockReadings, pending }
    : { row, conditions, responses: {}, clockReadings: [], pending, admission }
}

function responseTo(read: Read, index: RunIndex, journalOf: (row: string) => StoredJournal): unknown {
  if (read.type === 'catchUp') return null
  if (read.type === 'counts')
    return {
      ...index.counts(queue, false),
      unrecorded: read.leased.filter(job => isUnrecorded(job, journalOf(job[0]))).map(([, id]) => id),
    }
  if (read.type === 'flows') return index.flows(queue, ...read.args)
  const [flows, depth, perKey, filter] = read.args
  return flows.map(flow => index.head(queue, flow, depth, perKey, filter))
}

export function indexOver(rows: readonly (readonly [string, Journal])[]): RunIndex {
  const entries = rows.flatMap(
    ([row, $saga]) => runIndex.entries?.(namePrefix + row, { value: { state: { $saga } } }) ?? [],
  )
  const positions = entries.flatMap(entry => entry.positions).sort()
  const counters = new Map<string, number>()
  for (const [name, count] of entries.flatMap(({ tally }) => tally).sort())
    counters.set(name, (counters.get(name) ?? 0) + count)
  return new RunIndex({
    count: (name: string) => counters.get(name) ?? 0,
    counters: (prefix: string) => [...counters].filter(([name]) => name.startsWith(prefix)),
    scan: ({ from, to }: { from: string; to: string }) => positions.filter(one => one >= from && one < to),
  } as unknown as IndexReader)
}
