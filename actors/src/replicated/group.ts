/** The configuration of a replicated group, and the addresses of its members. */
import { type Address, address, type NodeId } from '@synod/runtime/protocol'

/**
 * The actor type of replicas. Stored rows are found by this name, so it keeps the name from the time when only Paxos
 * had replicas.
 */
export const replicaType = 'learner'

/** The name of the log that replicates a group unless its configuration names another. */
export const defaultReplication = 'paxos'

export interface GroupConfig {
  /** For example `orders.0` or `directory`. */
  readonly group: string
  /** The name of the log that replicates the group, from the table in `replications.ts`. */
  readonly protocol: string
  readonly members: readonly NodeId[]
  /** Leads when all is well. Different groups prefer different members, so that leaders spread over the nodes. */
  readonly preferred: NodeId
  /** How often other members have succeeded those of the group. Each time it goes on with a new log. Missing: never. */
  readonly succession?: number
  /** The last ones who were members before, and are not now. */
  readonly former?: readonly NodeId[]
  /** Member → its incarnation when it was chosen. In this one, it has forgotten nothing of the present log (PX30). */
  readonly born?: Readonly<Record<NodeId, string>>
  /** The epoch of the map with which it began, as its own first successor (RP17). Missing: it began with the cluster. */
  readonly since?: number
}

export function successionOf({ succession = 0 }: Pick<GroupConfig, 'succession'>): number {
  return succession
}

/** The name of the actors of the group's present log. The first log has the name of the group. */
export function logName({ group, succession }: Pick<GroupConfig, 'group' | 'succession'>): string {
  return succession === undefined ? group : `${group}~${succession}`
}

/** Of a log with this name, or of one of its actors. */
export function successionOfLog(name: string): number {
  const end = name.lastIndexOf('~')
  return end < 0 ? 0 : Number(name.slice(end + 1))
}

/** The actor that hosts a member's state machine. Clients and other groups talk to it. */
export function replicaAddress(node: NodeId, group: string): Address {
  return address(node, replicaType, group)
}

export function majority(members: number): number {
  return Math.floor(members / 2) + 1
}
