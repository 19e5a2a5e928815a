/**
 * Watches how full this node and the others are, and refuses requests that would store more data if there is no room.
 */
import { directoryGroup, frontDoor, type GroupConfig, type GroupFigures } from '@synod/actors'
import type { RunningNode, StoreSpace } from '@synod/runtime/host'
import { address, Budget, type Figures, heapShares, type NodeId } from '@synod/runtime/protocol'
import type { ClusterLevel } from '../cluster-version/cluster-version.ts'
import { type Answered, question, teller } from '../gossip/responder.ts'
import type { EventRing } from '../logging/event-ring.ts'
import type { Log } from '../logging/log.ts'
import type { Metric } from '../metrics/metric.ts'
import { ActivityLog } from './activity-log.ts'
import { type DescribedActivity, listedActivities } from './activity-text.ts'
import { DiskGauge, noData } from './disk-gauge.ts'
import { type ClientRequest, DeletionAllowance, isDeletion, leaves, leftBy, rowsOfBatch } from './growth.ts'
import { HeapGauge } from './heap-gauge.ts'
import { noRoomForBatch, refusal } from './messages.ts'
import { activityMetrics, fullnessMetrics } from './metrics.ts'
import {
  capacityOf,
  type Fullness,
  type HeapUse,
  majorityHasDiskSpace,
  refusedByAll,
  refusesNone,
  residentHeap,
  verdictOn,
} from './policy.ts'

const everyMs = 1_000
/** After this many looks, the other nodes have reported a shortage that began at the same time. */
const settledLooks = 3
/** Looks between two collections of a full node in which nothing changes. Each may stop it for a second. */
const longestPause = 64

export interface WatchedNode {
  readonly node: NodeId
  readonly folder: string
  /** How many nodes share this machine, and so its disk. */
  readonly onThisMachine: number
  readonly stateSpace: () => StoreSpace | undefined
  readonly members: () => readonly NodeId[]
  /** With their present members. */
  readonly groups: () => readonly Pick<GroupConfig, 'group' | 'members'>[]
  readonly isReadReplica?: () => boolean
  readonly log: Log
  readonly events: EventRing
  /** What else the nodes tell each other with the same message. */
  readonly level: Pick<ClusterLevel, 'told' | 'heard' | 'look'>
}

type Running = Pick<RunningNode, 'request' | 'tell' | 'turn' | 'space' | 'kernel'>

/** A node's status for people. */
export interface FullnessStatus extends Fullness {
  /** The reason why requests that would store more data are refused, or null if they are not. */
  readonly refusal: string | null
  /** Missing before 0.4.0. */
  readonly activities?: readonly DescribedActivity[]
}

export class FullnessWatch {
  /** To be placed on the node. */
  readonly placement = {
    type: teller,
    name: 'main',
    config: () => ({ ...this.#own, level: this.#watched.level.told() }),
  }
  readonly budget: Budget = new Budget({
    heapBytes: () => heapShares(this.#heap.limitBytes).backgroundBytes,
    diskBytes: priority => this.#disk.availableBytes(priority),
    nowMs: () => performance.now(),
    onProgress: activity => this.#activityLog.observe(activity),
    onEnd: (activity, failure) => this.#activityLog.onEnd(activity, failure),
  })
  readonly #activityLog: ActivityLog
  /** It also runs while the node recovers. */
  readonly #activityTimer: NodeJS.Timeout
  readonly #watched: WatchedNode
  readonly #heap = new HeapGauge(() => totalOf(this.#figures(), 'cacheBytes', 'dirtyBytes'))
  readonly #disk: DiskGauge
  readonly #heard = new Map<NodeId, Fullness>()
  readonly #keyedDeletions = new DeletionAllowance()
  #running: Running | undefined
  #own: Fullness
  #refuses: number = refusesNone
  #refusal: string | undefined
  #refused = 0
  /** Consecutive looks that found too little disk space for new data. */
  #lowLooks = 0
  /** The last turn whose live data was measured. Undefined before the first collection. */
  #countedTurn: number | undefined
  /** How many looks pass before the same turn is counted again, and how many of them are left. */
  #pause = 1
  #looksLeft = 0
  #timer: NodeJS.Timeout | undefined

  /** The folder must exist. */
  constructor(watched: WatchedNode) {
    this.#watched = watched
    this.#disk = new DiskGauge(watched.folder, watched.onThisMachine)
    this.#own = {
      heap: this.#heap.use(),
      disk: this.#disk.use(noData),
      refuses: refusesNone,
      lacks: null,
    }
    this.#activityLog = new ActivityLog(watched.log)
    this.#activityTimer = setInterval(() => {
      for (const activity of this.budget.activities()) this.#activityLog.observe(activity)
    }, everyMs).unref()
  }

  /** Call it once the data is loaded. */
  begin(running: Running): void {
    this.#running = running
    this.#look(running)
    this.#timer = setInterval(() => this.#look(running), everyMs).unref()
  }

  stop(): void {
    clearInterval(this.#timer)
    clearInterval(this.#activityTimer)
    this.#heap.stop()
  }

  /** The reason why a request that would leave too much behind is refused, or undefined. */
  readonly noRoomFor = (request: ClientRequest): string | undefined => {
    if (this.#refuses === refusesNone && request.type !== 'batchInit') return undefined
    const isRefused =
      leftBy(request) >= this.#refuses && !isDeletion(request) && !this.#keyedDeletions.admits(request)
    const why = isRefused ? this.#refusal : noRoomForBatch(rowsOfBatch(request), this.#own)
    if (why !== undefined) this.#refused += 1
    return why
  }

  /** The reason why an application may not leave this much behind (`leaves`), or undefined if it may. */
  readonly noRoom = (left: number): string | undefined => (left >= this.#refuses ? this.#refusal : undefined)

  /** How many more bytes of rows a node takes. Undefined if it is not heard. */
  roomOn(node: NodeId): number | undefined {
    const fullness = this.#heard.get(node)
    return fullness && (fullness.lacks === 'heap' ? 0 : capacityOf(fullness))
  }

  told(): FullnessStatus {
    return {
      ...this.#own,
      refusal: this.#refusal ?? null,
      activities: listedActivities(this.budget.activities()),
    }
  }

  metrics(): readonly Metric[] {
    return [
      ...fullnessMetrics(this.#own, this.#refusal !== undefined, this.#refused),
      ...activityMetrics(this.budget.activities()),
    ]
  }

  #look(running: Running): void {
    const before = this.#own.refuses
    const figures = this.#figures()
    this.#disk.look()
    const disk = this.#disk.use({
      store: running.space(),
      state: this.#watched.stateSpace() ?? noData.state,
      dirtyBytes: totalOf(figures, 'dirtyBytes'),
      segmentBytes: totalOf(figures, 'segmentBytes'),
    })
    // The last measurement may include garbage, such as deleted data and evicted rows.
    if (verdictOn(this.#heapUse(figures), disk, before).lacks === 'heap') this.#count(running.turn())
    const heap = this.#heapUse(figures)
    this.#own = { heap, disk, ...verdictOn(heap, disk, before) }
    this.#heard.set(this.#watched.node, this.#own)
    if (disk.freeBytes < disk.sweepBytes) this.#holdSweeps(running)
    this.#lowLooks = disk.freeBytes < disk.lowBytes ? this.#lowLooks + 1 : 0
    if (this.#lowLooks > 0) this.#reportLowDisk(running)
    this.#watched.level.look()
    this.#askOthers(running)
    this.#judge()
  }

  /** [FU9] An earlier release would hold the rows, and all that is resident now. */
  #heapUse(figures: readonly Figures[]): HeapUse {
    const heap = this.#heap.use()
    const rowBytes = totalOf(figures, 'rollbackHeapBytes')
    if (rowBytes === 0) return heap
    return {
      ...heap,
      rollbackBytes: residentHeap(heap).usedBytes + rowBytes + totalOf(figures, 'dirtyBytes'),
    }
  }

  #figures(): readonly Figures[] {
    return [...(this.#running?.kernel?.figures().values() ?? [])]
  }

  /** What was deleted may still be held for a while. So the same turn is counted again, ever less often. */
  #count(turn: number): void {
    if (turn !== this.#countedTurn) this.#pause = 1
    else if (--this.#looksLeft > 0) return
    if (!this.#heap.collect()) return
    this.#countedTurn = turn
    this.#looksLeft = this.#pause
    this.#pause = Math.min(2 * this.#pause, longestPause)
  }

  #holdSweeps(running: Running): void {
    const { node, groups, isReadReplica } = this.#watched
    for (const { group, members } of groups()) {
      if (members.includes(node) || isReadReplica?.())
        running.tell(frontDoor(node, group), { type: 'replica.noSweep' })
    }
  }

  /** [FU31] */
  #reportLowDisk(running: Running): void {
    const { node, groups, isReadReplica } = this.#watched
    for (const { group, members } of groups()) {
      const isVoter = members.includes(node)
      if (!isVoter && !isReadReplica?.()) continue
      const isNeeded = group === directoryGroup || (isVoter && !majorityHasDiskSpace(members, this.#heard))
      if (this.#lowLooks > settledLooks || (isNeeded && members.every(member => this.#heard.has(member))))
        running.tell(frontDoor(node, group), { type: 'replica.diskLow', isNeeded })
    }
  }

  #askOthers(running: Running): void {
    const members = this.#watched.members()
    for (const one of this.#heard.keys()) if (!members.includes(one)) this.#heard.delete(one)
    for (const member of members) {
      if (member === this.#watched.node) continue
      running.request(address(member, teller.type, 'main'), question, everyMs, answer => {
        if (answer.outcome === 'answered') this.#hear(member, answer.result as Answered)
        // A node that was full and is now away may be away for that reason.
        else if (this.#heard.get(member)?.refuses === refusesNone) this.#heard.delete(member)
      })
    }
  }

  #hear(member: NodeId, { level, ...fullness }: Answered): void {
    this.#heard.set(member, fullness)
    this.#watched.level.heard(member, level)
  }

  #judge(): void {
    const was = this.#refuses
    this.#refuses = refusedByAll(
      this.#watched.groups().map(({ members }) => members),
      this.#heard,
    )
    this.#keyedDeletions.observe(this.#refuses)
    this.#refusal = this.#refuses === refusesNone ? undefined : refusal(this.#heard)
    if (was === this.#refuses) return
    const { log, events, node } = this.#watched
    const news = newsOf(this.#refuses)
    const why = this.#refusal === undefined ? {} : { why: this.#refusal }
    log('warn', news, why)
    events.add(Date.now(), address(node, teller.type, 'main'), news, why)
  }
}

/** Sums figures over the node's replicas. */
function totalOf(actors: readonly Figures[], ...names: readonly (keyof GroupFigures)[]): number {
  return actors
    .flatMap(figures => names.map(name => figures[name] ?? 0))
    .reduce((sum, value) => sum + value, 0)
}

function newsOf(refuses: number): string {
  switch (refuses) {
    case refusesNone:
      return 'storage capacity is available again'
    case leaves.rows:
      return 'storage capacity is exhausted: requests that would store more data are rejected'
    case leaves.answer:
      return 'capacity for stored results is also exhausted: requests with an Idempotency-Key are rejected'
    default:
      return 'the disk is almost full: all writes except deletions are rejected'
  }
}
