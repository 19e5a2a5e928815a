/**
 * Caches the latest shard map. The node's session receives each change, and a restarted node queries the directory. The
 * map is also stored, because all members in the configuration may have been replaced.
 */
import { setTimeout as pause } from 'node:timers/promises'
import {
  directoryGroup,
  hasLeft,
  isReadReplica,
  type MapAnswer,
  replicaAddress,
  replicaType,
  type ShardMap,
  sessionMap,
  trackedVoters,
  trackingChanges,
} from '@synod/actors'
import { isOutOfSpace } from '@synod/runtime/disk-space'
import type { RunningNode, WitnessLists } from '@synod/runtime/host'
import { actorId, address, type NodeId, nodeId } from '@synod/runtime/protocol'
import { clusterLine } from '../../config/command.ts'
import type { Member, NodeConfig } from '../../config/config.ts'
import type { Log } from '../logging/log.ts'
import { askLeader } from './directory.ts'

type Running = Pick<RunningNode, 'node' | 'kernel' | 'ask' | 'tell' | 'whenReady' | 'meet'>
type MapMember = Member & { readonly hasLeft?: true }

const retryMs = 1_000

/** The current members. The map need not list the initial ones, `first`. */
export function nodesIn(map: ShardMap, first: readonly NodeId[]): readonly NodeId[] {
  const all = new Set([...first, ...Object.keys(map.nodes ?? {}).map(nodeId)])
  return [...all].filter(id => !hasLeft(map, id))
}

/** Whether a voter has ever joined or been drained. A new address of a founding member does not count. */
export function hasMembershipChanged({ nodes }: Pick<ShardMap, 'nodes'>): boolean {
  if (nodes === undefined) return false
  const entries = Object.values(nodes)
  return (
    entries.length === 0 ||
    entries.some(({ isFounder, leaves, readReplica }) => !readReplica && (!isFounder || leaves !== undefined))
  )
}

export class MapCache {
  /** Called with each newer map, before it is stored. `wasConfirmed`: `isConfirmed` of the previous one. */
  onAdvance: (map: ShardMap, wasConfirmed: boolean) => void = () => undefined
  readonly #config: Pick<NodeConfig, 'node' | 'members' | 'later' | 'readReplica'>
  readonly #save: (map: ShardMap) => void
  readonly #log: Log
  #map: ShardMap
  #storedEpoch: number
  /** Set while the disk is too full for the map. */
  #retryAtMs: number | undefined
  /** The epoch in the directory's first response to this process. */
  #confirmedEpoch = Number.POSITIVE_INFINITY
  #hasLeft = false
  /** Final, because a voter never becomes a read replica. */
  #tracksNothing = false
  #node: Running | undefined
  #isStopped = false

  /** `save` writes a newer map to the disk. */
  constructor(
    config: Pick<NodeConfig, 'node' | 'members' | 'later' | 'readReplica'>,
    known: ShardMap,
    save: (map: ShardMap) => void,
    log: Log,
  ) {
    this.#config = config
    this.#map = known
    this.#storedEpoch = known.epoch
    this.#save = save
    this.#log = log
  }

  begin(node: Running): void {
    this.#node = node
    this.#warnIfDecommissioned()
    // If a node changed its address while the others were down, the configuration is newer than the map.
    node.meet(this.configured())
    node.meet(this.nodes())
    const initial = this.#map
    void node.whenReady.then(() => {
      if (this.#map !== initial) this.#updateSession()
      return this.#catchUp(node)
    })
  }

  stop(): void {
    this.#isStopped = true
  }

  /** [ME5] The directory may have moved to any node meanwhile, or have no leader yet. */
  async #catchUp(node: Running): Promise<void> {
    while (!this.#isStopped) {
      const directory = this.now.groups[directoryGroup]
      if (directory === undefined) return
      const others = this.nodes().flatMap(({ id, hasLeft }) => (hasLeft ? [] : nodeId(id)))
      const members = [...new Set([...directory.members, ...others])]
      const response = await askLeader<MapAnswer>(node, { ...directory, members }, { type: 'getMap' })
      if (response !== undefined) {
        this.#confirmedEpoch = response.map.epoch
        return node.tell(address(node.node, 'session', 'main'), { type: 'map', map: response.map })
      }
      await pause(retryMs, undefined, { ref: false })
    }
  }

  /** Whether `now` is at least as new as the directory's map was when this process started. */
  get isConfirmed(): boolean {
    return this.now.epoch >= this.#confirmedEpoch
  }

  /** `now`, until the directory has confirmed it. A cluster without a directory has only one map. */
  get unconfirmed(): ShardMap | undefined {
    if (this.#map.epoch >= this.#confirmedEpoch || this.#map.groups[directoryGroup] === undefined)
      return undefined
    return this.isConfirmed ? undefined : this.#map
  }

  get now(): ShardMap {
    const state = this.#node?.kernel?.state(actorId('session', 'main'))
    // [ME12] Nothing is stored before the node has settled: its operator may still correct a wrong address.
    if (state === undefined) return this.#map
    this.#advance(sessionMap(state))
    if (this.#map.epoch > this.#storedEpoch) this.#store()
    return this.#map
  }

  /** The epoch to report to peers. It stays behind while the disk is too full for the map. */
  get storedEpoch(): number {
    const { epoch } = this.now
    return this.#retryAtMs === undefined ? epoch : this.#storedEpoch
  }

  /** [FU32] A full disk only postpones the write. Until it succeeds, peers learn the epoch of the stored map. */
  #store(): void {
    if (performance.now() < (this.#retryAtMs ?? 0)) return
    try {
      this.#save(this.#map)
      this.#storedEpoch = this.#map.epoch
      this.#retryAtMs = undefined
    } catch (error) {
      if (!isOutOfSpace(error)) throw error
      if (this.#retryAtMs === undefined)
        this.#log('warn', 'the disk is full: map.json is written once there is space', {})
      this.#retryAtMs = performance.now() + retryMs
    }
  }

  /** [ME16] The configuration counts only until the map lists this node. */
  get isReadReplica(): boolean {
    const { now } = this
    const node = nodeId(this.#config.node)
    return now.nodes?.[node] === undefined ? this.#config.readReplica === true : isReadReplica(now, node)
  }

  /** [RR6] Tells this node's learners which voters to replicate from. */
  trackGroups(mayReceiveGroups: () => boolean): void {
    const running = this.#node
    if (running?.kernel === undefined || this.#tracksNothing) return
    const { kernel, node } = running
    const map = this.now
    if (map.nodes?.[node] === undefined) return
    const tracked = new Map<string, readonly NodeId[]>()
    for (const id of kernel.figures().keys()) {
      const voters = id.startsWith(`${replicaType}/`) ? trackedVoters(kernel.state(id)) : undefined
      if (voters !== undefined) tracked.set(id.slice(replicaType.length + 1), voters)
    }
    const isVoter = map.nodes[node].readReplica !== true
    this.#tracksNothing = isVoter && tracked.size === 0 && this.isConfirmed
    for (const [group, voters] of trackingChanges(map, node, tracked, isVoter && mayReceiveGroups()))
      running.tell(replicaAddress(node, group), { type: 'replica.track', voters })
  }

  /** [ME12] Adopts a peer's map if it is newer. */
  adopt(map: ShardMap): void {
    this.#advance(map)
    this.#updateSession()
  }

  #updateSession(): void {
    this.#node?.tell(address(this.#node.node, 'session', 'main'), { type: 'map', map: this.#map })
  }

  #advance(map: ShardMap): void {
    if (map.epoch <= this.#map.epoch) return
    const before = this.nodes()
    this.onAdvance(map, this.#map.epoch >= this.#confirmedEpoch)
    this.#map = map
    const nodes = this.nodes()
    const forgotten = before.filter(({ id }) => !nodes.some(node => node.id === id))
    this.#node?.meet([...nodes, ...forgotten.map(node => ({ ...node, hasLeft: true }))])
    this.#warnIfDecommissioned()
  }

  /** [ME5] Sends the map to the nodes whose epoch is older. */
  updateStalePeers(epochs: ReadonlyMap<NodeId, number>): void {
    const map = this.now
    for (const [node, epoch] of epochs)
      if (epoch < map.epoch) this.#node?.tell(address(node, 'session', 'main'), { type: 'map', map })
  }

  /** [ME6] The witness lists. Undefined while the witnesses are the initial members. */
  get witnessLists(): WitnessLists | undefined {
    const { epoch, witnesses: lists } = this.now
    return lists && { epoch, lists }
  }

  /** All nodes that the map still lists (ME8), with their latest addresses. */
  nodes(): readonly MapMember[] {
    const all = new Map(this.configured().map(member => [member.id, member]))
    for (const [id, { at }] of Object.entries(this.#map.nodes ?? {}))
      if (at !== undefined) all.set(id, { id, ...at })
    return [...all.values()].map(node =>
      hasLeft(this.#map, nodeId(node.id)) ? { ...node, hasLeft: true } : node,
    )
  }

  /** The current members: excludes nodes that have left, and configured nodes that have yet to join. */
  ids(): readonly NodeId[] {
    const { node: own, members } = this.#config
    return nodesIn(this.#map, [...members.map(({ id }) => nodeId(id)), nodeId(own)])
  }

  /** Explains to an operator why a decommissioned node is idle. */
  #warnIfDecommissioned(): void {
    const { node } = this.#config
    const before = this.#hasLeft
    this.#hasLeft = hasLeft(this.#map, nodeId(node))
    if (this.#hasLeft && !before) {
      this.#log('warn', 'this node has left the cluster, and hosts no replicas', {
        toTakePartAgain: clusterLine('drain', node, '--back'),
      })
    }
  }

  /** Omits configured nodes that have left. Before any node has joined, the configuration is the only source. */
  configured(): readonly Member[] {
    const { node, members, later = [] } = this.#config
    const { nodes } = this.#map
    const isKnown = ({ id }: Member) => nodes === undefined || id === node || Object.hasOwn(nodes, id)
    return [...members, ...later.filter(isKnown)]
  }
}
