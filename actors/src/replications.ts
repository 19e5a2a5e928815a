/**
 * The logs that can replicate a group, and the actors of one member. To add a protocol, change only this file and the
 * protocol's own folder.
 */
import type { ActorId, NodeId, Placement } from '@synod/runtime/protocol'
import { paxos } from './paxos/replication.ts'
import type { ReplicaConfig } from './replica/config.ts'
import type { ReplicaMessage } from './replica/messages.ts'
import { replica } from './replica/replica.ts'
import { type GroupConfig, replicaType, successionOfLog } from './replicated/group.ts'
import type { FromLog, LogConfig, Replication, ToLog } from './replicated/log.ts'
import { startedByMessage } from './replicated/log-lifecycle.ts'
import type { StateMachine } from './replicated/state-machine.ts'
import { vr } from './vr/replication.ts'

export type Replications = Readonly<Record<string, Replication>>
export const replications: Replications = Object.freeze({ [paxos.name]: paxos, [vr.name]: vr })

/**
 * The actors of the group's log, and the replica beside them. Throws if there is no such log, but configurations are
 * checked earlier.
 */
export function groupActors(config: LogConfig, machine: StateMachine, known = replications): Placement[] {
  const { group: name } = config.group
  const replication = replicationOf(config.group, known)
  const { actors } = replication
  const own = actors.map(type => ({ type, name, config, group: name }))
  return [
    ...own,
    { type: replica(machine), name, config: { ...config, beside: besideOf(replication) }, group: name },
  ]
}

function besideOf({ log, lead, endorsesReads }: Replication): ReplicaConfig['beside'] {
  return { log, lead, ...(endorsesReads && { endorsesReads }) }
}

/** By protocol: the type of the actor that endorses reads. */
export function endorsingLogs(known = replications): Record<string, string> {
  return Object.fromEntries(
    Object.entries(known).flatMap(([name, { log, endorsesReads }]) => (endorsesReads ? [[name, log]] : [])),
  )
}

const beginsReplica: readonly string[] = [
  'replica.begins',
  'replica.track',
  'replica.succeeds',
  'log.started',
]

/**
 * An actor of the group that begins while the node runs, because other members succeed the first ones
 * (replica/SPEC.md). `first`: the message for which it begins; missing at a later start, which needs rows. Undefined if
 * the message begins nothing.
 */
export function laterActor(
  node: NodeId,
  id: ActorId,
  first: unknown,
  { group, ...config }: LogConfig,
  machine: StateMachine,
  known = replications,
): Placement | undefined {
  const [type, name] = [id.slice(0, id.indexOf('/')), id.slice(id.indexOf('/') + 1)]
  const replication = replicationOf(group, known)
  const { actors } = replication
  const begin = first as ToLog | ReplicaMessage | FromLog | undefined
  if (type === replicaType) {
    // The host starts those of the first members itself, after their logs.
    if (group.members.includes(node)) return undefined
    if (begin !== undefined && !beginsReplica.includes(begin.type)) return undefined
    const nobody = { ...group, members: [] }
    const own = { ...config, group: nobody, beside: besideOf(replication) }
    return { type: replica(machine), name, config: own, group: group.group }
  }
  const actor = actors.find(one => one.type === type)
  if (actor === undefined || successionOfLog(name) === 0) return undefined
  if (begin !== undefined && begin.type !== 'begin') return undefined
  const succession = begin && { group: begin.group, after: begin.after }
  return { type: startedByMessage(actor), name, config: { ...config, ...succession }, group: group.group }
}

function replicationOf({ protocol }: GroupConfig, known: Replications): Replication {
  const replication = Object.hasOwn(known, protocol) ? known[protocol] : undefined
  if (replication !== undefined) return replication
  throw new TypeError(`unknown replication protocol ${protocol}: use ${Object.keys(known).join(' or ')}`)
}
