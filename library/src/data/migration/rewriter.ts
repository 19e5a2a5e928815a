/** [MG6, MG7] Rewrites outdated rows in batches of conditional writes. */
import type { Operation } from '@synod/actors'
import {
  type Attempt,
  type Found,
  isUnderHold,
  untilCommitted,
} from '@synod/cluster/client/optimistic-retry.ts'
import type { RowChange } from '../budget/commit-growth.ts'
import { commitOperations } from '../calls/commit-operations.ts'
import type { Actor } from '../model/actors/definition.ts'
import { keyspace } from '../model/actors/keys.ts'
import { foundIn } from '../model/actors/stored-actor.ts'
import type { Caller } from '../model/environment.ts'
import { EntryChanges } from '../model/indexes/entry-changes.ts'
import { type UniqueEntry, uniqueEntriesAddedBy, violationOf } from '../model/indexes/uniqueness.ts'
import { storedSizeOf } from '../model/values/tags.ts'
import type { ListPorts } from '../queries/sources.ts'
import type { ConstraintRecord } from '../transactions/constraint-record.ts'
import { uniqueLookup } from '../transactions/unique-lookup.ts'
import { currentRow, requireValidState, subjectOfUnreadable } from './current-row.ts'
import type { DataProblemKind } from './problems.ts'
import { inBackground, isDataError, type ScannedRow, type Scanner } from './scanner.ts'

export interface RewriterPorts {
  readonly lists: ListPorts
  readonly record: ConstraintRecord
}

/** `superseded`: the row was current or gone when it was read again. A write with an unknown outcome can be the cause. */
export type Outcome = 'rewritten' | 'superseded' | Failure

export interface Failure {
  readonly kind: DataProblemKind
  readonly error: unknown
}

interface Rewrite extends RowChange {
  readonly actor: Actor
  readonly key: string
  readonly operations: readonly Operation[]
  readonly bytes: number
  /** Empty unless `migrate`, `state` or an index function is nondeterministic. */
  readonly uniqueEntries: readonly UniqueEntry[]
}

export const batchLimits = { operations: 500, bytes: 512 << 10 }
/** `migrate` can make the rows of a page much larger. */
const maxQueuedBytes = 1 << 20

export class Rewriter {
  readonly #ports: RewriterPorts
  readonly #scanner: Scanner
  readonly #actorsPerSecond: number | undefined
  readonly #onOutcome: (actor: Actor, key: string, outcome: Outcome) => void
  #queued: Rewrite[] = []
  #queuedBytes = 0
  #writing: Promise<unknown> | undefined

  constructor(
    ports: RewriterPorts,
    scanner: Scanner,
    actorsPerSecond: number | undefined,
    onOutcome: (actor: Actor, key: string, outcome: Outcome) => void,
  ) {
    this.#ports = ports
    this.#scanner = scanner
    this.#actorsPerSecond = actorsPerSecond
    this.#onOutcome = onOutcome
  }

  /** Ignores a row that is current. Returns a promise if the caller must wait before it adds more. */
  add(actor: Actor, key: string, found: ScannedRow): Promise<void> | undefined {
    const plan = this.#plan(actor, key, found)
    if (plan === undefined) return undefined
    if ('error' in plan) return void this.#onOutcome(actor, key, plan)
    this.#queued.push(plan)
    this.#queuedBytes += plan.bytes
    return this.#queuedBytes < maxQueuedBytes ? undefined : this.flush()
  }

  /** [MG12] Waits for the earlier writes, and then starts the queued ones. */
  async flush(): Promise<void> {
    const queued = this.#queued
    this.#queued = []
    this.#queuedBytes = 0
    await this.#writing
    this.#writing = inBackground(this.#write(queued))
  }

  async end(): Promise<void> {
    await this.flush()
    await this.#writing
  }

  #plan(actor: Actor, key: string, found: ScannedRow): Rewrite | Failure | undefined {
    const { lists, record } = this.#ports
    let kind: DataProblemKind | undefined
    try {
      const { storedRow, row, puts, bytes } = currentRow(actor, key, found, lists.groups.of(found.key))
      if (puts.length === 0) return undefined
      kind = 'state'
      requireValidState(actor, key, row)
      kind = 'index'
      const indexes = new EntryChanges(actor, found.key, storedRow)
      if (!row.isPlaceholder) indexes.check(row)
      const obligations = record.known.obligationsOf(actor)
      const write = {
        actor,
        key,
        rowKey: found.key,
        row,
        storedRow,
        entryChanges: indexes.to(row),
        obligations,
      }
      const growth = puts.length > 1 ? 1 : storedSizeOf(row) - storedSizeOf(storedRow)
      return {
        actor,
        key,
        rowKey: found.key,
        operations: commitOperations({ ...write, operations: () => puts }, false),
        bytes,
        uniqueEntries: uniqueEntriesAddedBy(write),
        isLarger: growth > 0,
        isSmaller: growth < 0,
      }
    } catch (error) {
      return { kind: kind ?? subjectOfUnreadable(actor, error).kind, error }
    }
  }

  async #write(rewrites: readonly Rewrite[]): Promise<void> {
    const { groups, store } = this.#ports.lists
    const rate = this.#actorsPerSecond
    // A batch of several groups would need a two-phase commit.
    const byGroup = Map.groupBy(rewrites, ({ rowKey }) => groups.of(rowKey))
    const batches = [...byGroup.values()].flatMap(own =>
      batchesOf(own, (rate ?? Number.POSITIVE_INFINITY) / 10),
    )
    // Writes of nondeterministic unique values all conflict with each other, so n concurrent ones would take n² attempts.
    if (rate === undefined && rewrites.every(({ uniqueEntries }) => uniqueEntries.length === 0))
      return void (await Promise.all(batches.map(batch => this.#commit(batch))))
    for (const batch of batches)
      await Promise.all([this.#commit(batch), rate && store.environment.sleep((1_000 * batch.length) / rate)])
  }

  /** A rejected batch has had no effect. Its halves are retried, until the row that caused the rejection is alone. */
  async #commit(batch: readonly Rewrite[]): Promise<void> {
    if (batch.length === 1) return this.#commitAlone(batch[0] as Rewrite)
    const operations = batch.flatMap(one => one.operations)
    try {
      await this.#scanner.call(async caller => {
        await this.#admit(batch, caller)
        await this.#ports.lists.store.commitAlone(operations, caller, false)
      })
    } catch (error) {
      if (!isDataError(error)) throw error
      const half = Math.floor(batch.length / 2)
      return void (await Promise.all([this.#commit(batch.slice(0, half)), this.#commit(batch.slice(half))]))
    }
    for (const { actor, key } of batch) this.#onOutcome(actor, key, 'rewritten')
  }

  /** Reads the row again. After a conflict it claims the row, so that a busy writer cannot starve it. */
  async #commitAlone({ actor, key, rowKey }: Rewrite): Promise<void> {
    const { lists } = this.#ports
    const rows = [{ keyspace, key: rowKey }]
    const attempt = async (found: Found, caller: Caller, isHeld: boolean): Promise<Attempt<Outcome>> => {
      const plan = found.version === 0 ? undefined : this.#plan(actor, key, { key: rowKey, ...found })
      if (plan === undefined || 'error' in plan) return { result: plan ?? 'superseded', operations: [] }
      await this.#admit([plan], caller)
      const mode = { mayBeStale: false, isHeld }
      const { checks, duplicates } = await uniqueLookup(lists)(plan.uniqueEntries, caller, mode)
      const error = violationOf(duplicates)
      if (error !== undefined) return { result: { kind: 'write', error }, operations: [] }
      return { result: 'rewritten', operations: [...checks, ...plan.operations] }
    }
    const commit = (caller: Caller, earlier?: number): Promise<Outcome> =>
      untilCommitted(async claimed => {
        const [found] = foundIn(claimed, rows) ?? (await lists.store.readRows(rows, caller))
        return attempt(found as Found, caller, isUnderHold(claimed))
      }, lists.store.committer(caller)).catch(async (error: unknown) =>
        commit(caller, await this.#ports.record.recover(error, [actor], caller, earlier)),
      )
    const outcome = await this.#scanner
      .call(caller => commit(caller))
      .catch((error: unknown): Failure => {
        if (!isDataError(error)) throw error
        return { kind: 'write', error }
      })
    this.#onOutcome(actor, key, outcome)
  }

  /** What every writer does before it commits (AP16, UQ3). */
  async #admit(batch: readonly Rewrite[], caller: Caller): Promise<void> {
    const { lists, record } = this.#ports
    lists.store.requireCapacity(batch)
    for (const actor of new Set(batch.map(one => one.actor))) await record.declare(actor, caller)
  }
}

function batchesOf(rewrites: readonly Rewrite[], maxActors: number): Rewrite[][] {
  // The lookups of one batch would not see each other's values.
  const batches = rewrites.filter(one => one.uniqueEntries.length > 0).map(one => [one])
  let open = { batch: [] as Rewrite[], operations: 0, bytes: 0 }
  for (const rewrite of rewrites.filter(one => one.uniqueEntries.length === 0)) {
    if (open.batch.length === 0) batches.push(open.batch)
    open.batch.push(rewrite)
    open.operations += rewrite.operations.length
    open.bytes += rewrite.bytes
    if (
      open.batch.length >= maxActors ||
      open.operations >= batchLimits.operations ||
      open.bytes >= batchLimits.bytes
    )
      open = { batch: [], operations: 0, bytes: 0 }
  }
  return batches
}
