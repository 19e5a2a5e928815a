/** Rejects the disk of a voter that was replaced while it was unreachable (SPEC.md, ME23 and ME24). */
import { hasLeft, type ShardMap } from '@synod/actors'
import type { WitnessLists } from '@synod/runtime/host'
import type { NodeId } from '@synod/runtime/protocol'
import { clusterLine } from '../../config/command.ts'
import type { StoredFacts } from '../../config/stored-layout.ts'

export interface ReplacedDiskPorts {
  readonly node: NodeId
  readonly founders: readonly NodeId[]
  /** Whether the process started with an empty folder. */
  readonly isNew: boolean
  /** As stored. */
  readonly isReplaced: boolean
  readonly map: ShardMap
  save(facts: StoredFacts): void
}

export class ReplacedDisk {
  readonly #ports: ReplacedDiskPorts
  readonly #rejected = Promise.withResolvers<void>()
  #map: ShardMap
  #isReplaced: boolean

  constructor(ports: ReplacedDiskPorts) {
    this.#ports = ports
    this.#map = ports.map
    this.#isReplaced = ports.isReplaced
    if (this.#isReplaced) this.#rejected.resolve()
  }

  get whenRejected(): Promise<void> {
    return this.#rejected.promise
  }

  /** Why this node must not serve, with the remedy. */
  get reason(): string | undefined {
    if (!this.#isReplaced) return undefined
    const { node } = this.#ports
    return (
      `${node} was replaced while it was down, so the cluster rejects its outdated data folder. ` +
      `Stop ${node} and erase the folder. To make it a member again, run this against a current member: ${clusterLine('drain', node, '--back')}`
    )
  }

  /** Why the node must not start its actors. A handshake can report the lists before member discovery has the map. */
  whyNotStart({ epoch, lists }: WitnessLists): string | undefined {
    const isDropped = epoch > this.#map.epoch && !lists.flat().includes(this.#ports.node)
    if (!isDropped || !this.#isVoter) return this.reason
    return 'the members have changed while this node was down: it is fetching the current shard map'
  }

  /** Call it with each newer map. `wasConfirmed`: the directory had confirmed the previous one to this process. */
  onMap(map: ShardMap, wasConfirmed: boolean): void {
    const { node, isNew, save } = this.#ports
    // The first map of an empty node comes from its configuration, and not from a disk.
    const hasMissedRemoval = this.#isVoter && (wasConfirmed || !isNew) && hasLeft(map, node)
    this.#map = map
    const isReplaced = this.#isReplaced
      ? map.nodes?.[node] === undefined || map.nodes[node].leaves === true
      : hasMissedRemoval && map.nodes?.[node]?.isReplaced === true
    if (isReplaced === this.#isReplaced && !hasMissedRemoval) return
    this.#isReplaced = isReplaced
    // With the new map, this disk can never again be part of a majority of the old members.
    save({ isReplaced, present: map })
    if (isReplaced) this.#rejected.resolve()
  }

  get #isVoter(): boolean {
    const { node, founders } = this.#ports
    const { nodes, groups, witnesses = [founders] } = this.#map
    const lists = [...witnesses, ...Object.values(groups).map(({ members }) => members)]
    return nodes?.[node]?.leaves !== true && lists.flat().includes(node)
  }
}
