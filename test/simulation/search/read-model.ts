/**
 * Endorsed reads (PX65) while two proposers compete. The real acceptors, proposers and learners run; a small reader stands
 * for the session. The third member can lose its disk, and its reader can move on to the log of a later configuration.
 * The rule is linearizability: a response reflects every slot that any member had applied when the read began.
 */
import { type GroupConfig, groupActors, type StateMachine } from '@synod/actors'
import {
  type ActorType,
  type AnyActorType,
  address,
  assert,
  type NodeId,
  nodeId,
  nodeOf,
  type Placement,
} from '@synod/runtime/protocol'
import type { Flight, SearchModel, Seen, World } from '@synod/runtime/simulation'
import { acceptor } from '../../../actors/src/paxos/acceptor.ts'
import type { AcceptorState } from '../../../actors/src/paxos/acceptor-state.ts'
import { noBallot } from '../../../actors/src/paxos/ballot.ts'
import type { ProposerState } from '../../../actors/src/paxos/proposer-state.ts'
import type { ReplicaState } from '../../../actors/src/replica/state.ts'
import type { Endorsed, Endorsement } from '../../../actors/src/replicated/endorsement.ts'
import { freeze, inPlace } from './in-place.ts'

export const readBugs = ['promiseNotCompared', 'logNotCompared', 'endorsesBeforeRecovery']

const [n1, n2, n3] = [nodeId('n1'), nodeId('n2'), nodeId('n3')] as const
const members = [n1, n2, n3]
const client = address(nodeId('client'), 'client', 'main')
const [readerAt, thirdAcceptor] = [address(n3, 'reader', 'g'), address(n3, 'acceptor', 'g')]

interface History {
  /** The highest applied slot when the read began, and the lowest one that a response has reflected. */
  readonly began?: number
  readonly returned?: number
}

const machine: StateMachine = {
  name: 'reads',
  apply: () => null,
  leader: {
    start: () => null,
    receive(_state, _seat, event, out) {
      if (event.kind === 'message')
        out.confirm(1, (event.message as { endorsement?: Endorsement }).endorsement)
    },
    confirmed: (_state, _seat, _token, out) => out.send(client, { type: 'response' }),
    applied: () => undefined,
    stop: () => undefined,
    refuse: () => undefined,
    describe: () => null,
  },
}

/** It sends the read to both possible leaders, as a session does when it retries. */
function reader(
  bug: string | undefined,
): ActorType<{ log: string }, { type: 'read' | 'reconfigured' } | Endorsed, unknown> {
  return {
    type: 'reader',
    start: () => ({ log: 'g' }),
    describe: ({ log }) => log,
    receive(state, event, out) {
      if (event.kind !== 'message') return
      const { message } = event
      if (message.type === 'reconfigured') state.log = 'g~1'
      if (message.type === 'read') out.send(address(n3, 'acceptor', state.log), { type: 'endorse', tag: 1 })
      if (message.type !== 'endorsed') return
      const endorsement = withBug(message.endorsement, bug)
      for (const node of [n1, n2]) out.send(address(node, 'learner', 'g'), { type: 'get', endorsement })
    },
  }
}

/** Each bug hides the fact that one of the checks depends on. */
function withBug(given: Endorsement | undefined, bug: string | undefined): Endorsement | undefined {
  if (given === undefined)
    return bug === 'endorsesBeforeRecovery' ? { voter: thirdAcceptor, promise: noBallot } : undefined
  if (bug === 'promiseNotCompared') return { ...given, promise: noBallot }
  return bug === 'logNotCompared' ? { ...given, voter: thirdAcceptor } : given
}

/** An acceptor that starts again without rows when it receives `loseDisk`. */
function withDiskLoss(group: GroupConfig): AnyActorType {
  const type: typeof acceptor = {
    ...acceptor,
    receive(state, event, out) {
      if (event.kind !== 'message' || event.from !== client) return acceptor.receive(state, event, out)
      const start = {
        config: { group },
        self: thirdAcceptor,
        node: n3,
        incarnation: '2-empty',
        amnesiac: true,
        now: event.now,
      }
      freeze(
        Object.assign(state, acceptor.start(start, { get: () => undefined, entries: () => [] }, out)).place,
      )
    },
  }
  return type
}

function actorsOf(node: NodeId, bug: string | undefined): Placement[] {
  // Each proposer is configured as the preferred one, so both campaign when they start.
  const group: GroupConfig = { group: 'g', protocol: 'paxos', members, preferred: node }
  const logs: Placement[] =
    node === n3
      ? [
          { type: withDiskLoss(group), name: 'g', config: { group } },
          { type: acceptor, name: 'g~1', config: { group: { ...group, succession: 1 } } },
        ]
      : groupActors({ group, tuning: { electionMinMs: 0 } }, machine)
  const placed = logs.map(one => ({ ...one, type: inPlace(one.type) }))
  return node === n3 ? [...placed, { type: reader(bug), name: 'g', config: null }] : placed
}

export function readModel(planted?: string): SearchModel<History> {
  const isServed = ({ outside }: Seen<History>): boolean => outside.length > 0
  const isEndorsed = (seen: Seen<History>): boolean => isServed(seen) && deliveredType(seen) === 'get'
  return {
    name: 'reads',
    about: 'an endorsed read, 2 proposers that want to lead at once, a lost disk and a later log',
    nodes: members.map(node => ({ node, actors: actorsOf(node, planted) })),
    inputs: [
      { from: client, to: readerAt, message: { type: 'read' } },
      { from: client, to: readerAt, message: { type: 'reconfigured' } },
      { from: client, to: thirdAcceptor, message: { type: 'loseDisk' } },
    ],
    bounds: { crashes: 0, losses: 0, copies: 0, timers: {} },
    wallMs: node => members.indexOf(node) + 1,
    // Only the requests race. The model `paxos` interleaves the votes as well.
    isPrompt: flight =>
      responses.includes(typeOf(flight)) || (typeOf(flight) === 'accept' && flight.to === thirdAcceptor),
    isOver: flight => typeOf(flight) === 'heartbeat',
    ghost: {},
    remember(ghost, seen) {
      const { before, after, outside } = seen
      if (deliveredType(seen) === 'read') return { began: Math.max(applied(before, n1), applied(before, n2)) }
      const slots = outside.map(({ from }) => applied(after, nodeOf(from)))
      return slots.length === 0
        ? ghost
        : { ...ghost, returned: Math.min(ghost.returned ?? Infinity, ...slots) }
    },
    rules: {
      'PX65 an endorsed read is not stale': ({ ghost: { began = 0, returned = began } }) =>
        assert(
          returned >= began,
          `slot ${began} was applied before the read, which has returned slot ${returned}`,
        ),
    },
    goals: {
      'a read needs no other member': isEndorsed,
      'a read needs a round': seen => isServed(seen) && !isEndorsed(seen),
      'a recovered member endorses a read': seen => {
        const { place, votes } = seen.after.state(thirdAcceptor) as AcceptorState
        return deliveredType(seen) === 'read' && votes && place.incarnation === '2-empty'
      },
      'a deposed leader gets a read': seen => {
        const { phase } = seen.after.state(address(n1, 'proposer', 'g')) as ProposerState
        return (
          phase.name === 'leading' &&
          phase.reads.length > 0 &&
          (seen.after.ghost.began ?? 0) > applied(seen.after, n1)
        )
      },
    },
  }
}

const responses = ['promise', 'accepted', 'confirmed', 'recovery']

function typeOf({ message }: Flight): string {
  return (message as { type: string }).type
}

function deliveredType({ step }: Seen<History>): string | undefined {
  return step.kind === 'deliver' ? typeOf(step.flight) : undefined
}

function applied(world: World<History>, node: NodeId): number {
  return (world.state(address(node, 'learner', 'g')) as ReplicaState).host.applied
}
