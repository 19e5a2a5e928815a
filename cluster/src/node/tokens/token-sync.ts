/** Keeps a node's copy of the token table current, and passes it on to peers that lack it (../SPEC.md, TK6 and TK7). */
import {
  directoryGroup,
  type MapAnswer,
  type NotLeader,
  replicaAddress,
  type ShardMap,
  type TokenTable,
  type TokenUpdate,
  tokensActorType,
} from '@synod/actors'
import { address, type NodeId } from '@synod/runtime/protocol'
import type { TokenVerifier } from '../http/auth/token-verifier.ts'
import type { Asking } from '../members/directory.ts'

export interface SyncPorts {
  readonly node: Asking
  readonly verifier: Pick<TokenVerifier, 'table' | 'isConfirmed'>
  readonly map: () => ShardMap
  readonly peers: () => readonly NodeId[]
  /** Stores a table if it is newer than the verifier's. */
  readonly adopt: (table: TokenTable) => void
}

export const tickMs = 100
const timeoutMs = 1_000
const startupTicks = 50
const slowConfirmTicks = 10
const retryTicks = 3
/** A peer may have lost its disk since it acknowledged. */
const probeTicks = 51

/** It has no clock and does no I/O of its own. Only committed tables circulate, and the highest version wins. */
export class TokenSync {
  readonly #ports: SyncPorts
  readonly #versions = new Map<NodeId, number>()
  #ticks = 0

  constructor(ports: SyncPorts) {
    this.#ports = ports
  }

  /** Whether readiness should wait. Bounded, so that a lost directory does not remove all nodes from a load balancer. */
  get isLoading(): boolean {
    const { isConfirmed, table } = this.#ports.verifier
    return !isConfirmed && table.tokens.length > 0 && this.#ticks < startupTicks
  }

  /** Whether this node has the current table, and all peers have acknowledged it. */
  get isSettled(): boolean {
    const { isConfirmed, table } = this.#ports.verifier
    return isConfirmed && this.#behind(table.version).length === 0
  }

  async tick(): Promise<void> {
    const { verifier, peers } = this.#ports
    const tick = this.#ticks++
    const work: Promise<unknown>[] = []
    if (!verifier.isConfirmed && (tick < startupTicks || tick % slowConfirmTicks === 0))
      work.push(this.#confirm())
    if (verifier.table.version > 0 && tick % retryTicks === 0) {
      const due = tick % probeTicks === 0 ? peers() : this.#behind(verifier.table.version)
      work.push(...due.map(peer => this.#send(peer)))
    }
    await Promise.all(work)
  }

  /** Sends a committed table to all nodes. Resolves to those that have not acknowledged it. */
  async publish(table: TokenTable): Promise<readonly NodeId[]> {
    this.#ports.adopt(table)
    await Promise.all(this.#behind(table.version).map(peer => this.#send(peer)))
    return this.#behind(table.version)
  }

  #behind(version: number): readonly NodeId[] {
    const peers = this.#ports.peers()
    for (const known of this.#versions.keys()) if (!peers.includes(known)) this.#versions.delete(known)
    return peers.filter(peer => (this.#versions.get(peer) ?? 0) < version)
  }

  async #send(peer: NodeId): Promise<void> {
    const { node, verifier } = this.#ports
    const { table } = verifier
    const update: TokenUpdate = {
      type: 'tokens',
      ...((this.#versions.get(peer) ?? 0) < table.version && { table }),
    }
    const answer = await node.ask(address(peer, tokensActorType, 'main'), update, timeoutMs)
    if (answer.outcome === 'answered') this.#versions.set(peer, answer.result as number)
  }

  /** Asks all members at once, so that an unresponsive one causes no delay. */
  async #confirm(): Promise<void> {
    const { node, verifier, map, adopt } = this.#ports
    const members = map().groups[directoryGroup]?.members ?? []
    await Promise.all(
      members.map(async member => {
        const answer = await node.ask(
          replicaAddress(member, directoryGroup),
          { type: 'getMap', withTokens: true },
          timeoutMs,
        )
        const result = answer.outcome === 'answered' ? (answer.result as MapAnswer | NotLeader) : undefined
        if (result?.type !== 'map') return
        if (result.tokens !== undefined) adopt(result.tokens)
        verifier.isConfirmed = true
      }),
    )
  }
}
