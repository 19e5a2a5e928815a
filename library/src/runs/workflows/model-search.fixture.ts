/** The moves of a finite model of one workflow: two workers, a service, a ledger, a child, timers and an operator. */
import type { RunEvent, TaskOutcome } from '../journal/events.ts'
import { allSteps, isFinished, type StepSpec, stepNamed } from '../journal/journal.ts'
import { ticketsOf } from '../journal/lanes.ts'
import { holdsLease, noEffects, startRun, transition } from '../journal/transitions.ts'
import { cached, Interned, type Model, type Move, rule } from '../queues/state-search.fixture.ts'
import { notifyParent } from '../worker/children.ts'
import type { Report } from './batch.ts'
import { bodyName, type HistoryEntry } from './model/state.ts'
import { awaitedChild } from './model/transitions.ts'
import type { Run } from './replay.ts'
import { type Planned, planTurn, thrown } from './worker-search.fixture.ts'
import {
  type Call,
  type Commit,
  checkWorld,
  goals,
  type Input,
  keyOf,
  type Scenario,
  type Worker,
  type World,
} from './world-search.fixture.ts'

type Fate = 'respond' | 'reject' | 'error'

const childSteps: readonly StepSpec[] = [{ name: 'pack', kind: 'change' }]
const cancellation = { type: 'cancel', message: 'cancelled' } as const

export class WorkflowModel implements Model<World> {
  readonly initial: World
  readonly goals: Model<World>['goals']
  readonly settled: Model<World>['settled'] = {
    rule: 'WF7 no wake-up is lost',
    holds: ({ run, child }) => isFinished(run) && (child === null || isFinished(child.journal)),
  }
  readonly #scenario: Scenario
  readonly #transition: typeof transition
  readonly #entries = new Interned<HistoryEntry>()
  readonly #commits = new Interned<Commit>()
  readonly #plans = new Map<string, Promise<Planned>>()

  constructor(scenario: Scenario, code: typeof transition = transition) {
    this.#scenario = scenario
    this.#transition = code
    this.goals = Object.fromEntries(scenario.goals.map(name => [name, goals[name]]))
    this.initial = {
      run: {
        ...startRun({ args: {}, definition: scenario.workflow.specs }, noEffects),
        id: '',
        revision: 0,
      } as Run,
      timers: { wake: true, wait: false, deadline: false, expire: false },
      history: [],
      workers: [],
      duplicate: null,
      child: null,
      balances: {},
      keys: {},
      sent: 0,
      received: [],
      left: scenario.bounds,
    }
  }

  *moves(current: World): Generator<Move<World>> {
    const { run, timers, workers, duplicate, child } = current
    const fire =
      (type: 'wake' | 'wait') =>
      (world: World): void => {
        world.timers[type] = false
        this.#apply(world, { type })
      }
    if (timers.wake && !run.isDue) {
      if (workers.some(({ fence }) => holdsLease(run, fence))) yield* bounded(current, 'pause', fire('wake'))
      else yield { name: 'wake timer', apply: fire('wake') }
    }
    if (timers.wait) yield { name: 'date timer', apply: fire('wait') }
    if (timers.wake && run.isDue && workers.length < 2)
      yield { name: 'claim', apply: world => this.#claim(world) }
    for (const { step } of ticketsOf(run))
      yield {
        name: 'admit',
        apply: world => this.#apply(world, { type: 'admit', queuedAt: step.queuedAt as number }),
      }
    for (const at of workers.keys()) yield* this.#movesOf(current, at)
    if (duplicate !== null)
      yield {
        name: 'the duplicate arrives',
        isOptional: true,
        apply: world => this.#commit(world, duplicate),
      }
    if (child !== null && !isFinished(child.journal)) {
      yield { name: 'the child works', apply: world => this.#runChild(world, false) }
      if (child.journal.attempt === 0)
        yield* bounded(current, 'reject', world => this.#runChild(world, true), 'child')
    }
    yield* bounded(current, 'cancel', world => this.#apply(world, cancellation))
    yield* bounded(current, 'restart', world => this.#apply(world, { type: 'restart' }))
    yield* bounded(current, 'signal', world => {
      const isAccepted = this.#apply(world, {
        type: 'signal',
        signal: { name: 'vote', digest: '', value: world.sent },
      })
      if (isAccepted) world.sent += 1
      return isAccepted
    })
  }

  *#movesOf(current: World, at: number): Generator<Move<World>> {
    const own = (world: World): Worker => world.workers[at] as Worker
    const { fence, calls, commit } = own(current)
    const { owner } = fence
    yield* bounded(current, 'crash', world => world.workers.splice(at, 1), owner)
    for (const call of calls.filter(({ report }) => report === undefined)) {
      const name = `${owner} calls ${call.type} ${call.name}`
      yield { name, apply: world => this.#call(world, own(world), call, 'respond') }
      for (const fate of ['reject', 'error'] as const)
        yield* bounded(current, fate, world => this.#call(world, own(world), call, fate), name)
    }
    if (commit !== null) {
      const apply = (world: World): void => {
        this.#commit(world, commit)
        own(world).commit = null
        updateCalls(world, own(world))
      }
      yield { name: `${owner} commits`, apply }
      yield* bounded(current, 'duplicate', world => apply(Object.assign(world, { duplicate: commit })), owner)
    } else if (holdsLease(current.run, fence) && current.run.lease.task.steps[0] === bodyName) {
      yield { name: `${owner} plans`, apply: world => this.#plan(world, own(world), false) }
      yield* bounded(current, 'reject', world => this.#plan(world, own(world), true), owner)
    }
  }

  check(world: World): void {
    checkWorld(this.#scenario, world)
  }

  normalize(world: World): void {
    const { run } = world
    for (const worker of world.workers)
      if (!holdsLease(run, worker.fence))
        worker.calls = worker.calls.filter(({ report }) => report === undefined)
    world.workers = world.workers.filter(
      ({ fence, calls, commit }) => holdsLease(run, fence) || calls.length > 0 || commit !== null,
    )
    for (const step of allSteps(run)) step.times = undefined
    world.balances = Object.fromEntries(Object.entries(world.balances).sort())
    world.keys = Object.fromEntries(Object.entries(world.keys).sort())
    run.workflow.writer = 0
    // The counters matter only while a worker or a commit has a copy of them.
    if (world.duplicate !== null) return
    if (world.workers.every(({ commit }) => commit === null)) run.workflow.sequence = 0
    if (world.workers.length === 0) run.attempt = 0
  }

  #apply({ run, timers, history, received }: World, event: RunEvent): boolean {
    return this.#transition(run, event, {
      setTimer: name => Object.assign(timers, { [name]: true }),
      cancelTimer: name => Object.assign(timers, { [name]: false }),
      retain() {},
      history: {
        append: entry => {
          history.push(this.#entries.id(entry))
          if (entry.received !== undefined) received.push(entry.result)
        },
        clear: () => history.splice(0),
      },
    })
  }

  /** Names are reused, so that only the attempt number fences some commits. */
  #claim(world: World): void {
    const { run, workers } = world
    const used = [run.lease?.owner, ...workers.map(({ fence }) => fence.owner)]
    const owner = ['w1', 'w2', 'w3'].find(name => !used.includes(name)) as string
    if (
      !this.#apply(world, { type: 'claim', owner, definition: this.#scenario.workflow.specs }) ||
      run.lease === null
    )
      return
    const fence = { owner, attempt: run.attempt }
    const worker: Worker = { fence, calls: [], commit: null }
    workers.push(worker)
    const { type, steps } = run.lease.task
    const step = type === 'report' ? undefined : stepNamed(run, steps[0])
    if (step === undefined) worker.commit = this.#commits.id({ event: { type: 'reported', ...fence } })
    else if (step.kind === 'change')
      worker.commit = this.#commits.id({ event: { type: 'compensated', steps, ...fence }, undone: steps })
    else if (step.kind === 'call')
      worker.calls.push({ name: step.name, key: keyOf(step), type: type as Call['type'] })
  }

  /** Resolves to false if there is nothing to commit, or to reject. */
  async #plan({ run, history, child }: World, worker: Worker, rejects: boolean): Promise<boolean> {
    const reports = worker.calls.flatMap(({ report }) => report ?? [])
    const plan = (rejects: boolean): Promise<Planned> =>
      cached(this.#plans, JSON.stringify([run, history, reports, rejects]), () =>
        planTurn(this.#scenario.workflow, {
          run,
          history: history.map(id => this.#entries.get(id)),
          reports,
          rejects,
        }),
      )
    if (rejects && (await plan(false)).change === undefined) return false
    const { event, ...effects } = await plan(rejects)
    if (event.actions.length === 0) return false
    if (child !== null && event.actions.some(({ type }) => type === 'cancelledChildren'))
      transition(child.journal, cancellation, noEffects)
    worker.commit = this.#commits.id({ ...effects, event: { ...event, ...worker.fence } })
    return true
  }

  #commit(world: World, id: number): void {
    const { event, change, undone = [], child } = this.#commits.get(id)
    const { run } = world
    const [before, isHolder, hasFailed] = [
      JSON.stringify(run),
      run.lease !== null && event.attempt === run.attempt,
      run.failure !== null,
    ]
    if (!this.#apply(world, event)) {
      rule('WF2 a rejected batch changes nothing', JSON.stringify(run) === before)
      return
    }
    rule('WF2 only the current lease commits', isHolder)
    const startsCall = event.type === 'advance' && event.actions.some(({ type }) => type === 'start')
    rule('WF2 a failed run starts nothing', !hasFailed || (!startsCall && (change ?? child) === undefined))
    if (change !== undefined) book(world, change, 1)
    for (const name of undone) book(world, name, -1)
    if (child === undefined) return
    rule('WF9 a child starts once', world.child === null)
    const parent = { type: 'parent', key: '', id: run.id }
    world.child = {
      suffix: child,
      journal: { ...startRun({ args: {}, definition: childSteps, parent }, noEffects), id: '', revision: 0 },
    }
  }

  /** Returns false if the service cannot give the call this fate. It deduplicates by key, and refunds blindly. */
  #call(world: World, worker: Worker, call: Call, fate: Fate): boolean {
    const { name, key, type } = call
    const known = world.keys[key]
    if (fate === 'reject' && known !== undefined) return false
    const status =
      type === 'compensate' ? 'refunded' : (known ?? (fate === 'reject' ? 'rejected' : 'charged'))
    if (status !== known && status !== 'rejected') book(world, name, status === 'charged' ? 1 : -1)
    world.keys[key] = status
    worker.calls = worker.calls.filter(one => one.name !== name)
    const outcome = outcomeOf(call, fate, status === 'rejected')
    if (type === 'operation') worker.calls.push({ ...call, report: reportOf(name, outcome) })
    else worker.commit = this.#commits.id({ event: { ...outcome, ...worker.fence } })
    return true
  }

  /** Claims and performs its next task. The saga models cover the faults of its workers. */
  async #runChild(world: World, rejects: boolean): Promise<void> {
    const { journal, suffix } = world.child as NonNullable<World['child']>
    const apply = (event: RunEvent): boolean => this.#transition(journal, event, noEffects)
    apply({ type: 'wake' })
    apply({ type: 'claim', owner: 'child', definition: childSteps })
    const fence = { owner: 'child', attempt: journal.attempt }
    const task = journal.lease?.task.type
    if (task === 'execute')
      apply(rejects ? { type: 'rejected', message: 'rejected', ...fence } : { type: 'succeeded', ...fence })
    if (task === 'report') apply({ type: 'reported', ...fence })
    if (task !== 'notify') return
    const notify = (notice: RunEvent) =>
      awaitedChild(world.run, suffix) === undefined || this.#apply(world, notice)
    const isAccepted = await notifyParent(
      { actor() {} } as never,
      { get: () => ({ notify }) } as never,
      suffix,
      journal,
    )
    apply({ type: 'notified', isDelivered: isAccepted, ...fence })
  }
}

/** The move, while its bound permits it. It is free if `apply` returns false. */
function bounded({ left }: World, input: Input, apply: Move<World>['apply'], subject = 'run'): Move<World>[] {
  const count = left[input] ?? 0
  const counted = async (world: World): Promise<void> => {
    if ((await apply(world)) !== false) world.left[input] = count - 1
  }
  return count === 0 ? [] : [{ name: `${subject}: ${input}`, isOptional: true, apply: counted }]
}

function book({ balances }: World, name: string, amount: number): void {
  balances[name] = (balances[name] ?? 0) + amount
}

/** As running-calls.ts does, forgets the stored reports, and starts the calls whose claims are stored. */
function updateCalls({ run }: World, worker: Worker): void {
  if (!holdsLease(run, worker.fence)) return
  const running = run.workflow.open.filter(({ isRunning }) => isRunning)
  worker.calls = worker.calls.filter(
    ({ name, starts, report }) =>
      report === undefined || running.some(one => one.name === name && one.starts === starts),
  )
  for (const operation of running) {
    const { name, starts = 0, maxAttempts = starts } = operation
    rule('WF6 a call keeps to its attempts', starts <= maxAttempts)
    if (!worker.calls.some(call => call.name === name))
      worker.calls.push({ name, key: keyOf(operation), type: 'operation', starts })
  }
}

function outcomeOf({ name, type }: Call, fate: Fate, isRejected: boolean): TaskOutcome {
  if (fate === 'error')
    return { type: 'failed', steps: [name], kind: 'error', message: 'error', backoffMs: 1 }
  if (type === 'compensate') return { type: 'compensated', steps: [name] }
  return isRejected ? { type: 'rejected', message: '' } : { type: 'succeeded' }
}

function reportOf(name: string, outcome: TaskOutcome): Report {
  if (outcome.type === 'failed') return { type: 'threw', name, failed: outcome, error: thrown }
  return {
    type: 'returned',
    name,
    result: outcome.type === 'rejected' ? { state: 'rejected', thrown } : { state: 'done' },
  }
}
