/**
 * The members in the searches of queries (query-model.ts): the real acceptor, proposer and learner, in wrappers that add what
 * a search lacks. That is a host that requests a read point and reads the replica, and a disk to lose.
 */
import { type GroupConfig, groupActors, type ReadPointRequest, type StateMachine } from '@synod/actors'
import {
  type ActorType,
  type AnyActorType,
  address,
  type Event,
  type NodeId,
  nodeId,
  type Outbox,
  type Placement,
} from '@synod/runtime/protocol'
import { noBallot } from '../../../actors/src/paxos/ballot.ts'
import type { ProposerState } from '../../../actors/src/paxos/proposer-state.ts'
import { startScout } from '../../../actors/src/paxos/scout.ts'
import type { Of } from '../../../actors/src/replica/messages.ts'
import { onReadIndexConfirmed } from '../../../actors/src/replica/read-index-leader.ts'
import type { ReplicaState } from '../../../actors/src/replica/state.ts'
import { freeze, inPlace } from './in-place.ts'

export const queryBugs = [
  'requestReused',
  'indexReused',
  'indexNotAwaited',
  'leaderNotConfirmed',
  'promiseNotCompared',
  'requestIdReused',
]

export const [n1, n2, n3] = [nodeId('n1'), nodeId('n2'), nodeId('n3')] as const
export const members = [n1, n2, n3]
export const client = address(nodeId('client'), 'client', 'main')

export type Input =
  | { readonly type: 'query'; readonly id: number }
  | { readonly type: 'campaign'; readonly fromSlot: number }
  | { readonly type: 'write' | 'loseDisk' }

/** `slot`: what the replica had applied when it gave the read point, which is the earliest time to read it. */
export interface QueryResult {
  readonly type: 'result' | 'declined'
  readonly id: number
  readonly slot: number
}

type Message = Input | Of<'replica.readIndexAsked' | 'replica.readIndex'>
type Actor<State> = ActorType<State, Message, unknown>

interface Restartable {
  readonly place: object
  readonly files?: ReplicaState['files']
}

const emptyDisk = '2-empty'

const machine: StateMachine = {
  name: 'queries',
  apply: () => null,
  leader: {
    start: () => null,
    receive: (_state, _seat, event, out) => void (event.kind === 'message' && out.propose('write')),
    confirmed: () => undefined,
    applied: () => undefined,
    stop: () => undefined,
    refuse: () => undefined,
    describe: () => null,
  },
}

export function memberActors(node: NodeId, bug: string | undefined): Placement[] {
  const group: GroupConfig = { group: 'g', protocol: 'paxos', members, preferred: n1 }
  return groupActors({ group }, machine).map(placement => {
    let { type } = placement
    if (type.type === 'proposer') type = withCampaign(type)
    if (type.type === 'learner') type = withHost(withBug(type, bug), bug)
    return { ...placement, type: inPlace(withDiskLoss(type, node, placement.config) as AnyActorType) }
  })
}

export function hasLostDisk({ place }: ReplicaState): boolean {
  return place.incarnation === emptyDisk
}

function messageOf(event: Event<Message>): Message | undefined {
  return event.kind === 'message' ? event.message : undefined
}

/** The kernel's outbox has private fields, so its methods need it as their receiver. */
function overriding(out: Outbox, members: Partial<Outbox>): Outbox {
  return new Proxy(out, {
    get(_, name: keyof Outbox) {
      const member = members[name] ?? out[name]
      return typeof member === 'function' ? member.bind(out) : member
    },
  })
}

/** It skips the pre-vote, which would fail because the clocks stand still. */
function withCampaign(type: Actor<ProposerState>): Actor<ProposerState> {
  return {
    ...type,
    receive(state, event, out) {
      const message = messageOf(event)
      if (message?.type === 'campaign') startScout(state, message.fromSlot, out)
      else type.receive(state, event, out)
    },
  }
}

/** A search has no requests, so this turns a message into one, and its reply into a message. */
function withHost(type: Actor<ReplicaState>, bug: string | undefined): Actor<ReplicaState> {
  return {
    ...type,
    receive(state, event, kernelOut) {
      const out = overriding(kernelOut, {
        reply: ({ id }, point) =>
          kernelOut.send(client, {
            type: point === null ? 'declined' : 'result',
            id,
            slot: state.host.applied,
          } satisfies QueryResult),
        // All draws of a search are equal, but the IDs of index requests must differ.
        random: () =>
          (state.followerReads.sequence + (hasLostDisk(state) && bug !== 'requestIdReused' ? 100 : 0)) /
          2 ** 48,
      })
      const input = messageOf(event)
      if (input?.type !== 'query') return type.receive(state, event, out)
      const message: ReadPointRequest = {
        type: 'replica.readPoint',
        query: { type: 'scanKeys' },
        maxAgeMs: bug === 'indexReused' ? 1 : 0,
      }
      const request = { node: state.place.node, id: input.id }
      type.receive(state, { kind: 'request', request, message: message as never, now: event.now }, out)
    },
  }
}

/** The acceptor gets `loseDisk` and passes it on, so that all actors of the node start again in one step. */
function withDiskLoss(type: Actor<Restartable>, node: NodeId, config: unknown): Actor<Restartable> {
  return {
    ...type,
    receive(state, event, out) {
      const message = messageOf(event)
      if (message?.type !== 'loseDisk') return type.receive(state, event, out)
      if (type.type === 'acceptor')
        for (const other of ['proposer', 'learner']) out.send(address(node, other, 'g'), message)
      const self = address(node, type.type, 'g')
      const start = { config, self, node, incarnation: emptyDisk, amnesiac: true, now: event.now }
      // No checkpoint runs in these searches, so the state files are empty.
      const rows = { get: () => undefined, entries: () => [], files: state.files }
      freeze(Object.assign(state, type.start(start, rows as never, out)).place)
    },
  }
}

function withBug(type: Actor<ReplicaState>, bug: string | undefined): Actor<ReplicaState> {
  return {
    ...type,
    receive(state, event, out) {
      const { followerReads: reads, side } = state
      // The read seems to have arrived before the open request was sent.
      const shift = bug === 'requestReused' && event.kind === 'request' && reads.request ? 1 : 0
      reads.sequence -= shift
      type.receive(
        state,
        event.kind === 'message' ? { ...event, message: altered(event.message, bug) } : event,
        out,
      )
      reads.sequence += shift
      if (bug === 'leaderNotConfirmed' && side !== undefined)
        for (const token of reads.confirming.keys()) onReadIndexConfirmed(state, side, token, out)
    },
  }
}

function altered(message: Message, bug: string | undefined): Message {
  if (bug === 'indexNotAwaited' && message.type === 'replica.readIndex') return { ...message, slot: 0 }
  if (bug === 'promiseNotCompared' && message.type === 'replica.readIndexAsked' && message.endorsement)
    return { ...message, endorsement: { ...message.endorsement, promise: noBallot } }
  return message
}
