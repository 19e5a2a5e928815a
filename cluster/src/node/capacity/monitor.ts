/** Monitors the heap and disk of this node and its peers, and rejects requests for which capacity is lacking. */
import {
  directoryGroup,
  type GroupConfig,
  type GroupFigures,
  heapSizeOf,
  type Operation,
  replicaAddress,
} from '@synod/actors'
import { type AlignedInterval, alignedInterval, type RunningNode, type StoreSpace } from '@synod/runtime/host'
import { Budget, type Figures, heapShares, type NodeId } from '@synod/runtime/protocol'
import type { GossipSubscriber } from '../gossip/gossip.ts'
import type { CapacityReport, DiskUse } from '../gossip/messages.ts'
import { gossipAddress } from '../gossip/responder.ts'
import type { EventRing } from '../logging/event-ring.ts'
import type { Log } from '../logging/log.ts'
import type { Metric } from '../metrics/metric.ts'
import { ActivityLog } from './activity-log.ts'
import { type DescribedActivity, listedActivities } from './activity-text.ts'
import { BacklogAllowance } from './backlog-allowance.ts'
import { DiskGauge, noData } from './disk-gauge.ts'
import {
  type ClientRequest,
  DeletionAllowance,
  growthOf,
  isDeletion,
  rejectionOf,
  rowsOfBatch,
  storageGrowth,
} from './growth.ts'
import { HeapGauge } from './heap-gauge.ts'
import { batchCapacityError, capacityErrorText } from './messages.ts'
import { activityMetrics, capacityMetrics } from './metrics.ts'
import {
  capacityOf,
  decideCapacity,
  isBacklogPaused,
  majorityHasDiskSpace,
  rejectedByAll,
  rejectsNone,
} from './policy.ts'

const activityLogMs = 1_000
/** After this many ticks, the peers have reported a shortage that began at the same time. */
const settleTicks = 3
/** Between two forced collections of an idle, full node. Each may pause it for a second. */
const maxBackoffTicks = 64
/** The share of the heap that writes to quorum keyspaces may take before this node checks the capacity again. */
const uncheckedShare = 0.01
/** The share of the heap by which quorum keyspaces must grow between two collections that their growth forces. */
const unmeasuredShare = 0.03

export interface CapacityPorts {
  readonly node: NodeId
  readonly folder: string
  /** How many nodes share this machine, and so its disk. */
  readonly onThisMachine: number
  readonly stateSpace: () => StoreSpace | undefined
  readonly members: () => readonly NodeId[]
  readonly groups: () => readonly Pick<GroupConfig, 'group' | 'members'>[]
  readonly isReadReplica?: () => boolean
  readonly isQuorumKeyspace: (keyspace: string) => boolean
  /** Requests the reports of the peers before the next round of gossip. */
  readonly pollPeers: () => void
  readonly log: Log
  readonly events: EventRing
}

/** The `storageGrowth` of a commit, if the application of this node can tell it from the stored rows (FU34). */
export type CommitGrowth = (operations: readonly Operation[]) => number | undefined

type Running = Pick<RunningNode, 'tell' | 'turn' | 'kernel'>

export interface CapacityStatus extends CapacityReport {
  /** The capacity error, or null if all requests are accepted. */
  readonly refusal: string | null
  readonly activities: readonly DescribedActivity[]
}

export class CapacityMonitor implements GossipSubscriber {
  readonly budget: Budget = new Budget({
    heapBytes: () => heapShares(this.#heap.limitBytes).backgroundBytes,
    diskBytes: priority => this.#disk.availableBytes(priority),
    nowMs: () => performance.now(),
    onProgress: activity => this.#activityLog.observe(activity),
    onEnd: (activity, failure) => this.#activityLog.onEnd(activity, failure),
  })
  readonly #activityLog: ActivityLog
  /** It also runs while the node recovers. */
  readonly #activityTimer: AlignedInterval
  readonly #ports: CapacityPorts
  /** Set by an application in this process. Its waiting calls have their own limit, and are no data. */
  waitingCallBytes = (): number => 0
  readonly #heap = new HeapGauge(() => {
    const figures = this.#figures()
    return {
      bufferBytes: totalOf(figures, 'cacheBytes', 'dirtyBytes') + this.waitingCallBytes(),
      quorumBytes: totalOf(figures, 'quorumBytes'),
    }
  })
  readonly #disk: DiskGauge
  readonly #reports = new Map<NodeId, CapacityReport>()
  readonly #keyedDeletions = new DeletionAllowance()
  readonly #backlog = new BacklogAllowance()
  #isBacklogPaused = false
  #running: Running | undefined
  #own: CapacityReport
  #rejectedGrowth: number = rejectsNone
  #error: string | undefined
  #rejectedCount = 0
  /** The size of the quorum keyspaces in this node's last report. */
  #reportedQuorumBytes = 0
  /** Written to quorum keyspaces through this node since its last decision. */
  #uncheckedBytes = 0
  /** Consecutive ticks that found too little disk space for new data. */
  #lowDiskTicks = 0
  /** The last turn whose live data was measured. Undefined before the first collection. */
  #measuredTurn: number | undefined
  /** The ticks before the same turn is measured again, and how many of them are left. */
  #backoffTicks = 1
  #ticksLeft = 0

  /** The folder must exist. */
  constructor(ports: CapacityPorts) {
    this.#ports = ports
    this.#disk = new DiskGauge(ports.folder, ports.onThisMachine)
    this.#own = {
      heap: this.#heap.use(),
      disk: this.#disk.use(noData),
      refuses: rejectsNone,
      lacks: null,
      runsBacklog: true,
    }
    this.#activityLog = new ActivityLog(ports.log)
    this.#activityTimer = alignedInterval(() => {
      for (const activity of this.budget.activities()) this.#activityLog.observe(activity)
    }, activityLogMs)
  }

  stop(): void {
    this.#activityTimer.stop()
    this.#heap.stop()
  }

  /** Why the request is rejected, or undefined if it is accepted. */
  readonly capacityErrorFor = (request: ClientRequest, commitGrowth?: CommitGrowth): string | undefined => {
    if (this.#rejectedGrowth === rejectsNone) this.#countQuorumWrites(request)
    if (this.#rejectedGrowth === rejectsNone && request.type !== 'batchInit') return undefined
    const isCommit = request.type === 'transact' && !('retainMs' in request)
    const growth = (isCommit ? commitGrowth?.(request.operations) : undefined) ?? growthOf(request)
    const isRejected =
      rejectionOf(growth, this.capacityError) !== undefined &&
      !isDeletion(request) &&
      !this.#keyedDeletions.admits(request)
    const why = isRejected ? this.#error : batchCapacityError(rowsOfBatch(request), this.#own)
    if (why !== undefined) this.#rejectedCount += 1
    return why
  }

  /** Why the nodes lack the capacity for this `storageGrowth`, if they do. */
  readonly capacityError = (growth: number): string | undefined => {
    const isLacking =
      growth === storageGrowth.backlog ? this.#isBacklogPaused : growth >= this.#rejectedGrowth
    return isLacking ? this.#error : undefined
  }

  /** The bytes of further rows that a node can store. Undefined without a report. */
  freeBytesOn(node: NodeId): number | undefined {
    const report = this.#reports.get(node)
    return report && (report.lacks === 'heap' ? 0 : capacityOf(report))
  }

  /** Includes the data that quorum keyspaces have received since the last tick. */
  report(): CapacityReport {
    const figures = this.#figures()
    if (this.#running !== undefined && totalOf(figures, 'quorumBytes') > this.#reportedQuorumBytes)
      this.#updateReport(this.#running, figures, this.#own.disk)
    return this.#own
  }

  status(): CapacityStatus {
    return {
      ...this.#own,
      refusal: this.#error ?? null,
      activities: listedActivities(this.budget.activities()),
    }
  }

  metrics(): readonly Metric[] {
    return [
      ...capacityMetrics(this.#own, this.#error !== undefined, this.#rejectedCount),
      ...activityMetrics(this.budget.activities()),
    ]
  }

  tick(running: Running): void {
    this.#running = running
    const figures = this.#figures()
    this.#disk.sample()
    const disk = this.#disk.use({
      state: this.#ports.stateSpace() ?? noData.state,
      dirtyBytes: totalOf(figures, 'dirtyBytes'),
    })
    this.#updateReport(running, figures, disk)
    this.#lowDiskTicks = disk.freeBytes < disk.lowBytes ? this.#lowDiskTicks + 1 : 0
    if (this.#lowDiskTicks > 0) this.#reportLowDisk(running)
  }

  #updateReport(running: Running, figures: readonly Figures[], disk: DiskUse): void {
    const before = this.#own.refuses
    const last = this.#heap.use()
    const decideWith = (addedBytes: number) =>
      decideCapacity({ ...last, usedBytes: last.usedBytes + addedBytes }, disk, before)
    const measured = decideWith(0)
    // [FU1] The estimate can be several times too high, so it only decides when to measure.
    const grownBytes = totalOf(figures, 'quorumBytes') - this.#heap.measuredQuorumBytes
    const hasGrown = grownBytes >= unmeasuredShare * this.#heap.limitBytes
    if (hasGrown && decideWith(grownBytes).refuses < measured.refuses) this.#heap.collectNow()
    // The last measurement may include garbage, such as deleted data and evicted rows.
    else if (measured.lacks === 'heap') this.#collectGarbage(running.turn())
    const heap = this.#heap.use()
    const report = { heap, disk, ...decideCapacity(heap, disk, before) }
    this.#own = { ...report, runsBacklog: this.#backlog.permits(report, totalOf(figures, 'dirtyBytes')) }
    this.#reports.set(this.#ports.node, this.#own)
    this.#reportedQuorumBytes = totalOf(figures, 'quorumBytes')
  }

  /** [FU1] Large values can fill a small heap within one round of gossip, so their volume triggers further checks. */
  #countQuorumWrites(request: ClientRequest): void {
    this.#uncheckedBytes += quorumBytesOf(request, this.#ports.isQuorumKeyspace)
    if (this.#uncheckedBytes < uncheckedShare * this.#heap.limitBytes) return
    this.report()
    this.#ports.pollPeers()
    this.afterPoll()
  }

  #figures(): readonly Figures[] {
    return [...(this.#running?.kernel?.figures().values() ?? [])]
  }

  /** Deleted data may stay referenced for a while, so the same turn is measured again with exponential backoff. */
  #collectGarbage(turn: number): void {
    if (turn !== this.#measuredTurn) this.#backoffTicks = 1
    else if (--this.#ticksLeft > 0) return
    if (!this.#heap.collect()) return
    this.#measuredTurn = turn
    this.#ticksLeft = this.#backoffTicks
    this.#backoffTicks = Math.min(2 * this.#backoffTicks, maxBackoffTicks)
  }

  /** [FU31] Notifies each replica whether a majority of its group has disk space. */
  #reportLowDisk(running: Running): void {
    const { node, groups, isReadReplica } = this.#ports
    for (const { group, members } of groups()) {
      const isVoter = members.includes(node)
      if (!isVoter && !isReadReplica?.()) continue
      const isNeeded = group === directoryGroup || (isVoter && !majorityHasDiskSpace(members, this.#reports))
      if (
        this.#lowDiskTicks > settleTicks ||
        (isNeeded && members.every(member => this.#reports.has(member)))
      )
        running.tell(replicaAddress(node, group), { type: 'replica.diskLow', isNeeded })
    }
  }

  onReport(peer: NodeId, report: CapacityReport): void {
    this.#reports.set(peer, report)
  }

  /** Keeps the report of a full node, which may be down for that reason. */
  onUnreachable(peer: NodeId): void {
    if (this.#reports.get(peer)?.refuses === rejectsNone) this.#reports.delete(peer)
  }

  /** [FU3] Decides from all reports which requests to reject. */
  afterPoll(): void {
    this.#uncheckedBytes = 0
    const current = this.#ports.members()
    for (const id of this.#reports.keys()) if (!current.includes(id)) this.#reports.delete(id)
    const previous = this.#rejectedGrowth
    const groups = this.#ports.groups().map(({ members }) => members)
    this.#rejectedGrowth = rejectedByAll(groups, this.#reports)
    this.#isBacklogPaused = isBacklogPaused(groups, this.#reports)
    this.#keyedDeletions.observe(this.#rejectedGrowth)
    this.#error = this.#rejectedGrowth === rejectsNone ? undefined : capacityErrorText(this.#reports)
    if (previous === this.#rejectedGrowth) return
    const { log, events, node } = this.#ports
    const message = transitionText(this.#rejectedGrowth)
    const why = this.#error === undefined ? {} : { why: this.#error }
    log('warn', message, why)
    events.add(Date.now(), gossipAddress(node), message, why)
  }
}

/** The heap that a request's keys and values would take in quorum keyspaces. */
function quorumBytesOf(request: ClientRequest, isQuorum: (keyspace: string) => boolean): number {
  if (request.type !== 'transact' && request.type !== 'bulk') return 0
  let bytes = 0
  for (const operation of request.operations) {
    if (operation.op === 'put' && isQuorum(operation.keyspace)) bytes += heapSizeOf(operation)
  }
  return bytes
}

/** Sums figures over the node's replicas. */
function totalOf(
  actors: readonly Figures[],
  ...names: readonly (keyof GroupFigures | 'quorumBytes')[]
): number {
  return actors
    .flatMap(figures => names.map(name => figures[name] ?? 0))
    .reduce((sum, value) => sum + value, 0)
}

function transitionText(growth: number): string {
  switch (growth) {
    case rejectsNone:
      return 'storage capacity is available again'
    case storageGrowth.rows:
      return 'storage capacity is exhausted: requests that would store more data are rejected'
    case storageGrowth.answer:
      return 'capacity for stored results is also exhausted: requests with an Idempotency-Key are rejected'
    default:
      return 'the disk is almost full: all writes are rejected, except deletions and a limited amount of work on stored runs'
  }
}
