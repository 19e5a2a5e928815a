/**
 * The calls of this process to one actor wait for each other, and those that wait together share a commit. So many calls
 * at once cost little, and do not conflict. Calls of other processes are found by the version of the row, and then
 * they wait for each other at the leader (../../client/optimistic-retry.ts).
 */
import type { Operation } from '@synod/actors'
import { heapSizeOf } from '@synod/actors'
import { type AsyncContext, currentContext, inEmptyContext } from '../../client/async-context.ts'
import { Pace } from '../../client/claim-policy.ts'
import {
  type Ahead,
  type Attempt,
  type Found,
  isRejection,
  placeOf,
  untilCommitted,
} from '../../client/optimistic-retry.ts'
import { inSpan } from '../../client/tracing.ts'
import type { Group, Groups } from '../groups/groups.ts'
import { copyOf } from '../model/actors/copy.ts'
import type { Actor } from '../model/actors/definition.ts'
import { Draft, type Method } from '../model/actors/draft.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import type { Kept, Row } from '../model/actors/row.ts'
import { type Caller, callerOf, dueSecond } from '../model/environment.ts'
import { countersOf, keptOf, type Store } from '../store/store.ts'
import type { DropRecorder } from './dropped-runs.ts'
import { LargeStateQueues, StateReservation } from './large-states.ts'
import { PinnedRows } from './pinned-rows.ts'
import { BacklogGate } from './timer-backlog.ts'
import { commitOperations, counterClaims } from './validated-reads.ts'

interface Call {
  readonly method: Method | undefined
  readonly caller: Caller
  /** [CX1] The method runs in this context. What the calls of a batch share runs in none. */
  readonly context: AsyncContext
  readonly resolve: (value: unknown) => void
  readonly reject: (error: unknown) => void
}

interface Cell {
  /** The definition of the latest call. A hot reload replaces it. */
  actor: Actor
  readonly group: Group
  readonly waiting: Call[]
  isBusy: boolean
  /** A rejected batch runs again in parts. A waiting call must not overtake any of them. */
  isSplitting: boolean
  /** The row after the last call of this process. Another process may have changed it since. */
  known: Kept | undefined
  /** The place of that call in the history. A row that it has deleted has no version. */
  knownAt: number
  /** Other processes change the row, too. So calls claim it, instead of trying with the row that is known. */
  isContended: boolean
  readonly pace: Pace
}

/** Calls that share a commit. */
interface Batch {
  readonly cell: Cell
  readonly actor: Actor
  readonly key: string
  /** [AP119] Later calls may join. */
  readonly calls: Call[]
  readonly gate: BacklogGate
  readonly reservation: StateReservation
  /** Asks for all of them. */
  readonly caller: Caller
}

type ReadKind = 'linearizable' | 'stale'

interface Ran {
  readonly draft: Draft
  /** Tell the callers once the changes are kept. */
  readonly ends: readonly (() => void)[]
}

/** How many rows are remembered, how many are then forgotten, and how many calls share a commit. */
const cellLimits = { known: 10_000, forgotten: 1_000, together: 100 }
/** The replica does not replace a known state that has counters, so large ones share a budget. */
const largeStates = { minBytes: 1_024, totalBytes: 8 << 20 } as const
const noRows: Ahead = new Map()

export class ActorCalls {
  readonly pinned = new PinnedRows()
  readonly #store: Store
  readonly #groups: Groups
  readonly #drops: DropRecorder
  readonly #level: () => number
  readonly #queues: LargeStateQueues
  /** Separate, because a call may wait for a transaction that reads, and only stale reads work without a quorum. */
  readonly #readQueues: Readonly<Record<ReadKind, LargeStateQueues>>
  readonly #cells = new Map<string, Cell>()
  /** Higher while that many cells are busy. */
  #maxCells = cellLimits.known
  /** Their sizes, the least recently used first. */
  readonly #large = new Map<Cell, number>()
  #largeBytes = 0
  /** The methods that changed their actor in their last call to a group elsewhere, like `seats.hold`. */
  readonly #changing = new Set<string>()

  constructor(store: Store, groups: Groups, level: () => number, drops: DropRecorder) {
    this.#drops = drops
    this.#level = level
    this.#store = store
    this.#queues = new LargeStateQueues(store.outside, 'calls')
    this.#readQueues = {
      linearizable: new LargeStateQueues(store.outside, 'calls'),
      stale: new LargeStateQueues(store.outside, 'calls'),
    }
    this.#groups = groups
    for (const { feed } of groups.all) {
      feed.follow({
        changed: ({ changes, point }) => {
          for (const { row } of changes) this.#replicated(row, point)
        },
        skipped: () => undefined,
        ended: () => undefined,
      })
    }
  }

  /** Without a method, it only fires the due timers, and resolves to a `TimerFailure` if one stays due. */
  call(actor: Actor, key: string, method: Method | undefined, caller: Caller): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const cell = this.#cellOf(actor, rowKey(actor.type, key))
      if (cell.actor !== actor) cell.known = undefined
      cell.actor = actor
      cell.waiting.push({ method, caller, context: currentContext(), resolve, reject })
      if (!cell.isBusy) void inEmptyContext(() => this.#work(cell, key))
    })
  }

  /** [CQ5] Runs a read within the limit for large states. A remote state is in use only once it arrives. */
  admitRead<Result>(
    row: string,
    kind: ReadKind,
    caller: Caller,
    read: () => Promise<Result>,
  ): Promise<Result> {
    const { isHere, feed } = this.#groups.of(row)
    const queues = this.#readQueues[kind]
    const queue = isHere ? queues.forSize(heapSizeOf(feed.kept(row)?.row?.state)) : undefined
    return queue === undefined ? read() : queues.run(queue, caller, read)
  }

  /** A transaction has changed the actor. Its next call here would otherwise find that the replica is behind. */
  changed(draft: Draft, version: number): void {
    if (this.#groups.of(draft.rowKey).isHere)
      this.#keep(this.#cellOf(draft.actor, draft.rowKey), draft, version)
    else this.pinned.update(draft.rowKey, () => draft.keptAs(version))
  }

  /** [TB2] The latest row that this process knows of an actor without counters. */
  local(row: string): Found | undefined {
    const group = this.#groups.of(row)
    if (!group.isHere) return foundOf(this.pinned.get(row))
    const cell = this.#cells.get(row)
    return foundOf(cell === undefined ? group.feed.kept(row) : this.#known(cell, row))
  }

  /** [TB3] Whether a row exists, from the cheapest source. The result may be stale. */
  async mayExist(row: string, caller: Caller): Promise<boolean> {
    const store = this.#store
    const isResponsive = store.isResponsive(row)
    const local = isResponsive ? this.local(row) : undefined
    if (local !== undefined) return local.version !== 0
    const read = isResponsive ? store.guessRows : store.readRows
    const [found] = await store.line.run(caller, () => read([{ keyspace, key: row }], caller))
    const { value, version } = found as Found
    this.pinned.update(row, () => ({ row: version === 0 ? undefined : (value as unknown as Row), version }))
    return version !== 0
  }

  #keep(cell: Cell, draft: Draft, version: number): void {
    const kept = draft.keptAs(version)
    cell.known = kept
    cell.knownAt = Math.max(version, kept.version)
    this.pinned.update(draft.rowKey, () => kept)
    this.#replicated(draft.rowKey, cell.group.feed.kept(draft.rowKey)?.version ?? 0)
    if (countersOf(cell.actor).length > 0) this.#limitLargeStates(cell)
  }

  #limitLargeStates(latest: Cell): void {
    const size = heapSizeOf(latest.known?.row?.state)
    if (size < largeStates.minBytes) return
    this.#largeBytes += size - (this.#large.get(latest) ?? 0)
    this.#large.delete(latest)
    this.#large.set(latest, size)
    for (const [cell, bytes] of this.#large) {
      if (this.#largeBytes <= largeStates.totalBytes) return
      this.#large.delete(cell)
      this.#largeBytes -= bytes
      cell.known = undefined
    }
  }

  /** The replica in this process has the row as it was at this point. A second copy would only take memory. */
  #replicated(row: string, point: number): void {
    const cell = this.#cells.get(row)
    if (cell?.known?.row !== undefined && countersOf(cell.actor).length === 0 && cell.known.version <= point)
      cell.known = undefined
  }

  /** Moves the cell to the end, so that the first ones were not used for the longest time. */
  #cellOf(actor: Actor, row: string): Cell {
    const cell = this.#cells.get(row) ?? newCell(actor, this.#groups.of(row))
    this.#cells.delete(row)
    if (this.#cells.size >= this.#maxCells) this.#forgetSome()
    this.#cells.set(row, cell)
    return cell
  }

  /** Many at a time, because each pass over a `Map` first steps over all that were deleted from its beginning. */
  #forgetSome(): void {
    for (const [row, { isBusy }] of this.#cells) {
      if (this.#cells.size <= cellLimits.known - cellLimits.forgotten) break
      if (!isBusy) this.#cells.delete(row)
    }
    this.#maxCells = this.#cells.size + cellLimits.forgotten
  }

  async #work(cell: Cell, key: string): Promise<void> {
    cell.isBusy = true
    while (cell.waiting.length > 0) {
      await this.#serve(cell, cell.actor, key, takeTogether(cell.waiting))
      cell.isSplitting = false
    }
    cell.isBusy = false
    if (cell.group.isHere) return
    // Nothing would tell that others have changed the row, and a conflict costs more than a read.
    cell.known = undefined
    cell.isContended = false
  }

  async #serve(cell: Cell, actor: Actor, key: string, calls: Call[]): Promise<void> {
    try {
      const caller = callerOf(calls)
      const { line, outside } = this.#store
      const gate = new BacklogGate(calls.some(({ method }) => method !== undefined))
      const commit = async (): Promise<void> => {
        const reservation = new StateReservation(this.#queues, caller)
        try {
          await line.run(caller, () => this.#start({ cell, actor, key, calls, gate, caller, reservation }))
        } finally {
          reservation.release()
        }
      }
      await gate.run(outside, caller, commit, () => releaseScheduler(calls, cell.waiting))
    } catch (error) {
      cell.known = undefined
      if (!isRejection(error) || calls.length === 1) {
        for (const { reject } of calls) reject(calls.length === 1 ? error : copyOf(error))
        return
      }
      // One of them has made the state too large. Nothing has happened, so the others try again without it.
      cell.isSplitting = true
      const half = Math.floor(calls.length / 2)
      await this.#serve(cell, actor, key, calls.slice(0, half))
      await this.#serve(cell, actor, key, calls.slice(half))
    }
  }

  /** [CQ5] A batch that waits must not hold its state, so it loads the state again. */
  #start(batch: Batch): Promise<void> {
    const { cell, reservation } = batch
    const row = rowKey(batch.actor.type, batch.key)
    const known = this.#known(cell, row)
    const stored = known ?? (cell.group.isHere ? cell.group.feed.kept(row) : undefined)
    // The result of a saga step has passed no admission control (CQ1).
    const argumentBytes = batch.actor.isInternal
      ? heapSizeOf(batch.calls.map(({ method }) => method?.args))
      : 0
    const reserved = reservation.growTo(heapSizeOf(stored?.row?.state) + argumentBytes)
    return reserved === undefined
      ? this.#run(batch, known)
      : reserved.then(() => this.#run(batch, this.#known(cell, row)))
  }

  /** [AP78] Undefined if the batch had to wait for memory. */
  async #guess({ actor, key, caller, reservation }: Batch): Promise<Kept | undefined> {
    const kept = await this.#store.guessActor(actor, key, caller)
    return reservation.growTo(heapSizeOf(kept.row?.state))?.then(() => undefined) ?? kept
  }

  async #run(batch: Batch, initial: Kept | undefined): Promise<void> {
    const { cell, actor, key, caller } = batch
    const at = { keyspace, key: rowKey(actor.type, key) }
    let known = initial
    const before = known?.version
    let version = 0
    const committer = this.#store.committer(caller)
    const commit = async (operations: readonly Operation[], hasClaims: boolean) => {
      const results = await committer.commit(operations, hasClaims)
      const written = results.at(-1)
      if (written !== undefined && 'version' in written) version = written.version
      return results
    }
    const attempt = (ahead: Ahead) => {
      const claimed = ahead.get(placeOf(at))
      if (claimed !== undefined) cell.isContended = claimed.version !== before
      let first = known
      if (claimed !== undefined) first = addLateCalls(batch) ? keptOf(actor, [claimed]) : undefined
      // If this attempt fails, the row was outdated.
      known = undefined
      cell.known = undefined
      return this.#attempt(batch, ahead, first)
    }
    const ways = { ...committer, commit, paces: undefined, contendedWith: counterClaims }
    const nowMs = this.#store.outside.nowMs()
    const mustClaim = cell.pace.mustClaim(nowMs, cell.isContended)
    if (mustClaim) cell.pace.hadTurn(nowMs)
    const remote = cell.group.isHere ? undefined : `${actor.type}.${batch.calls[0]?.method?.name}`
    // [AP78]
    if (remote !== undefined && this.#changing.has(remote) && !mustClaim) known ??= await this.#guess(batch)
    const { draft, ends } = await untilCommitted(attempt, ways, mustClaim ? [at] : [])
    if (remote !== undefined) this.#changing[draft.isChanged ? 'add' : 'delete'](remote)
    this.#keep(cell, draft, version)
    this.#drops.record(draft)
    for (const { caller: own } of batch.calls) {
      if (own.open !== undefined) own.open.transaction = caller.open?.transaction
    }
    for (const end of ends) end()
  }

  /** The newer one of what this process did last and what its replica has. */
  #known({ group, known, knownAt, actor }: Cell, row: string): Kept | undefined {
    if (countersOf(actor).length > 0) return known
    if (!group.isHere) return known ?? this.pinned.get(row)
    const replicated = group.feed.kept(row)
    return known === undefined || (replicated?.version ?? 0) > knownAt ? replicated : known
  }

  /** `known`: a row that may be stale. `read`: one from a linearizable read. */
  async #attempt(batch: Batch, ahead: Ahead, known?: Kept, read?: Kept): Promise<Attempt<Ran>> {
    const { cell, actor, key, calls, caller } = batch
    const kept = known ?? read ?? (await this.#store.readActor(actor, key, caller, ahead))
    const reloaded = known === undefined ? this.#retryIfLarger(batch, ahead, kept.row?.state) : undefined
    if (reloaded !== undefined) return reloaded
    const time = cell.group.timeFor(kept.row, caller)
    if (time !== undefined) await time
    // Due timers fire here.
    const timerSpan = calls.find(({ method }) => method === undefined)?.caller.spans?.[0]
    const draft = new Draft(actor, key, kept, cell.group.now, cell.group.unique, timerSpan)
    const ends = batch.gate.holds(draft) ? [] : calls.map(call => endOf(draft, call))
    const isChecked = draft.isChanged && !draft.isDoubtful
    // No commit would show that these answers are outdated.
    if (known !== undefined && !isChecked) {
      const current = await this.#store.readActor(actor, key, caller, noRows)
      if (!givesSameResults(known, current)) return this.#attempt(batch, ahead, undefined, current)
    }
    if (draft.isChanged)
      this.#store.requireRoom(
        () => draft.isLarger,
        () => draft.isSmaller,
      )
    const operations = draft.isChanged ? commitOperations(draft, this.#level(), ahead.size > 0) : []
    // Many small actors can grow at once, and a timer has no arguments that would predict it.
    const repeated =
      calls[0]?.method === undefined ? this.#retryIfLarger(batch, ahead, operations) : undefined
    return repeated ?? { result: { draft, ends }, operations }
  }

  /** [CQ5] Undefined if the batch may hold the value now. With claims it always may, because others wait for it. */
  #retryIfLarger(batch: Batch, ahead: Ahead, value: unknown): Promise<Attempt<Ran>> | undefined {
    if (ahead.size > 0) return undefined
    return batch.reservation.growTo(heapSizeOf(value))?.then(() => this.#attempt(batch, ahead))
  }
}

function foundOf(kept: Kept | undefined): Found | undefined {
  return kept && { value: (kept.row ?? null) as Found['value'], version: kept.version }
}

/** Counters change without the row's version, and a timer may have become due during the read. */
function givesSameResults(known: Kept, { row, version, counters }: Kept): boolean {
  return (
    version === known.version &&
    counters === undefined &&
    row?.timers === undefined &&
    row?.dates === undefined
  )
}

function newCell(actor: Actor, group: Group): Cell {
  return {
    group,
    waiting: [],
    isBusy: false,
    isSplitting: false,
    known: undefined,
    knownAt: 0,
    actor,
    isContended: false,
    pace: new Pace(),
  }
}

/** Takes the next calls that share a commit. */
function takeTogether(waiting: Call[]): Call[] {
  const next = waiting.slice(0, cellLimits.together)
  const due = next.map(({ caller }) => dueSecond(caller))
  const later = due.findIndex(second => second !== due[0])
  return waiting.splice(0, later < 0 ? next.length : later)
}

/** [AP119] Moves waiting calls into a batch that has its claim. Returns whether there were any. */
function addLateCalls({ cell, actor, calls, caller }: Batch): boolean {
  // Timers and saga journals reserve memory for their own batch (CQ5).
  const isOpen = cell.actor === actor && !actor.isInternal && calls[0]?.method !== undefined
  if (!isOpen || cell.isSplitting || countersOf(actor).length > 0) return false
  const next = cell.waiting.slice(0, cellLimits.together - calls.length)
  const end = next.findIndex(
    call => call.method === undefined || dueSecond(call.caller) !== dueSecond(caller),
  )
  const late = cell.waiting.splice(0, end < 0 ? next.length : end)
  if (late.length === 0) return false
  calls.push(...late)
  // The committer holds this object, and must apply the later deadline.
  Object.assign(caller, callerOf(calls))
  return true
}

/** [WT18] The scheduler must not wait for a backlog, because it drains the outbox that the backlog fills. */
function releaseScheduler(calls: readonly Call[], waiting: Call[]): void {
  const index = waiting.findIndex(({ method }) => method === undefined)
  const queued = index < 0 ? [] : waiting.splice(index, 1)
  for (const { method, resolve } of [...calls, ...queued]) if (method === undefined) resolve(undefined)
}

/** Runs the method now, and returns the function that tells its caller once the changes are kept. */
function endOf(draft: Draft, { method, caller, context, resolve, reject }: Call): () => void {
  try {
    const answer =
      method === undefined
        ? draft.timerFailure
        : context.runInAsyncScope(() => inSpan(caller.spans?.[0], () => draft.run(method, caller.spans?.[0])))
    return () => resolve(answer)
  } catch (error) {
    return () => reject(error)
  }
}
