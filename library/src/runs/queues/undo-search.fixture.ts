/** A finite model of failed runs whose compensations share a queue. It runs the real journals, index and `planAdmission`. */
import { rowKey } from '../../data/model/actors/keys.ts'
import type { RunEffects, RunEvent } from '../journal/events.ts'
import { type Journal, outstanding, type StepRecord, stepNamed } from '../journal/journal.ts'
import { ticketsOf } from '../journal/lanes.ts'
import { noEffects, startRun, transition } from '../journal/transitions.ts'
import { planAdmission } from './admission.ts'
import type { QueueLimits } from './model/definition.ts'
import { indexOver } from './model-search.fixture.ts'
import type { TicketSource } from './selection.ts'
import { type Model, type Move, rule } from './state-search.fixture.ts'

export interface UndoScenario {
  readonly limits: QueueLimits
  /** One letter per step: its queue key, in upper case if the call is in doubt. A step with `-` has no queue. */
  readonly runs: readonly string[]
  readonly faults: number
}

interface Run {
  readonly journal: Journal
  hasTimer: boolean
  /** The steps that have thrown, and that others may therefore overtake. */
  readonly thrown: string[]
}

interface World {
  readonly runs: Run[]
  faults: number
}

const queue = 'files'
/** Leaves space for the times that compensations borrow. */
const ticketGap = 10
const rowOf = (run: number): string => rowKey('jobs', String(run))
const stepsOf = ({ runs }: World): StepRecord[] => runs.flatMap(({ journal }) => journal.steps)

export class UndoModel implements Model<World> {
  readonly initial: World
  readonly goals: Model<World>['goals'] = {
    'a compensation waits for another': world =>
      stepsOf(world).some(({ slot }) => slot === 'running') &&
      stepsOf(world).some(({ isUndoQueued, slot }) => isUndoQueued && slot === undefined),
    'a compensation is skipped': world => stepsOf(world).some(({ state }) => state === 'skipped'),
  }
  /** A parked call in doubt keeps its key from other runs (QU5), but not from its own. */
  readonly settled: Model<World>['settled'] = {
    rule: 'QU9 every step finishes or is parked',
    holds: ({ runs }) => {
      const holders = runs.filter(({ journal }) =>
        journal.steps.some(({ state, parked }) => parked && state === 'inDoubt'),
      )
      return (holders.length > 0 ? holders : runs).every(({ journal }) =>
        outstanding(journal).every(({ parked }) => parked),
      )
    },
  }
  readonly #limits: QueueLimits
  readonly #transition: typeof transition

  constructor({ limits, runs, faults }: UndoScenario, code = transition) {
    this.#limits = limits
    this.#transition = code
    this.initial = {
      runs: runs.map(keys => ({ journal: journalOf(keys), hasTimer: false, thrown: [] })),
      faults,
    }
    for (const at of runs.keys()) this.#apply(this.initial, at, { type: 'cancel', message: '' })
  }

  *moves(current: World): Generator<Move<World>> {
    yield { name: 'the dispatcher admits', apply: world => this.#admit(world) }
    for (const [at, { journal, hasTimer }] of current.runs.entries()) {
      const move = (
        name: string,
        kind: 'work' | 'fault' | 'command',
        ...events: RunEvent[]
      ): Move<World> => ({
        name: `run ${at} ${name}`,
        isOptional: kind !== 'work',
        apply: world => {
          if (kind === 'fault') world.faults -= 1
          for (const event of events) this.#apply(world, at, event)
        },
      })
      const { lease, attempt, isDue } = journal
      const claim = { type: 'claim', owner: 'worker', definition: journal.steps } as const
      if (journal.steps.some(({ parked }) => parked))
        for (const type of ['retry', 'skip'] as const) yield move(type, 'command', { type })
      if (lease === null) {
        if (hasTimer)
          yield isDue ? move('is claimed', 'work', claim) : move('wakes', 'work', { type: 'wake' })
        continue
      }
      const outcome = { owner: lease.owner, attempt, steps: lease.task.steps }
      yield move('succeeds', 'work', {
        ...outcome,
        type: lease.task.type === 'execute' ? 'succeeded' : 'compensated',
      })
      if (current.faults === 0) continue
      for (const kind of ['error', 'permanent'] as const)
        yield move(`fails (${kind})`, 'fault', {
          ...outcome,
          type: 'failed',
          kind,
          message: '',
          backoffMs: 1,
        })
      yield move('is taken over', 'fault', { type: 'wake' }, { ...claim, owner: 'other' })
    }
  }

  check({ runs }: World): void {
    const { concurrency = Number.POSITIVE_INFINITY, perKey } = this.#limits
    const keys: string[] = []
    for (const { journal, thrown } of runs) {
      const task = journal.lease?.task
      const step = task && stepNamed(journal, task.steps[0])
      rule(
        'QU2 only a claimed attempt is running',
        ticketsOf(journal).every(one => one.status !== 'running' || one.step === step),
      )
      if (step?.queue !== undefined) keys.push(step.queue.key)
      if (step === undefined || task?.type !== 'compensate') continue
      const open = outstanding(journal)
      rule(
        'QU8 compensations keep their order',
        open.slice(0, open.indexOf(step)).every(({ name }) => thrown.includes(name)),
      )
    }
    rule(
      'QU8 attempts keep the limits',
      keys.length <= concurrency &&
        keys.every(key => keys.filter(one => one === key).length <= (perKey?.concurrency ?? concurrency)),
    )
  }

  /** Only the order of the tickets matters, and no message of an earlier lease arrives. */
  normalize(world: World): void {
    const steps = stepsOf(world)
    for (const step of steps) if (!step.isUndoQueued && step.state !== 'inDoubt') delete step.queuedAt
    const times = steps.flatMap(({ queuedAt }) => queuedAt ?? []).sort((a, b) => a - b)
    for (const step of steps) step.queuedAt &&= ticketGap * (times.indexOf(step.queuedAt) + 1)
    for (const { journal } of world.runs) {
      journal.attempt = 1
      journal.lease &&= { ...journal.lease, owner: 'worker' }
    }
  }

  #apply(world: World, at: number, event: RunEvent): void {
    const run = world.runs[at] as Run
    const out: RunEffects = {
      ...noEffects,
      setTimer: name => {
        run.hasTimer ||= name === 'wake'
      },
      cancelTimer: name => {
        run.hasTimer &&= name !== 'wake'
      },
      order: () => ticketGap + Math.max(...stepsOf(world).map(({ queuedAt = 0 }) => queuedAt)),
    }
    if (event.type === 'failed') run.thrown.push(...event.steps)
    this.#transition(run.journal, event, out)
    // The saga model checks reports.
    run.journal.reportAttemptsLeft = 0
  }

  async #admit(world: World): Promise<void> {
    const index = indexOver(world.runs.map(({ journal }, at) => [rowOf(at), journal]))
    const source: TicketSource = {
      id: '',
      counts: async () => index.counts(queue, false),
      flows: async (...args) => index.flows(queue, ...args),
      heads: async (flows, depth, perKey) => flows.map(flow => index.head(queue, flow, depth, perKey)),
    }
    const admission = await planAdmission(
      { limits: this.#limits, sequence: 0, admitted: 0, unclaimed: 0, log: [], cursors: {} },
      [],
      {
        missing: [],
        demand: () => Number.POSITIVE_INFINITY,
        isSettled: () => false,
        sources: [source],
        now: () => ({ earliestMs: 0, latestMs: 0, wallMs: 0 }),
        pause: async () => undefined,
      },
    )
    for (const { row, queuedAt } of admission?.steps ?? [])
      this.#apply(
        world,
        world.runs.findIndex((_, at) => rowOf(at) === row),
        { type: 'admit', queuedAt },
      )
  }
}

function journalOf(keys: string): Journal {
  const journal = startRun({ args: null, definition: [{ name: 'last', kind: 'call' }] }, noEffects)
  const steps = Array.from(keys, (letter, at): StepRecord => {
    const key = letter.toLowerCase()
    return {
      name: `step ${at}`,
      kind: 'call',
      undo: 'call',
      state: key === letter ? 'done' : 'inDoubt',
      queue: key === '-' ? undefined : { name: queue, key, priority: 0 },
    }
  })
  return { ...journal, steps: [...steps, ...journal.steps] }
}

const perKey = { concurrency: 1 }

export const undoScenarios = {
  'one mutex': { limits: { perKey }, runs: ['-aa', 'a'], faults: 1 },
  'two mutexes in opposite orders': { limits: { perKey }, runs: ['ab', 'ba'], faults: 1 },
  'a last call in doubt': { limits: { perKey }, runs: ['aA', 'a'], faults: 1 },
  'two calls in doubt': { limits: { perKey }, runs: ['AA', 'a'], faults: 1 },
  'an earlier call in doubt': { limits: { concurrency: 1 }, runs: ['Ab', 'a'], faults: 1 },
} as const satisfies Record<string, UndoScenario>
