/** Runs the transactions that a call makes through `context.transaction` or `once`, and records them with its run (SG50 to SG53). */

import { AsyncLocalStorage } from 'node:async_hooks'
import { inspect } from 'node:util'
import { DefiniteError } from '@synod/cluster/client/errors.ts'
import { checkOptions } from '@synod/cluster/config/unknown-options.ts'
import { rangeError, usageError } from '@synod/runtime/protocol'
import type { CallPacer } from '../../data/calls/call-pacer.ts'
import type { CallDetails } from '../../data/calls/call-runner.ts'
import { markRecordedWithRun } from '../../data/erasure/model/tombstones.ts'
import { type OnceActor, runOnce, stepResultKey } from '../../data/idempotency/model/once.ts'
import { ResultExpired, resultExpired } from '../../data/idempotency/model/records.ts'
import { type FunctionName, functionName, labelOf } from '../../data/model/function-names.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { copyValue } from '../../data/model/values/value.ts'
import type { Fence } from '../journal/events.ts'
import { nounOf, type StepRecord } from '../journal/journal.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { idRule } from '../journal/option-rules.ts'
import { fitsInRow, requireStorable } from '../journal/results.ts'
import {
  acceptsRecordsOf,
  findTransaction,
  isCurrentAttempt,
  type RecordedTransaction,
  recordBytesWith,
  transactionRecordLimits,
  uniqueKeyOf,
} from '../journal/step-transactions.ts'
import type { OperationOptions } from '../workflows/model/definition.ts'
import { labelFor, shortId } from '../workflows/model/operation-ids.ts'
import { workflowLimits } from '../workflows/model/state.ts'
import type { JournalClient } from './journal-client.ts'
import type { JournalStore, RunName } from './journal-store.ts'

type Body<Result> = (tx: Transaction) => Result | Promise<Result>

export interface StepTransactionPorts {
  readonly journals: JournalStore
  readonly records: OnceActor
  /** The same object for all applications of a cluster in this process. */
  readonly cluster: object
  readonly pacer: Pick<CallPacer, 'pace'>
  /** Runs a transaction as a call of the application. */
  run<Result>(
    name: string,
    key: string,
    body: (tx: Transaction) => Promise<Result>,
    origin: CallDetails,
  ): Promise<Result>
}

interface AttemptIdentity {
  readonly run: RunName
  readonly journalId: string
  readonly fence: Fence
  readonly step: Pick<StepRecord, 'name' | 'isJob'>
  readonly key: string
  readonly epoch: number | undefined
}

/** An attempt of a call, for as long as its function runs. */
export class RunningAttempt {
  readonly run: RunName
  readonly fence: Fence
  readonly step: AttemptIdentity['step']
  readonly key: string
  readonly epoch: number | undefined
  /** The names of the transactions that have committed or are in progress. */
  readonly names = new Set<string>()
  readonly pending = new Set<Promise<unknown>>()
  readonly #journalId: string
  readonly #client: () => JournalClient
  #uniqueKey: string | undefined

  constructor({ run, journalId, fence, step, key, epoch }: AttemptIdentity, client: () => JournalClient) {
    this.run = run
    this.fence = fence
    this.step = { name: step.name, isJob: step.isJob }
    this.key = key
    this.epoch = epoch
    this.#journalId = journalId
    this.#client = client
  }

  /** A job in a chunk gets its worker on first use (JB76). */
  get client(): JournalClient {
    return this.#client()
  }

  get uniqueKey(): string {
    this.#uniqueKey ??= uniqueKeyOf(this.#journalId, this.key)
    return this.#uniqueKey
  }

  get label(): string {
    return `${nounOf(this.client.journal)} ${this.run.type} ${this.run.key}`
  }

  /** Its transactions are traced as parts of its run. */
  get origin(): CallDetails {
    return { label: labelOf(functionName(nounOf(this.client.journal), this.run.type)) }
  }

  hasKey(key: string): boolean {
    return key === this.key || key === this.uniqueKey
  }

  hasRecordOf(key: string): boolean {
    return (
      this.hasKey(key) &&
      findTransaction(this.client.journal, uniqueKeyOf(this.#journalId, key)) !== undefined
    )
  }

  track<Result>(transaction: Promise<Result>): Promise<Result> {
    const tracked = transaction.finally(() => this.pending.delete(tracked))
    this.pending.add(tracked)
    return tracked
  }
}

/** Aborts a transaction that another attempt, or an earlier try, has committed. */
class AlreadyRecorded extends Error {
  readonly journal: StoredJournal

  constructor(journal: StoredJournal) {
    super('the transaction has already committed')
    this.journal = journal
  }
}

/** The attempt whose function is running. A key alone cannot identify it, because a late attempt may belong to an earlier run. */
const currentAttempt = new AsyncLocalStorage<Scope>()

interface Scope {
  readonly cluster: object
  attempt: RunningAttempt | undefined
  isRunning: boolean
  ended?: PromiseWithResolvers<void>
}

/** By cluster. In a simulation, a step calls another application than that of its worker. */
const runningAttempts = new WeakMap<object, Set<RunningAttempt>>()

export class StepTransactions {
  readonly #ports: StepTransactionPorts
  readonly #running: Set<RunningAttempt>

  constructor(ports: StepTransactionPorts) {
    this.#ports = ports
    this.#running = runningAttempts.get(ports.cluster) ?? new Set()
    runningAttempts.set(ports.cluster, this.#running)
  }

  /** [SG10] Resolves when the calling step or `onFailure` returns. Undefined for other callers, and once it has returned. */
  stepEnd(): Promise<void> | undefined {
    const scope = currentAttempt.getStore()
    if (scope?.cluster !== this.#ports.cluster || !scope.isRunning) return undefined
    scope.ended ??= Promise.withResolvers()
    return scope.ended.promise
  }

  /**
   * Runs the function of an attempt, or `onFailure`, which has none. It also awaits the transactions that the function has not,
   * which the outcome would fence.
   */
  async during<Result>(attempt: RunningAttempt | undefined, run: () => Result): Promise<Result> {
    const scope: Scope = { cluster: this.#ports.cluster, attempt, isRunning: true }
    if (attempt) this.#running.add(attempt)
    try {
      return await currentAttempt.run(scope, run)
    } finally {
      while (attempt?.pending.size) await Promise.allSettled(attempt.pending)
      // A timer or a socket that the function has created keeps its context.
      scope.attempt = undefined
      scope.isRunning = false
      scope.ended?.resolve()
      if (attempt) this.#running.delete(attempt)
    }
  }

  /** Implements `context.transaction`. */
  transaction<Result>(
    attempt: RunningAttempt,
    name: string,
    body: Body<Result>,
    options: OperationOptions = {},
  ): Promise<Result> {
    const run = async (): Promise<Result> => {
      const id = checkedTransactionId(attempt, name, body, options)
      attempt.names.add(id)
      try {
        return await this.#runNamed(attempt, name, id, body)
      } catch (error) {
        // The function may try again. If the transaction has committed after all, that try finds its record.
        attempt.names.delete(id)
        throw error
      }
    }
    return attempt.track(this.#ports.pacer.pace(run))
  }

  async #runNamed<Result>(
    attempt: RunningAttempt,
    name: string,
    id: string,
    body: Body<Result>,
  ): Promise<Result> {
    const where = `${attempt.label}, transaction ${id}`
    const earlier = findTransaction(attempt.client.journal, id)
    if (earlier !== undefined) return copyValue(earlier.result) as Result
    const { result } = await this.#commit(
      attempt,
      `${attempt.run.type}.${name}`,
      id,
      body,
      (value, journal) => {
        if (!isCurrentAttempt(journal, attempt.fence))
          throw new DefiniteError(
            `${where}: this attempt has ended or was cancelled; no changes were applied`,
          )
        const record = {
          step: attempt.step.name,
          id,
          result: requireStorable(value, `the result of ${where}`),
        }
        if (fits(journal, record, transactionRecordLimits.bytes)) return record
        throw rangeError(
          `${where}: the names and results of a job's transactions cannot exceed ${transactionRecordLimits.bytes} bytes; ` +
            'no changes were applied. Return less, change more in each transaction, or use a workflow',
        )
      },
    )
    return result as Result
  }

  /** Implements `app.once`. A key of the calling attempt is recorded with its run, and any other key on its own. */
  once<Result>(
    key: string,
    body: (tx: Transaction) => Promise<Result>,
    named: FunctionName,
  ): Promise<Result> {
    const { cluster, attempt } = currentAttempt.getStore() ?? {}
    if (cluster === this.#ports.cluster && attempt?.hasKey(key))
      return attempt.track(this.#onceInRun(attempt, key, body))
    return this.#onceAlone(key, body, { function: named }).catch((error: unknown) => {
      // A step can lose its async context, for example in a connection pool. Its retry still needs the recorded result.
      const owner = error instanceof ResultExpired && [...this.#running].find(one => one.hasRecordOf(key))
      if (!owner) throw error
      return this.#onceInRun(owner, key, body)
    })
  }

  #onceAlone<Result>(
    key: string,
    body: (tx: Transaction) => Promise<Result>,
    origin: CallDetails,
  ): Promise<Result> {
    return this.#ports.run('once', key, tx => runOnce(tx, this.#ports.records, key, body), origin)
  }

  async #onceInRun<Result>(
    attempt: RunningAttempt,
    key: string,
    body: (tx: Transaction) => Promise<Result>,
  ): Promise<Result> {
    const { records, run } = this.#ports
    const { client, step } = attempt
    const id = uniqueKeyOf(client.journal.id, key)
    const withoutResult = { step: step.name, id, hasExternalResult: true } as const
    const externalKey = stepResultKey(attempt.run.key, id)
    let record = findTransaction(client.journal, id)
    if (record === undefined) {
      if (!fits(client.journal, withoutResult, transactionRecordLimits.bytes))
        return this.#onceAlone(key, body, attempt.origin)
      // The key may have an ordinary record, for example from an attempt that had lost its async context.
      const adopt = async (tx: Transaction): Promise<unknown> => {
        const ordinary = await tx.get(records, key).read()
        if (ordinary?.isExpired) throw resultExpired(key)
        return ordinary === undefined ? body(tx) : ordinary.result
      }
      record = await this.#commit(attempt, 'once', id, adopt, async (value, journal, tx) => {
        const result = requireStorable(value, `the result for the key ${key}`)
        // Other callers can derive the tenant from the readable key, but not from the UUID.
        const resultAt = key === attempt.key ? { id, isEncoded: journal.workflow !== undefined } : undefined
        await markRecordedWithRun(tx, records, key, resultAt)
        const whole = { step: step.name, id, result }
        const isInline = fits(journal, whole, transactionRecordLimits.onceResultBytes)
        if (resultAt !== undefined || !isInline) {
          await tx.get(records, externalKey).record(result)
          // A restart needs the result that the journal lacks.
          await tx.get(records, externalKey).expireIn(isInline ? 'generatedKey' : 'failedRun')
        }
        return isInline ? whole : withoutResult
      })
    }
    if (!record.hasExternalResult) return copyValue(record.result) as Result
    const external = await run('once', key, tx => tx.get(records, externalKey).read(), attempt.origin)
    if (external === undefined || external.isExpired) throw resultExpired(key)
    return external.result as Result
  }

  /** Commits the changes of `body` with the record that `toRecord` returns, unless the run has one with this ID. */
  async #commit(
    attempt: RunningAttempt,
    name: string,
    id: string,
    body: Body<unknown>,
    toRecord: (
      value: unknown,
      journal: StoredJournal,
      tx: Transaction,
    ) => RecordedTransaction | Promise<RecordedTransaction>,
  ): Promise<RecordedTransaction> {
    const { journals, run } = this.#ports
    const { client, step, epoch } = attempt
    const { type, key } = attempt.run
    const commit = async (tx: Transaction): Promise<StoredJournal> => {
      // The journal is read last, because each renewal of the lease would conflict with a slow body.
      const [outcome] = await Promise.allSettled([(async () => body(tx))()])
      const actor = tx.get(journals.actor(type), key)
      const journal = await actor.read()
      if (journal?.id !== client.journal.id || !acceptsRecordsOf(journal, step.name, epoch))
        throw new DefiniteError(
          `${attempt.label}: step ${step.name} has already ended; no changes were applied`,
        )
      if (findTransaction(journal, id) !== undefined) throw new AlreadyRecorded(journal)
      if (outcome.status === 'rejected') throw outcome.reason
      return actor.recordTransaction(await toRecord(outcome.value, journal, tx))
    }
    if (client.isInChunk) await client.promote()
    const journal = await run(name, key, commit, attempt.origin).catch((error: unknown) => {
      if (error instanceof AlreadyRecorded) return error.journal
      throw error
    })
    client.observe(journal)
    return copyValue(findTransaction(journal, id)) as RecordedTransaction
  }
}

function fits(journal: StoredJournal, record: RecordedTransaction, maxBytes: number): boolean {
  const bytes = recordBytesWith(journal, record)
  return bytes <= maxBytes && fitsInRow(journal, bytes)
}

/** A job is not replayed, so the order of its transactions cannot identify them. */
function checkedTransactionId(
  { run, names }: RunningAttempt,
  name: unknown,
  body: unknown,
  options: OperationOptions,
): string {
  const { nameLength } = workflowLimits
  if (typeof name !== 'string' || name === '' || name.length > nameLength || !name.isWellFormed()) {
    throw usageError(
      `the name in context.transaction is ${inspect(name)}: use 1 to ${nameLength} characters, as in context.transaction('credit', tx => …)`,
    )
  }
  const where = `job ${run.type}, transaction ${name}`
  if (typeof body !== 'function') throw usageError(`${where}: its body is not a function`)
  checkOptions(where, options, { id: idRule })
  const id = labelFor(name, shortId(options.id))
  if (!names.has(id)) return id
  throw usageError(
    `job ${run.type} has already used the transaction ${id} in this attempt: give each one its own name, or pass { id } with the key of its item`,
  )
}
