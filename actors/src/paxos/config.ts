/** The configuration of a group's Paxos actors, and the actors that they talk to. */
import { type Address, address, type NodeId, type Start } from '@synod/runtime/protocol'
import { type GroupConfig, logName, majority, replicaAddress } from '../replicated/group.ts'
import type { FormerLog } from '../replicated/log.ts'
import { type LogTuning, resolveTuning } from '../replicated/log-tuning.ts'

export type PaxosTuning = LogTuning

export interface PaxosConfig {
  readonly group: GroupConfig
  readonly tuning?: Partial<PaxosTuning>
  readonly after?: FormerLog
}

/** One member's actors. */
export interface PaxosMember {
  readonly node: NodeId
  readonly acceptor: Address
  readonly proposer: Address
  readonly replica: Address
}

/** The addresses and settings of an actor, which never change while it runs. */
export interface PaxosMembership {
  readonly group: string
  readonly node: NodeId
  readonly incarnation: string
  readonly members: readonly PaxosMember[]
  readonly others: readonly PaxosMember[]
  readonly own: PaxosMember
  readonly majority: number
  readonly preferred: NodeId
  /** The incarnation in which this member has forgotten nothing of the log, if it is known. */
  readonly born: string | undefined
  readonly after: FormerLog | undefined
  readonly tuning: PaxosTuning
}

/** Whether the member has forgotten nothing of its log, as far as its incarnation tells. */
export function remembers({ amnesiac, incarnation }: Start<unknown>, { born }: PaxosMembership): boolean {
  return !amnesiac || born === incarnation
}

export function placeOf(start: Start<PaxosConfig>): PaxosMembership {
  const { group, tuning, after } = start.config
  const members = group.members.map(node => memberOf(node, group))
  const own = memberOf(start.node, group)
  return {
    group: group.group,
    node: start.node,
    incarnation: start.incarnation,
    members,
    others: members.filter(member => member.node !== start.node),
    own,
    majority: majority(members.length),
    preferred: group.preferred,
    born: group.born?.[start.node],
    after,
    tuning: resolveTuning(tuning),
  }
}

export function memberOf(node: NodeId, group: Pick<GroupConfig, 'group' | 'succession'>): PaxosMember {
  const log = logName(group)
  return {
    node,
    acceptor: address(node, 'acceptor', log),
    proposer: address(node, 'proposer', log),
    replica: replicaAddress(node, group.group),
  }
}
