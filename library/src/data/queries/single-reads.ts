/**
 * Makes one `list`, `find`, `count` or `aggregate` a snapshot (SPEC.md, OQ60 to OQ63). One selection of one group is a snapshot in
 * itself. Any other read is validated against the changes that its groups have applied meanwhile.
 *
 * Groups share no clock, so while two of them keep changing, no reader can tell which of their states existed together. It then
 * locks what it reads for a moment, like a transaction that retries.
 */

import { holdLimits, type Operation, type RangeRead } from '@synod/actors'
import { Refused, Unavailable } from '@synod/cluster/client/errors.ts'
import {
  type Committer,
  type Found,
  type HeldReads,
  readOnly,
} from '@synod/cluster/client/optimistic-retry.ts'
import type { AgeBound } from '@synod/cluster/client/read-options.ts'
import type { Json } from '@synod/runtime/protocol'
import { type Group, nowhereIn } from '../groups/groups.ts'
import { changesSince } from '../groups/pages.ts'
import type { ReadPoint } from '../groups/read-points.ts'
import { actorIn, keyspace } from '../model/actors/keys.ts'
import { countersOf } from '../model/actors/stored-actor.ts'
import type { Caller } from '../model/environment.ts'
import type { RowChange } from '../replica/change-stream.ts'
import { contains } from '../replica/seek.ts'
import { typeRange } from '../store/read-holds.ts'
import type { Store } from '../store/store.ts'
import type { OffsetPorts } from './offset.ts'
import { changedPositions, labelRange, type Query } from './query.ts'
import { fillPage, type Selection } from './selection.ts'
import { type ListPorts, loadVersions, scopeOf, select } from './sources.ts'

export interface SingleRead {
  readonly query: Query
  /** What its result depends on. Each includes the former. */
  readonly reads: 'entries' | 'states' | 'counters'
  readonly bound?: AgeBound | undefined
  readonly caller: Caller
  /** If it is set, each step of the first attempt has this much time, in place of the caller's deadline. */
  readonly stepMs?: number
}

export interface SingleReader
  extends Pick<OffsetPorts, 'environment' | 'read'>,
    Pick<Store, 'readRowsWithin'> {
  readonly ageMs: number
}

const backoffMs = { first: 10, max: 500 } as const

/** `body` may run several times. Throws its error, or `Unavailable` at the deadline. */
export async function readSnapshot<Result>(
  ports: ListPorts,
  request: SingleRead,
  body: (reader: SingleReader) => Promise<Result>,
): Promise<Result> {
  const { environment } = ports.store
  const reader = new Reader(ports, request)
  let committer: Committer | undefined
  let changedBefore: readonly Group[] = []
  let attemptMs = 0
  let isDenied = false
  for (let attempt = 0, holds = 0; ; attempt++) {
    // [OQ62] Rows that were brought up to date get a second attempt without locks. Locks that would expire only delay writers.
    let held: HeldReads | undefined
    if (attempt > Number(reader.hasRows) && attemptMs < holdLimits.ms) {
      committer ??= ports.store.committer({ dueAt: reader.caller.dueAt })
      held = await committer.hold?.(reader.checks(holds++ > 0), attemptMs)
      isDenied = held === undefined
    }
    const startMs = environment.nowMs()
    try {
      await reader.begin(attempt, held !== undefined)
      const { hasRows } = reader
      const result = await body(reader)
      if (held !== undefined) {
        if (await reader.isCurrent(held, holds > 1)) return result
        reader.forget()
      } else {
        if (reader.needsNoValidation) return result
        const isUpdate = hasRows && reader.parts === 1
        const changed = await reader.refresh()
        if (changed.length === 0 || (isUpdate && new Set([...changedBefore, ...changed]).size === 1))
          return result
        changedBefore = changed
      }
    } finally {
      held?.release()
    }
    attemptMs = environment.nowMs() - startMs
    const pauseMs = attempt < 2 ? 0 : Math.min(backoffMs.first * 2 ** (attempt - 2), backoffMs.max)
    if (environment.nowMs() + pauseMs >= reader.caller.dueAt)
      throw new Unavailable(
        `no snapshot of ${request.query.actor.type} was found in time, because the actors keep changing: ${isDenied ? 'use a token with write permission, so that the read can briefly lock them' : 'read fewer of them, or give their keys one prefix'}`,
      )
    if (pauseMs > 0) await environment.sleep(pauseMs)
    if (request.caller.usage) request.caller.usage.retries += 1
  }
}

/** The selections of one call of `read`. */
interface Step {
  readonly limit: number
  /** One for each group. */
  readonly selections: readonly Selection[]
}

/** Keeps what an attempt has read, unless that took several steps, so that the next one needs only the changes. */
class Reader implements SingleReader {
  readonly environment: Store['environment']
  caller: Caller
  ageMs = 0
  /** The reads of this attempt that can differ in their moments. All that it has kept from the last one count as one. */
  parts = 0
  readonly #ports: ListPorts
  readonly #request: SingleRead
  readonly #groups: readonly Group[]
  /** For each group, a position whose changes all reads include. */
  #points: readonly number[] | undefined
  #step: Step | undefined
  #steps = 0
  readonly #counters = new Map<string, Found>()
  #usesDefaults = false
  #attempt = 0
  #isHeld = false

  constructor(ports: ListPorts, request: SingleRead) {
    this.environment = ports.store.environment
    this.caller = request.caller
    this.#ports = ports
    this.#request = request
    this.#groups = ports.groups.ofKeys(request.query.actor.type, request.query.prefix)
  }

  get hasRows(): boolean {
    return this.#step !== undefined
  }

  /** With `maxAgeMs`, a read must also succeed without a quorum. */
  get needsNoValidation(): boolean {
    return (this.#groups.length === 1 && this.parts === 1) || (this.#request.bound?.maxAgeMs ?? 0) > 0
  }

  async begin(attempt: number, isHeld: boolean): Promise<void> {
    this.#attempt = attempt
    this.#isHeld = isHeld
    if (isHeld && this.hasRows) await this.refresh()
    this.parts = Number(this.hasRows)
    this.#steps = 0
  }

  readonly read: OffsetPorts['read'] = async (query, limit, skip) => {
    const { bound, stepMs } = this.#request
    if (stepMs !== undefined && this.#attempt === 0)
      this.caller = { ...this.caller, dueAt: this.environment.nowMs() + stepMs }
    const request = { query, limit, skip, bound, caller: this.caller, isHeld: this.#isHeld }
    if (this.#steps === 0 && this.#step !== undefined) {
      this.#steps += 1
      await loadVersions(this.#ports, request, this.#step.selections)
      return this.#step.selections
    }
    const { selections, points, ageMs } = await select(this.#ports, request)
    this.ageMs = Math.max(this.ageMs, ageMs)
    this.#usesDefaults ||= selections.some(({ usesDefaults }) => usesDefaults)
    if (selections.some(({ skipped }) => skipped === 'pending')) return selections
    this.#points ??= points
    this.#step = this.#steps++ === 0 ? { limit, selections } : undefined
    this.parts += 1
    return selections
  }

  readonly readRowsWithin: Store['readRowsWithin'] = async (keys, bound, caller) => {
    const missing = keys.filter(({ key }) => !this.#counters.has(key))
    let ageMs = 0
    if (missing.length > 0) {
      const found = await this.#ports.store.readRowsWithin(missing, bound, caller)
      for (const [at, { key }] of missing.entries()) this.#counters.set(key, found.values[at] as Found)
      this.parts += 1
      ageMs = found.ageMs
    }
    return { values: keys.map(({ key }) => this.#counters.get(key) as Found), ageMs }
  }

  forget(): void {
    this.#step = undefined
    this.#points = undefined
    this.#counters.clear()
  }

  /** [OQ61] Brings the reads up to a new read point of each group, or else forgets them. Returns the groups in which they have changed. */
  async refresh(): Promise<Group[]> {
    const { query } = this.#request
    const targets = await this.#ports.readPoints.targets(
      scopeOf({ query, isHeld: this.#isHeld }),
      this.caller,
    )
    const updates = await Promise.all(targets.map((target, at) => this.#changes(target, at)))
    const changed = this.#groups.filter((_, at) => {
      const changes = updates[at]?.changes
      return changes === undefined || this.#apply(changes, this.#step?.selections[at])
    })
    const step = this.#step
    const isUpToDate =
      step !== undefined &&
      !updates.includes(undefined) &&
      changed.every(group => step.selections[this.#groups.indexOf(group)]?.skipped === undefined) &&
      fillPage(step.selections, step.limit)
    if (isUpToDate) this.#points = updates.map(update => update?.point as number)
    else this.forget()
    return changed
  }

  /** Undefined if no member has them. */
  async #changes(
    { group, point, changedAt, member }: ReadPoint,
    at: number,
  ): Promise<{ changes: readonly RowChange[]; point: number } | undefined> {
    const since = this.#points?.[at] as number
    if (changedAt <= since) return { changes: [], point: Math.max(point, since) }
    const { query, reads } = this.#request
    const isCounted = reads === 'entries' || this.#step?.selections[at]?.skipped !== undefined
    const { type } = query.actor
    const range = {
      type,
      keys: query.prefix,
      otherTypes: this.#types,
      ...(isCounted && { countedTypes: [type] }),
    }
    const response = await changesSince(this.#ports.members, group, range, since, member)
    if (response?.status !== 'ok' || response.point < point) return undefined
    return { changes: response.items.flatMap(({ changes }) => changes), point: response.point }
  }

  /** Returns whether the changes concern what was read. */
  #apply(changes: readonly RowChange[], selection: Selection | undefined): boolean {
    const { query, reads } = this.#request
    const counters = changes.filter(({ row }) => this.#counters.has(row))
    // `addCounters` uses the version only to tell whether the row exists.
    for (const { row, kept } of counters)
      this.#counters.set(row, { value: (kept ?? null) as Json, version: Number(kept !== undefined) })
    const own = changes.filter(({ row }) => actorIn(row)?.type === query.actor.type)
    if (selection !== undefined && selection.skipped === undefined)
      return selection.apply(own) || counters.length > 0
    const rows = new Set(selection?.items.map(({ row }) => row))
    const isConcerned = (change: RowChange): boolean =>
      (reads !== 'entries' && (selection === undefined || rows.has(change.row))) ||
      (changedPositions(query, change)?.some(position => contains(query.interval, position)) ?? true)
    return counters.length > 0 || own.some(isConcerned)
  }

  get #types(): string[] {
    const { query, reads } = this.#request
    const { type } = query.actor
    return [type, ...(reads === 'counters' ? countersOf(query.actor).map(name => `${type}#${name}`) : [])]
  }

  /** [OQ63] Labels do not show the change of a state, and those of a writer with other defaults name other entries (FI6). */
  checks(locksTypes: boolean): Operation[] {
    const { query, reads } = this.#request
    const isNarrow = reads === 'entries' && !locksTypes && !this.#usesDefaults
    return this.#groups.map((group, at) => {
      const position = this.#points?.[at] ?? 0
      const ranges: RangeRead[] = isNarrow
        ? [labelRange(query, position)]
        : this.#types.map(type => typeRange(type, position))
      return { op: 'check', keyspace, key: nowhereIn(group, this.#ports.groups).key, version: 0, ranges }
    })
  }

  /** [OQ63] The locks can be lost, so only this transaction shows that the reads were current together. It releases them. */
  async isCurrent(held: HeldReads, locksTypes: boolean): Promise<boolean> {
    const checks = held.passTo(this.checks(locksTypes))
    try {
      await readOnly(this.#ports.store.commitAlone(checks, { dueAt: this.caller.dueAt }, false))
      return true
    } catch (error) {
      if (error instanceof Refused) return false
      throw error
    }
  }
}
