/**
 * What a subscription gets from the members of its groups, in one line (../SPEC.md, AP72). It knows its position in each group,
 * and asks for what came after it. So any member can go on where another one has stopped.
 */

import type { Group, Groups } from '../groups/groups.ts'
import { changesSince, seekRequest } from '../groups/pages.ts'
import type { RangeName } from '../groups/range.ts'
import type { RemoteClient } from '../groups/remote/client.ts'
import { maxQueryWaitMs, type QueryResponses } from '../groups/remote/protocol.ts'
import { rowKey } from '../model/actors/keys.ts'
import type { Change } from '../model/actors/row.ts'
import type { Environment } from '../model/environment.ts'
import type { Commit } from '../replica/change-feed.ts'
import { cursorOf, type LogPosition, placesOf } from '../replica/cursor.ts'
import type { RetainedChanges } from '../replica/retained-changes.ts'
import type { Entry } from '../replica/seek.ts'
import type { Backlog } from './backlog.ts'
import type { Snapshot } from './snapshot.ts'

export interface MergePorts {
  readonly backlogs: RetainedChanges
  readonly groups: Groups
  readonly remoteClient: RemoteClient
  readonly environment: Environment
  /** A point that the group has reached, later than all that was confirmed before. Throws `Unavailable`. */
  mark(group: Group): Promise<number>
}

/** What one update tells. */
export interface Step {
  readonly changes: readonly Change[]
  readonly cursor: string
  /** Of all its groups together. */
  readonly sum: number
}

interface Position {
  readonly group: Group
  /** Everything up to here was told, or waits. */
  point: number
  /** The same for the cursor, which needs the digest of the history. */
  place: LogPosition
  /** The loop that follows the group's changes, if one may run. */
  follower?: object | undefined
}

type Changes = QueryResponses['changes']

/** The least time between two questions that bring nothing. */
const pauseMs = 100

export class Merge {
  readonly #ports: MergePorts
  readonly #range: RangeName
  readonly #backlog: Backlog<Commit & Step>
  readonly #groups: readonly Group[]
  /** Other ones after each snapshot. */
  #positions: readonly Position[] = []
  /** Numbers the commits for the backlog. */
  #count = 0

  constructor(ports: MergePorts, range: RangeName, backlog: Backlog<Commit & Step>) {
    const { groups } = ports
    this.#ports = ports
    this.#range = range
    this.#backlog = backlog
    this.#groups = range.keys === '' ? groups.all : [groups.of(rowKey(range.type, range.keys))]
  }

  get groupCount(): number {
    return this.#groups.length
  }

  groupOf(row: string): number {
    return this.#groups.indexOf(this.#ports.groups.of(row))
  }

  /** Goes on after a cursor, if all groups remember its places. Otherwise the backlog needs a snapshot. */
  async resume(after: unknown): Promise<void> {
    const places = placesOf(after, this.#ports.groups.all.length)
    if (!this.#groups.every(({ name }) => places.has(name))) return
    const positions = this.#groups.map(group => {
      const place = places.get(group.name) as LogPosition
      return { group, point: place.point, place }
    })
    const firsts = await Promise.all(positions.map(position => this.#first(position)))
    if (firsts.every(first => first?.status === 'ok')) this.#begin(positions, firsts)
  }

  async #first({ group, place }: Position): Promise<Changes | undefined> {
    const first = await this.#changes(group, place, 0, 0)
    if (first !== undefined && first.status !== 'behind') return first
    // If the place is of other data, nobody ever gets there.
    if ((await this.#ports.mark(group)) < place.point) return undefined
    return this.#until(async turn => {
      const next = await this.#changes(group, place, 0, turn)
      return next?.status === 'behind' ? undefined : next
    })
  }

  /** Takes the present position of each group, and its rows if they fit in one response. */
  async start(snapshot: Snapshot): Promise<void> {
    const ask = async (group: Group, at: number) => {
      const question = {
        type: 'snapshot',
        range: this.#range,
        maxBytes: snapshot.batchBytes,
        point: this.#positions[at]?.point ?? 0,
      } as const
      const told = await this.#until(turn => this.#ports.remoteClient.round(group, question, { turn }))
      return told && { ...told, group }
    }
    const all = (await Promise.all(this.#groups.map(ask))).filter(told => told !== undefined)
    if (all.length < this.#groups.length) return
    for (const [at, { items, exceededBytes }] of all.entries())
      if (exceededBytes === undefined) snapshot.addAll(at, items)
    this.#begin(all.map(({ group, point, place }) => ({ group, point, place })))
  }

  /** Adds a batch of rows to the snapshot, unless the members fail. */
  async extend(snapshot: Snapshot): Promise<void> {
    const { remoteClient, environment } = this.#ports
    const { at, seek } = snapshot.nextRead()
    const position = this.#positions[at] as Position
    const { group, point } = position
    // The snapshot would discard changes to the rows of this batch if they arrived before it.
    position.follower = undefined
    const request = seekRequest(this.#range.type, { ...seek, index: undefined }, point)
    const page = await remoteClient.round(group, request, { isGood: ({ isOrdered }) => isOrdered === true })
    const changes = page && (await changesSince(remoteClient, group, this.#range, point, page.member))
    if (!this.#isCurrent(position)) return
    const isUsable = page?.isOrdered && changes?.status === 'ok' && changes.member === page.member
    if (isUsable) snapshot.addBatch(at, page.items as readonly Entry[], page.more)
    // 0.2.0 cannot seek, but sends a whole snapshot.
    this.#take(position, page && !page.isOrdered ? { status: 'forgotten' } : changes)
    void this.#follow(position)
    if (!isUsable) await environment.sleep(pauseMs)
  }

  async #until<Result>(round: (turn: number) => Promise<Result | undefined>): Promise<Result | undefined> {
    for (let turn = 0; ; turn++) {
      const result = await round(turn)
      if (result !== undefined || this.#backlog.isClosed) return result
      await this.#ports.environment.sleep(pauseMs)
    }
  }

  #begin(positions: readonly Position[], firsts: readonly (Changes | undefined)[] = []): void {
    this.#positions = positions
    this.#backlog.goOn(this.#count)
    for (const [at, position] of positions.entries()) {
      this.#take(position, firsts[at])
      void this.#follow(position)
    }
  }

  #isCurrent(position: Position): boolean {
    return this.#positions.includes(position) && !this.#backlog.needsSnapshot && !this.#backlog.isClosed
  }

  async #follow(position: Position): Promise<void> {
    const { environment } = this.#ports
    const goesOn = (): boolean => position.follower === goesOn && this.#isCurrent(position)
    position.follower = goesOn
    // A member that tells nothing may be cut off from the others.
    for (let turn = 0; goesOn(); ) {
      const askedAt = environment.nowMs()
      const told = await this.#changes(
        position.group,
        { ...position, history: undefined },
        maxQueryWaitMs,
        turn,
      )
      if (!goesOn()) return
      this.#take(position, told)
      turn = told?.status === 'ok' && told.items.length > 0 ? 0 : 1
      if (turn > 0 && environment.nowMs() < askedAt + pauseMs) await environment.sleep(pauseMs)
    }
  }

  #changes(group: Group, { point, history }: LogPosition, waitMs: number, turn: number) {
    const question = { type: 'changes', range: this.#range, after: { point, history }, waitMs } as const
    // A member that has just started remembers nothing.
    return this.#ports.remoteClient.round(group, question, { turn, isGood: ({ status }) => status === 'ok' })
  }

  #take(position: Position, told: Changes | undefined): void {
    if (told?.status === 'forgotten') this.#backlog.skipped(++this.#count)
    if (told?.status !== 'ok') return
    for (const commit of told.items) {
      advance(position, commit)
      this.#backlog.changed({ ...commit, ...this.step(commit.changes), point: ++this.#count })
    }
    advance(position, told.place)
  }

  step(changes: readonly Change[]): Step {
    const positions = this.#positions
    const cursor = positions.map(({ group, place }) => cursorOf(place, group.name)).join(',')
    return { changes, cursor, sum: positions.reduce((sum, { point }) => sum + point, 0) }
  }
}

function advance(position: Position, { point, history }: LogPosition): void {
  position.point = Math.max(position.point, point)
  if (history !== undefined && point > position.place.point) position.place = { point, history }
}
