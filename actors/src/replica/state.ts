/**
 * The state of a replica: the applied state of the group's state machine. The state file holds it as of the last
 * checkpoint; the log beside the replica replays later slots.
 */
import type { Address, NodeId, Outbox, Request, StateFiles } from '@synod/runtime/protocol'
import { replicaAddress } from '../replicated/group.ts'
import type { GroupClock } from '../replicated/group-clock.ts'
import type { Term, ToLead, ToLog } from '../replicated/log.ts'
import type { Host } from '../replicated/machine-host.ts'
import type { RelayRoutes } from '../replicated/relay-routes.ts'
import type { Seat } from '../replicated/state-machine.ts'
import type { PlacedRow } from '../replicated/store/snapshot.ts'
import { StoreReader } from '../replicated/store/store.ts'
import type { StaleSegments } from '../upgrade/retire-segments.ts'
import type { Pending } from './apply.ts'
import type { AuditPoint } from './audit.ts'
import type { Checkpoint } from './checkpoint.ts'
import type { ReplicaMembership } from './config.ts'
import type { Cut } from './consistent-cut.ts'
import type { DiskPressure } from './disk-pressure.ts'
import type { FileWriter } from './file-writer.ts'
import type { FollowerReads } from './follower-reads.ts'
import type { PeerProgress } from './log-retention.ts'
import type { ReplicaMessage } from './messages.ts'
import type { ReadReplicaFeed } from './read-replica-feed.ts'
import type { Rebuild } from './rebuild.ts'
import type { Reconfiguration } from './reconfiguration.ts'
import type { Capture } from './snapshots/captures.ts'
import type { Incoming } from './snapshots/fetching.ts'
import type { DeferredRead } from './snapshots/serving.ts'

export interface ReplicaState {
  place: ReplicaMembership

  // Durable, as of `flushed`.
  host: Host
  readonly files: StateFiles
  /** The file of `host.store`. The first checkpoint creates it. */
  file: FileWriter | undefined
  /** The slot of the last durable checkpoint. */
  flushed: number

  // Volatile.
  readonly clock: GroupClock
  readonly detours: RelayRoutes
  /** Slot → digest of the log up to that slot, for the most recent slots. */
  readonly digests: Map<number, number>
  /** The last slot that the log knows to be chosen. */
  chosen: number
  /** The slot up to which the log is compacted. */
  base: number
  leader: NodeId | undefined
  /** The leader's term. */
  term: Term
  /** Whether the log beside us takes part. False while it recovers from a loss of memory. */
  votes: boolean
  /** Set while this member leads. The leader side starts when our first own slot is applied. */
  lead: { readonly term: Term; readonly slot: number } | undefined
  side: Side | undefined
  readonly followerReads: FollowerReads
  /** The nodes that seem to be away, for the next leader side. */
  readonly away: Set<NodeId>
  staleSegments: StaleSegments | undefined
  /** The highest file name in use since the start. */
  lastFile: number
  /** Set until a lost state file is replaced. `host` starts from slot 0 meanwhile. */
  rebuild: Rebuild | undefined
  /** It has transferred the leadership because of a rebuild. */
  yieldedLead?: boolean
  /** Set while applying is paused. */
  pending: Pending | undefined
  incoming: Incoming | undefined
  /** The snapshots that replicas and backups read, oldest first. */
  captures: Capture[]
  deferredReads?: DeferredRead[] | undefined
  /** The slot at which a consistency check compares the replicas, and the state of that slot once it is applied. */
  auditPoint?: AuditPoint | undefined
  checkpoint: Checkpoint | undefined
  /** Completed since the start. */
  checkpoints: number
  /** The log that was applied since the last checkpoint began. */
  unflushed: { slots: number; bytes: number; bytesAtTick: number }
  /** The row that postponed the last checkpoint. */
  unwritable: PlacedRow | undefined
  /** Undefined as long as the group has its first members. */
  succession: Reconfiguration | undefined
  /** How often it was called to a later log, and went on with the former one. */
  calls: number
  /** The actors of other logs of the group on this node. Those of former logs end with the succession. */
  readonly otherLogs: Set<Address>
  /** A checkpoint must reach this slot, because the log beside us can no longer get the values up to it. */
  lacking: number | undefined
  /** Set if the host limits disk space. */
  disk?: DiskPressure
  /** Set on a read replica. */
  upstream?: Upstream | undefined
  /** Set while read replicas subscribe to this voter. */
  feed?: ReadReplicaFeed | undefined
  peerProgress?: PeerProgress
  /** [PG4] The log should not retain the slots up to this one. */
  purgeTo?: number
}

/** Where a read replica gets its values. Times are by the monotonic clock. */
export interface Upstream {
  /** Durable, in `upstreamRow`. */
  readonly voters: readonly NodeId[]
  /** The voter of the last pull, and the time of that pull. */
  source?: NodeId
  pulledMs: number
  /** The voter to pull from once the pending response has arrived. */
  nextSource?: NodeId | undefined
  /** When the state last advanced. */
  advancedMs: number
  /** Since when only voters that no longer have the next slot have been ahead. */
  gapSinceMs?: number | undefined
  /** The state has all that the leader had applied at this time; at first, the time of the start. */
  currentMs: number
  /** The position of the leader that will advance `currentMs` once it is applied. */
  target?: { readonly applied: number; readonly sentMs: number } | undefined
}
export const upstreamRow = 'upstream'

/** The voters on other nodes. */
export function sourcesOf({ upstream, place }: ReplicaState): readonly NodeId[] {
  return upstream?.voters ?? place.others.map(({ node }) => node)
}

export function hasUnwritableRow({ host, unwritable }: ReplicaState): boolean {
  if (unwritable === undefined) return false
  const [prefix, name, value] = unwritable
  return new StoreReader(host.store).get(prefix + name) === value
}

export function releaseCaptures(
  state: ReplicaState,
  matches: (capture: Capture) => boolean = () => true,
): void {
  const released = state.captures.filter(matches)
  for (const { source } of released) source.pin.release()
  state.captures = state.captures.filter(capture => !released.includes(capture))
}

/** The machine's leader side, while we lead. */
export interface Side {
  /** Distinguishes this leader side from earlier ones, whose proposals and tokens may still be in flight. */
  readonly id: number
  readonly term: Term
  readonly seat: Seat
  readonly timers: Set<string>
  /** Confirmed read points that wait until `chosen` is applied here. */
  readonly reads: { readonly chosen: number; readonly tokens: readonly number[] }[]
  /** The last cut that it took part in, and those who wait for its confirmation. */
  cut: Cut | undefined
  readonly cutAskers: Request[]
  /** Belongs to the state machine. */
  state: unknown
}

export function toLog({ place }: ReplicaState, message: ToLog, out: Outbox): void {
  if (place.isMember) out.send(place.log, message)
}

/**
 * Asks for the slots after the applied state. The log may know of less, and drops nothing that is not flushed here
 * (PX10).
 */
export function askForReplay(state: ReplicaState, out: Outbox): void {
  toLog(state, { type: 'replay', from: state.host.applied + 1, flushed: state.flushed }, out)
}

export function toLead({ place }: ReplicaState, message: ToLead, out: Outbox): void {
  if (place.isMember) out.send(place.lead, message)
}

export function toOtherReplica(
  { place }: ReplicaState,
  node: NodeId,
  message: ReplicaMessage,
  out: Outbox,
): void {
  out.send(replicaAddress(node, place.group), message)
}
