/** The state of the workflow model, and the rules that compare its journal with what really happened. */
import type { Saga } from '../journal/definition.ts'
import type { Fence, RunTimer, TaskOutcome } from '../journal/events.ts'
import { allSteps, isFinished, isTerminal, runState, type StepRecord } from '../journal/journal.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { rule } from '../queues/state-search.fixture.ts'
import type { Report } from './batch.ts'
import { awaitedChild, bodyOf } from './model/transitions.ts'
import type { Run } from './replay.ts'

/** `reject`: a step or a child fails definitely. `error`: the response of a call is lost. */
export type Input = 'pause' | 'crash' | 'duplicate' | 'cancel' | 'restart' | 'signal' | 'reject' | 'error'

export interface Scenario {
  readonly workflow: Saga
  /** The operations that have happened when it completes. */
  readonly effects: readonly string[]
  /** The operations without `undo`. */
  readonly permanent?: readonly string[]
  readonly bounds: Readonly<Partial<Record<Input, number>>>
  readonly goals: readonly (keyof typeof goals)[]
}

/** A transaction in flight. */
export interface Commit {
  readonly event: TaskOutcome & Fence
  readonly change?: string | undefined
  readonly undone?: readonly string[] | undefined
  readonly child?: string | undefined
}

export interface Call {
  readonly name: string
  readonly key: string
  /** `operation`: it reports to a batch. The others are tasks of the compensation. */
  readonly type: 'operation' | 'execute' | 'compensate'
  readonly starts?: number | undefined
  readonly report?: Report
}

export interface Worker {
  readonly fence: Fence
  /** Those with a report are in order of return. */
  calls: Call[]
  /** Interned. */
  commit: number | null
}

export interface World {
  run: Run
  timers: Record<RunTimer | 'expire', boolean>
  /** Interned. */
  history: number[]
  workers: Worker[]
  /** An interned commit that may arrive again at any time. */
  duplicate: number | null
  child: { readonly suffix: string; readonly journal: StoredJournal } | null
  /** By operation: charges minus refunds. */
  balances: Record<string, number>
  /** What the service remembers of each idempotency key. */
  keys: Record<string, 'charged' | 'refunded' | 'rejected'>
  /** The signals that were accepted are numbered from 0. */
  sent: number
  /** Those that entered the history. */
  received: unknown[]
  left: Partial<Record<Input, number>>
}

export function keyOf({ name, generation = 0 }: StepRecord): string {
  return `${name}~${generation}`
}

export const goals = {
  completed: ({ run }) => runState(run) === 'completed',
  refunded: ({ run, balances }) => runState(run) === 'compensated' && Object.values(balances).includes(0),
  suspended: ({ run }) => bodyOf(run).state === 'waiting' && run.lease === null,
  'one lease has two calls': ({ workers }) => workers.some(({ calls }) => calls.length === 2),
  'two workers run a call': ({ workers }) => workers.filter(({ calls }) => calls.length > 0).length === 2,
  'two workers have a batch': ({ workers }) => workers.filter(({ commit }) => commit !== null).length === 2,
  'a call in doubt is resolved': ({ workers }) => workers.some(({ calls }) => calls[0]?.type === 'execute'),
  'a signal follows its timeout': ({ run, sent }) => sent > 0 && run.workflow.open[0]?.state === 'timedOut',
  'a signal is left over': ({ run, received }) =>
    isFinished(run) && received.length > 0 && run.signals?.length === 1,
  'a signal outlives continueAs': ({ run }) => run.workflow.epoch > 0 && run.signals?.length === 1,
  'the child is cancelled': ({ child }) => child?.journal.failure?.cause === 'cancelled',
  'completed with a new key': ({ run, keys }) =>
    runState(run) === 'completed' && Object.values(keys).includes('refunded'),
} satisfies Record<string, (world: World) => boolean>

export function checkWorld({ effects, permanent = [] }: Scenario, world: World): void {
  const { run, balances, child, workers } = world
  const state = runState(run)
  for (const [name, balance] of Object.entries(balances)) {
    rule('WF6 an operation happens at most once', balance <= 1)
    rule('WF12 no refund exceeds its charge', balance >= 0)
    rule(
      'WF12 compensated means that nothing is left',
      state !== 'compensated' || balance === 0 || permanent.includes(name),
    )
  }
  rule(
    'WF6 completed means that every operation happened',
    state !== 'completed' || effects.every(name => balances[name] === 1),
  )
  rule('WF3 unchanged code matches its history', bodyOf(run).parked !== 'replay')
  const holder = workers.find(({ fence }) => fence.attempt === run.attempt)
  rule(
    'WF11 a run ends after its calls',
    !isTerminal(run) || holder === undefined || holder.calls.every(({ report }) => report),
  )
  for (const { slot } of allSteps(run))
    rule(
      'QU2 no slot leaks',
      slot === undefined || (!isTerminal(run) && (slot === 'admitted' || run.lease !== null)),
    )
  checkSignals(world)
  if (child === null) return
  rule(
    'WF9 the parent has the outcome of a finished child',
    !isFinished(child.journal) || awaitedChild(run, child.suffix) === undefined,
  )
  rule(
    'WF12 compensation waits for the child',
    run.workflow.undoneFrom === undefined || isTerminal(child.journal),
  )
}

/** A workflow that receives signals returns their values. */
function checkSignals({ run, sent, received }: World): void {
  const all = [
    ...received,
    ...run.workflow.open.flatMap(one => (one.received ? [one.result] : [])),
    ...(run.signals ?? []).map(({ value }) => value),
  ]
  rule(
    'WF8 each signal is kept once, and in order',
    all.length === sent && all.every((value, at) => value === at),
  )
  const { state, result = [] } = bodyOf(run)
  rule('WF8 the function sees the received signals', state !== 'done' || String(result) === String(received))
}
