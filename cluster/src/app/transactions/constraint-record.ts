/** [UQ2, UQ3] Reads and changes the record of unique constraints, and adds the constraints that this process declares. */
import { constraintKeys, entriesOfRecord, type Operation } from '@synod/actors'
import { type Json, supports } from '@synod/runtime/protocol'
import { Unavailable } from '../../client/errors.ts'
import { type Attempt, type Found, readOnly, untilCommitted } from '../../client/optimistic-retry.ts'
import type { Actor } from '../model/actors/definition.ts'
import type { Draft } from '../model/actors/draft.ts'
import { type InitialStateRecord, initialStateKey, wasAlwaysUnique } from '../model/actors/initial-state.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
import { identityOf, isSameIndex } from '../model/index-identity/identity.ts'
import type { StoredConstraint } from '../model/indexes/constraints.ts'
import { uniqueIndexesOf } from '../model/indexes/markers.ts'
import { decodeRecord } from '../model/values/tags.ts'
import { listQuery } from '../queries/query.ts'
import type { ListPorts } from '../queries/sources.ts'
import { type VersionWait, versionWait } from '../store/version-gate.ts'
import { RangeReader } from './range-reader.ts'

type Entries = readonly StoredConstraint[]

const copies = constraintKeys.map(key => ({ keyspace, key }))

export class ConstraintRecord {
  readonly #lists: ListPorts
  readonly #level: () => number
  readonly #awaitVersion: VersionWait
  /** A promise while the declaration is in progress. */
  readonly #declared = new WeakMap<Actor, Promise<void> | true>()

  constructor(lists: ListPorts, level: () => number) {
    this.#lists = lists
    this.#level = level
    this.#awaitVersion = versionWait(lists.store.environment)
  }

  async read(caller: Caller): Promise<Entries> {
    return entriesOfRecord((await this.#readFirst(caller)).value)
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
      await this.#lists.store.requireRangeReads(caller)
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
    return (await this.#lists.store.readRows(copies.slice(0, 1), caller))[0] as Found
  }

  /** Returns a promise if the commit of this draft has to wait. Otherwise the first write would make a new type pending. */
  beforeWrite(draft: Draft, caller: Caller): Promise<void> | undefined {
    const { actor } = draft
    if (uniqueIndexesOf(actor).length === 0 || draft.row === undefined || !draft.isChanged) return undefined
    // Each drain of an outbox has a definition of its own, and changes no state.
    return actor.isOutbox && this.#hasLabels() ? undefined : this.declare(actor, caller)
  }

  /** Records the constraints of a definition once. Returns a promise until that has succeeded. */
  declare(actor: Actor, caller: Caller): Promise<void> | undefined {
    const known = this.#declared.get(actor)
    if (known === true || uniqueIndexesOf(actor).length === 0) return undefined
    if (known !== undefined) {
      // The caller that started it may have an earlier deadline.
      return known.catch((error: unknown) => {
        if (this.#lists.store.environment.nowMs() >= caller.dueAt) throw error
        return this.declare(actor, caller)
      })
    }
    // The write that waits has not been sent, so its failure is definite even if that of the declaration is not.
    const declaring = readOnly(this.#declare(actor, caller)).finally(() => {
      if (this.#declared.get(actor) !== true) this.#declared.delete(actor)
    })
    this.#declared.set(actor, declaring)
    return declaring
  }

  /** For the start of a member. Throws `Unavailable` while the cluster version is too low, so that the member tries again. */
  async declareAll(actors: readonly Actor[], timeoutMs: number): Promise<void> {
    for (const actor of actors.filter(one => uniqueIndexesOf(one).length > 0)) {
      if (!this.#hasLabels()) throw new Unavailable('unique constraints need cluster version 6')
      await this.declare(actor, { dueAt: this.#lists.store.environment.nowMs() + timeoutMs })
    }
  }

  /** Whether writes can state their constraints. */
  readonly #hasLabels = (): boolean => supports(this.#level(), 'rangeReads')

  async #declare(actor: Actor, caller: Caller): Promise<void> {
    if (await this.#awaitVersion(this.#hasLabels, caller.dueAt)) {
      await this.update(caller, (entries, ranges) => this.#withDeclared(entries, actor, ranges, caller))
      this.#declared.set(actor, true)
    } else if ((await this.read(caller)).some(one => one.type === actor.type && one.rejectsOtherWriters)) {
      // The record shows that the version has been reached. The group would take this process for an earlier release.
      throw new Unavailable('this process has not yet learned the cluster version; no changes were applied')
    }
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
      const wasGuarded = entryIn(all, actor, index)?.rejectsOtherWriters === true
      const isNew = isEmpty && (wasGuarded || wasAlwaysUnique(definitions, index))
      return withEntry(all, actor, index, {
        state: isNew ? 'enforced' : 'pending',
        rejectsOtherWriters: isNew || wasGuarded,
      })
    }, entries)
  }
}

export function entryIn(
  entries: Entries,
  { type }: { readonly type: string },
  index: string,
): StoredConstraint | undefined {
  return entries.find(one => one.type === type && one.index === index)
}

/** Whether the entry describes the index of this definition. */
export function isRecorded(entry: StoredConstraint | undefined, actor: Actor): entry is StoredConstraint {
  return entry !== undefined && isSameIndex(entry.identity, identityOf(actor, entry.index).identity)
}

export function withEntry(
  entries: Entries,
  actor: Actor,
  index: string,
  fields: Pick<StoredConstraint, 'state' | 'rejectsOtherWriters' | 'checkId' | 'staysGuarded'>,
): Entries {
  const entry = { type: actor.type, index, identity: identityOf(actor, index).identity, ...fields }
  const replaced = entryIn(entries, actor, index)
  return replaced === undefined ? [...entries, entry] : entries.map(one => (one === replaced ? entry : one))
}
