/**
 * The directory: a replicated group that holds the shard map, modelled on the assigner of "Slicer" and the shard
 * masters of the teaching literature. The map is data with an epoch, not code.
 *
 * Its leader side is the shard manager. It answers requests for the map linearizably, and sends every group its
 * assignment until the group has replicated it (SPEC.md, SH).
 */
import { type Address, address, type Event, type NodeId, nodeOf, type Request } from '@synod/runtime/protocol'
import { type GroupConfig, replicaAddress } from '../replicated/group.ts'
import type { GroupBegins } from '../replicated/group-lifecycle.ts'
import type { NotLeader } from '../replicated/not-leader.ts'
import type {
  LeaderOutbox,
  LeaderSide,
  ReadonlyStore,
  Seat,
  StateMachine,
} from '../replicated/state-machine.ts'
import { withChange } from './changes.ts'
import { afterPhase } from './dynamic-groups.ts'
import { assignments } from './initial-map.ts'
import {
  type Assigned,
  type Change,
  type Changed,
  type DirectoryMessage,
  directoryGroup,
  type GetMap,
} from './messages.ts'
import { movingShard, withOpenMoves, withoutPiece } from './moves.ts'
import type { ShardMap } from './shard-map.ts'
import { type TokenUpdate, tokensActorType, tokensKey, tokensOf } from './token-table.ts'

export type DirectoryCommand =
  /** The first `init` wins. Later ones change nothing. */
  | { readonly type: 'init'; readonly map: ShardMap }
  /** [SH9] Changes nothing if the map has another epoch. `tag`: of the request. */
  | (Change & { readonly tag: number })
  /** [SH11] The new group of a shard has all its rows. `since`: names the move. */
  | { readonly type: 'arrived'; readonly since: number }
  /** [SH15, SH16] A group has begun, or is ready to end. */
  | ({ readonly type: 'answered' } & Pick<Assigned, 'group' | 'tallies'>)
export interface DirectoryResult {
  readonly epoch: number
  readonly isDone?: boolean
}

interface Waiting {
  readonly asker: { readonly address: Address } | { readonly request: Request }
  readonly tag?: number
  readonly withTokens?: true
}
/** All of it is volatile: a new leader sends the assignments again, which is idempotent. */
export interface ManagerState {
  /** Requests that wait for their read point, by token. */
  readonly waiting: Map<number, Waiting[]>
  /** The token that the requests of this turn share. Undefined if the next request needs a new one. */
  openToken: number | undefined
  nextToken: number
  /** Requests to change the map, by tag. */
  readonly changing: Map<number, Request>
  /** Groups that have not confirmed the current epoch, with the next member to ask. */
  readonly unassigned: Map<string, NodeId>
}

const mapKey = 'map'
const assignAgainMs = 200
type Out = LeaderOutbox<DirectoryCommand>

export type DirectoryMachine = StateMachine<DirectoryCommand, DirectoryResult, ManagerState, DirectoryMessage>

/** `initial` is the map that the first leader proposes if the group holds none yet. */
export function directoryMachine(initial: ShardMap): DirectoryMachine {
  return {
    name: 'directory',
    apply(store, command) {
      const held = mapOf(store)
      if (command.type === 'change' && command.tokens !== undefined) {
        const isDone = tokensOf(store).version === command.tokens.expected
        if (isDone) store.put(tokensKey, command.tokens.table)
        return { epoch: held?.epoch ?? 0, isDone }
      }
      const map = command.type === 'init' ? (held ?? command.map) : held && changed(held, command)
      if (map !== undefined && map !== held) store.put(mapKey, map)
      const epoch = map?.epoch ?? 0
      return command.type === 'init' ? { epoch } : { epoch, isDone: map !== held }
    },
    groupIn: (store, group) => mapOf(store)?.groups[group],
    leader: managerSide(initial),
  }
}

function changed(map: ShardMap, command: Exclude<DirectoryCommand, { type: 'init' }>): ShardMap {
  const next =
    command.type === 'arrived'
      ? withoutPiece(map, command.since)
      : command.type === 'answered'
        ? afterPhase(map, command.group, command.tallies)
        : withChange(map, command)
  return next === map ? map : withOpenMoves(next)
}

export function mapOf(store: ReadonlyStore): ShardMap | undefined {
  return store.get(mapKey) as ShardMap | undefined
}

function managerSide(
  initial: ShardMap,
): LeaderSide<DirectoryCommand, DirectoryResult, ManagerState, DirectoryMessage> {
  return {
    start(seat, out) {
      const state: ManagerState = {
        waiting: new Map(),
        openToken: undefined,
        nextToken: 1,
        changing: new Map(),
        unassigned: new Map(),
      }
      if (mapOf(seat.store) === undefined) out.propose({ type: 'init', map: initial })
      else assignAll(state, seat, out)
      sendTokens(seat, out)
      return state
    },
    receive: onEvent,
    applied(state, seat, command, applied, out) {
      assignAll(state, seat, out)
      if (command.type !== 'change') return
      if (command.tokens !== undefined) sendTokens(seat, out)
      const request = state.changing.get(command.tag)
      state.changing.delete(command.tag)
      const isDone = applied.ok && applied.result.isDone === true
      if (request !== undefined) out.reply(request, { type: 'changed', isDone } satisfies Changed)
    },
    confirmed: onConfirmed,
    stop(state, _seat, out) {
      for (const waiting of state.waiting.values()) {
        for (const one of waiting) refuseOne(one, undefined, out)
      }
      for (const request of state.changing.values()) out.reply(request, notLeader(undefined))
    },
    refuse(_seat, event, leader, out) {
      if (event.kind !== 'message' && event.kind !== 'request') return
      if (event.message.type === 'getMap') refuseOne(waitingOf(event, event.message), leader, out)
      else if (event.kind === 'request') out.reply(event.request, notLeader(leader))
    },
    describe: state => ({
      unassigned: [...state.unassigned.keys()],
      reads: [...state.waiting.values()].reduce((sum, waiting) => sum + waiting.length, 0),
    }),
  }
}

function onEvent(state: ManagerState, seat: Seat, event: Event<DirectoryMessage>, out: Out) {
  if (event.kind === 'timer') return onTimer(state, seat, event.name, out)
  if (event.kind === 'peer') return
  const { message } = event
  if (message.type === 'getMap') return onGetMap(state, event, message, out)
  if (message.type === 'change') {
    if (event.kind !== 'request') return
    const tag = state.nextToken++
    state.changing.set(tag, event.request)
    return out.propose({ ...message, tag })
  }
  if (message.type === 'assigned') return onAssigned(state, seat, message, out)
  if (event.kind === 'message')
    onNotLeader(state, seat, nodeOf(event.from), message.group, message.leader, out)
}

/** Requests that arrive before the read point is asked for share it: one quorum round per turn. */
function onGetMap(
  state: ManagerState,
  event: Exclude<Event<DirectoryMessage>, { kind: 'timer' | 'peer' }>,
  message: GetMap,
  out: Out,
): void {
  if (state.openToken === undefined) {
    state.openToken = state.nextToken
    state.nextToken += 1
    state.waiting.set(state.openToken, [])
    out.setTimer('confirm', 0)
  }
  state.waiting.get(state.openToken)?.push(waitingOf(event, message))
}

function onTimer(state: ManagerState, seat: Seat, name: string, out: Out) {
  if (name === 'assign') return sendAssignments(state, seat, out, 'next member')
  if (name !== 'confirm' || state.openToken === undefined) return
  out.confirm(state.openToken)
  state.openToken = undefined
}

function onConfirmed(state: ManagerState, seat: Seat, token: number, out: Out): void {
  const waiting = state.waiting.get(token) ?? []
  state.waiting.delete(token)
  const map = mapOf(seat.store)
  for (const one of waiting) {
    // Without a map, the first `init` is still on its way. Asking again will find it.
    if (map === undefined) refuseOne(one, undefined, out)
    else
      answerOne(
        one,
        { type: 'map', map, ...(one.withTokens && { tokens: tokensOf(seat.store) }), ...tagOf(one) },
        out,
      )
  }
}

function onAssigned(
  state: ManagerState,
  { store }: Seat,
  { group, epoch, tallies }: Assigned,
  out: Out,
): void {
  const map = mapOf(store)
  if (map === undefined || epoch < map.epoch) return
  state.unassigned.delete(group)
  const moving = movingShard(map)
  if (moving?.group === group) out.propose({ type: 'arrived', since: moving.source.since })
  if (map.phases?.[group] !== undefined) out.propose({ type: 'answered', group, ...(tallies && { tallies }) })
}

/** A hint is followed at once. Without a hint, the timer asks the next member. */
function onNotLeader(
  state: ManagerState,
  seat: Seat,
  from: NodeId,
  group: string,
  leader: string | null,
  out: Out,
): void {
  const map = mapOf(seat.store)
  const config = map?.groups[group]
  // [SH6] The leader may be one that this map lets go.
  const hinted = config && everMembers(config).find(member => member === leader)
  if (map === undefined || hinted === undefined || hinted === from) return
  if (state.unassigned.get(group) !== from) return
  state.unassigned.set(group, hinted)
  sendAssignment(map, group, hinted, out)
}

function assignAll(state: ManagerState, seat: Seat, out: Out): void {
  const map = mapOf(seat.store)
  if (map === undefined) return
  state.unassigned.clear()
  for (const group of assignments(map).keys()) {
    const config = map.groups[group]
    if (config !== undefined) state.unassigned.set(group, config.preferred)
  }
  sendAssignments(state, seat, out, 'same member')
  // [SH10] Sessions have the first map from their nodes.
  if (map.epoch > 1)
    for (const node of nodesIn(map)) out.send(address(node, 'session', 'main'), { type: 'map', map })
}

/** The node that requested a change may have crashed. Nodes pass the table on to those that miss this message. */
function sendTokens({ store }: Seat, out: Out): void {
  const [map, table] = [mapOf(store), tokensOf(store)]
  if (map === undefined || table.version === 0) return
  for (const node of nodesIn(map))
    out.send(address(node, tokensActorType, 'main'), { type: 'tokens', table } satisfies TokenUpdate)
}

function nodesIn({ groups, nodes = {} }: ShardMap): ReadonlySet<NodeId> {
  return new Set([...Object.values(groups).flatMap(everMembers), ...(Object.keys(nodes) as NodeId[])])
}

function everMembers({ members, former = [] }: GroupConfig): readonly NodeId[] {
  return [...members, ...former]
}

function sendAssignments(state: ManagerState, seat: Seat, out: Out, to: 'same member' | 'next member'): void {
  const map = mapOf(seat.store)
  if (map === undefined || state.unassigned.size === 0) return
  for (const [group, asked] of state.unassigned) {
    const config = map.groups[group]
    // [SH6] Only the former members can tell a group that it has others.
    const members = config === undefined ? [] : everMembers(config)
    const next = to === 'same member' ? asked : members[(members.indexOf(asked) + 1) % members.length]
    if (next === undefined) continue
    state.unassigned.set(group, next)
    if (config !== undefined && map.phases?.[group] === 'begins') tellMembers(config, out)
    sendAssignment(map, group, next, out)
  }
  out.setTimer('assign', assignAgainMs * (0.75 + out.random() / 2))
}

/** [SH15] Repeated until the new group responds. */
function tellMembers(group: GroupConfig, out: Out): void {
  for (const member of group.members)
    out.send(replicaAddress(member, group.group), { type: 'replica.begins', group } satisfies GroupBegins)
}

function sendAssignment(map: ShardMap, group: string, member: NodeId, out: Out): void {
  const assignment = assignments(map).get(group)
  if (assignment !== undefined) out.send(replicaAddress(member, group), { type: 'assign', assignment })
}

function waitingOf(
  event: Exclude<Event<DirectoryMessage>, { kind: 'timer' | 'peer' }>,
  message: GetMap,
): Waiting {
  const asker = event.kind === 'message' ? { address: event.from } : { request: event.request }
  return {
    asker,
    ...(message.withTokens && { withTokens: true }),
    ...(message.tag === undefined ? {} : { tag: message.tag }),
  }
}

function tagOf(waiting: Waiting): { tag?: number } {
  return waiting.tag === undefined ? {} : { tag: waiting.tag }
}

function refuseOne(waiting: Waiting, leader: NodeId | undefined, out: Out): void {
  answerOne(waiting, { ...notLeader(leader), ...tagOf(waiting) }, out)
}

function notLeader(leader: NodeId | undefined): NotLeader {
  return { type: 'notLeader', group: directoryGroup, leader: leader ?? null }
}

function answerOne(waiting: Waiting, answer: unknown, out: Out): void {
  if ('address' in waiting.asker) out.send(waiting.asker.address, answer)
  else out.reply(waiting.asker.request, answer)
}
