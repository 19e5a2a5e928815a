/** Whether this node can serve, and otherwise the cause and remedy. For `/readyz`, the log and `synod status`. */

import {
  familyOf,
  type GroupConfig,
  pendingIndex,
  pendingRebuild,
  replicaNow,
  replicaType,
  type ShardMap,
  successionOf,
} from '@synod/actors'
import type { RunningNode, Wait } from '@synod/runtime/host'
import { actorId, type NodeId, salvageRemedy } from '@synod/runtime/protocol'
import { have, inWords, listed, putBack } from '../../text/format.ts'
import { CatchUp } from './catch-up.ts'
import type { GroupStatusReport } from './node-status.ts'

export interface Waits {
  /** Includes the remedy. */
  readonly why: string
  /** Whether it is because the node lost its data. */
  readonly hasLostData: boolean
  readonly isFenced?: true
}

/** The latest map that the node knows, and whether the directory has confirmed it since this process started. */
interface Present {
  readonly now: ShardMap
  readonly isConfirmed: boolean
}

export class Readiness {
  readonly #node: RunningNode
  readonly #present: Present
  readonly #fence: { readonly reason: string | undefined } | undefined
  /** The incarnation that was seen to vote in all groups. It keeps doing so. */
  #votes: string | undefined
  #hasHeardLeader = false
  #hasIndexes = false
  readonly #catchUp: CatchUp

  constructor(node: RunningNode, present: Present, fence?: { readonly reason: string | undefined }) {
    this.#fence = fence
    this.#node = node
    this.#present = present
    this.#catchUp = new CatchUp(node.node)
  }

  /** The reason why the node does not take part in all its groups, or undefined if it does. */
  waits(): Waits | undefined {
    const why = this.#fence?.reason
    if (why !== undefined) return { why, hasLostData: false, isFenced: true }
    const wait = this.#node.waitsFor()
    if (wait !== undefined) {
      return { why: waitText(this.#node.node, wait), hasLostData: wait.to === 'recover' }
    }
    if (!this.#node.ready()) return { why: 'this node is starting', hasLostData: false }
    return this.#stalledRebuild() ?? this.#recovery()
  }

  /** [RP28] A node is not ready while no member sends the snapshot for a rebuild. */
  #stalledRebuild(): Waits | undefined {
    for (const group of Object.keys(this.#present.now.groups)) {
      const rebuild = pendingRebuild(this.#node.kernel?.state(actorId(replicaType, group)))
      if (rebuild?.isStalled) return { why: stalledRebuildText(group, rebuild.path), hasLostData: false }
    }
    return undefined
  }

  /** The reason why the node is not ready, or undefined if it is. `groups`: as the node sees them now. */
  whyNot(groups: readonly GroupStatusReport[]): string | undefined {
    const why = this.waits()?.why
    if (why !== undefined) return why
    if (this.hasHeardLeader(groups))
      return this.#catchUp.pending(groups, performance.now()) ?? this.#indexing(groups)
    return 'this node cannot reach a leader: too many other nodes are unreachable, or have lost their data'
  }

  /** [OQ11] A rolling deployment must leave a process that can serve queries. Later rebuilds do not revoke readiness. */
  #indexing(groups: readonly GroupStatusReport[]): string | undefined {
    if (this.#hasIndexes) return undefined
    // Only the requests of an application wait for indexes.
    for (const { group } of groups.filter(one => familyOf(one.group) === 'app')) {
      const index = pendingIndex(this.#node.kernel?.state(actorId(replicaType, group)))
      if (index !== undefined)
        return `this node is building the index ${index.name} of ${group} (${Math.floor(100 * index.progress)}%)`
    }
    this.#hasIndexes = true
    return undefined
  }

  /** Whether a group of this node has had a leader since this process started. */
  hasHeardLeader(groups: readonly GroupStatusReport[]): boolean {
    const own = groups.filter(
      ({ members, isReadReplica }) => isReadReplica || members.includes(this.#node.node),
    )
    this.#hasHeardLeader ||=
      own.length === 0 ||
      own.some(({ member }) => member !== undefined && member.leaderlessForMs === undefined)
    return this.#hasHeardLeader
  }

  /**
   * [ND15] After losing its durable state, a member votes only once it has recovered (PX20, PX30). Until then, its
   * group tolerates one failure fewer.
   */
  #recovery(): Waits | undefined {
    const { node, kernel, identity } = this.#node
    if (identity?.amnesiac !== true || this.#votes === identity.incarnation) return undefined
    if (!this.#present.isConfirmed) {
      const why =
        'this node is waiting for its group assignments from the directory: a majority of the directory members must be running'
      return { why, hasLostData: false }
    }
    const { groups, phases } = this.#present.now
    const lacking = Object.values(groups)
      .filter(({ group, members }) => members.includes(node) && phases?.[group] === undefined)
      .filter(config => !votesIn(config, kernel?.state(actorId(replicaType, config.group))))
      .map(({ group }) => group)
    if (lacking.length === 0) {
      this.#votes = identity.incarnation
      return undefined
    }
    const why = `this node lost its data and is still recovering ${lacking.join(', ')} from the other nodes`
    return { why, hasLostData: true }
  }
}

/** `replica`: its state; undefined until another member has told it of the group. */
function votesIn(config: GroupConfig, replica: unknown): boolean {
  if (replica === undefined) return false
  const { votes, succession = 0 } = replicaNow(replica)
  return votes && succession >= successionOf(config)
}

/** `n3`, `two of n2, n3, n4 and n5` */
function some(missing: number, absent: readonly NodeId[]): string {
  return missing < absent.length ? `${inWords(missing)} of ${listed(absent)}` : listed(absent)
}

/** What a node waits for before it is ready, and the remedy. */
export function waitText(node: NodeId, { to, missing, absent, forgetful, hole, reason }: Wait): string {
  if (reason !== undefined) return reason
  switch (to) {
    case 'answers':
      return `this node has not reached a majority yet: it is waiting for ${some(missing, absent)}`
    case 'begin':
      return `bootstrapping a new cluster requires all its nodes: start ${some(missing, absent)}. If that is impossible, and ${listed(absent)} never had data, force the bootstrap: --begin, or join({ begin: true })`
    case 'recover': {
      if (hole !== undefined && absent.length + forgetful.length === 0) {
        return `the log of ${node} is corrupt, and no other node has the changes that it lost: stop ${node}, and restore a backup into a new data folder, or remove ${hole} to continue without them`
      }
      const lost = [node, ...forgetful].sort()
      const others = absent.length > 0 ? `start ${some(missing, absent)}, or ` : ''
      const whose = `${listed(lost)} ${have(lost.length)} lost ${lost.length === 1 ? 'its' : 'their'} data`
      return `${whose}, and too few others have it: ${others}${putBack(lost)}`
    }
  }
}

export function stalledRebuildText(group: string, path: string): string {
  return (
    `${path} is corrupt or missing, and no reachable member has the state of group ${group}; no data was deleted: ` +
    'start all members and allow one minute for automatic recovery; if that fails, put the file back and restart this node. ' +
    `Otherwise, stop all members, and ${salvageRemedy()}`
  )
}
