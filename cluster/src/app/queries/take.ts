/** Looks for any one of the actors that an index has with a value, for one transaction. */
import { keysBetween, sortedKeys } from '@synod/actors'
import type { Ahead, Found } from '../../client/attempts.ts'
import type { Actor } from '../actors/definition.ts'
import { actorIn, keyspace } from '../actors/keys.ts'
import type { Caller, Outside } from '../environment.ts'
import type { Group, Groups } from '../groups/groups.ts'
import type { RemoteClient } from '../remote/client.ts'
import { type Answers, indexName, type Of } from '../remote/protocol.ts'
import { keptOf, rowsOf } from '../transactions/store.ts'
import type { Change } from '../watch/change-feed.ts'
import type { Points } from './catch-up.ts'
import type { Candidates } from './choices.ts'
import { type IndexKey, sameValue } from './encoding.ts'
import { valueIn } from './indexes.ts'
import { pagesIn } from './pages.ts'

export interface TakingPorts {
  readonly groups: Groups
  readonly outside: Outside
  readonly caller: Caller
  catchUp(): Promise<Points>
}

export interface Wanted {
  readonly actor: Actor
  readonly index: string
  readonly value: IndexKey
  /** What this attempt has claimed. */
  readonly ahead: Ahead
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
interface Search extends Wanted {
  /** By row: why it could not be opened. */
  readonly failures: Map<string, unknown>
  /** In this round. */
  readonly tried: Set<string>
  /** What members have told of actors whose values they cannot tell. */
  readonly unknown: Map<Group, Change | undefined>
  points: Points
}

/** From this round on, actors are tried that others may have chosen. */
const boldRound = 2
const rowsOnPage = 1_000

export class Taking {
  readonly #ports: TakingPorts
  readonly #chosen = new Set<string>()

  constructor(ports: TakingPorts) {
    this.#ports = ports
  }

  /** Returns the row. Undefined if each group had none at one moment. Throws the reason if nobody can tell. */
  async take(wanted: Wanted): Promise<string | undefined> {
    const { actor, index, own } = wanted
    const search: Search = {
      ...wanted,
      failures: new Map(),
      tried: new Set(),
      unknown: new Map(),
      points: new Map(),
    }
    const groups = this.#order()
    for (let round = 0; round <= boldRound; round++) {
      const isBold = round === boldRound
      for (const group of groups) {
        const row = isNear(group, search)
          ? this.#here(group, search, isBold)
          : await this.#there(group, search, isBold)
        if (row !== undefined) return row
      }
      search.tried.clear()
      // The last round has tried all of a group in one turn, so this is a moment at which none was left.
      if (isBold || !(await this.#settles(search))) break
    }
    const row = await own()
    if (row !== undefined) return row
    for (const error of search.failures.values()) throw error
    for (const group of groups) {
      const unknown = isNear(group, search)
        ? group.indexes.unknown(actor, index)
        : [search.unknown.get(group)]
      for (const change of unknown) if (change !== undefined) valueIn(actor, index, change)
    }
    return undefined
  }

  /** Those of this process come first, as they need no question. */
  #order(): readonly Group[] {
    const { groups, outside } = this.#ports
    const { all } = groups
    if (all.length === 1) return all
    const first = Math.floor(outside.random() * all.length)
    const turned = [...all.slice(first), ...all.slice(0, first)]
    return turned.sort((one, other) => Number(other.isHere) - Number(one.isHere))
  }

  #here({ feed, indexes, choices }: Group, search: Search, isBold: boolean): string | undefined {
    const { actor, index, value, ahead, tried } = search
    const claimed = Array.from(ahead.keys(), place => place.slice(keyspace.length + 1))
    const isKnown = (row: string) => tried.has(row) || isOver(search, row)
    for (;;) {
      const entries = sortedKeys(claimed.filter(row => indexes.has(actor, index, value, row)))
      const ours: Candidates = { entries, rowOf: row => row }
      const rows = indexes.rows(actor, index, value)
      const row =
        choices.choose({ isKnown, rows: ours, isBold: true }) ?? choices.choose({ isKnown, rows, isBold })
      if (row === undefined) return undefined
      this.#chosen.add(row)
      const found = rowsOf(actor, actorIn(row)?.key ?? '').map(({ key }) => feed.found(key))
      if (opens(search, row, found)) return row
    }
  }

  /** [AP74] A member chooses, as for the transactions of its own process. */
  async #there(group: Group, search: Search, isBold: boolean): Promise<string | undefined> {
    for (;;) {
      const choice = await this.#choice(group, search, isBold ? 'bold' : 'take')
      if (choice === undefined) return undefined
      const { row, found } = choice
      await group.timeFor(keptOf(search.actor, found).row, this.#ports.caller)
      if (!search.opened.has(row) && opens(search, row, found)) return row
    }
  }

  async #choice(group: Group, search: Search, how: Of<'choice'>['how']) {
    const { actor, index, value, failures, opened, tried, points } = search
    const { groups, caller } = this.#ports
    const asking = groups.asking as RemoteClient
    const known = [...failures.keys(), ...opened.keys(), ...tried].filter(row => groups.of(row) === group)
    const point = points.get(group) ?? 0
    const question = { type: 'choice', index: indexName(actor, index, value), known, how, point } as const
    const isGood = ({ status }: Answers['choice']) => status !== 'otherCode'
    const told = await asking.until(group, caller, () => asking.round(group, question, { ...caller, isGood }))
    if (told.status === 'chosen') return told
    search.unknown.set(group, told.status === 'none' ? told.unknown : undefined)
    if (told.status === 'none') return undefined
    // No member has this index, so this process looks at all actors of the type.
    const all = { of: actor.type, index: undefined, after: undefined, limit: rowsOnPage }
    for await (const page of pagesIn(asking, new Map([[group, point]]), all, caller)) {
      const fitting = page.filter(
        change => !tried.has(change.row) && !isOver(search, change.row) && fits(search, change),
      )
      const row = fitting[Math.floor(this.#ports.outside.random() * fitting.length)]?.row
      if (row !== undefined) return { row, found: await search.read(row) }
    }
    return undefined
  }

  /** Waits until those have committed who began at the same moment. Returns whether there is more to choose from. */
  async #settles(search: Search): Promise<boolean> {
    const { actor, index, value } = search
    const otherOf = (group: Group) =>
      isNear(group, search)
        ? otherIn(group.indexes.rows(actor, index, value), row => isOver(search, row))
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
  }
}

function isNear(group: Group, { points }: Search): boolean {
  return group.has(points.get(group) ?? 0)
}

/** Whether no round need try it. */
function isOver({ failures, opened }: Search, row: string): boolean {
  return failures.has(row) || opened.has(row)
}

function opens({ open, tried, failures }: Search, row: string, found: readonly Found[]): boolean {
  tried.add(row)
  try {
    return open(row, found)
  } catch (error) {
    failures.set(row, error)
    return false
  }
}

function fits({ actor, index, value, failures }: Search, change: Change): boolean {
  try {
    return sameValue(valueIn(actor, index, change), value)
  } catch (error) {
    if (failures.size === 0) failures.set(change.row, error)
    return false
  }
}

export function otherIn(
  { entries, rowOf }: Candidates,
  isKnown: (row: string) => boolean,
): string | undefined {
  for (const entry of keysBetween(entries, '')) if (!isKnown(rowOf(entry))) return rowOf(entry)
  return undefined
}
