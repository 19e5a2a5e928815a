/**
 * Queries (FR10 to FR12): a host gets a read point from its learner, and reads it there. At the start, n1 leads and has
 * applied slot 2, and its followers slot 1. The rule is linearizability: a result reflects every slot that any member had
 * applied when the query began.
 */
import { address, assert, type NodeId, nodeOf } from '@synod/runtime/protocol'
import type { Flight, SearchModel, Seen, World } from '@synod/runtime/simulation'
import type { ReplicaState } from '../../../actors/src/replica/state.ts'
import {
  client,
  hasLostDisk,
  type Input,
  memberActors,
  members,
  n1,
  n2,
  n3,
  type QueryResult,
} from './query-members.ts'

interface History {
  /** By query: the highest applied slot when it began. The entry is removed with its result. */
  readonly began: Readonly<Record<number, number>>
  readonly violation?: string
}

type Model = SearchModel<History>

interface Scenario extends Pick<Model, 'about' | 'inputs' | 'goals'> {
  /** How often an index request may be repeated, to all members. */
  readonly retries: number
  /** The number of steps that the tests search. */
  readonly depth: number
}

function input(node: NodeId, type: string, message: Input): Model['inputs'][number] {
  return { from: client, to: address(node, type, 'g'), message }
}

const query = (node: NodeId, id: number) => input(node, 'learner', { type: 'query', id })
const write = input(n1, 'learner', { type: 'write' })
const campaign = input(n2, 'proposer', { type: 'campaign', fromSlot: 2 })

const followerGoals: Model['goals'] = {
  'a follower serves a query': seen => servedBy(seen).includes(n3),
  'a query waits for a slot': ({ after }) =>
    replica(after, n3).followerReads.waiting.some(({ index }) => index !== undefined),
  'two index requests are open': ({ after }) => replica(after, n3).followerReads.earlierRequests.length > 0,
}

const failoverGoals: Model['goals'] = {
  'a deposed leader gets an index request': ({ after }) => {
    const { side, followerReads, host } = replica(after, n1)
    const isBehind = Object.values(after.ghost.began).some(slot => slot > host.applied)
    return side !== undefined && followerReads.confirming.size > 0 && isBehind
  },
  'a follower serves a query under the new leader': seen =>
    servedBy(seen).includes(n3) && replica(seen.after, n3).leader === n2,
}

export const queryScenarios = {
  queries: {
    about: '2 queries on a follower, 1 write and a deposed leader',
    inputs: [query(n3, 1), query(n3, 2), write, campaign],
    retries: 0,
    depth: 8,
    goals: followerGoals,
  },
  'queries-failover': {
    about: 'a query on a follower and one on a deposed leader, and a repeated index request',
    inputs: [query(n3, 1), query(n1, 2), campaign],
    retries: 1,
    depth: 8,
    goals: {
      ...failoverGoals,
      'an endorsement replaces the round': seen =>
        deliveredType(seen) === 'replica.readIndexAsked' &&
        seen.after.flights.some(flight => typeOf(flight) === 'replica.readIndex') &&
        seen.before.flights.every(flight => typeOf(flight) !== 'replica.readIndex'),
    },
  },
  'queries-disk': {
    about: '2 queries on a follower that loses its disk, and 1 write',
    inputs: [query(n3, 1), query(n3, 2), write, input(n3, 'acceptor', { type: 'loseDisk' })],
    retries: 0,
    // No path is longer.
    depth: 15,
    goals: {
      'an empty replica declines a query': seen => resultsOf(seen).some(({ type }) => type === 'declined'),
      'a recovered replica serves a query': seen =>
        servedBy(seen).includes(n3) && hasLostDisk(replica(seen.after, n3)),
    },
  },
} satisfies Record<string, Scenario>

export type QueryModelName = keyof typeof queryScenarios

export function queryModel(name: QueryModelName, bug?: string): Model {
  const { about, inputs, goals, retries }: Scenario = queryScenarios[name]
  return {
    name,
    about,
    nodes: members.map(node => ({
      node,
      actors: memberActors(node, bug),
    })),
    // A follower ignores a write, so the first message only lets the election finish.
    prelude: [input(n3, 'learner', { type: 'write' }), write],
    inputs,
    bounds: { crashes: 0, losses: 0, copies: 0, timers: { 'learner readIndex': retries } },
    wallMs: node => members.indexOf(node) + 1,
    isPrompt,
    // A heartbeat can tell the reader what is chosen.
    isOver: flight => typeOf(flight) === 'heartbeat' && nodeOf(flight.to) !== n3,
    ghost: { began: {} },
    remember,
    rules: {
      'FR12 a query is not stale': ({ ghost: { violation } }) =>
        assert(violation === undefined, `${violation}`),
    },
    goals,
  }
}

/**
 * Each leader reaches one other acceptor at once, and the model `paxos` interleaves the votes. So n3 can lag behind n1, and
 * n1 can miss the election of n2.
 */
function isPrompt(flight: Flight): boolean {
  const type = typeOf(flight)
  if (type === 'accept' || type === 'prepare')
    return nodeOf(flight.to) === (nodeOf(flight.from) === n1 ? n2 : n3)
  return ['promise', 'accepted', 'confirmed', 'recover', 'recovery'].includes(type)
}

function remember(ghost: History, seen: Seen<History>): History {
  const { step, before } = seen
  const message = step.kind === 'deliver' ? (step.flight.message as Input) : undefined
  const results = resultsOf(seen)
  if (message?.type !== 'query' && results.length === 0) return ghost
  const began = { ...ghost.began }
  if (message?.type === 'query')
    began[message.id] = Math.max(...members.map(node => replica(before, node).host.applied))
  for (const { type, id, slot } of results) {
    if (type === 'result' && slot < (began[id] ?? 0))
      return {
        began,
        violation: `slot ${began[id]} was applied before query ${id}, which has read slot ${slot}`,
      }
    delete began[id]
  }
  return { began }
}

function resultsOf({ outside }: Seen<History>): QueryResult[] {
  return outside.map(({ message }) => message as QueryResult)
}

function servedBy({ outside }: Seen<History>): NodeId[] {
  return outside.filter(flight => typeOf(flight) === 'result').map(({ from }) => nodeOf(from))
}

function typeOf({ message }: Flight): string {
  return (message as { type: string }).type
}

function deliveredType({ step }: Seen<History>): string | undefined {
  return step.kind === 'deliver' ? typeOf(step.flight) : undefined
}

function replica(world: World<History>, node: NodeId): ReplicaState {
  return world.state(address(node, 'learner', 'g')) as ReplicaState
}
