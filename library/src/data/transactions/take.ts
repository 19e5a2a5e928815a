/** Looks for any one of the actors that an index has with a value, for one transaction. */

import { Unavailable } from '@synod/cluster/client/errors.ts'
import type { Found, PrefetchedRows } from '@synod/cluster/client/optimistic-retry.ts'
import type { Group, Groups, Points } from '../groups/groups.ts'
import { GroupReader } from '../groups/pages.ts'
import type { RemoteClient } from '../groups/remote/client.ts'
import { indexName, type QueryOf, type QueryResponses } from '../groups/remote/protocol.ts'
import type { Actor } from '../model/actors/definition.ts'
import { actorIn, keyspace } from '../model/actors/keys.ts'
import { type Change, holdsActor, isRow } from '../model/actors/row.ts'
import { stateVersionOf } from '../model/actors/row-encoding.ts'
import { rowsOf, storedActorOf } from '../model/actors/stored-actor.ts'
import type { Caller, Environment } from '../model/environment.ts'
import { encode, type IndexedValue } from '../model/indexes/encoding.ts'
import { versionError } from '../model/indexes/field-index.ts'
import { hasValue, keyOf, positionsIn, requirePositions } from '../model/indexes/index-values.ts'
import { otherIn } from '../replica/choices.ts'
import type { StoredShape } from '../replica/field-indexes.ts'

export interface TakingPorts {
  readonly groups: Groups
  readonly environment: Environment
  readonly caller: Caller
  catchUp(): Promise<Points>
  /** Throws if the attempt holds too many bytes. */
  onTaken(row: string, found: Found | undefined): void
  loadNewerVersions(actor: Actor, versions: Iterable<number>): Promise<void> | undefined
}

export interface Wanted {
  readonly actor: Actor
  readonly index: string
  readonly value: IndexedValue
  /** What this attempt has claimed. */
  readonly ahead: PrefetchedRows
  /** The actors that the transaction has already. */
  readonly opened: ReadonlyMap<string, unknown>
  /** Gives the actor to the transaction, if it still has the value. `found`: its rows. */
  open(row: string, found: readonly Found[]): boolean
  /** The rows of an actor, from the leader. */
  read(row: string): Promise<readonly Found[]>
  /** One that has got the value in this transaction. */
  own(): Promise<string | undefined>
}

/** One call of `take`. */
interface Search extends Wanted, Pick<TakingPorts, 'onTaken'> {
  /** By row: why it could not be opened. */
  readonly failures: Map<string, unknown>
  /** In this round. */
  readonly tried: Set<string>
  /** The actors whose index values the members could not compute. */
  readonly unknown: Map<Group, Change | undefined>
  /** [FI7] Those of all rows of the type, for a field index. */
  readonly versions: Set<number>
  points: Points
  /** How many attempts had ended before it. */
  readonly ends: number
}

/** From this round on, actors are tried that others may have chosen. */
const boldRound = 2
const rowsOnPage = 1_000
/** Candidates fail if their timers are due, or if the index function is not deterministic. */
const maxTriesPerTurn = 32

export class Taking {
  readonly #ports: TakingPorts
  readonly #chosen = new Set<string>()
  #ends = 0

  constructor(ports: TakingPorts) {
    this.#ports = ports
  }

  /** Returns the row. Undefined if each group had none at one moment. Throws the reason if nobody can tell. */
  async take(wanted: Wanted): Promise<string | undefined> {
    const { actor, index, own } = wanted
    const search: Search = {
      ...wanted,
      onTaken: this.#ports.onTaken,
      failures: new Map(),
      tried: new Set(),
      unknown: new Map(),
      versions: new Set(),
      points: new Map(),
      ends: this.#ends,
    }
    const groups = this.#order()
    for (let round = 0; round <= boldRound; round++) {
      const isBold = round === boldRound
      for (const group of groups) {
        const row = this.#isNear(group, search)
          ? await this.#here(group, search, isBold)
          : await this.#there(group, search, isBold)
        if (row !== undefined) return row
      }
      search.tried.clear()
      // The last round ends at a moment at which it has tried all that a group has left.
      if (round === boldRound || !(await this.#settles(search))) break
    }
    const row = await own()
    if (row !== undefined) return row
    for (const error of search.failures.values()) throw error
    for (const group of groups) {
      const unknown = this.#isNear(group, search)
        ? await this.#read(group, search, () => {
            addVersions(search, group.indexes.shape(actor, index))
            return group.indexes.unknown(actor, index)
          })
        : [search.unknown.get(group)]
      for (const change of unknown) if (change !== undefined) requirePositions(actor, index, change)
    }
    await this.#ports.loadNewerVersions(actor, search.versions)
    for (const version of search.versions) {
      const error = versionError(actor, index, version)
      if (error !== undefined) throw error
    }
    return undefined
  }

  /** Those of this process come first, as they need no question. */
  #order(): readonly Group[] {
    const { groups, environment } = this.#ports
    const { all } = groups
    if (all.length === 1) return all
    const first = Math.floor(environment.random() * all.length)
    const turned = [...all.slice(first), ...all.slice(0, first)]
    return turned.sort((one, other) => Number(other.isHere) - Number(one.isHere))
  }

  /** While the local index is being built, another member may have it. */
  #isNear(group: Group, { actor, index, points }: Search): boolean {
    const isBuilding = this.#ports.groups.remoteClient !== undefined && group.indexes.isBuilding(actor, index)
    return group.has(points.get(group) ?? 0) && !isBuilding
  }

  #read<Result>({ indexes }: Group, search: Search, read: () => Result): Result | Promise<Result> {
    return indexes.whenReady(search, this.#ports.caller.dueAt, read)
  }

  async #here(group: Group, search: Search, isBold: boolean): Promise<string | undefined> {
    const { environment, caller } = this.#ports
    for (;;) {
      const row = await this.#read(group, search, () => this.#trySome(group, search, isBold))
      if (row !== null) return row
      if (environment.nowMs() >= caller.dueAt) {
        throw new Unavailable(
          `take timed out after ${search.tried.size} ${search.actor.type} that no longer have their value in the index ${search.index}; no changes were applied`,
        )
      }
      await environment.sleep(1)
    }
  }

  /** Undefined if none is left, and null if further candidates remain. */
  #trySome(
    { changeStream, indexes, choices }: Group,
    search: Search,
    isBold: boolean,
  ): string | null | undefined {
    // The attempt has ended while the index was not ready, so nothing would release a choice.
    if (search.ends !== this.#ends) return undefined
    const { actor, index, value, ahead, tried } = search
    const isKnown = (row: string): boolean => tried.has(row) || isOver(search, row)
    const isMatch = (row: string): boolean =>
      actorIn(row)?.type === actor.type &&
      positionsIn(actor, index, changeStream.read(row))?.includes(encode(value) + keyOf(row)) === true
    const claimed = Array.from(ahead.keys(), place => place.slice(keyspace.length + 1)).filter(isMatch)
    const rows = indexes.candidates(actor, index, value)
    for (let tries = 0; tries < maxTriesPerTurn; tries++) {
      const row =
        choices.choose({ isKnown, rows: claimed, isBold: true }) ?? choices.choose({ isKnown, rows, isBold })
      if (row === undefined) return undefined
      this.#chosen.add(row)
      const found = rowsOf(actor, actorIn(row)?.key ?? '').map(({ key }) => changeStream.found(key))
      if (opens(search, row, found)) return row
      indexes.refresh(actor, index, row)
    }
    return null
  }

  /** [AP74] A member chooses, as for the transactions of its own process. */
  async #there(group: Group, search: Search, isBold: boolean): Promise<string | undefined> {
    for (;;) {
      const choice = await this.#choice(group, search, isBold ? 'bold' : 'take')
      if (choice === undefined) return undefined
      const { row, found } = choice
      await group.timeFor(storedActorOf(search.actor, found).row, this.#ports.caller)
      if (!search.opened.has(row) && opens(search, row, found)) return row
    }
  }

  async #choice(group: Group, search: Search, how: QueryOf<'choice'>['how']) {
    const { actor, index, value, failures, opened, tried, points } = search
    const { groups, caller } = this.#ports
    const remoteClient = groups.remoteClient as RemoteClient
    const known = [...failures.keys(), ...opened.keys(), ...tried].filter(row => groups.of(row) === group)
    const point = points.get(group) ?? 0
    const question = { type: 'choice', index: indexName(actor, index, value), known, how, point } as const
    const isGood = ({ status }: QueryResponses['choice']) => status !== 'otherCode'
    const { response, isAccepted } = await remoteClient.until(group, caller, async () => {
      const response = await remoteClient.round(group, question, { ...caller, isGood })
      // The caller evaluates a chosen row itself.
      const isAccepted =
        response?.status !== 'none' ||
        (await remoteClient.comparisons.accepts(group, search, response, caller))
      return response === undefined || isAccepted === undefined ? undefined : { response, isAccepted }
    })
    if (response.status === 'chosen') return response
    const unknown = response.status === 'none' ? response.unknown : undefined
    // The member may lack a migration step. Any of the rows that it cannot read may then match.
    const readsMore = unknown !== undefined && positionsIn(actor, index, unknown) !== null
    search.unknown.set(group, unknown)
    if (response.status === 'none' && isAccepted && !readsMore)
      return void addVersions(search, response.shape)
    // No member has this index, so this process looks at all actors of the type.
    const scan = remoteClient.scans.report(
      actor,
      index,
      response.status === 'none' ? 'values_differ' : response.mismatch,
    )
    const all = { of: actor.type, after: undefined, limit: rowsOnPage, scan }
    const reader = new GroupReader(remoteClient, { group, point }, { type: actor.type, keys: '' }, caller)
    for await (const { rows: page } of reader.scan(all)) {
      for (const { kept } of page)
        if (holdsActor(kept) && isRow(kept)) search.versions.add(stateVersionOf(kept))
      const fitting = page.filter(
        change => !tried.has(change.row) && !isOver(search, change.row) && fits(search, change),
      )
      const row = fitting[Math.floor(this.#ports.environment.random() * fitting.length)]?.row
      if (row !== undefined) return { row, found: await search.read(row) }
    }
    return undefined
  }

  /** Waits until those have committed who began at the same moment. Returns whether there is more to choose from. */
  async #settles(search: Search): Promise<boolean> {
    const { actor, index, value } = search
    const otherOf = (group: Group) =>
      this.#isNear(group, search)
        ? this.#read(group, search, () =>
            otherIn(group.indexes.candidates(actor, index, value), row => isOver(search, row)),
          )
        : this.#choice(group, search, 'look')
    for (let time = 0; time < 2; time++) {
      search.points = await this.#ports.catchUp()
      const others = await Promise.all(this.#ports.groups.all.map(otherOf))
      if (others.every(other => other === undefined)) return false
    }
    return true
  }

  /** The attempt is over. `points`: the places of its commit in the histories of the groups that it has changed. */
  end(points?: Points): void {
    const { groups } = this.#ports
    for (const row of this.#chosen) {
      const group = groups.of(row)
      group.choices.release(row, points?.get(group) ?? 0, (points?.size ?? 0) > 1)
    }
    this.#chosen.clear()
    this.#ends++
  }
}

function addVersions({ versions }: Search, shape: StoredShape | undefined): void {
  for (const version of shape?.versions ?? []) versions.add(version)
}

/** Whether no round need try it. */
function isOver({ failures, opened }: Search, row: string): boolean {
  return failures.has(row) || opened.has(row)
}

function opens({ open, onTaken, tried, failures }: Search, row: string, found: readonly Found[]): boolean {
  tried.add(row)
  try {
    if (!open(row, found)) return false
  } catch (error) {
    failures.set(row, error)
    return false
  }
  onTaken(row, found[0])
  return true
}

function fits({ actor, index, value, failures }: Search, change: Change): boolean {
  try {
    return hasValue(actor, index, change, value)
  } catch (error) {
    if (failures.size === 0) failures.set(change.row, error)
    return false
  }
}
