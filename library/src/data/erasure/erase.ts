/** Deletes all rows of a tenant, in batches (SPEC.md). */

import { inspect } from 'node:util'
import type { Operation } from '@synod/actors'
import { IndefiniteError } from '@synod/cluster/client/errors.ts'
import type { Attempt } from '@synod/cluster/client/optimistic-retry.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { checkOptions } from '@synod/cluster/config/unknown-options.ts'
import { usageError } from '@synod/runtime/protocol'
import { awaitsReporter, isTerminal } from '../../runs/journal/journal.ts'
import type { JournalStore, RunName } from '../../runs/worker/journal-store.ts'
import type { SharedActivity } from '../budget/shared-activity.ts'
import type { TenantFeeds } from '../feeds/tenants.ts'
import type { RecordSettings } from '../idempotency/model/records.ts'
import { checkKey, keyspace } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
import { describeRequest, isMessage } from '../timers/model/timers.ts'
import { ErasureMarker, type MarkerPorts, Superseded } from './marker.ts'
import { ErasureBlocked, ErasureIncomplete } from './model/errors.ts'
import type { ErasurePhase } from './model/marker-format.ts'
import { deletionOf, hasOpenRun, isAuxiliary, type Page, scanTenant, type TenantRow } from './tenant-rows.ts'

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

export interface ErasurePorts extends MarkerPorts {
  readonly settings: RecordSettings
  readonly activity: SharedActivity
  readonly journals: JournalStore
  /** Deletes the actors that belong to the tenant, but have other keys. */
  eraseDependents(tenant: string): Promise<void>
  readonly feeds: TenantFeeds
  /** Runs one step as a call with its own timeout. */
  call<Result>(step: (caller: Caller) => Promise<Result>): Promise<Result>
}

const maxPasses = 8
const pollMs = 100
/** How long a resumed erasure polls for sagas before it backs off. */
const resumedWaitMs = 5_000
const busyTenant = 'the tenant is still being written to'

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
  checkOptions('erase', options, { cancelSagas: is.boolean })
  const { cancelSagas = false } = options
  // [JB75] The key of a job is a tenant too, but the rows of its chunk are outside it.
  await ports.journals.promote({ key: prefix.slice(0, -1) })
  return await new Erasure(ports, prefix, new ErasureMarker(ports, prefix), cancelSagas).run()
}

export class Erasure {
  readonly #ports: ErasurePorts
  readonly #prefix: string
  readonly #marker: ErasureMarker
  readonly #cancelsRuns: boolean
  #isResumed = false
  #deletedRows = 0
  #hasCancelled = false
  #runWaits = 0
  /** The IDs of the journals that it last waited for. */
  #awaited: readonly string[] = []

  constructor(ports: ErasurePorts, prefix: string, marker: ErasureMarker, cancelsRuns: boolean) {
    this.#ports = ports
    this.#prefix = prefix
    this.#marker = marker
    this.#cancelsRuns = cancelsRuns
  }

  /** For a call of `erase`. */
  async run(): Promise<EraseResult> {
    try {
      if (await this.#eraseOrWithdraw()) return { rows: this.#deletedRows }
    } catch (error) {
      if (error instanceof Superseded) {
        throw new ErasureIncomplete(
          `another process ended the erasure of ${this.#prefix}, and the tenant has rows: erase again, unless it was reopened`,
        )
      }
      if (error instanceof ErasureIncomplete) throw error
      const isBlocked = error instanceof ErasureBlocked
      const isAccurate = isBlocked || (!this.#hasCancelled && !(error instanceof IndefiniteError))
      if (isAccurate && this.#deletedRows === 0 && !(isBlocked && this.#marker.isPending)) throw error
      throw this.#incomplete(isBlocked ? unfinished(error.sagas) : 'it was interrupted', error)
    }
    throw this.#incomplete(busyTenant)
  }

  /** [ER9] For a member that has taken over the marker. It logs the outcome, and leaves the marker to `ErasureResumer`. */
  async resume(): Promise<void> {
    const { log } = this.#ports
    const subject = `the resumed erasure of ${this.#prefix}`
    this.#isResumed = true
    try {
      if (!(await this.#erase())) return log('error', this.#incomplete(busyTenant).message)
    } catch (error) {
      if (error instanceof ErasureBlocked)
        return log('warn', `${subject} will be retried, because ${unfinished(error.sagas)}`)
      if (!(error instanceof Superseded)) throw error
    }
    log('info', `${subject} has deleted ${this.#deletedRows} rows`)
  }

  async #eraseOrWithdraw(): Promise<boolean> {
    try {
      return await this.#erase().catch(async (error: unknown) => {
        if (error instanceof ErasureBlocked) await this.#withdraw()
        throw error
      })
    } catch (error) {
      if (!(error instanceof Superseded)) throw error
      if (!(await this.#verify())) throw error
      await this.#awaitFeeds(false)
      return true
    }
  }

  /** Resolves to whether the tenant is empty. In either case nothing is pending: a tenant in use is not erased forever. */
  #erase(): Promise<boolean> {
    return this.#ports.activity.run(() => this.#runPasses())
  }

  async #runPasses(): Promise<boolean> {
    for (let pass = 1; ; pass++) {
      await this.#awaitAllRuns()
      await this.#eachPage((after, caller) => this.#deleteBatch(after, caller, row => !isAuxiliary(row)))
      await this.#eachPage((after, caller) => this.#deleteBatch(after, caller, isAuxiliary))
      await this.#ports.eraseDependents(this.#prefix.slice(0, -1))
      if (!this.#isResumed) await this.#awaitFeeds(true)
      const isEmpty = await this.#ports.call(caller => this.#finish(caller, pass === maxPasses))
      if (isEmpty || pass === maxPasses) return isEmpty
    }
  }

  /** [CF10] Waits as long as the feeds make progress. Their marks have the tenant's keys, so the purge must follow them. */
  async #awaitFeeds(hasMarker: boolean): Promise<void> {
    const { call, feeds } = this.#ports
    const awaitProgress = async (caller: Caller): Promise<boolean> => {
      const first = await feeds.undelivered(this.#prefix, caller)
      if (first === undefined) return false
      while (await this.#pause(caller)) {
        if (hasMarker) await this.#marker.renew(caller)
        if ((await feeds.undelivered(this.#prefix, caller))?.mark !== first.mark) return true
      }
      throw new ErasureIncomplete(
        `the rows of ${this.#prefix} are deleted, but feed ${first.name} has not delivered that yet: see synod app feed list, and erase again`,
      )
    }
    while (await call(awaitProgress));
    await call(caller => feeds.deleteFailedJobs(this.#prefix, caller))
  }

  /** [ER4] Resolves to whether the tenant is empty. */
  #finish(caller: Caller, isLastPass: boolean): Promise<boolean> {
    return this.#marker.commit(caller, async () => {
      const { rows, isWhole } = await this.#scan(undefined, caller)
      const isEmpty = isWhole && rows.length === 0
      if (!isEmpty && !isLastPass) return { result: false, operations: [] }
      return {
        result: isEmpty,
        operations: this.#isResumed ? this.#record('emptied') : this.#marker.delete(),
      }
    })
  }

  /** [ER11] A call without `cancelSagas` can be blocked where the recorded erasure is not. */
  async #withdraw(): Promise<void> {
    const marker = this.#marker
    if (!this.#cancelsRuns || !marker.isPending) return
    await this.#ports.call(caller =>
      marker.update(caller, () => (marker.state?.phase === 'cancelling' ? marker.withdraw() : [])),
    )
  }

  /** [ER10] Finds out how another process ended the erasure, without changing anything. Resolves like `#erase`. */
  async #verify(): Promise<boolean> {
    let isEmpty = true
    await this.#eachPage(async (after, caller) => {
      const page = await scanTenant(this.#ports, this.#prefix, after, caller)
      // Any other saga may have started after the erasure completed.
      const open = page.rows.filter(
        row => hasOpenRun(row) && this.#awaited.some(id => id === row.journal?.id),
      )
      if (open.length > 0) throw this.#blocked(open)
      isEmpty &&= page.rows.length === 0
      return page
    })
    return isEmpty
  }

  /** [ER3] An actor or a saga can start a saga on a page that was already scanned, so several pages are scanned again. */
  async #awaitAllRuns(): Promise<void> {
    for (let sweep = 0; sweep < maxPasses; sweep++) {
      const waits = this.#runWaits
      const pages = await this.#eachPage((after, caller) => this.#awaitRuns(after, caller))
      if (pages === 1 || (sweep > 0 && waits === this.#runWaits)) return
    }
  }

  /** Resolves to a page without unfinished sagas. */
  async #awaitRuns(after: string | undefined, caller: Caller): Promise<Page> {
    const resumedDueAt = this.#ports.store.environment.nowMs() + resumedWaitMs
    const dueAt = this.#isResumed ? Math.min(caller.dueAt, resumedDueAt) : caller.dueAt
    for (;;) {
      await this.#marker.renew(caller)
      const page = await this.#marker.commit(caller, () => this.#prepareCancellation(after, caller))
      const open = page.rows.filter(hasOpenRun)
      if (open.length === 0) return page
      this.#runWaits += 1
      this.#awaited = open.flatMap(({ journal }) => journal?.id ?? [])
      const running = open.filter(isRunning)
      if (running.length > 0 && !this.#cancelsRuns) throw this.#blocked(open)
      await Promise.all(running.map(saga => this.#cancel(saga)))
      if (!(await this.#pause({ dueAt }))) throw this.#blocked(open)
    }
  }

  /** [ER9] Reads a page, and records the erasure if it is about to cancel a saga. */
  async #prepareCancellation(after: string | undefined, caller: Caller): Promise<Attempt<Page>> {
    const page = await this.#scan(after, caller)
    const { state, isHeld, isPending } = this.#marker
    const saga = page.rows.find(isRunning)
    if (saga === undefined || !this.#cancelsRuns || (isHeld && isPending))
      return { result: page, operations: [] }
    const writes = this.#record(
      this.#deletedRows > 0 || state?.phase === 'deleting' ? 'deleting' : 'cancelling',
    )
    // [ER10] Without this check, a delayed commit could start an erasure after the tenant was erased and reopened.
    const check: Operation = { op: 'check', keyspace, key: saga.row, version: saga.version }
    return { result: page, operations: writes.length === 0 ? [] : [...writes, check] }
  }

  /** The journal ignores the event if the saga has completed or is irreversible. The next scan shows which. */
  async #cancel({ type, key, journal }: TenantRow): Promise<void> {
    this.#hasCancelled = true
    const events = [{ type: 'cancel', message: 'its tenant is being erased', isAutomatic: true }] as const
    if (journal)
      await this.#ports.call(() => this.#ports.journals.command({ type, key }, journal, { events }))
  }

  /** [ER2] A batch requires the versions that it has read, so a delayed one cannot delete newer data. */
  async #deleteBatch(
    after: string | undefined,
    caller: Caller,
    selects: (row: TenantRow) => boolean,
  ): Promise<Page> {
    const attempt = async (): Promise<Attempt<Page | undefined>> => {
      const page = await this.#nextBatch(after, caller)
      if (page.rows.some(hasOpenRun)) return { result: undefined, operations: [] }
      const rows = page.isWhole ? page.rows : page.rows.filter(selects)
      const operations = rows.flatMap(row => deletionOf(row, this.#ports.settings))
      if (rows.length > 0) operations.push(...this.#record(page.isWhole ? 'emptied' : 'deleting'))
      return { result: { ...page, rows }, operations }
    }
    await this.#marker.renew(caller)
    for (;;) {
      const deleted = await this.#marker.commit(caller, attempt)
      this.#deletedRows += deleted?.rows.length ?? 0
      this.#ports.activity.advance(deleted?.rows.length ?? 0)
      if (deleted !== undefined) return deleted
      await this.#awaitRuns(after, caller)
    }
  }

  /** [ER10] The last page is read from the start if possible, so that its batch knows that it empties the tenant. */
  async #nextBatch(after: string | undefined, caller: Caller): Promise<Page> {
    const page = await this.#scan(after, caller)
    if (page.isWhole || page.next !== undefined) return page
    const first = await this.#scan(undefined, caller)
    return first.isWhole && !first.rows.some(hasOpenRun) ? first : page
  }

  #record(phase: ErasurePhase): Operation[] {
    const marker = this.#marker
    const cancelSagas = this.#cancelsRuns || (marker.isPending && marker.state?.cancelSagas === true)
    return marker.put({ phase, cancelSagas })
  }

  /** Resolves to the number of pages. */
  async #eachPage(visit: (after: string | undefined, caller: Caller) => Promise<Page>): Promise<number> {
    let after: string | undefined
    for (let pages = 1; ; pages++) {
      after = (await this.#ports.call(caller => visit(after, caller))).next
      if (after === undefined) return pages
    }
  }

  /** [ER10] Reads the marker no earlier than the rows. So they were written before the erasure ended. */
  async #scan(after: string | undefined, caller: Caller): Promise<Page> {
    const page = await scanTenant(this.#ports, this.#prefix, after, caller)
    if (page.isWhole) this.#marker.observe(page.marker)
    else await this.#marker.read(caller)
    if (this.#isResumed && !this.#marker.isPending) throw new Superseded()
    return page
  }

  /** Resolves to false if too little time is left for another request. */
  async #pause({ dueAt }: Caller): Promise<boolean> {
    const { environment } = this.#ports.store
    await environment.sleep(pollMs)
    return dueAt - environment.nowMs() > 5 * pollMs
  }

  #blocked(open: readonly TenantRow[]): ErasureBlocked {
    const sagas = open
      .flatMap((row): readonly RunName[] =>
        row.journal ? [row] : row.requested.filter(one => !isMessage(one)),
      )
      .map(({ type, key }) => ({ type, key }))
    const { sender, requested: [message] = [] } = open.find(({ requested }) => requested.length > 0) ?? {}
    if (sagas.length === 0 && message !== undefined)
      return new ErasureBlocked(
        `${this.#prefix} was not erased, because ${describeRequest(message)} of ${sender?.type} ${sender?.key} has not been delivered: ` +
          'fix the error in the log, or discard it with synod app drop-message, and erase again',
        sagas,
      )
    const action = adviceFor(open.find(({ journal }) => journal)?.journal)
    const remedy = this.#cancelsRuns
      ? 'Cancellations stay in effect'
      : 'To cancel unfinished runs, set cancelSagas: true'
    return new ErasureBlocked(
      `${this.#prefix} was not erased, because ${unfinished(sagas)}: ${action}, and erase again. ${remedy}`,
      sagas,
    )
  }

  #incomplete(reason: string, cause?: unknown): ErasureIncomplete {
    return new ErasureIncomplete(
      `the erasure of ${this.#prefix} is incomplete, because ${reason}; at least ${this.#deletedRows} rows were deleted. ` +
        (this.#marker.isPending
          ? 'It resumes automatically: keep the tenant closed until another call of erase resolves'
          : "Stop the tenant's requests, and erase again"),
      cause,
    )
  }
}

function isRunning(row: TenantRow): boolean {
  return row.journal?.failure === null && hasOpenRun(row)
}

function adviceFor(journal: TenantRow['journal']): string {
  if (journal === undefined || !isTerminal(journal)) return 'wait for it, or resolve it if it is parked'
  return awaitsReporter(journal)
    ? 'start a worker that has its onFailure, or waive that with skip'
    : 'wait until its outcome is reported, or start a worker that defines it'
}

function unfinished([saga]: ErasureBlocked['sagas']): string {
  return saga === undefined
    ? 'a message has not been delivered'
    : `run ${saga.type} ${saga.key} has not finished`
}
