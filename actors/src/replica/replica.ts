/**
 * A replica (Paxos Made Moderately Complex §2 and Fig. 1), the same for every log. It applies the chosen slots, in
 * order, to the group's state machine. It is also the group's front door: all requests for the state machine go to it.
 */
import { type ActorType, assert, type Event, nodeOf, type Outbox, unreachable } from '@synod/runtime/protocol'
import type { Endorsed } from '../replicated/endorsement.ts'
import type { ReadPointRequest } from '../replicated/follower-read.ts'
import { replicaType } from '../replicated/group.ts'
import { leaderTimer } from '../replicated/leader-outbox.ts'
import type { GroupQuery } from '../replicated/queries.ts'
import { type RouteSubscription, relayOn, unwrapRelayed } from '../replicated/relay-routes.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { trimCache } from '../replicated/store/cache.ts'
import { checkStoreAfter } from '../replicated/store/check.ts'
import { eraseStaleSegments, eraseTimer } from '../upgrade/retire-segments.ts'
import { applyPending, onDecided, onEntries } from './apply.ts'
import { expireAudit } from './audit.ts'
import { checkpointOnTick, checkpointWhenDue, onBatchWritten, writeSlice } from './checkpoint.ts'
import type { ReplicaConfig } from './config.ts'
import { onDiskLow, onDiskTick } from './disk-standby.ts'
import { isCompletion } from './file-writer.ts'
import {
  onEndorsed,
  onFollowerRead,
  onReadIndex,
  onReadIndexTimer,
  onReadPoint,
  requestIndex,
} from './follower-reads.ts'
import { askAgain, onPeer, onTime, onTimeAsked } from './group-time.ts'
import { backfill } from './index-builds.ts'
import { onConfirmed, onFollow, onLead, onMachineEvent, onRefused } from './leader-side.ts'
import { loadProgress, onProgress, reportRetention, tickRetention } from './log-retention.ts'
import type { OwnMessage } from './messages.ts'
import { describeReplica, figuresOf, onLogRead, onQuery } from './queries.ts'
import { onReadIndexAsked } from './read-index-leader.ts'
import { onPosition, onTrack, pullNext, renewSubscriptions } from './read-replica.ts'
import { expireSubscribers, feedRequestId, onFeedRead, onPull, onSubscribe } from './read-replica-feed.ts'
import { onRebuildTimer, reclaimLead } from './rebuild.ts'
import {
  announceConfig,
  endWhenDone,
  onBegins,
  onCheckpointed,
  onConfigAcknowledged,
  onConfigAnnounced,
  onEnds,
  onInstalled,
  onOtherLog,
  onPeerReconnected,
  pollGroupEnded,
  reannounceConfig,
  resumeReconfiguration,
} from './reconfiguration.ts'
import { expireCaptures } from './snapshots/captures.ts'
import {
  onChunk,
  onChunkWritten,
  onNeedSnapshot,
  onSnapshotTimer,
  onSourceReachable,
  renewTransferSpace,
} from './snapshots/fetching.ts'
import { resumeFromOutdatedCopy } from './snapshots/installing.ts'
import { isServeTimer, onServeTimer, onSnapshotAsked, serveDeferredReads } from './snapshots/serving.ts'
import { startReplica } from './start.ts'
import { askForReplay, type ReplicaState, toLead } from './state.ts'

type Received = OwnMessage | GroupQuery | Endorsed | ReadPointRequest

/** The actor type for replicas of this state machine. */
export function replica(machine: StateMachine): ActorType<ReplicaState, Received, ReplicaConfig> {
  return {
    type: replicaType,
    observesPeers: true,
    mailboxLimit: 50_000,

    start(start, rows, out) {
      const state = startReplica(start, machine, rows, out)
      loadProgress(state, rows)
      onDiskTick(state, out)
      askForReplay(state, out)
      toLead(state, { type: 'replicaStarted' }, out)
      resumeReconfiguration(state, rows, out)
      renewSubscriptions(state, out)
      const { node, config } = start
      if (config.group.members.length === 0)
        out.send(relayOn(node), { type: 'usesDetours' } satisfies RouteSubscription)
      out.setTimer('tick', state.place.tuning.flushMs)
      backfill(state, machine, out)
      return state
    },

    receive(state, event, out) {
      state.clock.now = event.now
      const others = unwrapRelayed(state.detours, event)
      if (others === undefined) onEvent(state, machine, event, out)
      else for (const one of others) onEvent(state, machine, one, out)
    },

    check(state) {
      const { host, flushed } = state
      assert(flushed <= host.applied, 'RP1: flushed slots are applied')
      checkStoreAfter(host.store, host.applied)
    },

    describe: state => describeReplica(state, machine),
    figures: (state, now) => figuresOf(state, machine, now.monotonicMs),
  }
}

function onEvent(state: ReplicaState, machine: StateMachine, event: Event<Received>, out: Outbox) {
  switch (event.kind) {
    case 'message':
      if (isOwn(event.message)) return receiveOwn(state, machine, event, out)
      if (event.message?.type === 'endorsed') return onEndorsed(state, event.message, out)
      return onMachineEvent(state, machine, event, out)
    case 'request':
      if (isQuery(event.message)) return onQuery(state, machine, event.message, event.request, out)
      if (event.message?.type === 'replica.readPoint')
        return onReadPoint(state, machine, event.request, event.message, out)
      return onMachineEvent(state, machine, event, out)
    case 'timer':
      return onTimer(state, machine, event, out)
    case 'peer':
      onPeer(state, event.node, event.reachable, out)
      if (event.reachable) {
        state.away.delete(event.node)
        onPeerReconnected(state, event.node, out)
        onSourceReachable(state, event.node, out)
      } else state.away.add(event.node)
      return onMachineEvent(state, machine, event, out)
    default:
      return unreachable(event)
  }
}

function isOwn(message: Received): message is OwnMessage {
  const type: unknown = message?.type
  return typeof type === 'string' && (type.startsWith('log.') || type.startsWith('replica.'))
}

/** A late answer to somebody who looks into a log is no matter of the replica. */
function isFromLog({ type }: OwnMessage): boolean {
  return type.startsWith('log.') && type !== 'log.read'
}

function isQuery(message: Received): message is GroupQuery {
  return typeof message?.type === 'string' && message.type.startsWith('group.')
}

function receiveOwn(
  state: ReplicaState,
  machine: StateMachine,
  event: Extract<Event<Received>, { kind: 'message' }>,
  out: Outbox,
): void {
  const message = event.message as OwnMessage
  const { log, lead } = state.place
  if (event.from !== log && event.from !== lead && isFromLog(message)) {
    onOtherLog(state, event.from, out)
    return
  }
  switch (message.type) {
    case 'log.decided':
      onDecided(state, machine, message, out)
      return
    case 'log.confirmed':
      onConfirmed(state, machine, message, out)
      return
    case 'log.lead':
      onLead(state, machine, message, out)
      return
    case 'log.follow':
      onFollow(state, machine, message, out)
      return
    case 'log.started':
      askForReplay(state, out)
      reportRetention(state, out)
      return
    case 'log.refused':
      onRefused(state, machine, message, out)
      return
    case 'log.compacted':
      state.base = message.base
      return
    case 'log.needSnapshot':
      onNeedSnapshot(state, machine, message, out)
      return
    case 'replica.snapshotAsked':
      onSnapshotAsked(state, machine, event.from, message, out)
      return
    case 'replica.snapshotChunk':
      onChunk(state, machine, event.from, message, out)
      return
    case 'replica.succeeds':
      onConfigAnnounced(state, machine, event.from, message, out)
      return
    case 'replica.succeeded':
      onConfigAcknowledged(state, machine, event.from, message, out)
      return
    case 'replica.track':
      onTrack(state, machine, message, out)
      return
    case 'replica.subscribe':
      onSubscribe(state, nodeOf(event.from), message, out)
      return
    case 'replica.position':
      onPosition(state, nodeOf(event.from), message, out)
      return
    case 'replica.pull':
      onPull(state, nodeOf(event.from), message, out)
      return
    case 'replica.entries':
      onEntries(state, machine, nodeOf(event.from), message, out)
      return
    case 'replica.begins':
      onBegins(state, machine, message.group, out)
      return
    case 'replica.ends':
      onEnds(state, machine, out)
      return
    case 'replica.timeAsked':
      onTimeAsked(state, machine, nodeOf(event.from), message, out)
      return
    case 'replica.time':
      onTime(state, machine, nodeOf(event.from), message, out)
      return
    case 'replica.read':
      onFollowerRead(state, machine, event.from, message, out)
      return
    case 'replica.requestReadIndex':
      requestIndex(state, out)
      return
    case 'replica.readIndexAsked':
      onReadIndexAsked(state, event.from, message, out)
      return
    case 'replica.readIndex':
      onReadIndex(state, machine, message, out)
      return
    case 'replica.rebuilt':
      toLead(state, { type: 'handOver', to: nodeOf(event.from) }, out)
      return
    case 'replica.diskLow':
      onDiskLow(state, message.isNeeded, out)
      return
    case 'log.read':
      if (message.request.id !== feedRequestId) onLogRead(message, out)
      else if (event.from === log) onFeedRead(state, message, out)
      return
    case 'replica.progress':
      onProgress(state, nodeOf(event.from), message.flushed)
      return
    default:
      unreachable(message)
      return
  }
}

function onTimer(
  state: ReplicaState,
  machine: StateMachine,
  event: Extract<Event<Received>, { kind: 'timer' }>,
  out: Outbox,
): void {
  if (leaderTimer(event.name) !== undefined) {
    onMachineEvent(state, machine, event, out)
    return
  }
  switch (event.name) {
    case 'tick':
      onTick(state, machine, out)
      return
    case 'succession':
      announceConfig(state, out)
      endWhenDone(state, machine, out)
      return
    case 'subscribe':
      renewSubscriptions(state, out)
      return
    case 'flush':
      writeSlice(state, out)
      return
    case 'snapshot': {
      const { incoming } = state
      onSnapshotTimer(state, out)
      // The log has supplied the state instead.
      if (incoming && !state.incoming && state.flushed >= incoming.slot) onInstalled(state, machine, out)
      return
    }
    case 'readIndex':
      onReadIndexTimer(state, out)
      return
    case 'apply':
      applyPending(state, machine, out)
      return
    case 'backfill':
      backfill(state, machine, out)
      return
    case eraseTimer:
      state.staleSegments = eraseStaleSegments(state.staleSegments, out)
      return
    case 'rebuild':
      onRebuildTimer(state, out)
      resumeFromOutdatedCopy(state, machine, out)
      return
    default:
      if (isCompletion(event.name)) onWritten(state, machine, event.name, out)
      else if (isServeTimer(event.name)) onServeTimer(state, machine, event.name, out)
      return
  }
}

function onTick(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const { host, incoming, pending } = state
  onDiskTick(state, out)
  trimCache(host.store)
  backfill(state, machine, out)
  checkpointOnTick(state, machine, out)
  if (state.chosen > host.applied && incoming === undefined && pending === undefined) askForReplay(state, out)
  askAgain(state, out)
  reannounceConfig(state, out)
  pollGroupEnded(state, out)
  expireSubscribers(state)
  tickRetention(state, out)
  expireCaptures(state)
  serveDeferredReads(state, machine, out)
  renewTransferSpace(state)
  expireAudit(state)
  reclaimLead(state, out)
  out.setTimer('tick', state.place.tuning.flushMs)
}

/** A completion for a removed file matches neither writer. */
function onWritten(state: ReplicaState, machine: StateMachine, timer: string, out: Outbox): void {
  const { file, incoming, flushed, rebuild } = state
  if (file?.inFlight.delete(timer)) {
    if (!onBatchWritten(state, file, out)) return
    if (state.rebuild !== rebuild) onInstalled(state, machine, out)
    onCheckpointed(state, machine, flushed, out)
    serveDeferredReads(state, machine, out)
    checkpointWhenDue(state, machine, out)
  } else if (incoming?.staging?.file.inFlight.delete(timer)) {
    if (!onChunkWritten(state, machine, incoming, out)) return
    onInstalled(state, machine, out)
    pullNext(state, incoming.node, out)
    backfill(state, machine, out)
  }
}
