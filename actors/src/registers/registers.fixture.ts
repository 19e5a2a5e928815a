/** A coordinator and the replicas of one set, with a network in between that loses what a test wants to lose. */
import { type Address, address, type NodeId, nodeId, nodeOf } from '@synod/runtime/protocol'
import { type Effects, startActor, type TestActor, type TestActorOptions } from '@synod/runtime/testing'
import type { SessionAnswer, SessionRequest } from '../sessions/messages.ts'
import type { Operation } from '../transactions/operations.ts'
import { type CoordinatorConfig, type CoordinatorMessage, coordinator } from './coordinator.ts'
import type { CoordinatorState } from './coordinator-state.ts'
import type { ReplicaMessage } from './messages.ts'
import { membersOf } from './quorum.ts'
import { quorumReplica } from './quorum-replica.ts'
import { heldOf, type ReplicaConfig, type ReplicaState } from './replica-state.ts'

type Replica = TestActor<ReplicaState, ReplicaMessage, ReplicaConfig>
type Coordinator = TestActor<CoordinatorState, CoordinatorMessage, CoordinatorConfig>
interface Wire {
  readonly from: Address
  readonly to: Address
  readonly message: { readonly type: string }
}

export class Net {
  readonly coordinator: Coordinator
  readonly replicas: ReadonlyMap<NodeId, Replica>
  /** Nodes that neither get nor send anything. */
  readonly away = new Set<NodeId>()
  /** Every message that arrived, by type and receiving node. */
  readonly arrived: string[] = []
  readonly answers: SessionAnswer[] = []

  constructor({
    read = 2,
    write = 2,
    options = {},
  }: { read?: number; write?: number; options?: TestActorOptions } = {}) {
    const config = { set: 'kv.0', from: 0, to: 2 ** 32, votes: { n1: 1, n2: 1, n3: 1 }, read, write }
    const self = address(nodeId('n1'), 'coordinator', 'main')
    this.coordinator = startActor(coordinator, { registers: { kv: [config] } }, {}, { self, ...options })
    this.replicas = new Map(
      membersOf(config).map(({ node, replica }) => [
        node,
        startActor(quorumReplica, config, {}, { self: replica }),
      ]),
    )
  }

  replica(node: string): Replica {
    const found = this.replicas.get(nodeId(node))
    if (found === undefined) throw new Error(`no replica on ${node}`)
    return found
  }

  /** The value that a replica holds. */
  valueOn(node: string, key: string): unknown {
    return heldOf(this.replica(node).state, key)?.value
  }

  /** Sends a request to the coordinator, and delivers all messages that follow. */
  ask(request: SessionRequest): SessionAnswer | undefined {
    const before = this.answers.length
    this.carry(this.coordinator, this.coordinator.request(request))
    if (this.coordinator.out.armed.has('flush')) this.carry(this.coordinator, this.coordinator.timer('flush'))
    return this.answers[before]
  }

  carry(from: Coordinator | Replica, effects: Effects): void {
    const wires = this.#wires(from, effects)
    for (let wire = wires.shift(); wire !== undefined; wire = wires.shift()) {
      if (this.away.has(nodeOf(wire.to)) || this.away.has(nodeOf(wire.from))) continue
      this.arrived.push(`${wire.message.type} ${nodeOf(wire.to)}`)
      const to = wire.to === this.coordinator.self ? this.coordinator : this.replica(nodeOf(wire.to))
      wires.push(...this.#wires(to, to.message(wire.from, wire.message as never)))
    }
  }

  #wires(from: Coordinator | Replica, { sent, replies }: Effects): Wire[] {
    this.answers.push(...replies.map(({ result }) => result as SessionAnswer))
    return sent.map(({ to, message }) => ({ from: from.self, to, message: message as Wire['message'] }))
  }

  /** Every replica compares itself with the others. */
  exchange(): void {
    for (const replica of this.replicas.values()) {
      if (!this.away.has(replica.node)) this.carry(replica, replica.timer('exchange'))
    }
  }
}

export const put = (key: string, value: number | string): SessionRequest =>
  change({ op: 'put', keyspace: 'kv', key, value })
export const remove = (key: string): SessionRequest => change({ op: 'delete', keyspace: 'kv', key })
export const get = (...keys: readonly string[]): SessionRequest => ({
  type: 'read',
  keys: keys.map(key => ({ keyspace: 'kv', key })),
  deadlineMs: 1_000,
})
export const change = (...operations: readonly Operation[]): SessionRequest => ({
  type: 'transact',
  operations,
  deadlineMs: 1_000,
})
