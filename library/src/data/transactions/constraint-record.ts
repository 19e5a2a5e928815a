/** [UQ2, UQ3, UQ8 to UQ11] Reads and changes the record of unique constraints, and adds the constraints that this process declares. */
import {
  constraintKeys,
  constraintMarkKeys,
  constraintRejection,
  entriesOfRecord,
  type Operation,
} from '@synod/actors'
import { Refused } from '@synod/cluster/client/errors.ts'
import { type Attempt, type Found, readOnly, untilCommitted } from '@synod/cluster/client/optimistic-retry.ts'
import type { Json } from '@synod/runtime/protocol'
import type { Actor } from '../model/actors/definition.ts'
import type { Draft } from '../model/actors/draft.ts'
import { type InitialStateRecord, initialStateKey, wasAlwaysUnique } from '../model/actors/initial-state.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
import { MissingConstraint, missingConstraints, type StoredConstraint } from '../model/indexes/constraints.ts'
import { uniqueIndexesOf } from '../model/indexes/markers.ts'
import { hasFieldsOf, recordedFields } from '../model/indexes/recorded-indexes.ts'
import { decodeRecord } from '../model/values/tags.ts'
import { listQuery } from '../queries/query.ts'
import type { ListPorts } from '../queries/sources.ts'
import {
  type Entries,
  entryIn,
  isCarriedOver,
  isRecorded,
  isWatched,
  withEntry,
  withOwnLabel,
} from './constraint-entries.ts'
import { ConstraintsChanged, KnownConstraints } from './known-constraints.ts'
import { RangeReader } from './range-reader.ts'

const copies = constraintKeys.map(key => ({ keyspace, key }))
/** No group rejects a writer that follows a dropped constraint. After this time, it stops paying for the lookups. */
const maxKnownAgeMs = 60_000

export class ConstraintRecord {
  readonly known: KnownConstraints
  readonly #lists: ListPorts
  /** A promise while the declaration is in progress. */
  readonly #declared = new WeakMap<Actor, Promise<void> | true>()
  readonly #reads = { started: 0, learned: 0 }
  #readAtMs = Number.NEGATIVE_INFINITY

  constructor(lists: ListPorts, onChange: () => void) {
    this.known = new KnownConstraints({ reload: caller => this.read(caller), onChange })
    this.#lists = lists
  }

  /** The state of an entry holds only if it has no mark. */
  async read(caller: Caller): Promise<Entries> {
    return entriesOfRecord((await this.#readFirst(caller)).value)
  }

  /** [UQ8] Each group marks its own violations, so all copies are read. */
  readMarks(caller: Caller): Promise<Json[]> {
    const read = async (key: string): Promise<Json> =>
      (await this.#lists.store.readRows([{ keyspace, key }], caller))[0]?.value ?? null
    return Promise.all(constraintMarkKeys.map(read))
  }

  /** Reads the record, unless this process has done so, or has tried, within `maxAgeMs`. */
  refresh(caller: Caller, maxAgeMs = maxKnownAgeMs): Promise<void> | undefined {
    const nowMs = this.#lists.store.environment.nowMs()
    if (nowMs - this.#readAtMs < maxAgeMs) return undefined
    this.#readAtMs = nowMs
    return this.read(caller).then(() => undefined)
  }

  /**
   * [UQ10, UQ11] Throws unless the write of these definitions should run again. A rejection does not say whether a constraint has
   * caused it, so the record decides. The next call for the same write gets the result as `earlier`.
   */
  async recover(error: unknown, actors: readonly Actor[], caller: Caller, earlier?: number): Promise<number> {
    if (error instanceof ConstraintsChanged) return -1
    const isInvalid = error instanceof Refused && error.reason === 'invalid'
    if (!isInvalid || actors.length === 0) throw error
    // The group that has rejected the write may be about to apply a change of the record.
    await this.awaitCopies(caller)
    const { value, version } = await this.#readFirst(caller)
    const entries = entriesOfRecord<StoredConstraint>(value)
    const [missing] = actors.flatMap(actor => missingConstraints(entries, actor))
    if (missing !== undefined) {
      // The group may have named another constraint, which this writer could check.
      const detail = constraintRejection(missing.type, missing.index)
      throw new MissingConstraint(error.reason, error.operation, detail, error.trace)
    }
    // Equal entries would not show that a constraint has rejected writers in between.
    if (version === earlier) throw error
    return version
  }

  newPeriod(): string {
    return this.#lists.store.environment.unique()
  }

  /** Resolves when every group has applied the changes that have committed. */
  async awaitCopies(caller: Caller): Promise<void> {
    await Promise.all(copies.map(copy => this.#lists.store.readRows([copy], caller)))
  }

  /**
   * Replaces all copies in one transaction, and resolves to the new entries. `change` may run several times. It returns its
   * argument to change nothing. What it reads through `ranges` is validated.
   */
  update(
    caller: Caller,
    change: (entries: Entries, ranges: RangeReader) => Entries | Promise<Entries>,
  ): Promise<Entries> {
    const attempt = async (): Promise<Attempt<Entries>> => {
      const { value, version } = await this.#readFirst(caller)
      const before = entriesOfRecord<StoredConstraint>(value)
      const ranges = new RangeReader({ lists: this.#lists, caller, mayBeStale: false })
      const after = await change(before, ranges)
      if (after === before) return { result: after, operations: [] }
      // An identity can have undefined fields, which a value cannot.
      const record: Json = JSON.parse(JSON.stringify(after))
      const writes = copies.map(
        (copy, at): Operation => ({ op: 'put', ...copy, value: record, ...(at === 0 && { version }) }),
      )
      return { result: after, operations: [...ranges.checks, ...writes] }
    }
    return untilCommitted(attempt, this.#lists.store.committer(caller))
  }

  async #readFirst(caller: Caller): Promise<Found> {
    const number = ++this.#reads.started
    const found = (await this.#lists.store.readRows(copies.slice(0, 1), caller))[0] as Found
    // A slow response must not replace what a later read has shown.
    if (number < this.#reads.learned) return found
    this.#reads.learned = number
    this.#readAtMs = this.#lists.store.environment.nowMs()
    this.known.learn(entriesOfRecord(found.value))
    return found
  }

  /** Returns a promise if the commit of this draft has to wait. Otherwise the first write would make a new type pending. */
  beforeWrite(draft: Draft, caller: Caller): Promise<void> | undefined {
    const { actor } = draft
    const hasRecorded = draft.obligations?.actor !== undefined
    if (uniqueIndexesOf(actor).length === 0 && !hasRecorded) return undefined
    if (draft.row === undefined || !draft.isChanged) return undefined
    return this.declare(actor, caller) ?? (hasRecorded ? this.refresh(caller) : undefined)
  }

  /** Records the constraints of a definition once. Returns a promise until that has succeeded. */
  declare(actor: Actor, caller: Caller): Promise<void> | undefined {
    const known = this.#declared.get(actor)
    if (known === true || uniqueIndexesOf(actor).length === 0) return undefined
    if (known instanceof Promise) {
      // The caller that started it may have an earlier deadline.
      return known.catch((error: unknown) => {
        if (this.#lists.store.environment.nowMs() >= caller.dueAt) throw error
        return this.declare(actor, caller)
      })
    }
    // The write that waits has not been sent, so its failure is definite even if that of the declaration is not.
    const declaring: Promise<void> = readOnly(this.#declare(actor, caller)).finally(() => {
      if (this.#declared.get(actor) === declaring) this.#declared.delete(actor)
    })
    this.#declared.set(actor, declaring)
    return declaring
  }

  /** For the start of a member. */
  async declareAll(actors: readonly Actor[], timeoutMs: number): Promise<void> {
    for (const actor of actors)
      await this.declare(actor, { dueAt: this.#lists.store.environment.nowMs() + timeoutMs })
  }

  /**
   * [UQ15] Returns an enforced constraint to pending. Other writers stay rejected. With `endsCheck`, a running `enforce` fails,
   * because its scan may have passed the cause. Resolves to whether it has changed the record.
   */
  async suspend(actor: Actor, index: string, endsCheck: boolean, caller: Caller): Promise<boolean> {
    let hasChanged = false
    await this.update(caller, entries => {
      const entry = entryIn(entries, actor, index)
      if (!isRecorded(entry, actor)) return entries
      hasChanged = entry.state === 'enforced' || (endsCheck && entry.checkId !== undefined)
      if (!hasChanged) return entries
      const state = { ...entry, state: 'pending', checkId: undefined } as const
      return withEntry(entries, actor, index, state, this.newPeriod())
    })
    return hasChanged
  }

  async #declare(actor: Actor, caller: Caller): Promise<void> {
    const entries = await this.update(caller, (before, ranges) => {
      const labelled = this.#withOwnLabels(before, actor)
      // The drain of an outbox changes no state, so it must not bring back a constraint that was dropped or redefined.
      return actor.isOutbox ? labelled : this.#withDeclared(labelled, actor, ranges, caller)
    })
    // [UQ14] A group that has yet to apply an added label would mark the first write. Another process may have added it.
    const hasAddedLabels = ({ type, watch }: StoredConstraint): boolean =>
      type === actor.type && watch !== undefined && watch.labels.length > 1
    if (entries.some(hasAddedLabels)) await this.awaitCopies(caller)
    this.#declared.set(actor, true)
  }

  /** [UQ14] Makes the groups accept the labels of this definition for the constraints that it shares with the record. */
  #withOwnLabels(entries: Entries, actor: Actor): Entries {
    return uniqueIndexesOf(actor).reduce((all, index) => {
      const entry = entryIn(all, actor, index)
      if (!isRecorded(entry, actor)) return all
      // A recorded function can have the identity of a list of fields.
      const lacksFields =
        entry.label === undefined &&
        recordedFields(actor, index) !== undefined &&
        !isCarriedOver(entry, actor)
      if (!lacksFields && isWatched(entry, actor)) return all
      const period = entry.watch?.period ?? this.newPeriod()
      return lacksFields || entry.label !== undefined
        ? withEntry(all, actor, index, entry, period)
        : withOwnLabel(all, entry, actor, period)
    }, entries)
  }

  async #withDeclared(entries: Entries, actor: Actor, ranges: RangeReader, caller: Caller): Promise<Entries> {
    const changed = uniqueIndexesOf(actor).filter(index => !isRecorded(entryIn(entries, actor, index), actor))
    if (changed.length === 0) return entries
    const own = new RangeReader({ lists: this.#lists, caller, mayBeStale: false })
    const { listing } = await own.page(listQuery(actor, '', {}), 1, 0, [], true)
    const isEmpty = listing.length + listing.unreadable.length === 0
    // A pending constraint claims nothing about the rows, so their writers need not conflict with it.
    if (isEmpty) ranges.adopt(own)
    const [found] = await this.#lists.store.readRows([{ keyspace, key: initialStateKey(actor.type) }], caller)
    const definitions = decodeRecord<InitialStateRecord | null>(found?.value ?? null)
    return changed.reduce((all, index) => {
      const replaced = entryIn(all, actor, index)
      const wasGuarded = replaced?.rejectsOtherWriters === true
      // [UQ9] This may be old code. All writers would obey its fields, although no scan has confirmed them.
      const hasOtherFields = replaced?.recorded !== undefined && !hasFieldsOf(actor, index, replaced.recorded)
      const isNew = isEmpty && (wasGuarded || wasAlwaysUnique(definitions, index))
      const state = {
        state: isNew ? 'enforced' : 'pending',
        rejectsOtherWriters: isNew || (wasGuarded && !hasOtherFields),
      } as const
      return withEntry(all, actor, index, state, this.newPeriod())
    }, entries)
  }
}
