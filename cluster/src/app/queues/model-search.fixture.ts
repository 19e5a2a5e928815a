/** A finite model of one queue over two groups. It runs the real `planAdmission`, queue actor, index and journals. */
import type { IndexReader } from '@synod/actors'
import { rowKey } from '../model/actors/keys.ts'
import { namePrefix } from '../model/indexes/row-index.ts'
import type { QueueLimits } from '../model/queues/definition.ts'
import { type QueueState, type QueueUpdate, queueActor } from '../model/queues/queue-actor.ts'
import type { SagaEvent, TaskOutcome } from '../model/sagas/events.ts'
import { isTerminal, type Journal, type StepSpec } from '../model/sagas/journal.ts'
import { type QueuedStep, ticketsOf } from '../model/sagas/lanes.ts'
import { noEffects, preview, startSaga } from '../model/sagas/transitions.ts'
import { RunIndex, runIndex } from '../replica/run-index.ts'
import { type Admission, planAdmission, type TicketSource } from './admission.ts'
import { cached, Interned, type Model, type Move, rule } from './state-search.fixture.ts'

interface Job {
  readonly group: 0 | 1
  readonly key: string
  readonly priority?: number
}

export interface Scenario {
  readonly limits: QueueLimits
  /** In order of arrival. */
  readonly jobs: readonly Job[]
  /** How many have arrived at the start. */
  readonly arrived: number
  /** Failed attempts, takeovers and cancellations together. */
  readonly faults: number
  readonly goals: readonly Goal[]
}

type Goal =
  | 'the concurrency limit is reached'
  | 'the rate limit is reached'
  | 'a retry blocks its key'
  | 'two dispatchers compete'
  | 'a plan is stale'

export interface Implementation {
  readonly plan: typeof planAdmission
  update(state: QueueState, update: QueueUpdate): boolean
}

const methods = queueActor.definition.on as unknown as {
  update(state: QueueState, update: QueueUpdate, context: object): boolean
}

export const correct: Implementation = {
  plan: planAdmission,
  update: (state, update) => methods.update(state, update, { timer() {} }),
}

type Read = { readonly group: number } & (
  | { readonly type: 'counts' }
  | { readonly type: 'catchUp' }
  | { readonly type: 'flows'; readonly args: Parameters<TicketSource['flows']> }
  | { readonly type: 'heads'; readonly args: Parameters<TicketSource['heads']> }
)

/** A suspended `planAdmission`. It resumes by running again with the same responses. */
interface Dispatch {
  readonly row: QueueState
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
  faults: number
  nowMs: number
  /** The times of the claims within the last period. */
  claims: number[]
  /** By priority. */
  lastKeys: Record<number, string>
}

const queue = 'mail'
const rowOf = (job: number): string => rowKey('jobs', String(job))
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
    holds: ({ journals }) => journals.every(id => isTerminal(this.#journals.get(id))),
  }
  readonly #scenario: Scenario
  readonly #code: Implementation
  readonly #journals = new Interned<Journal>()
  readonly #dispatches = new Interned<Dispatch>()
  readonly #indexes = new Map<string, RunIndex>()
  readonly #resumed = new Map<string, Promise<number>>()

  constructor(scenario: Scenario, bug: Partial<Implementation> = {}) {
    const { limits, arrived, faults } = scenario
    this.#scenario = scenario
    this.#code = { ...correct, ...bug }
    const row = { limits, sequence: 0, admitted: 0, unclaimed: 0, log: [], cursors: {} }
    this.initial = { row, journals: [], slow: null, faults, nowMs: 0, claims: [], lastKeys: {} }
    while (this.initial.journals.length < arrived) this.#arrive(this.initial)
    const has = (world: World, status: QueuedStep['status']): boolean => this.#jobs(world, status).length > 0
    const planned = ({ slow }: World): readonly number[] =>
      (slow && this.#dispatches.get(slow.dispatch).admission?.steps.map(step => step.queuedAt - 1)) ?? []
    const goals: Record<Goal, (world: World) => boolean> = {
      'the concurrency limit is reached': world =>
        this.#jobs(world, 'running').length === limits.concurrency && has(world, 'waiting'),
      'the rate limit is reached': world =>
        world.claims.length === limits.rate?.count && has(world, 'waiting'),
      'a retry blocks its key': world =>
        this.#jobs(world, 'paused').includes(0) && this.#jobs(world, 'waiting').includes(1),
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

  *#movesOf(current: World, job: number): Generator<Move<World>> {
    const journal = this.#journals.get(current.journals[job] as number)
    if (isTerminal(journal)) return
    const fence = { owner: 'worker', attempt: journal.attempt }
    const claim = { type: 'claim', owner: 'worker', definition: this.#definitionOf(job) } as const
    const move = (name: string, isFault: boolean, ...events: SagaEvent[]): Move<World> => ({
      name: `job ${job} ${name}`,
      isOptional: isFault,
      apply: world => {
        const next = preview(journal, ...events) ?? journal
        if (isFault) world.faults -= 1
        if (next.attempt > journal.attempt) world.claims.push(world.nowMs)
        // Finished jobs are alike, unless they keep a ticket.
        const isGone = isTerminal(next) && ticketsOf(next).length === 0
        world.journals[job] = this.#journals.id(
          isGone ? startSaga({ args: null, definition: [] }, noEffects) : next,
        )
      },
    })
    if (journal.lease !== null) yield move('succeeds', false, { type: 'succeeded', ...fence })
    else if (journal.isDue) yield move('is claimed', false, claim)
    else if (journal.steps[0]?.backoffMs !== undefined)
      yield move('ends its backoff', false, { type: 'wake' })
    if (current.faults === 0) return
    if (journal.lease === null) yield move('is cancelled', true, { type: 'cancel', message: '' })
    else {
      yield move('fails', true, { ...failure, ...fence })
      yield move('is taken over', true, { type: 'wake' }, { ...claim, owner: 'other' })
    }
  }

  check(world: World): void {
    const { concurrency, rate, perKey } = this.#scenario.limits
    if (concurrency)
      rule('QU1 the slots are limited', this.#jobs(world, 'admitted', 'running').length <= concurrency)
    if (rate) rule('QU3 the claims of a period are limited', world.claims.length <= rate.count)
    if (perKey === undefined) return
    const retries = this.#jobs(world, 'waiting').filter(
      job => this.#journals.get(world.journals[job] as number).attempt > 0,
    )
    const keys = [...retries, ...this.#jobs(world, 'admitted', 'running', 'paused')].map(
      job => this.#job(job).key,
    )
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
      sequence: 0,
      admitted: 0,
      unclaimed: perMs && row.unclaimed,
      log: row.log.map(([atMs, count]) => [Math.max(atMs - nowMs, -perMs), count]),
    }
    world.nowMs = 0
  }

  #job(job: number): Required<Job> {
    return { priority: 0, ...(this.#scenario.jobs[job] as Job) }
  }

  #jobs({ journals }: World, ...statuses: QueuedStep['status'][]): number[] {
    return [...journals.keys()].filter(job =>
      ticketsOf(this.#journals.get(journals[job] as number)).some(({ status }) => statuses.includes(status)),
    )
  }

  #definitionOf(job: number): StepSpec[] {
    const { key, priority } = this.#job(job)
    return [{ name: 'send', kind: 'call', queue: { name: queue, key, priority } }]
  }

  #arrive({ journals }: World): void {
    const out = { ...noEffects, order: () => journals.length + 1 }
    journals.push(
      this.#journals.id(startSaga({ args: null, definition: this.#definitionOf(journals.length) }, out)),
    )
  }

  /** Omits group 1, so that it does not distinguish states. */
  #snapshot(journals: readonly number[]): number[] {
    return journals.map((id, job) => (this.#job(job).group === 0 ? id : 0))
  }

  async #begin(world: World): Promise<Dispatcher> {
    const id = this.#dispatches.id({ row: world.row, responses: {}, clockReadings: [], pending: [] })
    return {
      dispatch: await this.#resume(id, {}, world.nowMs),
      waiting: this.#scenario.limits.perKey ? [] : this.#jobs(world, 'waiting'),
    }
  }

  async #respond({ journals, nowMs }: World, dispatcher: Dispatcher, at: number, read: Read): Promise<void> {
    if (read.type === 'catchUp') dispatcher.stale &&= this.#snapshot(journals)
    const visible = read.group === 0 ? (dispatcher.stale ?? journals) : journals
    const own = [...visible.entries()].filter(([job]) => this.#job(job).group === read.group)
    const index = cached(this.#indexes, own.join(), () =>
      indexOver(own.map(([job, id]) => [rowOf(job), this.#journals.get(id)])),
    )
    dispatcher.dispatch = await this.#resume(dispatcher.dispatch, { [at]: responseTo(read, index) }, nowMs)
  }

  #resume(id: number, responses: Dispatch['responses'], nowMs: number): Promise<number> {
    return cached(this.#resumed, JSON.stringify([id, responses, nowMs]), async () => {
      const before = this.#dispatches.get(id)
      return this.#dispatches.id(
        await resume(this.#code, { ...before, responses: { ...before.responses, ...responses } }, nowMs),
      )
    })
  }

  async #overtake(world: World): Promise<void> {
    if (await this.#finish(world, await this.#begin(world))) await this.#finishSlow(world)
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

  /** One transaction, as in `QueueStore.admit`. */
  #commit(world: World, { steps, update }: Admission, dispatcher: Dispatcher): boolean {
    const [row, journals] = [{ ...world.row }, [...world.journals]]
    if (!this.#code.update(row, update)) return false
    const admitted: number[] = []
    for (const step of steps) {
      const job = journals.findIndex((_, at) => rowOf(at) === step.row)
      const next = preview(this.#journals.get(journals[job] as number), {
        type: 'admit',
        queuedAt: step.queuedAt,
      })
      if (next === undefined) return false
      journals[job] = this.#journals.id(next)
      admitted.push(job)
    }
    Object.assign(world, { row, journals })
    this.check(world)
    for (const job of admitted) this.#checkOrder(world, job, dispatcher)
    return true
  }

  #checkOrder(world: World, job: number, { waiting }: Dispatcher): void {
    const { key, priority } = this.#job(job)
    for (const left of this.#jobs(world, 'waiting')) {
      const other = this.#job(left)
      rule('QU4 a key keeps its order', other.key !== key || other.priority !== priority || left > job)
      if (!waiting.includes(left)) continue
      rule('QU4 higher priorities go first', other.priority <= priority)
      rule(
        'QU4 keys take turns',
        other.key === key || other.priority !== priority || world.lastKeys[priority] !== key,
      )
    }
    world.lastKeys[priority] = key
  }
}

/** Runs the plan until it ends, or needs responses that it does not have. */
async function resume(
  { plan }: Implementation,
  { row, responses, clockReadings: known }: Dispatch,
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
  const planning = plan(row, true, {
    sources: [0, 1].map(
      (group): TicketSource => ({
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
  })
  const admission = await Promise.race([
    planning,
    new Promise<undefined>(resolve => setImmediate(resolve, undefined)),
  ])
  return pending.length > 0
    ? { row, responses, clockReadings, pending }
    : { row, responses: {}, clockReadings: [], pending, admission }
}

function responseTo(read: Read, index: RunIndex): unknown {
  if (read.type === 'catchUp') return null
  if (read.type === 'counts') return index.counts(queue, false)
  if (read.type === 'flows') return index.flows(queue, ...read.args)
  const [flows, depth, perKey] = read.args
  return flows.map(flow => index.head(queue, flow, depth, perKey))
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
