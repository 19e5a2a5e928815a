/** Reads the tickets of a queue from those groups that are available (QU19). */
import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import type { Group, Groups, Points } from '../../data/groups/groups.ts'
import type { RemoteClient } from '../../data/groups/remote/client.ts'
import { keyspace } from '../../data/model/actors/keys.ts'
import type { Caller } from '../../data/model/environment.ts'
import type { QueueCounts } from '../../data/replica/run-index.ts'
import type { Store } from '../../data/store/store.ts'
import type { AdmissionPorts } from './admission.ts'
import { type QueueState, usageOf } from './model/queue-actor.ts'
import type { TicketSource } from './selection.ts'

export interface TicketSourcePorts {
  readonly store: Store
  readonly groups: Groups
  readonly remote: RemoteClient
  /** The log positions that include all acknowledged changes. */
  points(caller: Caller): Promise<Points>
  /** The same for one group, but without its prepared transactions. */
  pointOf(group: Group, caller: Caller): Promise<number>
}

/** It names the group's keys, because a restore can distribute them differently. */
export function sourceId({ replica }: Group): string {
  return replica.shards.map(({ from, to }) => `${from.toString(36)}-${to.toString(36)}`).join()
}

export class TicketSources {
  readonly #ports: TicketSourcePorts
  /** The groups whose last request timed out, and whether another one is in flight. */
  readonly #unavailable = new Map<Group, boolean>()

  constructor(ports: TicketSourcePorts) {
    this.#ports = ports
  }

  /** Resolves to undefined if the group is unavailable. After one timeout, callers do not wait until it responds again. */
  async ifAvailable<Result>(group: Group, request: () => Promise<Result>): Promise<Result | undefined> {
    const isProbing = this.#unavailable.get(group)
    if (isProbing === false) {
      this.#unavailable.set(group, true)
      // If it fails for another reason, the next caller waits for its own request, and gets that error.
      request().then(
        () => this.#unavailable.delete(group),
        (error: unknown) =>
          isTimeout(error) ? this.#unavailable.set(group, false) : this.#unavailable.delete(group),
      )
    }
    if (isProbing !== undefined) return undefined
    try {
      return await request()
    } catch (error) {
      if (isTimeout(error)) this.#unavailable.set(group, false)
      throw error
    }
  }

  /** The sources reflect every admission up to `state`. With one group, `version` is that of the queue's row. */
  async open(
    queue: string,
    state: QueueState,
    version: number,
    caller: Caller,
  ): Promise<Pick<AdmissionPorts, 'sources' | 'missing' | 'catchUp'>> {
    const { store, groups, pointOf } = this.#ports
    const points = new Map<Group, number>()
    const catchUpAll = async (): Promise<void> => {
      for (const [group, point] of await this.#ports.points(caller)) points.set(group, point)
    }
    const reach = async (group: Group): Promise<void> => {
      const key = state.usage?.[sourceId(group)]?.lastRow
      const point = await this.ifAvailable(group, async () => {
        // The last admission may still be prepared there. A read of one of its rows waits for it.
        if (key !== undefined) await store.readRows([{ keyspace, key }], caller)
        return pointOf(group, caller)
      })
      if (point !== undefined) points.set(group, point)
    }
    if (groups.all.length === 1) points.set(groups.all[0], version)
    else if (groups.all.every(group => usageOf(state, sourceId(group))))
      await Promise.all(groups.all.map(reach))
    else await catchUpAll()
    const missing = groups.all.filter(group => !points.has(group)).map(sourceId)
    return {
      sources: groups.all
        .filter(group => points.has(group))
        .map(group => this.#source(group, points, queue, caller)),
      missing,
      catchUp: points.size > 1 && missing.length === 0 ? catchUpAll : undefined,
    }
  }

  /** Like `points`, but it omits the groups that have not responded shortly before the deadline. */
  async availablePoints(caller: Caller): Promise<Points> {
    const { store, groups, points: allPoints, pointOf } = this.#ports
    if (groups.all.length === 1) return allPoints(caller)
    const inHalfTheTime = (): Caller => ({ ...caller, dueAt: (store.environment.nowMs() + caller.dueAt) / 2 })
    const all = await unlessTimedOut(allPoints(inHalfTheTime()))
    if (all !== undefined) return all
    const points = await Promise.all(groups.all.map(group => unlessTimedOut(pointOf(group, inHalfTheTime()))))
    return new Map(groups.all.flatMap((group, at) => (points[at] === undefined ? [] : [[group, points[at]]])))
  }

  /** The sources for a reader that commits nothing. */
  at(points: Points, queue: string, caller: Caller): TicketSource[] {
    return Array.from(points.keys(), group => this.#source(group, new Map(points), queue, caller))
  }

  #source(group: Group, points: Map<Group, number>, queue: string, caller: Caller): TicketSource {
    const { remote, groups } = this.#ports
    const point = (): number => points.get(group) as number
    return {
      id: groups.all.length > 1 ? sourceId(group) : '',
      async counts() {
        const query = { type: 'queueCounts', point: point(), queues: [queue], withAge: false } as const
        const { items, readAt } = await remote.ask(group, query, caller)
        // An older replica would show a step as waiting although its slot is no longer counted.
        points.set(group, Math.max(point(), readAt))
        return items[0] as QueueCounts
      },
      flows: async (from, to, limit, filter) =>
        (
          await remote.ask(
            group,
            { type: 'queueFlows', point: point(), queue, from, to, limit, filter },
            caller,
          )
        ).items,
      heads: async (flows, depth, perKey, filter) =>
        (
          await remote.ask(
            group,
            { type: 'queueHeads', point: point(), queue, flows, depth, perKey, filter },
            caller,
          )
        ).items,
    }
  }
}

/** Resolves to undefined if the group of the request is unavailable. */
export function unlessTimedOut<Result>(request: Promise<Result>): Promise<Result | undefined> {
  return request.catch((error: unknown) => {
    if (!isTimeout(error)) throw error
    return undefined
  })
}

function isTimeout(error: unknown): boolean {
  return error instanceof Unavailable || error instanceof IndefiniteError
}
