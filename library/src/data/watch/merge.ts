/** Reads the snapshots of a subscription, and merges the changes of its groups into its backlog (../SPEC.md, AP72). */

import type { Group, Groups } from '../groups/groups.ts'
import { changesSince, seekRequest } from '../groups/pages.ts'
import type { RangeName } from '../groups/range.ts'
import type { Received } from '../groups/remote/client.ts'
import type { QueryOf, QueryResponses } from '../groups/remote/protocol.ts'
import type { Change } from '../model/actors/row.ts'
import { cursorOf, type LogPosition, placesOf } from '../replica/cursor.ts'
import type { Entry } from '../replica/seek.ts'
import type { Backlog, Position } from './backlog.ts'
import type { Ticket } from './freshness.ts'
import type { Snapshot } from './snapshot.ts'
import { Tail, type TailPorts } from './tail.ts'

export interface MergePorts extends TailPorts {
  readonly groups: Groups
  /** A position that includes every acknowledged change. Throws `Unavailable`. */
  pointOf(group: Group): Promise<number>
}

type Changes = QueryResponses['changes']

const retryMs = 100
/** Between two batches from the local replica, so that the event loop runs. */
const yieldMs = 1

export class Merge {
  readonly groups: readonly Group[]
  readonly #ports: MergePorts
  readonly #range: RangeName
  readonly #backlog: Backlog
  /** Each snapshot replaces them. */
  #tails: readonly Tail[] = []
  /** A subscription that has just resumed has the usual time to reach a read point. */
  #resumedAt: Ticket = 0
  /** By group: the position of the cursor, if a member has reached it. A snapshot must not be older. */
  #cursorPoints: readonly number[] = []
  #hasLostChanges = false

  constructor(ports: MergePorts, range: RangeName, backlog: Backlog) {
    this.#ports = ports
    this.#range = range
    this.#backlog = backlog
    this.groups = ports.groups.ofKeys(range.type, range.keys)
  }

  /** The index in `groups`. */
  groupOf(row: string): number {
    return this.groups.indexOf(this.#ports.groups.of(row))
  }

  /** The position that the backlog has reached. */
  get position(): Position {
    const cursor = this.#tails.map(({ group, place }) => cursorOf(place, group.name)).join(',')
    return { cursor, point: this.#tails.reduce((sum, { point }) => sum + point, 0) }
  }

  get isStale(): boolean {
    const { freshness } = this.#ports
    return this.#tails.some(({ group, currentAt }) =>
      // The tails of a slow reader are stopped, which says nothing about the cluster.
      this.#backlog.needsSnapshot && !this.#hasLostChanges
        ? freshness.probe(group).isStale
        : freshness.isStale(Math.max(currentAt, this.#resumedAt)),
    )
  }

  refresh(): void {
    if (this.#backlog.needsSnapshot) this.stop()
    else for (const tail of this.#tails) tail.refresh()
  }

  stop(): void {
    for (const tail of this.#tails) tail.stop()
  }

  /**
   * Continues after a cursor. Resolves to undefined if a group does not retain the changes since then. With `readsRow`, it
   * resolves to the row of the subscription's one key, as of a position between the cursor and the end of the backlog.
   */
  async resume(
    after: unknown,
    readsRow: boolean,
  ): Promise<{ position: Position; rows: readonly Change[] } | undefined> {
    const { groups, freshness } = this.#ports
    const places = placesOf(after, groups.all.length)
    if (!this.groups.every(({ name }) => places.has(name))) return undefined
    const tails = this.groups.map(group => this.#tail(group, places.get(group.name) as LogPosition))
    const firsts = await Promise.all(tails.map(tail => this.#firstChanges(tail)))
    this.#cursorPoints = tails.map(({ point }, at) => (firsts[at] === undefined ? 0 : point))
    if (!firsts.every(first => first?.status === 'ok')) return undefined
    const { group, point } = tails[0] as Tail
    const row = readsRow ? await this.#until(turn => this.#snapshot(group, point, 1, turn)) : undefined
    if (row !== undefined) {
      const covering = await changesSince(this.#ports.members, group, this.#range, point, row.member)
      if (covering?.status !== 'ok' || covering.member !== row.member) return undefined
      firsts[0] = covering
    }
    this.#resumedAt = Math.min(...this.groups.map(one => freshness.probe(one).currentAt))
    return { position: this.#begin(tails, firsts), rows: row?.items ?? [] }
  }

  async #firstChanges({ group, place }: Tail): Promise<Changes | undefined> {
    const request = { type: 'changes', range: this.#range, after: place, waitMs: 0 } as const
    // A member that has just started retains no changes.
    const ask = (turn: number): Promise<Changes | undefined> =>
      this.#ports.members.round(group, request, { turn, isGood: ({ status }) => status === 'ok' })
    const first = await ask(0)
    if (first !== undefined && first.status !== 'behind') return first
    // No member will reach a position in the history of other data.
    if ((await this.#ports.pointOf(group)) < place.point) return undefined
    return this.#until(async turn => {
      const next = await ask(turn)
      return next?.status === 'behind' ? undefined : next
    })
  }

  /** Takes the current position of each group, and its rows if they fit in one response. */
  async start(snapshot: Snapshot): Promise<void> {
    this.stop()
    const ask = async (group: Group, at: number): Promise<Tail | undefined> => {
      const probe = this.#ports.freshness.probe(group)
      await probe.starting
      return this.#until(async turn => {
        const { latest } = probe
        // At point 0 a replica has no data, which says nothing about the group.
        const point = Math.max(1, this.#tails[at]?.point ?? this.#cursorPoints[at] ?? 0, latest?.point ?? 0)
        const response = await this.#snapshot(group, point, snapshot.batchBytes, turn)
        if (response === undefined) return undefined
        if (response.exceededBytes === undefined) snapshot.addAll(at, response.items)
        return Object.assign(this.#tail(group, response.place, response.point), {
          currentAt: latest?.ticket ?? 0,
        })
      })
    }
    const tails = await Promise.all(this.groups.map(ask))
    if (tails.every(tail => tail !== undefined)) this.#begin(tails)
  }

  #snapshot(
    group: Group,
    point: number,
    maxBytes: number,
    turn: number,
  ): Promise<Received<QueryOf<'snapshot'>> | undefined> {
    const { members, freshness } = this.#ports
    const request = { type: 'snapshot', range: this.#range, maxBytes, point } as const
    return members.round(group, request, { turn, prefer: freshness.probe(group).member })
  }

  /** Adds a batch of rows to the snapshot, unless the members fail. */
  async extend(snapshot: Snapshot): Promise<void> {
    const { members, environment, freshness } = this.#ports
    const { at, seek } = snapshot.nextRead()
    const tail = this.#tails[at] as Tail
    const { group, point } = tail
    // The snapshot would discard changes to the rows of this batch if they arrived before it.
    tail.stop()
    const page = await members.round(
      group,
      seekRequest(this.#range.type, { ...seek, index: undefined }, point),
      { prefer: freshness.probe(group).member },
    )
    const changes = page && (await tail.request(this.#range, 0, page.member))
    if (!this.#isFollowing) return
    const isUsable = page !== undefined && changes?.status === 'ok' && changes.member === page.member
    if (isUsable) snapshot.addBatch(at, page.items as readonly Entry[], page.more)
    tail.apply(changes)
    if (this.#isFollowing) tail.start(this.#range)
    if (!isUsable) await environment.sleep(retryMs)
    else if (page.member === group.replica.node && !snapshot.hasPart) await environment.sleep(yieldMs)
  }

  get #isFollowing(): boolean {
    return !this.#backlog.needsSnapshot && !this.#backlog.isClosed
  }

  async #until<Result>(round: (turn: number) => Promise<Result | undefined>): Promise<Result | undefined> {
    for (let turn = 0; !this.#backlog.isClosed; turn++) {
      const result = await round(turn)
      if (result !== undefined) return result
      await this.#ports.environment.sleep(retryMs)
    }
    return undefined
  }

  #tail(group: Group, place: LogPosition, point: number = place.point): Tail {
    return new Tail(this.#ports, group, place, point, {
      changed: commit => this.#backlog.add(commit, this.position),
      lost: () => {
        this.#hasLostChanges = true
        this.#backlog.shed()
      },
    })
  }

  /** Returns the position before the first change. */
  #begin(tails: readonly Tail[], firsts: readonly (Changes | undefined)[] = []): Position {
    this.#tails = tails
    this.#hasLostChanges = false
    const { position } = this
    this.#backlog.open()
    for (const [at, tail] of tails.entries()) {
      tail.apply(firsts[at])
      if (this.#isFollowing) tail.start(this.#range)
    }
    return position
  }
}
