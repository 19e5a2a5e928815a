/** [SG15] Inspects and repairs runs, for applications and operators. */

import * as is from '@synod/cluster/config/option-rules.ts'
import { checkOptions, invalidOption, rejectOptions } from '@synod/cluster/config/unknown-options.ts'
import { usageError } from '@synod/runtime/protocol'
import type { RunSummary } from '../../data/groups/remote/run-queries.ts'
import { checkType } from '../../data/model/actors/definition.ts'
import { checkKey } from '../../data/model/actors/keys.ts'
import type { Caller } from '../../data/model/environment.ts'
import type { Saga } from '../journal/definition.ts'
import { obstacleTexts } from '../journal/deletion.ts'
import { messageOf, SagaCommandRejected } from '../journal/errors.ts'
import type { OperatorCommand, Restart } from '../journal/events.ts'
import { nounOf } from '../journal/journal.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { type SagaStatus, type StepStatus, statusOf } from '../journal/status.ts'
import type { QueueStatus, QueueStore } from '../queues/queue-store.ts'
import { withArgsFrom } from '../workflows/model/moved-args.ts'
import { workflowLimits } from '../workflows/model/state.ts'
import { isWorkflow, type WorkflowJournal } from '../workflows/model/transitions.ts'
import { type DeletionPorts, deleteRuns } from './deletion.ts'
import type { JournalStore, RunName } from './journal-store.ts'
import { listRuns, type RunList, type RunListOptions, type RunListPorts, type TimeRange } from './run-list.ts'
import type { RunPause } from './run-pause.ts'

/** The definition of a job, saga or workflow, or `{ type: 'orders' }`. */
interface SagaType {
  readonly type: string
}

/** The options of `sagas.history`. */
export interface HistoryOptions {
  /** Continues after the operation with this index, such as `next` of a page. The first index is 0. */
  readonly after?: number | null | undefined
  /** From 1 to 500. Default: 100. */
  readonly limit?: number | undefined
}

/** The result of `sagas.history`. */
export interface HistoryPage {
  /** In the order in which they finished. */
  readonly steps: readonly StepStatus[]
  /** The value to pass as `after`. Undefined on the last page. */
  readonly next: number | undefined
}

/** The options of `sagas.restart`. */
export interface RestartOptions {
  /** The steps whose results were wrong, like `check stock` or `poll#3`. They run again, with new idempotency keys unless their outcome is unknown. */
  readonly from?: string | readonly string[] | undefined
}

/** The options of `sagas.cancel`. */
export interface CancelOptions {
  /** Does not wait for the `finally` blocks of a workflow. Use it if they cannot finish. */
  readonly force?: boolean | undefined
}

/** The options of `sagas.skip`. */
export interface SkipOptions {
  /** Skips only the compensations of these steps, like `charge#1`, if they are parked or wait for a retry. Default: all parked ones. */
  readonly steps?: readonly string[] | undefined
}

/** The result of `sagas.restartAll`. */
export interface RestartResult {
  /** How many runs it has restarted. */
  readonly restarted: number
  /** Cancelled runs, children, and runs that have changed meanwhile. */
  readonly skipped: number
}

/** The result of `sagas.check`. */
export interface CheckResult {
  /** How many open runs it has replayed. */
  readonly checked: number
  /** How many of them this code would park. */
  readonly incompatible: number
  /** The first 100 of those, with the reason. */
  readonly problems: readonly { readonly key: string; readonly message: string }[]
}

/** Commands resolve to the new status once they are durable. They throw `SagaCommandRejected` if they do not apply. */
export interface SagaControl {
  /** Resolves to the status of a run, or to undefined if its key is unknown or has expired. */
  status(saga: SagaType, key: string): Promise<SagaStatus | undefined>
  /** Fails a run that has not completed, and compensates its steps. Does nothing if it has already failed. */
  cancel(saga: SagaType, key: string, reason?: string, options?: CancelOptions): Promise<SagaStatus>
  /** Runs the steps that are parked or waiting for a retry now. Parked steps get all their attempts again. */
  retry(saga: SagaType, key: string): Promise<SagaStatus>
  /**
   * Marks the parked compensations as skipped. Use it after you have settled them by other means.
   * In a final state, it waives an `onFailure` call that no process has the code for. After a restart, it confirms that
   * the step that has parked the run is still valid.
   */
  skip(saga: SagaType, key: string, options?: SkipOptions): Promise<SagaStatus>
  /** Runs a compensated saga or workflow again. Steps that still have their effect are not repeated, and compensated or skipped calls get new keys. */
  restart(saga: SagaType, key: string, options?: RestartOptions): Promise<SagaStatus>
  /** Restarts the runs of a type that failed in a time range. After an error, call it again with the same `until`. */
  restartAll(saga: SagaType, range?: TimeRange): Promise<RestartResult>
  /**
   * Ends the pause with which a restore `drill`, or a restore with `alwaysRestore`, starts. All runs and schedules then continue,
   * including those of production. Resolves to whether they were paused.
   */
  resumeAll(): Promise<boolean>
  /** Lists runs, including finished ones until their keys expire. */
  list(options?: RunListOptions): Promise<RunList>
  /** Reads the finished operations of a workflow, since its latest restart or `continueAs`. */
  history(saga: SagaType, key: string, options?: HistoryOptions): Promise<HistoryPage>
  /** Replays all open runs with this code, without effects. The workflow need not be registered, and a read-only token is enough. */
  // biome-ignore lint/suspicious/noExplicitAny: the types of its arguments do not matter.
  check(workflow: Saga<any>): Promise<CheckResult>
  /** Resolves to the state of all queues. */
  queues(): Promise<readonly QueueStatus[]>
  /**
   * Deletes a run with its history, and frees its key. It calls neither compensations nor `onFailure`, and also works while
   * storage is full. Resolves to whether the run existed. It throws `SagaCommandRejected` if an attempt is running, or if a
   * compensation, a parent, a child or a report depends on the run.
   */
  delete(saga: SagaType | string, key: string): Promise<boolean>
}

export const controlMethods = [
  'status',
  'cancel',
  'retry',
  'skip',
  'restart',
  'restartAll',
  'resumeAll',
  'list',
  'history',
  'check',
  'queues',
  'delete',
] as const

/** Runs an API call. `name`: for its trace. */
export type RunCall = <Result>(
  name: string,
  key: string,
  call: (caller: Caller) => Promise<Result>,
) => Promise<Result>

export interface ControlPorts extends RunListPorts, DeletionPorts {
  readonly runPause: RunPause
  readonly queues: Pick<QueueStore, 'statuses' | 'missingWorkers'>
  readonly histories: DeletionPorts['histories'] & {
    history(name: RunName, options?: HistoryOptions): Promise<HistoryPage>
    indexesOf(name: RunName, run: StoredJournal & WorkflowJournal, from: readonly string[]): Promise<number[]>
    check(saga: Saga, key: string): Promise<string | undefined>
  }
}

const bulkLimits = { restarts: 64, replays: 4, problems: 100 } as const
const stepName = is.text('the name of a step')
const stepNames = is.arrayOf(stepName, 'a list of names')

export function runControl(ports: ControlPorts, run: RunCall): SagaControl {
  const { journals: store, histories } = ports
  /** A run that changes meanwhile moves to the front of the list, so it is not visited twice. */
  const forEach = async (
    options: RunListOptions,
    concurrency: number,
    visit: (one: RunSummary) => Promise<void>,
  ): Promise<void> => {
    let after: string | undefined
    do {
      const page = await run('sagas list', '', caller =>
        listRuns(ports, { ...options, after }, caller, options.state === undefined),
      )
      for (let at = 0; at < page.runs.length; at += concurrency)
        await Promise.all(page.runs.slice(at, at + concurrency).map(visit))
      after = page.next
    } while (after !== undefined)
  }
  const restart = async (
    { type }: SagaType,
    key: string,
    options: RestartOptions = {},
  ): Promise<SagaStatus> => {
    checkOptions('restart', options, { from: is.either(stepName, stepNames) })
    return run(`${type} restart`, key, async () => {
      const from =
        options.from === undefined
          ? undefined
          : await resolveFrom(ports, { type, key }, [options.from].flat())
      return execute(store, { type, key }, { type: 'restart', from })
    })
  }
  const send = ({ type }: SagaType, key: string, command: OperatorCommand): Promise<SagaStatus> =>
    run(`${type} ${command.type}`, key, () => execute(store, { type, key }, command))
  return {
    status: ({ type }, key) =>
      run(`${type} status`, key, async caller => {
        checkKey(type, key)
        const journal = await store.readWithArgs({ type, key })
        return (
          journal && ports.queues.missingWorkers(caller).explainStatus(statusOf(type, key, journal), journal)
        )
      }),
    cancel: async (saga, key, reason = 'it was cancelled', options = {}) => {
      rejectOptions('the reason of cancel, which comes before its options,', reason)
      checkOptions('cancel', options, { force: is.boolean })
      return send(saga, key, { type: 'cancel', message: messageOf(reason), force: options.force === true })
    },
    retry: (saga, key) => send(saga, key, { type: 'retry' }),
    async skip(saga, key, options = {}) {
      checkOptions('skip', options, { steps: stepNames })
      return send(saga, key, { type: 'skip', steps: options.steps })
    },
    restart,
    async restartAll({ type }, range = {}) {
      checkType(type)
      checkOptions('restartAll', range, { since: is.date, until: is.date })
      const result = { restarted: 0, skipped: 0 }
      await forEach({ ...range, type, state: 'compensated' }, bulkLimits.restarts, async one => {
        try {
          // [SG46] A bulk restart omits children and cancelled runs.
          const applies = !one.isChild && one.failure?.cause !== 'cancelled'
          if (applies) await restart(one, one.key)
          result[applies ? 'restarted' : 'skipped'] += 1
        } catch (error) {
          if (!(error instanceof SagaCommandRejected)) throw error
          result.skipped += 1
        }
      })
      return result
    },
    async resumeAll(surplus?: unknown) {
      rejectOptions('resumeAll', surplus)
      return run('sagas resume', '', caller => ports.runPause.end(caller))
    },
    list: (options = {}) => run('sagas list', '', caller => listRuns(ports, options, caller)),
    history: ({ type }, key, options) =>
      run(`${type} history`, key, async () => {
        checkKey(type, key)
        return histories.history({ type, key }, options)
      }),
    async check(workflow) {
      if (workflow?.workflow === undefined) throw usageError('sagas.check needs the result of workflow()')
      const result = { checked: 0, incompatible: 0, problems: [] as CheckResult['problems'][number][] }
      await forEach({ type: workflow.type }, bulkLimits.replays, async ({ key }) => {
        const message = await histories.check(workflow, key)
        result.checked += 1
        if (message !== undefined && ++result.incompatible <= bulkLimits.problems)
          result.problems.push({ key, message })
      })
      return result
    },
    queues: () => run('queues list', '', caller => ports.queues.statuses(caller)),
    async delete(saga, key) {
      const type = typeof saga === 'string' ? saga : saga?.type
      checkType(type)
      checkKey(type, key)
      const [outcome] = await deleteRuns(ports, {
        names: [{ type, key }],
        selects: () => true,
        call: step => run(`${type} delete`, key, step),
      })
      if (outcome === undefined || outcome === 'deleted') return outcome === 'deleted'
      throw new SagaCommandRejected(`${type} ${key} was not deleted, because ${obstacleTexts[outcome]}`)
    },
  }
}

/** Undefined if the run does not exist, which the command then reports. */
async function resolveFrom(
  { journals, histories }: ControlPorts,
  name: RunName,
  from: readonly string[],
): Promise<Restart['from']> {
  checkKey(name.type, name.key)
  if (from.length > workflowLimits.discardedEntries)
    throw invalidOption('restart: from', from, `use at most ${workflowLimits.discardedEntries} names`)
  const journal = await journals.read(name)
  if (journal === undefined) return undefined
  const { restarts = 0, steps } = journal
  if (isWorkflow(journal)) {
    return { restarts, indexes: await histories.indexesOf(name, journal, from) }
  }
  const indexes = from.map(given => steps.findIndex(step => step.name === given))
  if (!indexes.includes(-1)) return { restarts, indexes }
  throw new SagaCommandRejected(
    `${nounOf(journal)} ${name.type} ${name.key} was not restarted: it has no step ${from[indexes.indexOf(-1)]}`,
  )
}

const preconditions: Readonly<Record<OperatorCommand['type'], string>> = {
  cancel:
    'cancel applies only until it completes or its irreversible step starts. Wait until such a step ends or is parked, which maxAttempts ensures',
  retry: 'retry applies only to steps that are parked or waiting for a retry',
  restart:
    'restart applies only to a failed or cancelled run that has its arguments and has reported its failure, and a child restarts with its parent',
  skip: 'skip applies only to parked compensations, to those that it names while they wait for a retry, or to a step that a restart has parked',
}

async function execute(store: JournalStore, name: RunName, command: OperatorCommand): Promise<SagaStatus> {
  const { type, key } = name
  checkKey(type, key)
  const found = await store.readWithArgs(name)
  const args = found?.workflow?.movedArgs && found.args
  const applied = found && (await store.command(name, found, { events: [command], args }))
  if (applied?.journal === undefined) {
    throw new SagaCommandRejected(
      `there is no run ${type} ${key}: it has not started, or its key has expired`,
    )
  }
  const status = statusOf(type, key, withArgsFrom(applied.journal, found))
  if (applied.isAccepted || (command.type === 'cancel' && status.failure !== undefined)) return status
  if (command.type === 'restart' && status.failure !== undefined && applied.journal.argsDigest !== undefined)
    throw new SagaCommandRejected(
      `${type} ${key} was not restarted, because it has expired early: start it with a new key, and raise idempotency.maxFailedBytes`,
    )
  if (command.type === 'restart' && applied.journal.followedBy === 'debounce')
    throw new SagaCommandRejected(
      `${type} ${key} was not restarted, because a newer run has its debounce ID: restart that run, or start a new one`,
    )
  throw new SagaCommandRejected(
    `${nounOf(applied.journal)} ${type} ${key} is ${status.phase}, and ${preconditions[command.type]}; no changes were applied`,
  )
}
