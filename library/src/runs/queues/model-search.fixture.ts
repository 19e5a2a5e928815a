/**
 * A finite model of one queue over two groups. It runs the real `planAdmission`, `grant`, `changeChunk`, queue actor, index, and
 * full and short journals.
 */

import type { IndexReader } from '@synod/actors'
import { actorIn } from '../../data/model/actors/keys.ts'
import type { Row } from '../../data/model/actors/row.ts'
import { namePrefix } from '../../data/model/indexes/row-index.ts'
import { RunIndex, runIndex, type WaitingStep } from '../../data/replica/run-index.ts'
import type { ChunkChange } from '../jobs/model/chunk-actor.ts'
import { type ChunkOutcome, nextLeaseToEnd } from '../jobs/model/chunk-transitions.ts'
import { type Chunk, chunkRow, placeOf } from '../jobs/model/chunks.ts'
import type { Fence, RunEvent, TaskOutcome } from '../journal/events.ts'
import { isTerminal, type Journal, type StepSpec } from '../journal/journal.ts'
import type { QueuedStep } from '../journal/lanes.ts'
import { type Admission, planAdmission } from './admission.ts'
import { grant } from './grants.ts'
import type { QueueLimits } from './model/definition.ts'
import { fenceOf, type Grant } from './model/grants.ts'
import { type QueueState, type QueueUpdate, queueActor } from './model/queue-actor.ts'
import { recordableParts } from './outcome-reports.ts'
import {
  chunkKey,
  correctRows,
  type Form,
  finished,
  inChunk,
  JobRows,
  type ModelJournal,
  type RowCode,
  type Rows,
  rowOf,
  settings,
} from './rows-search.fixture.ts'
import type { TicketSource } from './selection.ts'
import { cached, Interned, type Model, type Move, rule } from './state-search.fixture.ts'
import { type Poll, unreceived, WorkerPolls } from './worker-polls.ts'

interface Job {
  readonly group: 0 | 1
  readonly key: string
  readonly priority?: number
  /** No worker has its code. */
  readonly isOrphan?: boolean
  /** Default: `full`. There is one chunk, in group 0. Its jobs arrive together with those between them. */
  readonly form?: Form
}

export interface Scenario {
  readonly limits: QueueLimits
  /** In order of arrival. */
  readonly jobs: readonly Job[]
  /** How many have arrived at the start. */
  readonly arrived: number
  /** Failed attempts, takeovers, cancellations and the faults of the worker together. */
  readonly faults: number
  /** How many jobs a worker takes in one grant. It can crash, leave or decline, and its messages can be lost or repeated. */
  readonly grantSize?: number
  /** Whether group 1 can be unavailable for an admission. */
  readonly hasOutages?: boolean
  /** No second leader competes, so that a scenario can afford more jobs. */
  readonly isAtomic?: boolean
  /** Admissions are atomic, and the only faults are failed attempts, so that a scenario can afford more of them. */
  readonly hasOnlyFailures?: boolean
  /** The only faults are crashes of the worker. */
  readonly hasOnlyCrashes?: boolean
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
  | 'a job is declined'
  | 'an admission completes a job and leases the next'
  | 'an admission promotes a job'
  | 'a chunk has two leases'
  | 'an outcome arrives after a promotion'
  | 'a short journal runs'
  | 'a short journal is expanded while it runs'
  | 'a short journal is expanded by its admission'
  | 'the last job begins'

export interface Implementation extends RowCode {
  readonly plan: typeof planAdmission
  readonly grant: typeof grant
  readonly recordableParts: typeof recordableParts
  readonly unreceived: typeof unreceived
  update(state: QueueState, update: QueueUpdate): boolean
}

const methods = queueActor.definition.on as unknown as {
  update(state: QueueState, update: QueueUpdate, context: object): boolean
  depart(state: QueueState, worker: string): Grant[]
}

export const correct: Implementation = {
  ...correctRows,
  plan: planAdmission,
  grant,
  recordableParts,
  unreceived,
  update: (state, update) => methods.update(state, update, { timer() {} }),
}

type Read = { readonly group: number } & (
  | { readonly type: 'counts' }
  | { readonly type: 'catchUp' }
  | { readonly type: 'flows'; readonly args: Parameters<TicketSource['flows']> }
  | { readonly type: 'heads'; readonly args: Parameters<TicketSource['heads']> }
)

interface Conditions {
  readonly isOutage?: boolean
  /** The leader takes the leases of all grants for ended, whether their worker is slow or has crashed. */
  readonly hasTimedOut?: boolean
  /** The reports of the worker are lost or late. */
  readonly lacksReports?: boolean
}

interface Worker {
  readonly id: string
  received: number
  /** The latest response with grants. It can arrive any number of times. */
  response: readonly Grant[]
  /** By job: the first attempts whose end the worker has not seen recorded. */
  readonly held: Record<number, { readonly fence: Fence; phase: 'running' | 'returned' | 'declined' }>
}

/** A suspended `planAdmission`. It resumes by running again with the same responses. */
interface Dispatch {
  readonly row: QueueState
  readonly isOutage: boolean
  /** The sequence numbers of the settled grants. */
  readonly settled: readonly number[]
  readonly completed: readonly ChunkOutcome[]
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
  /** If its replica of group 0 lags: the rows when it began, or last caught up. */
  stale?: Rows
}

interface World extends Rows {
  row: QueueState
  slow: Dispatcher | null
  worker: Worker
  /** By job: the owner that has reported its outcome. A report can reach a leader any number of times. */
  reports: Record<number, string>
  /** The jobs that have started under a grant. */
  started: number[]
  faults: number
  nowMs: number
  /** The times of the claims within the last period. */
  claims: number[]
  /** By priority. */
  lastKeys: Record<number, string>
  /** Whether the latest slot went to a retry. */
  wasRetry: boolean
  /** By job: when its latest attempt has failed. One crash ends several attempts at the same time. */
  failedAt: Record<number, number>
}

const queue = 'mail'
const jobOf = ({ row, position }: Pick<WaitingStep, 'row' | 'position'>): number =>
  position ?? (placeOf(actorIn(row)?.key ?? '')?.position as number)
const jobsOf = ({ rows }: Grant): readonly number[] =>
  rows.flatMap(([row, , positions]) => positions ?? jobOf({ row }))
const newWorker = (id: string): Worker => ({ id, received: 0, response: [], held: {} })
const replaceWorker = (world: World): World =>
  Object.assign(world, { worker: newWorker(`${world.worker.id}+`) })
const pollOf = ({ id, received }: Worker, free = 0): Poll => ({
  worker: id,
  lanes: [{ name: 'jobs execute call run', version: 0, free }],
  grantee: { nowMs: 0, durationMs: 1, received: [[queue, received]] },
})
const fault = (name: string, apply: (world: World) => unknown): Move<World> => ({
  name,
  isOptional: true,
  apply: world => {
    world.faults -= 1
    return apply(world)
  },
})
const failure: TaskOutcome = { type: 'failed', steps: ['run'], kind: 'error', message: '', backoffMs: 1 }

/**
 * Anything can happen between two reads of the slow dispatcher, and before its commit. The fast one plans and commits in
 * one move. The slow one then finishes at once, because its commit must fail whenever it arrives.
 */
export class QueueModel implements Model<World> {
  readonly initial: World
  readonly goals: Model<World>['goals']
  readonly settled: Model<World>['settled'] = {
    rule: 'SG19 every step finishes',
    holds: world =>
      world.journals.every((_, job) => this.#job(job).isOrphan || isTerminal(this.#rows.journal(world, job))),
  }
  readonly #scenario: Scenario
  readonly #code: Implementation
  readonly #rows: JobRows
  readonly #allJobs: readonly Required<Job>[]
  readonly #dispatches = new Interned<Dispatch>()
  readonly #completed = new Map<string, ChunkOutcome[]>()
  readonly #indexes = new Map<string, RunIndex>()
  readonly #resumed = new Map<string, Promise<number>>()

  constructor(scenario: Scenario, bug: Partial<Implementation> = {}) {
    const { limits, arrived, faults } = scenario
    this.#scenario = scenario
    this.#code = { ...correct, ...bug }
    this.#rows = new JobRows(this.#code)
    this.#allJobs = scenario.jobs.map(job => ({ priority: 0, isOrphan: false, form: 'full', ...job }))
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
      reports: {},
      started: [],
      journals: [],
      chunk: 0,
      slow: null,
      faults,
      nowMs: 0,
      claims: [],
      lastKeys: {},
      wasRetry: false,
      failedAt: {},
    }
    while (this.initial.journals.length < arrived) this.#arrive(this.initial)
    const has = (world: World, status: QueuedStep['status']): boolean => this.#jobs(world, status).length > 0
    const planned = ({ slow }: World): readonly number[] =>
      (slow && this.#dispatches.get(slow.dispatch).admission?.steps.map(jobOf)) ?? []
    const leased = (world: World): ModelJournal[] =>
      Object.keys(world.worker.held).map(job => this.#rows.journal(world, Number(job)))
    const headOf = (world: World): Chunk | undefined => this.#rows.chunk(world).head
    const goals: Record<Goal, (world: World) => boolean> = {
      'the concurrency limit is reached': world =>
        this.#jobs(world, 'running').length === limits.concurrency && has(world, 'waiting'),
      'the rate limit is reached': world =>
        world.claims.length === limits.rate?.count && has(world, 'waiting'),
      'a retry blocks its key': world =>
        this.#jobs(world, 'paused').includes(0) && this.#jobs(world, 'waiting').includes(1),
      'two retries and a first attempt wait': world =>
        Object.keys(world.failedAt).length === 2 && this.#jobs(world, 'waiting').length === 3,
      'a leased job runs': world => leased(world).length > 0,
      'a lease has expired': world => leased(world).some(({ isDue, lease }) => isDue && lease),
      'a leased job is cancelled': world => leased(world).some(({ failure }) => failure),
      'a job is declined': world =>
        this.#jobs(world, 'admitted').some(job => this.#rows.journal(world, job).attempt > 0),
      'an admission completes a job and leases the next': ({ slow }) =>
        slow !== null &&
        this.#dispatches.get(slow.dispatch).completed.length > 0 &&
        this.#dispatches.get(slow.dispatch).admission?.steps[0]?.position !== undefined,
      'an admission promotes a job': world =>
        this.#jobs(world, 'admitted').some(job => this.#job(job).form === 'chunk'),
      'a chunk has two leases': world => headOf(world)?.leases.length === 2,
      'an outcome arrives after a promotion': world =>
        Object.keys(world.reports).some(job => world.journals[Number(job)] !== inChunk),
      'a short journal runs': world => leased(world).some(({ shortRow }) => shortRow),
      'a short journal is expanded while it runs': world =>
        this.#jobs(world, 'running').some(
          job =>
            job in world.worker.held &&
            this.#job(job).form === 'short' &&
            !this.#rows.journal(world, job).shortRow,
        ),
      'a short journal is expanded by its admission': world =>
        this.#jobs(world, 'admitted').some(
          job => this.#job(job).form === 'short' && this.#rows.journal(world, job).attempt === 0,
        ),
      'the last job begins': world => this.#jobs(world, 'running').includes(scenario.jobs.length - 1),
      'two dispatchers compete': world => planned(world).length > 0,
      'a plan is stale': world => planned(world).some(job => !this.#jobs(world, 'waiting').includes(job)),
    }
    this.goals = Object.fromEntries(scenario.goals.map(name => [name, goals[name]]))
  }

  *moves(actual: World): Generator<Move<World>> {
    const { jobs, limits, hasOnlyCrashes } = this.#scenario
    const { row, worker, faults } = actual
    if (faults > 0 && (row.grants !== undefined || Object.keys(worker.held).length > 0))
      yield fault('the worker crashes', replaceWorker)
    const current = hasOnlyCrashes ? { ...actual, faults: 0 } : actual
    if (current.journals.length < jobs.length)
      yield { name: 'a job arrives', isOptional: true, apply: world => this.#arrive(world) }
    if (current.nowMs < (limits.rate?.perMs ?? 0))
      yield { name: 'time passes', apply: world => world.nowMs++ }
    for (const job of current.journals.keys()) yield* this.#movesOf(current, job)
    yield { name: 'fast admits', apply: world => this.#overtake(world) }
    if (this.#scenario.grantSize) yield* this.#grantMoves(current)
    yield* this.#chunkMoves(current)
    if (this.#scenario.hasOutages)
      yield {
        name: 'fast admits without group 1',
        isOptional: true,
        apply: world => this.#overtake(world, { isOutage: true }),
      }
    if (this.#scenario.hasOnlyFailures || this.#scenario.isAtomic) return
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
            slow: { ...(await this.#begin(world)), stale: this.#snapshot(world) },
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

  *#grantMoves(current: World): Generator<Move<World>> {
    const { row, worker, faults, reports } = current
    const response = unreceived(pollOf(worker), queue, row.grants ?? [])
    if (response.length > 0)
      yield { name: 'the leader responds', apply: world => Object.assign(world.worker, { response }) }
    if (worker.response.length > 0)
      yield { name: 'the response arrives', apply: world => this.#receive(world, 'running') }
    if (Object.keys(reports).length > 0)
      yield {
        name: 'fast admits without the reports',
        isOptional: true,
        apply: world => this.#overtake(world, { lacksReports: true }),
      }
    if (faults === 0) return
    if (worker.response.some(({ sequence }) => sequence > worker.received))
      yield fault('the worker declines', world => this.#receive(world, 'declined'))
    if (response.length > 0)
      yield fault('fast admits after a timeout', world => this.#overtake(world, { hasTimedOut: true }))
    if (response.length > 0)
      yield fault('the worker leaves', async world => {
        for (const one of unreceived(pollOf(worker), queue, methods.depart(world.row, worker.id)))
          for (const job of jobsOf(one)) {
            await this.#rows.change(world, { promoted: [job] })
            this.#apply(world, job, { type: 'decline', ...fenceOf(one) })
          }
        replaceWorker(world)
      })
  }

  /** The worker starts from the copy in the response, whatever has happened to the job since. */
  #receive({ worker, started }: World, phase: 'running' | 'declined'): void {
    for (const one of this.#code.unreceived(pollOf(worker), queue, worker.response)) {
      worker.received = one.sequence
      for (const job of jobsOf(one)) {
        rule('QU16 a grant starts once', !started.includes(job))
        started.push(job)
        worker.held[job] = { fence: fenceOf(one), phase }
      }
    }
    started.sort()
  }

  /** Whether a lease belongs to a process that is alive, and has the job or can still receive it. */
  #isAlive({ row, worker }: World, job: number, owner: string | undefined): boolean {
    if (owner === 'worker') return true
    const grants = unreceived(pollOf(worker), queue, row.grants ?? [])
    return [worker.held[job]?.fence, ...grants.map(fenceOf)].some(fence => fence && fence.owner === owner)
  }

  *#chunkMoves(current: World): Generator<Move<World>> {
    const { head, timer } = this.#rows.chunk(current)
    if (head === undefined) return
    const change = (name: string, one: ChunkChange): Move<World> => ({
      name,
      apply: world => this.#rows.change(world, one),
    })
    if (head.completions.length > 0)
      yield { ...change('the completed jobs expire', { expires: true }), isOptional: true }
    if (timer === 'due') yield change('the timer of the chunk fires', {})
    if (timer !== 'set') return
    const { owner, positions = [] } = nextLeaseToEnd(head) ?? {}
    const apply = (world: World): void => this.#rows.makeDue(world)
    if (!positions.some(job => this.#isAlive(current, job, owner))) yield { name: 'a lease ends', apply }
    else if (current.faults > 0) yield fault('the lease of a slow worker ends', apply)
  }

  /** [JB75, JB76] Every other event needs a journal. */
  *#movesInChunk(current: World, job: number): Generator<Move<World>> {
    const own = current.worker.held[job]
    if (own?.phase === 'running')
      yield {
        name: `job ${job} returns, and is reported`,
        apply: ({ worker, reports }) => {
          worker.held[job] = { ...own, phase: 'returned' }
          reports[job] = own.fence.owner
        },
      }
    if (own?.phase === 'returned' && isTerminal(this.#rows.journal(current, job)))
      yield { name: `job ${job} is confirmed`, apply: ({ worker }) => delete worker.held[job] }
    if (own !== undefined || current.faults > 0)
      yield {
        name: `job ${job} is promoted`,
        isOptional: own === undefined,
        apply: world => this.#rows.change(world, { promoted: [job] }),
      }
  }

  *#movesOf(current: World, job: number): Generator<Move<World>> {
    if (current.journals[job] === inChunk) return yield* this.#movesInChunk(current, job)
    const journal = this.#rows.journal(current, job)
    const own = current.worker.held[job]
    if (this.#job(job).isOrphan || (isTerminal(journal) && !journal.lease && !own)) return
    const claim = { type: 'claim', owner: 'worker', definition: this.#definitionOf(job) } as const
    const move = (name: string, isFault: boolean, ...events: RunEvent[]): Move<World> => {
      const apply = (world: World): void => this.#apply(world, job, ...events)
      return isFault ? fault(`job ${job} ${name}`, apply) : { name: `job ${job} ${name}`, apply }
    }
    const isAlive = this.#isAlive(current, job, journal.lease?.owner)
    const takeover = move('is taken over', isAlive, { type: 'wake' }, { ...claim, owner: 'other' })
    const fences = own && own.phase !== 'declined' ? [own.fence] : []
    if (journal.lease?.owner === 'worker') fences.push({ owner: 'worker', attempt: journal.attempt })
    for (const fence of fences) yield move('succeeds', false, { type: 'succeeded', ...fence })
    if (own?.phase === 'declined') yield move('is declined', false, { type: 'decline', ...own.fence })
    if (journal.lease !== null) {
      if (!isAlive) yield takeover
    } else if (journal.isDue) yield move('is claimed', false, claim)
    else if (journal.steps[0]?.backoffMs !== undefined)
      yield move('ends its backoff', false, { type: 'wake' })
    if (current.faults === 0) return
    if (own?.phase !== 'returned')
      for (const fence of fences) yield move('fails', true, { ...failure, ...fence })
    if (this.#scenario.hasOnlyFailures) return
    if (journal.lease?.owner !== 'worker') yield move('is cancelled', true, { type: 'cancel', message: '' })
    if (isAlive && journal.shortRow) yield move('outlasts its lease', true, { type: 'wake' })
    if (isAlive) yield takeover
    else if (journal.isDue) yield move('loses its slot', true, { type: 'release' })
  }

  #apply(world: World, job: number, ...events: RunEvent[]): void {
    const [{ owner, attempt }, journal] = [events[0] as Partial<Fence>, this.#rows.journal(world, job)]
    const before = world.journals[job]
    // Only the order of the failures matters, so the wall clock advances with each fault.
    const wallMs = this.#scenario.faults - world.faults
    const isShortWrite = events[0]?.type === 'succeeded' && this.#rows.completeShort(world, job, events[0])
    const next = isShortWrite ? this.#rows.journal(world, job) : this.#rows.apply(world, job, events, wallMs)
    if (attempt !== undefined) {
      rule(
        'JB74 an outcome counts only from the holder of the lease',
        journal.lease?.owner === owner || world.journals[job] === before,
      )
      if (owner !== 'worker') delete world.worker.held[job]
    }
    // [QU20] An attempt that was lost also makes its step a retry.
    const hasFailed = journal.lease !== null && next.lease === null && events[0]?.type !== 'decline'
    if (isTerminal(next)) delete world.failedAt[job]
    else if (hasFailed) world.failedAt[job] = wallMs
    if (next.attempt > journal.attempt) world.claims.push(world.nowMs)
  }

  check(world: World): void {
    const { concurrency, rate, perKey } = this.#scenario.limits
    this.#rows.check(world)
    if (concurrency)
      rule('QU1 the slots are limited', this.#jobs(world, 'admitted', 'running').length <= concurrency)
    if (rate) rule('QU3 the claims of a period are limited', world.claims.length <= rate.count)
    if (perKey === undefined) return
    const retries = this.#jobs(world, 'waiting').filter(job => this.#rows.journal(world, job).attempt > 0)
    const keys = [...retries, ...this.#jobs(world, 'admitted', 'running', 'paused')].map(
      job => this.#job(job).key,
    )
    rule(
      'QU5 the steps of a key are limited',
      keys.every(key => keys.filter(one => one === key).length <= perKey.concurrency),
    )
    if (perKey.concurrency === 1)
      for (const job of this.#jobs(world, 'running')) this.#checkEarlierStarts(world, job)
  }

  /** It uses only the order of the starts, and no ticket. */
  #checkEarlierStarts(world: World, job: number): void {
    const { key, priority } = this.#job(job)
    for (const [earlier, other] of this.#allJobs.slice(0, job).entries()) {
      if (other.key !== key || other.priority !== priority || other.isOrphan) continue
      const journal = this.#rows.journal(world, earlier)
      rule(
        'QU26 the jobs of a key begin in the order of their starts',
        isTerminal(journal) || journal.failure !== null,
      )
    }
  }

  /** Between admissions, only the ages of the log entries matter, and only the grants that can still be received. */
  normalize(world: World): void {
    const { row, nowMs } = world
    const perMs = row.limits?.rate?.perMs ?? 0
    world.claims = world.claims.filter(atMs => atMs + perMs > nowMs)
    if (this.#rows.chunk(world).head === undefined) world.reports = {}
    if (world.slow !== null) return
    world.claims = world.claims.map(atMs => atMs - nowMs)
    const grants = unreceived(pollOf(world.worker), queue, row.grants ?? [])
    world.row = {
      ...row,
      grants: grants.length > 0 ? grants : undefined,
      departed: undefined,
      sequence: this.#scenario.grantSize ? row.sequence : 0,
      admitted: this.#scenario.hasOutages ? Math.min(1, row.admitted) : 0,
      unclaimed: perMs && row.unclaimed,
      log: row.log.map(([atMs, count]) => [Math.max(atMs - nowMs, -perMs), count]),
    }
    world.nowMs = 0
  }

  #job(job: number): Required<Job> {
    return this.#allJobs[job] as Required<Job>
  }

  #jobs(world: World, ...statuses: QueuedStep['status'][]): number[] {
    return [...world.journals.keys()].filter(job =>
      statuses.includes(this.#rows.status(world, job) as QueuedStep['status']),
    )
  }

  #definitionOf(job: number): StepSpec[] {
    const { key, priority, form } = this.#job(job)
    const isJob = this.#scenario.grantSize !== undefined || form !== 'full'
    return [{ name: 'run', kind: 'call', queue: { name: queue, key, priority }, ...(isJob && { isJob }) }]
  }

  #arrive(world: World): void {
    const { jobs } = this.#scenario
    const last =
      jobs[world.journals.length]?.form === 'chunk' ? jobs.findLastIndex(one => one.form === 'chunk') : 0
    do {
      const job = world.journals.length
      this.#rows.add(world, this.#definitionOf(job), this.#job(job).form)
    } while (world.journals.length <= last)
  }

  /** Omits the other group, so that it does not distinguish states. */
  #snapshot({ journals, chunk }: Rows, group = 0): Rows {
    return {
      journals: journals.map((id, job) => (this.#job(job).group === group ? id : finished)),
      chunk: group === 0 ? chunk : 0,
    }
  }

  #polls({ worker }: World): WorkerPolls {
    const polls = new WorkerPolls()
    if (this.#scenario.grantSize) polls.record(pollOf(worker, this.#scenario.grantSize), 0)
    return polls
  }

  /** Each report arrives twice, and after one of a worker that has never had a lease. */
  #outcomes({ reports }: World): ChunkOutcome[] {
    const outcomes = Object.entries(reports).map(([job, owner]) => ({
      chunkKey,
      owner,
      positions: [Number(job)],
      results: {},
    }))
    const positions = [...this.#scenario.jobs.keys()]
    return [{ chunkKey, owner: 'stranger', positions, results: {} }, ...outcomes, ...outcomes]
  }

  async #begin(world: World, conditions: Conditions = {}): Promise<Dispatcher> {
    const { isOutage = false, hasTimedOut, lacksReports } = conditions
    const { head } = this.#rows.chunk(world)
    const completed = cached(
      this.#completed,
      JSON.stringify([world.chunk, lacksReports || world.reports]),
      () =>
        this.#code
          .recordableParts(lacksReports ? [] : this.#outcomes(world), () => head, 0, settings)
          .filter(({ positions }) => positions.length > 0),
    )
    const id = this.#dispatches.id({
      row: world.row,
      isOutage,
      settled: (world.row.grants ?? [])
        .filter(one => hasTimedOut || this.#polls(world).isReceived(queue, one))
        .map(({ sequence }) => sequence),
      completed,
      responses: {},
      clockReadings: [],
      pending: [],
    })
    return {
      dispatch: await this.#resume(id, {}, world.nowMs),
      waiting: this.#scenario.limits.perKey || isOutage ? [] : this.#waiting(world),
    }
  }

  async #respond(world: World, dispatcher: Dispatcher, at: number, read: Read): Promise<void> {
    if (read.type === 'catchUp') dispatcher.stale &&= this.#snapshot(world)
    const rows = (read.group === 0 && dispatcher.stale) || this.#snapshot(world, read.group)
    const [id, version] = [dispatcher.dispatch, `${rows.chunk} ${rows.journals}`]
    dispatcher.dispatch = await cached(this.#resumed, `${id} ${at} ${world.nowMs} ${version}`, () => {
      const index = cached(this.#indexes, version, () => this.#indexOver(rows))
      return this.#resume(id, { [at]: responseTo(read, index) }, world.nowMs)
    })
  }

  #indexOver(rows: Rows): RunIndex {
    const journals = rows.journals.flatMap((id, job): [string, Journal][] =>
      id === inChunk || id === finished
        ? []
        : [[rowOf(job, this.#job(job).isOrphan ? 'orphans' : 'jobs'), this.#rows.journal(rows, job)]],
    )
    return indexOver(journals, this.#rows.chunk(rows).head)
  }

  #resume(id: number, responses: Dispatch['responses'], nowMs: number): Promise<number> {
    return cached(this.#resumed, JSON.stringify([id, responses, nowMs]), async () => {
      const before = this.#dispatches.get(id)
      const next = { ...before, responses: { ...before.responses, ...responses } }
      return this.#dispatches.id(await resume(this.#code, this.#scenario, next, nowMs))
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
    const { completed } = this.#dispatches.get(dispatcher.dispatch)
    const state = { ...world.row, grants: admission.update.grants }
    const grantees = this.#polls(world).grantees(queue, state, 0)
    const grants = await this.#code.grant(
      { ...admission, completed, grantees, wallMs: 0 },
      {
        admit: async (row, one) => this.#rows.admit(draft, jobOf({ row }), one),
        changeChunk: (_, change) => this.#rows.change(draft, change),
        update: async update => this.#code.update(draft.row, update),
        sourceOf: row => String(row === chunkRow(chunkKey) ? 0 : this.#job(jobOf({ row })).group),
      },
    )
    if (grants === undefined) return false
    for (const job of world.journals.keys())
      if (isTerminal(this.#rows.journal(draft, job)) && !isTerminal(this.#rows.journal(world, job)))
        rule(
          'JB74 an outcome counts only from the holder of the lease',
          job in world.reports && this.#rows.journal(world, job).lease?.owner === world.reports[job],
        )
    Object.assign(world, draft)
    this.check(world)
    for (const step of admission.steps) this.#checkOrder(world, jobOf(step), dispatcher)
    return true
  }

  #waiting(world: World): number[] {
    return this.#jobs(world, 'waiting').filter(job => !this.#job(job).isOrphan)
  }

  #checkOrder(world: World, job: number, { waiting }: Dispatcher): void {
    const { key, priority } = this.#job(job)
    const isRetry = job in world.failedAt
    // A retry whose key has had the last turn yields to the next key.
    const hadTurn = Object.keys(world.failedAt)
      .map(Number)
      .some(one => this.#job(one).key !== key && this.#job(one).key === world.lastKeys[priority])
    for (const left of this.#waiting(world)) {
      const other = this.#job(left)
      const isOtherRetry = left in world.failedAt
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
          (world.failedAt[job] as number) <= (world.failedAt[left] as number),
        )
    }
    if (!isRetry) world.lastKeys[priority] = key
    world.wasRetry = isRetry
  }
}

/** Runs the plan until it ends, or needs responses that it does not have. */
async function resume(
  { plan }: Implementation,
  { jobs, grantSize }: Scenario,
  dispatch: Dispatch,
  nowMs: number,
): Promise<Dispatch> {
  const { row, isOutage, settled, completed, responses, clockReadings: known } = dispatch
  const pending: [number, Read][] = []
  const clockReadings: number[] = []
  let reads = 0
  const request = (read: Read): Promise<never> => {
    const at = reads++
    return at in responses
      ? Promise.resolve(responses[at] as never)
      : new Promise(() => pending.push([at, read]))
  }
  const planning = plan(
    row,
    ['refill', 'cleanup'],
    {
      missing: isOutage ? ['1'] : [],
      demand: lane => (lane.startsWith('jobs ') ? (grantSize ?? jobs.length) : 0),
      isSettled: ({ sequence }) => settled.includes(sequence),
      sources: (isOutage ? [0] : [0, 1]).map(
        (group): TicketSource => ({
          id: String(group),
          counts: () => request({ group, type: 'counts' }),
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
    },
    completed.flatMap(({ positions }) => positions).length,
  )
  const admission = await Promise.race([
    planning,
    new Promise<undefined>(resolve => setImmediate(resolve, undefined)),
  ])
  return pending.length > 0
    ? { ...dispatch, clockReadings, pending }
    : { ...dispatch, settled: [], responses: {}, clockReadings: [], pending, admission }
}

function responseTo(read: Read, index: RunIndex): unknown {
  if (read.type === 'catchUp') return null
  if (read.type === 'counts') return index.counts(queue, false)
  if (read.type === 'flows') return index.flows(queue, ...read.args)
  const [flows, depth, perKey, filter] = read.args
  return flows.map(flow => index.head(queue, flow, depth, perKey, filter))
}

export function indexOver(
  journals: readonly (readonly [string, Journal & Pick<ModelJournal, 'shortRow'>])[],
  $chunk?: Chunk,
): RunIndex {
  const rows = new Map<string, object>(
    journals.map(([row, $saga]) => [row, $saga.shortRow ?? { state: { $saga } }]),
  )
  if ($chunk !== undefined) rows.set(chunkRow(chunkKey), { state: { $chunk } })
  const entries = [...rows].flatMap(([row, value]) => runIndex.entries?.(namePrefix + row, { value }) ?? [])
  const positions = entries.flatMap(entry => entry.positions).sort()
  const counters = new Map<string, number>()
  for (const [name, count] of entries.flatMap(({ tally }) => tally).sort())
    counters.set(name, (counters.get(name) ?? 0) + count)
  return new RunIndex(
    {
      count: (name: string) => counters.get(name) ?? 0,
      counters: (prefix: string) => [...counters].filter(([name]) => name.startsWith(prefix)),
      scan: ({ from, to }: { from: string; to: string }) => positions.filter(one => one >= from && one < to),
    } as unknown as IndexReader,
    row => rows.get(row) as Row | undefined,
  )
}
