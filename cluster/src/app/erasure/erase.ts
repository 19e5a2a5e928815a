/** Deletes all rows of a tenant, in batches (SPEC.md). */
import { inspect } from 'node:util'
import type { Operation } from '@synod/actors'
import { usageError } from '@synod/runtime/protocol'
import { type Attempt, untilCommitted } from '../../client/attempts.ts'
import { DefiniteError, IndefiniteError } from '../../client/errors.ts'
import type { Log } from '../../node/log/log.ts'
import { actorIn, checkKey, keyspace } from '../actors/keys.ts'
import { isRow } from '../actors/row.ts'
import type { Caller } from '../environment.ts'
import type { Groups } from '../groups/groups.ts'
import { onceType, type RecordSettings } from '../idempotency/records.ts'
import type { SagaControl } from '../sagas/control.ts'
import { SagaCommandRejected } from '../sagas/errors.ts'
import { isFinished, type Journal } from '../sagas/journal.ts'
import { timerNames } from '../sagas/journal-format.ts'
import type { JournalStore, SagaName } from '../sagas/journal-store.ts'
import type { Store } from '../transactions/store.ts'
import { ErasureBlocked, ErasureIncomplete } from './errors.ts'
import { tombstoneWrites } from './tombstones.ts'

/** The options of `erase`. */
export interface EraseOptions {
  /** Cancels the tenant's unfinished sagas, and waits for their compensation. Default: false. */
  readonly cancelSagas?: boolean | undefined
}

/** The result of `erase`. */
export interface EraseResult {
  /** The number of rows that this call deleted. Each actor, counter, entry, saga and stored result is a row. */
  readonly rows: number
}

export interface ErasurePorts {
  readonly store: Store
  readonly groups: Groups
  readonly settings: RecordSettings
  readonly sagas: Pick<SagaControl, 'cancel'>
  readonly journals?: JournalStore
  readonly log?: Log
  level?(): number
  clusterId?(): string | undefined
  /** Runs one step as a call with its own timeout. */
  call<Result>(step: (caller: Caller) => Promise<Result>): Promise<Result>
}

/** A record takes two of the 1,000 operations of a transaction. */
const maxBatchRows = 250
const maxPasses = 8
const pollMs = 100

interface TenantRow extends SagaName {
  readonly row: string
  readonly version: number
  readonly journal: Journal | undefined
  /** The sagas that the actor has requested with `context.run`, and that have not started. */
  readonly requested: readonly SagaName[]
  readonly expiresAtMs: number | undefined
}

interface Page {
  readonly rows: readonly TenantRow[]
  /** The seek key of the next page, if there is one. */
  readonly next: string | undefined
}

export async function erase(
  ports: ErasurePorts,
  prefix: string,
  options: EraseOptions = {},
): Promise<EraseResult> {
  if (typeof prefix !== 'string' || !/^[^/]+\/$/.test(prefix)) {
    throw usageError(
      `cannot erase ${inspect(prefix)}: the prefix must be the first segment of a key and a slash, such as 'acme/'`,
    )
  }
  checkKey('', prefix.slice(0, -1), 'the name of a tenant')
  const { cancelSagas = false, ...others } = options
  if (typeof cancelSagas !== 'boolean' || Object.keys(others).length > 0) {
    throw usageError(
      `the options of erase are ${inspect(options)}: only cancelSagas, a boolean, is supported`,
    )
  }
  return await new Erasure(ports, prefix, cancelSagas).run()
}

class Erasure {
  readonly #ports: ErasurePorts
  readonly #prefix: string
  readonly #cancelsSagas: boolean
  #deletedRows = 0
  #hasCancelled = false
  #sagaWaits = 0

  constructor(ports: ErasurePorts, prefix: string, cancelsSagas: boolean) {
    this.#ports = ports
    this.#prefix = prefix
    this.#cancelsSagas = cancelsSagas
  }

  async run(): Promise<EraseResult> {
    await this.#ports.call(caller => this.#requireLevel(caller))
    try {
      for (let pass = 0; pass < maxPasses; pass++) {
        if (await this.#pass()) return { rows: this.#deletedRows }
      }
    } catch (error) {
      const isAccurate =
        error instanceof ErasureBlocked || (!this.#hasCancelled && !(error instanceof IndefiniteError))
      if (isAccurate && this.#deletedRows === 0) throw error
      throw this.#incomplete(
        error instanceof ErasureBlocked ? 'a saga started meanwhile' : 'it was interrupted',
        error,
      )
    }
    throw this.#incomplete('the tenant is still being written to')
  }

  /** [ER4] Resolves to whether the tenant is empty afterwards. */
  async #pass(): Promise<boolean> {
    await this.#awaitAllSagas()
    await this.#eachPage((after, caller) => this.#deleteBatch(after, caller, row => !isAuxiliary(row)))
    await this.#eachPage((after, caller) => this.#deleteBatch(after, caller, isAuxiliary))
    const { rows } = await this.#ports.call(caller => this.#scan(undefined, caller))
    return rows.length === 0
  }

  /** [ER6] A process that has just started needs a few seconds to learn the level. */
  async #requireLevel(caller: Caller): Promise<void> {
    while (this.#ports.settings.writesLegacyFormat()) {
      if (await this.#pause(caller)) continue
      throw new DefiniteError(
        'erase needs cluster version 3; nothing was erased. Upgrade all members to 0.3.0, and run: synod upgrade --confirm',
      )
    }
  }

  /** [ER3] An actor or a saga can start a saga on a page that was already scanned, so several pages are scanned again. */
  async #awaitAllSagas(): Promise<void> {
    for (let sweep = 0; sweep < maxPasses; sweep++) {
      const waits = this.#sagaWaits
      const pages = await this.#eachPage((after, caller) => this.#awaitSagas(after, caller))
      if (pages === 1 || (sweep > 0 && waits === this.#sagaWaits)) return
    }
  }

  /** Resolves to a page without unfinished sagas. */
  async #awaitSagas(after: string | undefined, caller: Caller): Promise<Page> {
    for (;;) {
      const page = await this.#scan(after, caller)
      const open = page.rows.filter(hasOpenSaga)
      if (open.length === 0) return page
      this.#sagaWaits += 1
      const running = open.filter(({ journal }) => journal?.failure === null)
      if (running.length > 0 && !this.#cancelsSagas) throw this.#blocked(open)
      await Promise.all(running.map(saga => this.#cancel(saga)))
      if (!(await this.#pause(caller))) throw this.#blocked(open)
    }
  }

  async #cancel(saga: SagaName): Promise<void> {
    this.#hasCancelled = true
    try {
      await this.#ports.sagas.cancel(saga, saga.key, 'its tenant is being erased')
    } catch (error) {
      // The saga has completed, or is past its irreversible step. The next scan shows which.
      if (!(error instanceof SagaCommandRejected)) throw error
    }
  }

  /** [ER2] */
  async #deleteBatch(
    after: string | undefined,
    caller: Caller,
    selects: (row: TenantRow) => boolean,
  ): Promise<Page> {
    const attempt = async (): Promise<Attempt<Page>> => {
      const page = await this.#awaitSagas(after, caller)
      const rows = page.rows.filter(selects)
      return { result: { ...page, rows }, operations: rows.flatMap(row => this.#deletionOf(row)) }
    }
    const deleted = await untilCommitted(attempt, this.#ports.store.committer(caller))
    this.#deletedRows += deleted.rows.length
    return deleted
  }

  #deletionOf({ row, version, type, key, journal, expiresAtMs }: TenantRow): Operation[] {
    const deletion: Operation = { op: 'delete', keyspace, key: row, version }
    if (journal === undefined && type !== onceType) return [deletion]
    const { settings } = this.#ports
    return [
      deletion,
      ...tombstoneWrites(type, key, expiresAtMs ?? settings.nowMs(type, key) + settings.retentionMs),
    ]
  }

  /** Resolves to the number of pages. */
  async #eachPage(visit: (after: string | undefined, caller: Caller) => Promise<Page>): Promise<number> {
    let after: string | undefined
    for (let pages = 1; ; pages++) {
      after = (await this.#ports.call(caller => visit(after, caller))).next
      if (after === undefined) return pages
    }
  }

  async #scan(after: string | undefined, caller: Caller): Promise<Page> {
    const { store, groups } = this.#ports
    const { journals } = groups.of(this.#prefix)
    const { entries, more } = await store.scan(this.#prefix, after, caller, maxBatchRows)
    const rows = entries.map(({ key: row, value, version }): TenantRow => {
      const name = actorIn(row) as SagaName
      // A collection entry can have any shape, including that of a journal.
      const stored = !isAuxiliary(name) && isRow(value) ? value : undefined
      return {
        ...name,
        row,
        version,
        journal: journals.decode(row, stored),
        requested: stored?.outbox ?? [],
        expiresAtMs: stored?.timers?.[timerNames.expire],
      }
    })
    return { rows, next: more ? entries.at(-1)?.key : undefined }
  }

  /** Resolves to false if too little time is left for another request. */
  async #pause({ dueAt }: Caller): Promise<boolean> {
    const { outside } = this.#ports.store
    await outside.sleep(pollMs)
    return dueAt - outside.nowMs() > 5 * pollMs
  }

  #blocked(open: readonly TenantRow[]): ErasureBlocked {
    const sagas = open
      .flatMap(row => (row.journal === undefined ? row.requested : [row]))
      .map(({ type, key }) => ({ type, key }))
    const remedy = this.#cancelsSagas
      ? 'Cancellations stay in effect'
      : 'To cancel running sagas, set cancelSagas: true'
    return new ErasureBlocked(
      `${this.#prefix} was not erased, because saga ${sagas[0]?.type} ${sagas[0]?.key} has not finished: ` +
        `wait for it, or resolve it if it is parked, and erase again. ${remedy}`,
      sagas,
    )
  }

  #incomplete(reason: string, cause?: unknown): ErasureIncomplete {
    return new ErasureIncomplete(
      `the erasure of ${this.#prefix} is incomplete, because ${reason}; at least ${this.#deletedRows} rows were deleted. ` +
        "Stop the tenant's requests, and erase again",
      cause,
    )
  }
}

/** Counters and collection entries. */
function isAuxiliary({ type }: SagaName): boolean {
  return type.includes('#')
}

function hasOpenSaga({ journal, requested }: TenantRow): boolean {
  return journal === undefined ? requested.length > 0 : !isFinished(journal)
}
