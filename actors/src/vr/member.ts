/** The fixed configuration of one member, and the mapping from views to primaries. */
import { type Address, address, type NodeId, type Outbox, type Start } from '@synod/runtime/protocol'
import { type GroupConfig, logName, majority, replicaAddress } from '../replicated/group.ts'
import { type Incarnations, incarnationNumber } from '../replicated/incarnations.ts'
import type { FormerLog, FromLog, LogConfig, Term } from '../replicated/log.ts'
import { type LogTuning, resolveTuning } from '../replicated/log-tuning.ts'
import type { LogMessage, PrimaryMessage, Vote } from './messages.ts'

export const logType = 'vr-log'
export const primaryType = 'vr-primary'

export interface Member {
  readonly node: NodeId
  readonly incarnation: string
  readonly life: number
  readonly config: GroupConfig
  readonly others: readonly NodeId[]
  readonly quorum: number
  readonly after: FormerLog | undefined
  readonly tuning: LogTuning
  readonly replica: Address
  readonly actors: ReadonlyMap<NodeId, { readonly log: Address; readonly primary: Address }>
}

export function memberOf({ node, incarnation, config: { group, tuning, after } }: Start<LogConfig>): Member {
  const name = logName(group)
  return {
    node,
    incarnation,
    life: incarnationNumber(incarnation),
    config: group,
    others: group.members.filter(other => other !== node),
    quorum: majority(group.members.length),
    after,
    tuning: resolveTuning(tuning),
    replica: replicaAddress(node, group.group),
    actors: new Map(
      group.members.map(one => [
        one,
        { log: address(one, logType, name), primary: address(one, primaryType, name) },
      ]),
    ),
  }
}

export function primaryOf({ config: { members } }: Member, view: number): NodeId {
  return members[(view + members.length - 1) % members.length] as NodeId
}

/** The first view after `view` whose primary is one of `candidates`. */
export function nextView(member: Member, view: number, candidates: readonly NodeId[]): number {
  const views = member.config.members.map((_, index) => view + 1 + index)
  return views.find(next => candidates.includes(primaryOf(member, next))) ?? view + 1
}

/** Views continue from those of the group's previous log. */
export function initialView({ after }: Member): number {
  return Number.parseInt(after?.term ?? '0', 10)
}

/** For example `7.n1.vr`. Tools read the number and the node, as in a ballot. */
export function termOf(member: Member, view: number): Term {
  return view === 0 ? '0' : `${view}.${primaryOf(member, view)}.vr`
}

/** [VR9] Removes the votes that members cast before they lost their durable state. */
export function dropStaleVotes(votes: Map<NodeId, Pick<Vote, 'life'>>, lives: Incarnations): void {
  for (const [node, { life }] of votes) if (life < (lives[node] ?? 0)) votes.delete(node)
}

export function toLog(
  member: Member,
  node: NodeId,
  message: LogMessage,
  out: Outbox,
  dedupKey?: string,
): void {
  const actors = member.actors.get(node)
  if (actors !== undefined) out.send(actors.log, message, dedupKey)
}

export function toPrimary(member: Member, node: NodeId, message: PrimaryMessage, out: Outbox): void {
  const actors = member.actors.get(node)
  if (actors !== undefined) out.send(actors.primary, message)
}

export function toReplica(member: Member, message: FromLog, out: Outbox): void {
  out.send(member.replica, message)
}
