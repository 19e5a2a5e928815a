/**
 * The leader side of a shard: coordinator and participant at once. This file lists its events and their handlers. Every
 * event ends by serving the lock queue, so that transactions continue as soon as their locks are free.
 */
import { type Address, type Event, type NodeId, type Request, unreachable } from '@synod/runtime/protocol'
import type { Applied, LeaderOutbox, LeaderSide, Seat } from '../../replicated/state-machine.ts'
import { releaseFileCheck } from '../../replicated/store/file-check.ts'
import type {
  AbortResult,
  Command,
  Decision,
  ForgetResult,
  MoveResult,
  PrepareResult,
  Result,
} from '../commands.ts'
import type { Heated, TransactionMessage } from '../messages.ts'
import { measure } from '../migration/size-samples.ts'
import { table } from '../rows.ts'
import { onAssign, onAssigned } from './assignment.ts'
import { respond } from './callers.ts'
import { entrantOf, onDecision, onFailed, onLocksGranted, onVote } from './coordinator.ts'
import { onFinished, oweCommit } from './decisions.ts'
import { endClaimsOn, serveClaims } from './locking/claims.ts'
import { changed, serveQueue } from './locking/lock-queue.ts'
import { dropOutdatedCheck, verifiedOutgoingStatus, verifyForMove } from './move-check.ts'
import { askForRows, moveOn, onMovedRows, onReleased, onTakeRows } from './moves.ts'
import { refuseMessage, tellAll } from './not-leading.ts'
import {
  adopt,
  goShare,
  onFinish,
  onFinishApplied,
  onPrepare,
  onPrepared,
  onPrepareFailed,
  shareEntrant,
} from './participant.ts'
import { avoidAway, onNotLeader, onPeer } from './peers.ts'
import { onShareRead } from './read-only/coordinator.ts'
import {
  onReaderConfirmed,
  onReaderGranted,
  onReadShare,
  onReleaseShare,
  updateReaders,
} from './read-only/participant.ts'
import { onConfirmed, onLookup, onRead } from './reads.ts'
import { onRedacted, scanNextPage, startRedaction } from './redaction-scan.ts'
import { heardFrom } from './routes.ts'
import { armTick, emptyState, type LeaderOptions, type LeaderState, type Turn } from './state.ts'
import { describe, figures, idempotencyFigures, statusOf } from './status.ts'
import { onSubmit } from './submit.ts'
import { onForgotten, onSweep, startSweep } from './sweep.ts'
import { onAborted, onInquire, onWound } from './termination.ts'
import { onFlush, onTick } from './tick.ts'
import { writeRates } from './write-samples.ts'

type Out = LeaderOutbox<Command>

type Side = LeaderSide<Command, Result, LeaderState, TransactionMessage>

export function leaderSide(options: LeaderOptions): Side {
  return { ...side, start: (seat, out) => start({ state: emptyState(out.random(), options), seat, out }) }
}

function start(turn: Turn): LeaderState {
  const { store } = turn.seat
  avoidAway(turn)
  for (const [, share] of table.prepared(store).scan()) adopt(turn, share)
  for (const [tx] of table.unfinished(store).scan()) oweCommit(turn, tx)
  askForRows(turn)
  armTick(turn)
  startSweep(turn)
  return turn.state
}

const side: Omit<Side, 'start'> = {
  receive(state, seat, event, out) {
    const turn: Turn = { state, seat, out }
    state.nowMs = event.now.monotonicMs
    if (event.kind === 'timer') onTimer(turn, event.name)
    else if (event.kind === 'message') onMessage(turn, event.from, event.message)
    else if (event.kind === 'request') onMessage(turn, event.request, event.message)
    else onPeer(turn, event.node, event.reachable)
    serve(turn)
  },
  applied(state, seat, command, applied, out) {
    const turn: Turn = { state, seat, out }
    onApplied(turn, command, applied)
    if (state.readOnly.readers.size > 0) updateReaders(turn, command)
    serve(turn)
  },
  confirmed(state, seat, token, out) {
    const turn: Turn = { state, seat, out }
    onConfirmed(turn, token)
    onReaderConfirmed(turn, token)
    serve(turn)
  },
  stop(state, seat, out) {
    if (state.moveCheck !== undefined) releaseFileCheck(state.moveCheck)
    tellAll({ state, seat, out })
  },
  refuse: (seat: Seat, event: Event<TransactionMessage>, leader: NodeId | undefined, out: Out) =>
    refuseMessage(seat, event, leader, out),
  describe,
  figures: (state, nowMs, seat) => ({
    ...figures(state, nowMs),
    ...(seat && idempotencyFigures(state, seat.store)),
  }),
}

function serve(turn: Turn): void {
  const { localResponses } = turn.state.readOnly
  serveWaiters(turn)
  while (localResponses.length > 0) {
    for (const response of localResponses.splice(0)) onShareRead(turn, response)
    serveWaiters(turn)
  }
}

function serveWaiters(turn: Turn): void {
  const { state } = turn
  if (state.claims.freed.length > 0) {
    serveClaims(turn, ({ asker, message }) => onRead(turn, asker, message))
  }
  if (state.freed.length === 0) return
  serveQueue(
    turn,
    tx => {
      const running = state.running.get(tx)
      if (running?.phase.at === 'waiting') return entrantOf(running)
      const share = state.shares.get(tx)
      return share?.phase === 'waiting' ? shareEntrant(share) : state.readOnly.readers.get(tx)?.entrant
    },
    tx => {
      const running = state.running.get(tx)
      const share = state.shares.get(tx)
      if (running?.phase.at === 'waiting') onLocksGranted(turn, running)
      else if (share !== undefined) goShare(turn, share)
      else onReaderGranted(turn, tx)
    },
  )
}

function onTimer(turn: Turn, name: string): void {
  if (name === 'tick') onTick(turn)
  else if (name === 'flush') onFlush(turn)
  else if (name === 'sweep') {
    onSweep(turn)
    startRedaction(turn)
  } else if (name === 'redact') scanNextPage(turn)
  else if (name === 'moveCheck' && turn.state.moveCheck && verifyForMove(turn)) moveOn(turn)
}

/** Some of these messages may come as requests from outside the actors; all others come from leaders only. */
function onMessage(turn: Turn, from: Address | Request, message: TransactionMessage) {
  switch (message.type) {
    case 'submit':
      return onSubmit(turn, from, message)
    case 'readKeys':
    case 'scanKeys':
      return onRead(turn, from, message)
    case 'lookup':
      return onLookup(turn, from, message)
    case 'transactions':
      return respond(turn, from, statusOf(turn))
    case 'assign':
      return onAssign(turn, from, message)
    case 'measure':
      return respond(turn, from, measure(turn.seat.store, message.after))
    case 'heat': {
      const { state, seat } = turn
      const marks = writeRates(state.heat, state.nowMs)
      return respond(turn, from, {
        type: 'heated',
        group: seat.group,
        leader: seat.node,
        marks,
        outgoing: verifiedOutgoingStatus(turn),
      } satisfies Heated)
    }
    default:
      if (typeof from === 'string') onLeadersMessage(turn, from, message)
  }
}

type FromLeaders = Extract<
  TransactionMessage,
  {
    type:
      | 'prepare'
      | 'vote'
      | 'finish'
      | 'finished'
      | 'inquire'
      | 'wound'
      | 'readShare'
      | 'releaseShare'
      | 'shareRead'
      | 'notLeader'
      | 'takeRows'
      | 'movedRows'
  }
>

function onLeadersMessage(turn: Turn, from: Address, message: FromLeaders) {
  switch (message.type) {
    case 'prepare':
      return onPrepare(turn, from, message)
    case 'vote':
      return onVote(turn, from, message)
    case 'finish':
      return onFinish(turn, from, message)
    case 'finished':
      return onFinished(turn, from, message)
    case 'inquire':
      return onInquire(turn, message)
    case 'wound':
      return onWound(turn, from, message)
    case 'readShare':
      return onReadShare(turn, from, message)
    case 'releaseShare':
      return onReleaseShare(turn, from, message)
    case 'shareRead':
      heardFrom(turn, from, message.group)
      return onShareRead(turn, message)
    case 'notLeader':
      return onNotLeader(turn, from, message)
    case 'takeRows':
      return onTakeRows(turn, from, message)
    case 'movedRows':
      return onMovedRows(turn, from, message)
    default:
      return unreachable(message)
  }
}

function onApplied(turn: Turn, command: Command, applied: Applied<Result>) {
  if (!applied.ok) {
    turn.out.note('command failed', { command: command.type, failed: applied.failed })
    if (command.type === 'execute' || command.type === 'decide') onFailed(turn, command, applied.failed)
    else if (command.type === 'prepare') onPrepareFailed(turn, command, applied.failed)
    return
  }
  switch (command.type) {
    case 'execute':
    case 'decide':
    case 'refuse': {
      const decision = applied.result as Decision
      if (command.type === 'decide' && decision.status === 'decided') oweCommit(turn, command.tx)
      onDecision(turn, command, decision)
      if (command.type === 'execute') changed(turn, command.operations)
      if (command.type !== 'refuse' && hasCommitted(decision))
        endClaimsOn(turn, command.tx, command.operations)
      return
    }
    case 'prepare': {
      const result = applied.result as PrepareResult
      if (result.vote === 'yes') endClaimsOn(turn, command.tx, command.operations)
      return onPrepared(turn, command, result)
    }
    case 'abort':
      return onAborted(turn, command, applied.result as AbortResult)
    case 'finish':
      return onFinishApplied(turn, command)
    case 'assign':
      // [TX39] What was changed here may be elsewhere now.
      turn.state.heat.periods = []
      dropOutdatedCheck(turn)
      return onAssigned(turn)
    case 'release':
      return onReleased(turn, command, applied.result as MoveResult | null)
    case 'adopt':
      if (applied.result !== null) onAssigned(turn)
      return
    case 'redact':
      return onRedacted(turn, command.completes)
    case 'forget':
      onForgotten(turn, applied.result as ForgetResult)
      return
    default:
      return unreachable(command)
  }
}

function hasCommitted(decision: Decision): boolean {
  return decision.status === 'decided' && decision.outcome.status === 'committed'
}
