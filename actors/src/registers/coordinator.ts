/**
 * The coordinator of a node, `<node>/coordinator/main`: answers the requests of sessions for keyspaces that are kept by
 * quorums (SPEC.md). It asks all replicas, counts votes, and writes back what it read. No replica leads, so no request
 * waits for an election.
 */
import {
  type ActorType,
  type Address,
  ChurnMap,
  type Event,
  type Outbox,
  type Rows,
  type Start,
  unreachable,
} from '@synod/runtime/protocol'
import { firstRequestNumber } from '../request-numbers.ts'
import { type Caller, respond } from '../sessions/caller.ts'
import type { SessionRequest } from '../sessions/messages.ts'
import type { ShardMap } from '../sharding/shard-map.ts'
import { giveUp, hasNews, tellAgain, tellCompleted } from './completed.ts'
import type {
  Ask,
  CoordinatorContext,
  CoordinatorState,
  Read,
  ReplicaSetQueue,
  Round,
} from './coordinator-state.ts'
import { sendHints } from './hints.ts'
import type { ReplicaAnswer } from './messages.ts'
import { coordinatorType, membersOf } from './quorum.ts'
import { beginRead, onFound, onReadDeadline, onWrittenBack } from './reads.ts'
import { notAlone, refusalOf } from './refusals.ts'
import { closeRound, completedBy, isInTransit, isWanted, openRound, sendRound } from './rounds.ts'
import { beginScan, onRangeFound, onScanDeadline } from './scans.ts'
import { beginWrites, onCounted, onWriteDeadline, onWritten, transacted } from './writes.ts'

export type CoordinatorMessage = SessionRequest | ReplicaAnswer
export type CoordinatorConfig = Pick<ShardMap, 'registers'>

const tickMs = 50
/** The most requests at a time, rounds of a set in their first phase or second, and keys of a round. */
const roundLimits = { asks: 10_000, rounds: 8, keys: 500 }

export const coordinator: ActorType<CoordinatorState, CoordinatorMessage, CoordinatorConfig> = {
  type: coordinatorType,
  start,
  receive(state, event, out) {
    const context: CoordinatorContext = { state, nowMs: event.now.monotonicMs, out }
    onEvent(context, event)
    keepTimers(context)
  },
  describe: ({ asks, rounds, keyspaces }) => ({
    requests: asks.size,
    rounds: rounds.size,
    hints: Object.values(keyspaces)
      .flat()
      .reduce((sum, { hints }) => sum + [...hints.values()].reduce((own, { size }) => own + size, 0), 0),
  }),
  figures: ({ asks }) => ({ requests: asks.size }),
  observesPeers: true,
}

/** Each start is counted durably, so that no other coordinator ever writes under this name (RG3). */
function start(
  { config, node, incarnation }: Start<CoordinatorConfig>,
  rows: Rows,
  out: Outbox,
): CoordinatorState {
  const starts = ((rows.get('starts') as number | undefined) ?? 0) + 1
  out.save('starts', starts)
  const keyspaces = Object.entries(config.registers ?? {}).map(([name, sets]) => [
    name,
    sets.map(
      (set): ReplicaSetQueue => ({
        config: set,
        members: membersOf(set),
        reads: [],
        writes: [],
        open: 0,
        lives: {},
        hints: new Map(),
        completed: { from: 1, last: 0, announced: 0 },
      }),
    ),
  ])
  return {
    keyspaces: Object.fromEntries(keyspaces),
    writer: `${node}.${incarnation}.${starts}`,
    counter: 0,
    asks: new ChurnMap(),
    rounds: new ChurnMap(),
    down: new Set(),
    nextNumber: firstRequestNumber(out.random()),
    isTicking: false,
    isFlushing: false,
  }
}

function onEvent(context: CoordinatorContext, event: Event<CoordinatorMessage>) {
  const { state } = context
  switch (event.kind) {
    case 'peer':
      if (!event.reachable) state.down.add(event.node)
      else if (state.down.delete(event.node)) {
        sendHints(context, event.node)
        tellAgain(state)
      }
      return
    case 'timer':
      return event.name === 'flush' ? onFlush(context) : onTick(context)
    case 'request':
      if (isRequest(event.message))
        onRequest(context, { kind: 'request', request: event.request }, event.message)
      return
    case 'message': {
      const { from, message } = event
      if (!isRequest(message)) return onAnswer(context, from, message)
      return onRequest(context, { kind: 'actor', address: from, tag: message.tag }, message)
    }
    default:
      return unreachable(event)
  }
}

const answers: Readonly<Record<ReplicaAnswer['type'], true>> = {
  counter: true,
  found: true,
  foundRange: true,
  stored: true,
}

function isRequest(message: CoordinatorMessage): message is SessionRequest {
  return !Object.hasOwn(answers, message.type)
}

function onRequest(context: CoordinatorContext, asker: Caller, request: SessionRequest) {
  const { state } = context
  if (state.asks.size >= roundLimits.asks) {
    return refuse(
      context,
      asker,
      request,
      'overloaded',
      `${roundLimits.asks} requests are already waiting at this node`,
    )
  }
  switch (request.type) {
    case 'read': {
      const strange = request.keys.find(({ keyspace }) => !Object.hasOwn(state.keyspaces, keyspace))
      if (strange === undefined) return beginRead(context, asker, request.keys, request)
      return refuse(
        context,
        asker,
        request,
        'refused',
        `${strange.keyspace} is not a quorum keyspace: read it in a separate request`,
      )
    }
    case 'scan':
      return beginScan(context, asker, state.keyspaces[request.keyspace] ?? [], request)
    case 'transact':
      return onTransact(context, asker, request)
    case 'bulk': {
      const refused = refusalOf(state, request.operations)
      if (refused !== undefined) return refuse(context, asker, request, 'refused', refused.detail)
      return beginWrites(context, asker, request.operations, request)
    }
    case 'lookup':
      return refuse(
        context,
        asker,
        request,
        'refused',
        `${request.keyspace} is a quorum keyspace, which stores no transaction outcomes: read the key`,
      )
    case 'routes':
      return
    default:
      return unreachable(request)
  }
}

function onTransact(
  context: CoordinatorContext,
  asker: Caller,
  request: Extract<SessionRequest, { type: 'transact' }>,
) {
  const { state } = context
  const { operations, deadlineMs } = request
  const id = request.id ?? { session: state.writer, sequence: state.nextNumber }
  const refused = refusalOf(state, operations) ?? notAlone(operations)
  if (refused !== undefined) return respond(asker, transacted(id, refused), context.out)
  const [first] = operations
  if (first?.op === 'get') return beginRead(context, asker, [first], { id, deadlineMs })
  beginWrites(context, asker, operations, { id, deadlineMs })
}

/** Nothing has happened. */
function refuse(
  { state, out }: CoordinatorContext,
  asker: Caller,
  request: SessionRequest,
  status: 'overloaded' | 'refused',
  detail: string,
): void {
  if (request.type === 'transact' || request.type === 'lookup') {
    const id = request.id ?? { session: state.writer, sequence: 0 }
    const outcome =
      status === 'refused'
        ? ({ status, reason: 'unsupported', operation: 0, detail } as const)
        : { status, detail }
    respond(asker, transacted(id, outcome), out)
    return
  }
  const types = { read: 'read', scan: 'scanned', bulk: 'bulkDone', routes: 'routes' } as const
  respond(asker, { type: types[request.type], status, detail }, out)
}

function onAnswer(context: CoordinatorContext, from: Address, message: ReplicaAnswer) {
  const round = completedBy(context.state, from, message)
  if (round === undefined) return
  closeRound(context.state, round)
  const { work } = round
  switch (work.kind) {
    case 'count':
      return onCounted(context, round, work)
    case 'write':
      return onWritten(context, round, work)
    case 'read':
      return onFound(context, round, work)
    case 'writeBack':
      return onWrittenBack(context, work)
    case 'scan':
      return onRangeFound(context, round, work)
    default:
      return unreachable(work)
  }
}

/** What came in during a turn, or while earlier rounds were open, shares a round. */
function onFlush(context: CoordinatorContext): void {
  context.state.isFlushing = false
  for (const place of Object.values(context.state.keyspaces).flat()) {
    const { reads, writes } = place
    while (reads.length > 0 && place.open < roundLimits.rounds) {
      openRound(context, place, { kind: 'read', reads: reads.splice(0, roundLimits.keys) })
    }
    while (writes.length > 0 && place.open < roundLimits.rounds) {
      openRound(context, place, { kind: 'count', writes: writes.splice(0, roundLimits.keys) })
    }
  }
}

function onTick(context: CoordinatorContext): void {
  const { state, nowMs } = context
  state.isTicking = false
  for (const ask of state.asks.values()) if (ask.deadlineAt <= nowMs) onDeadline(context, ask)
  for (const round of state.rounds.values()) {
    if (round.retryAt > nowMs || (isWanted(state, round) && isInTransit(context, round))) continue
    if (!isWanted(state, round)) {
      giveUp(round)
      closeRound(state, round)
    }
    // Meanwhile, the value may have been deleted and forgotten.
    else if (round.work.kind === 'writeBack') readAgain(state, round, round.work.reads)
    else sendRound(context, round)
  }
  tellCompleted(context)
}

function readAgain(state: CoordinatorState, round: Round, reads: readonly Read[]): void {
  closeRound(state, round)
  round.place.reads.push(...reads)
}

function onDeadline(context: CoordinatorContext, ask: Ask) {
  switch (ask.kind) {
    case 'read':
      return onReadDeadline(context, ask)
    case 'write':
      return onWriteDeadline(context, ask)
    case 'scan':
      return onScanDeadline(context, ask)
    default:
      return unreachable(ask)
  }
}

function keepTimers({ state, out }: CoordinatorContext): void {
  const isWaiting = ({ reads, writes, open }: ReplicaSetQueue) =>
    reads.length + writes.length > 0 && open < roundLimits.rounds
  if (!state.isFlushing && Object.values(state.keyspaces).some(places => places.some(isWaiting))) {
    state.isFlushing = true
    out.setTimer('flush', 0)
  }
  if (state.isTicking) return
  const places = Object.values(state.keyspaces).flat()
  if (state.asks.size + state.rounds.size > 0 || places.some(place => hasNews(state, place))) {
    state.isTicking = true
    out.setTimer('tick', tickMs)
  }
}
