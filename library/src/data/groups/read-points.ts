/**
 * [OQ20] A read point of a group is a log position that includes every acknowledged change. A replica gets one by passing a
 * barrier (`barriers.ts`), which writes nothing to the log.
 */

import { Unavailable } from '@synod/cluster/client/errors.ts'
import type { AgeBound } from '@synod/cluster/client/read-options.ts'
import type { NodeId } from '@synod/runtime/protocol'
import type { Caller } from '../model/environment.ts'
import type { Store } from '../store/store.ts'
import { type Group, type Groups, nowhereIn, type Points } from './groups.ts'
import { type BarrierTarget, type PointTarget, positionRequest } from './pages.ts'
import type { RemoteClient, RoundOptions } from './remote/client.ts'
import { awaitPosition } from './remote/handlers.ts'
import type { Barrier, QueryOf } from './remote/protocol.ts'

export interface ReadPointPorts {
  readonly store: Store
  readonly groups: Groups
  readonly members: RemoteClient
}

export interface ReadPoint extends PointTarget {
  readonly ageMs: number
  /** The position of the last change to an actor, at or before `point`. */
  readonly changedAt: number
}

/** What a read covers. */
export interface Scope {
  /** Of rows. With `''`, it reads all groups. */
  readonly prefix: string
  readonly bound?: AgeBound | undefined
  /** [TQ10] The reader holds locks, for which a prepared transaction may be waiting in another group. */
  readonly isHeld?: boolean | undefined
}

export class ReadPoints {
  readonly #ports: ReadPointPorts

  constructor(ports: ReadPointPorts) {
    this.#ports = ports
  }

  /** One target for each group of the scope. It makes no request: a member passes the barrier before it reads. */
  barriers({ prefix, bound, isHeld }: Scope): BarrierTarget[] {
    const { groups } = this.#ports
    const needed = prefix === '' ? groups.all : [groups.of(prefix)]
    if (isHeld) return needed.map(group => ({ group, barrier: this.commitBarrier(group), ageMs: 0 }))
    const maxAgeMs = bound?.maxAgeMs ?? 0
    const awaitsPrepared = groups.all.length > 1 && prefix === ''
    return needed.map(group => {
      // Only a transaction over several groups is ever prepared. Otherwise all reads can share one barrier.
      const rows = groups.all.length > 1 && prefix !== '' ? prefix : nowhereIn(group, groups).key
      return {
        group,
        barrier: { prefix: rows, maxAgeMs, ...(awaitsPrepared && { awaitsPrepared }) },
        ageMs: 0,
      }
    })
  }

  /** A read point of each group of the scope, after the acknowledged transactions on its rows have finished. */
  targets(scope: Scope, caller: Caller, prefer?: NodeId): Promise<ReadPoint[]> {
    return Promise.all(
      this.barriers(scope).map(({ group, barrier }) => this.#get(group, barrier, caller, prefer)),
    )
  }

  /** The same for all groups. If every process has all actors, the local replica has reached the point. */
  readonly all = async (caller: Caller): Promise<Points> => {
    const targets = await this.targets({ prefix: '' }, caller)
    for (const target of targets) await this.#awaitLocally(target, caller)
    return new Map(targets.map(({ group, point }) => [group, point]))
  }

  /** A barrier that waits for the commands that the group has committed, but not for its prepared transactions. */
  commitBarrier(group: Group): Barrier {
    return { prefix: nowhereIn(group, this.#ports.groups).key, maxAgeMs: 0 }
  }

  /** Like `all` for one group, but it does not wait for prepared transactions, whose coordinators may be unavailable. */
  readonly of = async (group: Group, caller: Caller): Promise<number> => {
    const target = await this.#get(group, this.commitBarrier(group), caller)
    await this.#awaitLocally(target, caller)
    return target.point
  }

  /** Asks each member at most once. Undefined if it should be tried again. */
  async attempt(
    group: Group,
    barrier: Barrier,
    options: RoundOptions<QueryOf<'snapshot'>>,
  ): Promise<ReadPoint | undefined> {
    const response = await this.#ports.members.round(
      group,
      { ...positionRequest, barrier },
      { ...options, isGood: ({ ageMs }) => ageMs !== undefined },
    )
    if (response?.ageMs === undefined) return undefined
    const { point, place, member, ageMs } = response
    return { group, point, changedAt: place.point, member, ageMs }
  }

  #get(group: Group, barrier: Barrier, caller: Caller, prefer?: NodeId): Promise<ReadPoint> {
    const round = (): Promise<ReadPoint | undefined> =>
      this.attempt(group, barrier, { dueAt: caller.dueAt, prefer })
    return this.#ports.members.until(group, caller, round, barrier)
  }

  async #awaitLocally({ group, point }: PointTarget, { dueAt }: Caller): Promise<void> {
    const { groups, store } = this.#ports
    if (groups.remoteClient !== undefined || group.changeStream.point >= point) return
    await awaitPosition(group, point, dueAt - store.environment.nowMs(), store.environment)
    if (group.changeStream.point < point)
      throw new Unavailable('the replica in this process is lagging: retry later, or on another process')
  }
}
