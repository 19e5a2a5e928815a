/**
 * The latest shard map that this node knows. Its session hears of each change; a node that was away asks the directory.
 * A file keeps it, because the members in the configuration may all have been replaced since.
 */
import { setTimeout as pause } from 'node:timers/promises'
import {
  directoryGroup,
  frontDoor,
  hasLeft,
  isReadReplica,
  type MapAnswer,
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

const againMs = 1_000

/** Those that take part by this map. It need not name the `first` ones. */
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

export class PresentMap {
  readonly #config: Pick<NodeConfig, 'node' | 'members' | 'later' | 'readReplica'>
  readonly #keep: (map: ShardMap) => void
  readonly #log: Log
  #map: ShardMap
  /** Of the map on the disk. */
  #storedEpoch: number
  /** Set while the disk is too full for the map. */
  #retryAtMs: number | undefined
  /** Of the directory's first answer to this process. */
  #confirmedEpoch = Number.POSITIVE_INFINITY
  #hasLeft = false
  /** Final, because a voter never becomes a read replica. */
  #tracksNothing = false
  #node: Running | undefined
  #isOver = false

  /** `keep` writes a newer map to the disk. */
  constructor(
    config: Pick<NodeConfig, 'node' | 'members' | 'later' | 'readReplica'>,
    known: ShardMap,
    keep: (map: ShardMap) => void,
    log: Log,
  ) {
    this.#config = config
    this.#map = known
    this.#storedEpoch = known.epoch
    this.#keep = keep
    this.#log = log
  }

  begin(node: Running): void {
    this.#node = node
    this.#tellOwn()
    // A node may have moved while no other could hear of it. Then the configuration knows better than the map.
    node.meet(this.configured())
    node.meet(this.nodes())
    const initial = this.#map
    void node.whenReady.then(() => {
      if (this.#map !== initial) this.#updateSession()
      return this.#catchUp(node)
    })
  }

  stop(): void {
    this.#isOver = true
  }

  /** [ME5] The directory may have moved to any node since this one last heard of it, or have no leader yet. */
  async #catchUp(node: Running): Promise<void> {
    while (!this.#isOver) {
      const directory = this.now.groups[directoryGroup]
      if (directory === undefined) return
      const others = this.nodes().flatMap(({ id, hasLeft }) => (hasLeft ? [] : nodeId(id)))
      const members = [...new Set([...directory.members, ...others])]
      const answer = await askLeader<MapAnswer>(node, { ...directory, members }, { type: 'getMap' })
      if (answer !== undefined) {
        this.#confirmedEpoch = answer.map.epoch
        return node.tell(address(node.node, 'session', 'main'), { type: 'map', map: answer.map })
      }
      await pause(againMs, undefined, { ref: false })
    }
  }

  /** Whether `now` is at least as new as the directory's map was when this process started. */
  get isConfirmed(): boolean {
    return this.now.epoch >= this.#confirmedEpoch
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

  /** [FU32] */
  #store(): void {
    if (performance.now() < (this.#retryAtMs ?? 0)) return
    try {
      this.#keep(this.#map)
      this.#storedEpoch = this.#map.epoch
      this.#retryAtMs = undefined
    } catch (error) {
      if (!isOutOfSpace(error)) throw error
      if (this.#retryAtMs === undefined)
        this.#log('warn', 'the disk is full: map.json is written once there is space', {})
      this.#retryAtMs = performance.now() + againMs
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
      running.tell(frontDoor(node, group), { type: 'replica.track', voters })
  }

  /** [ME12] Takes over the map of another node of this cluster, if it is later. */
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
    this.#map = map
    const nodes = this.nodes()
    const forgotten = before.filter(({ id }) => !nodes.some(node => node.id === id))
    this.#node?.meet([...nodes, ...forgotten.map(node => ({ ...node, hasLeft: true }))])
    this.#tellOwn()
  }

  /** [ME5] `kept`: node → the epoch of the map that it knows. */
  tellLate(kept: ReadonlyMap<NodeId, number>): void {
    const map = this.now
    for (const [node, epoch] of kept)
      if (epoch < map.epoch) this.#node?.tell(address(node, 'session', 'main'), { type: 'map', map })
  }

  /** [ME6] Undefined as long as these are the nodes with which the cluster began. */
  get asked(): WitnessLists | undefined {
    const { epoch, witnesses: lists } = this.now
    return lists && { epoch, lists }
  }

  /** All that the map has not forgotten (ME8), with their latest addresses. */
  nodes(): readonly MapMember[] {
    const all = new Map(this.configured().map(member => [member.id, member]))
    for (const [id, { at }] of Object.entries(this.#map.nodes ?? {}))
      if (at !== undefined) all.set(id, { id, ...at })
    return [...all.values()].map(node =>
      hasLeft(this.#map, nodeId(node.id)) ? { ...node, hasLeft: true } : node,
    )
  }

  /** Those that take part: neither those that have left, nor those that the configuration names before they join. */
  ids(): readonly NodeId[] {
    const { node: own, members } = this.#config
    return nodesIn(this.#map, [...members.map(({ id }) => nodeId(id)), nodeId(own)])
  }

  /** Somebody may start it again after a month, and wonder why it does nothing. */
  #tellOwn(): void {
    const { node } = this.#config
    const before = this.#hasLeft
    this.#hasLeft = hasLeft(this.#map, nodeId(node))
    if (this.#hasLeft && !before) {
      this.#log('warn', 'this node has left the cluster, and hosts no replicas', {
        toTakePartAgain: clusterLine('drain', node, '--back'),
      })
    }
  }

  /** A configuration may still name nodes that have left long ago. Before any has joined, it is all that is known. */
  configured(): readonly Member[] {
    const { node, members, later = [] } = this.#config
    const { nodes } = this.#map
    const isKnown = ({ id }: Member) => nodes === undefined || id === node || Object.hasOwn(nodes, id)
    return [...members, ...later.filter(isKnown)]
  }
}
