/**
 * Stops a cluster that was created by accident, because its only founding member had lost its disk and could not reach
 * the others (SPEC.md, ME20 to ME22). Member discovery supplies the reports of peers.
 */
import { directoryGroup, type ShardMap } from '@synod/actors'
import type { Origin } from '../../config/history.ts'

export interface SecondClusterPorts {
  readonly node: string
  readonly founders: readonly string[]
  readonly stored: Origin | undefined
  /** The folder is empty, and the configuration may omit members. */
  readonly mayBootstrap: boolean
  readonly begin: boolean
  /** False if this folder joined or restored its cluster. */
  hasCreatedCluster(): boolean
  /** The point that this folder itself restored. Undefined if the head of a bucket decides which cluster is current. */
  restoredPoint(): string | undefined
  map(): ShardMap
  save(origin: Origin): void
}

/** A node of another cluster, which has this node's name among its members. */
export interface Rival {
  readonly peer: string
  readonly address: string
  readonly founders: readonly string[] | undefined
  readonly restorePoint: string | undefined
  readonly hasQuorum: boolean
}

export class SecondCluster {
  /** Undefined if the cluster has several founding members. */
  readonly founder: string | undefined
  readonly #ports: SecondClusterPorts
  #origin: Origin | undefined

  constructor(ports: SecondClusterPorts) {
    const { node, founders, stored, mayBootstrap, begin } = ports
    this.#ports = ports
    this.#origin = stored
    this.founder = founders.length === 1 ? founders[0] : undefined
    if (this.founder !== node) return
    if (begin) this.#record({ type: 'declared' })
    else if (mayBootstrap) this.#record({ type: 'assumed' })
  }

  get origin(): Origin | undefined {
    return this.#origin
  }

  /** Why this node must not serve, with the remedy. */
  get reason(): string | undefined {
    if (this.#origin?.type !== 'accidental') return undefined
    const { peer, address } = this.#origin
    const { founder } = this
    const isRestored = this.#ports.restoredPoint() !== undefined
    const cause = isRestored ? 'restored the same backup again' : 'started with an empty data folder'
    const intent = isRestored
      ? 'the restore was deliberate'
      : `you have put an earlier folder of ${founder} back`
    return (
      `${founder} ${cause} and created a second cluster, but ${peer} at ${address} belongs to the original one. ` +
      `To rejoin it, stop the nodes of the second cluster, move their data folders aside, list the other members under "later" on ${founder}, and start them again. ` +
      'The writes of the second cluster remain only in those folders. ' +
      `To keep this data instead, for example if ${intent}, stop the members of the other cluster, and start ${founder} once with --begin, or join({ begin: true })`
    )
  }

  /** [ME21] Another cluster with this founder shows that the founder has lost its disk and created a second cluster. */
  onRival({ peer, address, founders, restorePoint, hasQuorum }: Rival): void {
    const { node, hasCreatedCluster, restoredPoint, map } = this.#ports
    // The restore option has already taken effect once, and its result is still serving.
    const hasRepeatedRestore = hasQuorum && restorePoint !== undefined && restorePoint === restoredPoint()
    if (this.#origin?.type !== 'assumed' || !(hasCreatedCluster() || hasRepeatedRestore)) return
    if (peer === node || (founders !== undefined && founders.join(' ') !== node)) return
    const { nodes, groups } = map()
    // Another disk has joined this cluster under the peer's name, so the peer is the leftover.
    if (Object.hasOwn(nodes ?? {}, peer)) return
    const isReplicated = groups[directoryGroup]?.members.some(member => member !== node)
    if (isReplicated && !hasQuorum) return
    this.#record({ type: 'accidental', peer, address })
  }

  /** [ME22] For a peer of the same cluster. A declaration is final, so a delayed report cannot undo it. */
  onPeer(origin: Origin | undefined): void {
    const own = this.#origin?.type
    if (origin?.type === 'accidental' && own !== 'declared') this.#record(origin)
    if (origin?.type === 'declared' && own === 'accidental') this.#record(origin)
  }

  #record(origin: Origin): void {
    if (origin.type === this.#origin?.type) return
    this.#origin = origin
    this.#ports.save(origin)
  }
}
