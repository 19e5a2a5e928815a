/**
 * Lets a host inspect its actors' state between events, which also works on a lagging member, and in steps. Unless noted
 * otherwise, `state` is that of a group's replica actor.
 */

import type { ActorType, Placement } from '@synod/runtime/protocol'
import { type ActorId, actorOf, type NodeId } from '@synod/runtime/protocol'
import { machineOf } from './placement.ts'
import {
  heldOf,
  nowOf,
  type QuorumReplicaNow,
  type ReplicaState as QuorumReplicaState,
} from './registers/replica-state.ts'
import { auditAt, auditInSteps, landmarksOf, type SlotAudit } from './replica/audit.ts'
import { statusOf } from './replica/queries.ts'
import { isStalled } from './replica/rebuild.ts'
import type { ReplicaState } from './replica/state.ts'
import { majority, replicaType } from './replicated/group.ts'
import { isKnown, maxAheadMs } from './replicated/group-clock.ts'
import type { GroupAudit, GroupStatus } from './replicated/queries.ts'
import type { ReadonlyStore } from './replicated/state-machine.ts'
import { type IndexReader, indexesOf } from './replicated/store/index-reader.ts'
import { keysBetween } from './replicated/store/sorted-keys.ts'
import { StoreReader } from './replicated/store/store.ts'
import type { Walk } from './replicated/store/walk.ts'
import { replications } from './replications.ts'
import type { SessionState } from './sessions/state.ts'
import type { ShardMap } from './sharding/shard-map.ts'
import { purgeRequestIn } from './transactions/dedup/redaction.ts'

export interface ReplicaData {
  readonly store: ReadonlyStore
  /** Its identity changes when all values are replaced: by a snapshot, or at a start. */
  readonly contents: object
  /** The position of the last applied command. */
  readonly index: number
  /** Group clock minus local monotonic clock. Unknown before the first command, and until a peer reports it after a start. */
  readonly aheadMs: number | undefined
  /** The upper bound of `aheadMs` over all members' clocks. */
  readonly maxAheadMs: number
  /** [RM25] The steady clock minus the group's clock. Undefined while the group has none. */
  readonly steadyOffsetMs?: number | undefined
  /** Whether all other members are within reach, and have reported their wall clocks. */
  readonly hearsAllClocks?: boolean
  /** False before the replica has applied a slot, and after it has left its group. */
  readonly hasState: boolean
  readonly leads: boolean
  /** Whether it knows a leader that it can reach. For the leader itself, whether it reaches a majority. */
  readonly hasLeader: boolean
  /** Its state file was corrupt, and the store is empty or far behind until the rebuild ends. */
  readonly isRebuilding?: boolean
}

export function replicaData(state: unknown): ReplicaData {
  return new ReplicaView(state as ReplicaState)
}

/** Each call of an application reads a few of these properties several times. */
class ReplicaView implements ReplicaData {
  readonly #state: ReplicaState

  constructor(state: ReplicaState) {
    this.#state = state
  }

  get store(): ReadonlyStore {
    return new StoreReader(this.#state.host.store)
  }
  get contents(): object {
    return this.#state.host.store
  }
  get index(): number {
    return this.#state.host.index
  }
  get aheadMs(): number | undefined {
    const { clock } = this.#state
    return isKnown(clock) ? clock.aheadMs : undefined
  }
  get maxAheadMs(): number {
    return maxAheadMs(this.#state.clock)
  }
  get steadyOffsetMs(): number | undefined {
    return this.#state.clock.steady?.offsetMs
  }
  get hearsAllClocks(): boolean {
    return this.#state.clock.walls.size >= this.#state.place.others.length
  }
  get hasState(): boolean {
    return this.#state.host.applied > 0
  }
  get leads(): boolean {
    return this.#state.side !== undefined
  }
  get hasLeader(): boolean {
    return hasLeader(this.#state)
  }
  get isRebuilding(): boolean {
    return this.#state.rebuild !== undefined
  }
}

function hasLeader({ side, leader, away, place }: ReplicaState): boolean {
  if (side === undefined) return leader !== undefined && leader !== place.node && !away.has(leader)
  if (away.size === 0) return true
  return place.others.filter(({ node }) => !away.has(node)).length + 1 >= majority(place.others.length + 1)
}

/** The first index that is not ready. */
export function pendingIndex(state: unknown): Pick<IndexReader, 'name' | 'progress'> | undefined {
  if (state === undefined) return undefined
  return indexesOf(new StoreReader((state as ReplicaState).host.store)).find(({ isReady }) => !isReady)
}

/** Undefined unless the replica is replacing a lost state file. */
export function pendingRebuild(
  state: unknown,
): { readonly path: string; readonly hasPeers: boolean; readonly isStalled: boolean } | undefined {
  if (state === undefined) return undefined
  const { rebuild, place } = state as ReplicaState
  return rebuild && { path: rebuild.path, hasPeers: place.others.length > 0, isStalled: isStalled(rebuild) }
}

/** A group's leader, according to one replica. */
export interface Leadership {
  readonly leader: NodeId
  /** A Paxos ballot or a VR view, which both start with their number. */
  readonly ballot: string
  /** How often the group's members have been reconfigured. Ballots are comparable only within one configuration. */
  readonly succession: number
}

/** Undefined unless the replica is a voter that knows a leader. It names itself only once it serves requests. */
export function replicaLeadership(state: unknown): Leadership | undefined {
  if (state === undefined) return undefined
  const { place, leader, term, side } = state as ReplicaState
  if (!place.isMember || leader === undefined || (leader === place.node && side === undefined))
    return undefined
  return { leader, ballot: term, succession: place.config.succession ?? 0 }
}

/** Calls `listener` during each event that may change the result of `replicaLeadership` or `sessionMap`. */
export function withLeadershipListener(placement: Placement, listener: () => void): Placement {
  const type = placement.type as ActorType<
    Partial<ReplicaState & Pick<SessionState, 'map'>>,
    unknown,
    unknown
  >
  if (type.type !== replicaType && type.type !== 'session') return placement
  const observed: typeof type = {
    ...type,
    start(start, rows, out) {
      listener()
      return type.start(start, rows, out)
    },
    receive(state, event, out) {
      const { place, leader, term, side, map } = state
      type.receive(state, event, out)
      const isSameLeader = leader === state.leader && term === state.term && side === state.side
      if (!isSameLeader || place !== state.place || map !== state.map) listener()
    },
  }
  return { ...placement, type: observed }
}

/**
 * Calls `listener` after each event that has changed the `index` of a replica, however many commands it has applied.
 * `index` is undefined if all contents were replaced, by a start or a snapshot.
 */
export function withPositionListener(
  placement: Placement,
  listener: (group: string, index: number | undefined) => void,
): Placement {
  const type = placement.type as ActorType<ReplicaState, unknown, unknown>
  if (type.type !== replicaType) return placement
  const observed: typeof type = {
    ...type,
    start(start, rows, out) {
      listener(placement.name, undefined)
      return type.start(start, rows, out)
    },
    receive(state, event, out) {
      const { host } = state
      const { index } = host
      type.receive(state, event, out)
      if (host !== state.host) listener(placement.name, undefined)
      else if (index !== host.index) listener(placement.name, host.index)
    },
  }
  return { ...placement, type: observed }
}

export interface ReplicaNow extends GroupStatus {
  /** Slot → digest of the log up to it, for some of the last slots. */
  readonly digests: Readonly<Record<number, number>>
}

/** With `actors`, `chosen` includes the slots that the log has yet to fetch, which the replica does not know about. */
export function replicaNow(state: unknown, actors?: { state(id: ActorId): unknown }): ReplicaNow {
  const replica = state as ReplicaState
  const { place, host } = replica
  const log = place.isMember ? actors?.state(actorOf(place.log)) : undefined
  const announced = log === undefined ? undefined : replications[place.config.protocol]?.chosen?.(log)
  const chosen = Math.max(replica.chosen, announced ?? 0)
  return { ...statusOf(replica), chosen, lag: chosen - host.applied, digests: landmarksOf(replica) }
}

/** Undefined unless it runs as a read replica. */
export function trackedVoters(state: unknown): readonly NodeId[] | undefined {
  return (state as ReplicaState | undefined)?.upstream?.voters
}

/** `state`: of a node's session. The latest map that it knows. */
export function sessionMap(state: unknown): ShardMap {
  return (state as SessionState).map
}

/** `state`: of the actor `quorumReplicaType` of a replica set. */
export function quorumReplicaNow(state: unknown): QuorumReplicaNow {
  return nowOf(state as QuorumReplicaState)
}

/** The versions of a quorum replica's first keys, without tombstones. */
export function quorumVersions(state: unknown, maxKeys: number): Readonly<Record<string, number>> {
  const replica = state as QuorumReplicaState
  const found: [string, number][] = []
  for (const key of keysBetween(replica.keys, '')) {
    const held = heldOf(replica, key)
    if (held !== undefined && held.value !== null) found.push([key, held.counter])
    if (found.length >= maxKeys) break
  }
  return Object.fromEntries(found)
}

/** Counts all rows. Undefined if there is no such group. */
export function replicaAudit(state: unknown, map: ShardMap): Walk<GroupAudit> | undefined {
  const replica = state as ReplicaState
  const group = map.groups[replica.place.group]
  return group && auditInSteps(replica, machineOf(map, group))
}

/** The audit of the state that `group.audit` has captured at `slot`. Undefined while the replica has no state. */
export function replicaAuditAt(state: unknown, slot: number): SlotAudit | undefined {
  return state === undefined ? undefined : auditAt(state as ReplicaState, slot)
}

/** [PG2] The number of the group's latest purge request, or 0 if there is none. Undefined if the replica has left. */
export function replicaPurgeRequest(
  state: unknown,
): { readonly request: number; readonly applied: number } | undefined {
  const { host, place, upstream } = state as ReplicaState
  if (!place.isMember && upstream === undefined && host.applied === 0) return undefined
  return { request: purgeRequestIn(new StoreReader(host.store)), applied: host.applied }
}
