/** Answers the gateway, `verify` and the command line when they look into a group. Any member answers. */
import type { Json, Outbox, Request } from '@synod/runtime/protocol'
import { unreachable } from '@synod/runtime/protocol'
import { decodeBatch } from '../replicated/machine-host.ts'
import type { GroupFigures, GroupLog, GroupQuery, GroupStatus } from '../replicated/queries.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { dirtyBytes, frozenBytes } from '../replicated/store/file.ts'
import { onAudit } from './audit.ts'
import { onCutAsked } from './consistent-cut.ts'
import type { Of } from './messages.ts'
import { purgeLog } from './purge.ts'
import { lagMs } from './read-replica.ts'
import { onBackupRead } from './snapshots/serving.ts'
import { type ReplicaState, toLead, toLog } from './state.ts'

export function onQuery(
  state: ReplicaState,
  machine: StateMachine,
  query: GroupQuery,
  request: Request,
  out: Outbox,
): void {
  switch (query.type) {
    case 'group.status':
      out.reply(request, statusOf(state))
      return
    case 'group.audit':
      out.reply(request, onAudit(state, machine, query))
      return
    case 'group.log':
      // The replica keeps no log, so the log beside it looks up the slots; its answer comes back with the request.
      if (state.upstream !== undefined)
        out.reply(request, { base: state.host.applied, chosen: state.chosen, slots: [] } satisfies GroupLog)
      else toLog(state, { type: 'readLog', from: query.from, to: query.to, request }, out)
      return
    case 'group.purge':
      out.reply(request, purgeLog(state, machine, query.slot, out))
      return
    case 'group.handOver':
      toLead(state, { type: 'handOver', to: query.to }, out)
      out.reply(request, statusOf(state))
      return
    case 'group.cut':
      onCutAsked(state, query.cut, request, out)
      return
    case 'group.rows':
      onBackupRead(state, machine, request, query, out)
      return
    default:
      unreachable(query)
      return
  }
}

export function statusOf(state: ReplicaState): GroupStatus {
  const { place, host, lead, leader, chosen } = state
  return {
    group: place.group,
    node: place.node,
    role: lead === undefined ? 'follower' : state.side === undefined ? 'candidate' : 'leader',
    leader: leader ?? null,
    votes: isHealthyVoter(state),
    ballot: state.term,
    chosen,
    applied: host.applied,
    flushed: state.flushed,
    base: state.base,
    lag: chosen - host.applied,
    commands: host.index,
    keys: host.store.size,
    ...(place.config.succession !== undefined && { succession: place.config.succession }),
    ...(state.succession?.isOver === false && { changes: true as const }),
  }
}

/** [RP27] A member that rebuilds its state adds no redundancy, so it reports itself as recovering. */
function isHealthyVoter({ votes, rebuild }: ReplicaState): boolean {
  return votes && rebuild === undefined
}

export function describeReplica(state: ReplicaState, machine: StateMachine): Json {
  const { host, incoming, side } = state
  return {
    applied: host.applied,
    commands: host.index,
    timeMs: host.timeMs,
    digest: host.digest,
    keys: host.store.size,
    flushed: state.flushed,
    generation: Number(state.file?.name ?? 0),
    chosen: state.chosen,
    leader: state.leader ?? null,
    ballot: state.term,
    votes: isHealthyVoter(state),
    leading: side !== undefined,
    snapshot: incoming === undefined ? null : { slot: incoming.slot, offset: incoming.staging?.bytes ?? 0 },
    machine: side === undefined ? null : (machine.leader?.describe(side.state) ?? null),
  }
}

export function figuresOf(state: ReplicaState, machine: StateMachine, nowMs: number): GroupFigures {
  const { host, side, upstream } = state
  return {
    leads: side === undefined ? 0 : 1,
    ...(upstream && { lagMs: lagMs(state, upstream, nowMs) }),
    ...(state.place.isMember && { votes: isHealthyVoter(state) ? 1 : 0 }),
    chosen: state.chosen,
    applied: host.applied,
    keys: host.store.size,
    cacheBytes: host.store.cache.bytes,
    dirtyBytes: dirtyBytes(host.store) + frozenBytes(host.store),
    dirtyLimitBytes: state.files.budget.dirtyBytes,
    checkpoints: state.checkpoints,
    checkpointed: state.flushed,
    ...(side && machine.leader?.figures?.(side.state, nowMs, side.seat)),
  }
}

export function onLogRead(message: Of<'log.read'>, out: Outbox): void {
  const log: GroupLog = {
    base: message.base,
    chosen: message.chosen,
    slots: message.slots.map(({ slot, term, value }) => ({
      slot,
      ballot: term,
      chosen: slot <= message.chosen,
      ...decodeBatch(value),
    })),
  }
  out.reply(message.request, log)
}
