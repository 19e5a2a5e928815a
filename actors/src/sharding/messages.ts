/** The messages of the shard map, to and from the leader side of the group `directory`. */
import type { NodeId } from '@synod/runtime/protocol'
import type { NotLeader } from '../replicated/not-leader.ts'
import type { Assignment, MapKeyspace, MapNode, Move, ShardMap, Tallies } from './shard-map.ts'
import type { TokenChange, TokenTable } from './token-table.ts'

export { directoryGroup } from './shard-map.ts'

/**
 * Any actor or client → directory, by message or request. Answered linearizably with `MapAnswer`, or with `NotLeader`.
 */
export interface GetMap {
  readonly type: 'getMap'
  readonly withTokens?: true
  readonly tag?: number
}
export interface MapAnswer {
  readonly type: 'map'
  readonly map: ShardMap
  /** If they were requested. */
  readonly tokens?: TokenTable
  readonly tag?: number
}
/**
 * A request to the directory to change the map, if it still has this epoch. `groups`: each goes on under other members
 * (`successorOf`), or begins (`dynamicGroup`). `nodes`: null for one that the map forgets. Answered by `Changed`, or with `NotLeader`; after that,
 * the change may still happen.
 */
export interface Change {
  readonly type: 'change'
  readonly epoch: number
  readonly groups?: ShardMap['groups']
  readonly nodes?: Readonly<Record<NodeId, MapNode | null>>
  readonly witnesses?: NonNullable<ShardMap['witnesses']>
  /** Null for one that ends. */
  readonly keyspaces?: Readonly<Record<string, MapKeyspace | null>>
  /** [SH13] In place of those in the map. */
  readonly moves?: readonly Move[]
  /** Null: as usual again. */
  readonly balance?: NonNullable<ShardMap['balance']> | null
  /** [SH11] With it, nothing else changes. */
  readonly piece?: Piece
  /** [SH16] A group. With it, nothing else changes. */
  readonly ends?: string
  /** With it, the map does not change, and `epoch` is ignored. */
  readonly tokens?: TokenChange
}
/** The first part of a shard that is not in this group goes there. */
export interface Piece extends Move {
  /** Only the positions below this one. */
  readonly upTo?: number
}
export interface Changed {
  readonly type: 'changed'
  /** False if the map has had another epoch. */
  readonly isDone: boolean
}
/**
 * Directory → leader of a group: the shards that the group owns. Repeated until `Assigned`; other members answer
 * `NotLeader`.
 */
export interface Assign {
  readonly type: 'assign'
  readonly assignment: Assignment
}
/**
 * Leader of a group → directory: the assignment of this epoch, or a later one, is replicated in the group. If it names a
 * shard that comes to the group, so are all rows of the shard.
 */
export interface Assigned {
  readonly type: 'assigned'
  readonly group: string
  readonly epoch: number
  /** [SH16] Its last ones, if it is to end. */
  readonly tallies?: Tallies
}

export type DirectoryMessage = GetMap | Change | Assigned | NotLeader
