export { type BigInteger, plus, toBigInteger } from './big-integer.ts'
export { entriesIn, type IndexLabels, mayChange, type RangeRead } from './concurrency/ranges.ts'
export {
  type Leadership,
  pendingIndex,
  pendingRebuild,
  quorumReplicaNow,
  quorumVersions,
  type ReplicaData,
  type ReplicaNow,
  replicaAudit,
  replicaAuditAt,
  replicaData,
  replicaLeadership,
  replicaNow,
  replicaPurgeRequest,
  sessionMap,
  trackedVoters,
  withLeadershipListener,
  withPositionListener,
} from './inspection.ts'
export { messages, messageTypes } from './message-types.ts'
export { paxos } from './paxos/replication.ts'
export {
  anchorsOf,
  hasShop,
  laterActors,
  machineOf,
  machinesWithListener,
  type NodeActorsConfig,
  nodeActors,
  shardOf,
  type Tuning,
} from './placement.ts'
export { coordinatorType, isStrict, replicaType as quorumReplicaType } from './registers/quorum.ts'
export { counterFloorRow, restoredRow } from './registers/replica-state.ts'
export { storedReplica } from './registers/stored-replica.ts'
export { type CopyDisk, GroupCopy } from './replica/group-copy.ts'
export type { SnapshotChunk } from './replica/messages.ts'
export { fileRetainedAtStart } from './replica/start.ts'
export { type CheckpointMeta, pointerRow, type StatePointer } from './replica/state-pointer.ts'
export type { ReadPointRequest, ReadPointResponse } from './replicated/follower-read.ts'
export * from './replicated/group.ts'
export type * from './replicated/log.ts'
export { defaultTuning as defaultLogTuning } from './replicated/log-tuning.ts'
export { decodeBatch, encodeBatch } from './replicated/machine-host.ts'
export type * from './replicated/not-leader.ts'
export type * from './replicated/queries.ts'
export type * from './replicated/state-machine.ts'
export { lostRows, scannedMeta, scannedRows } from './replicated/store/damage.ts'
export { backupEdits } from './replicated/store/export.ts'
export { endOfPrefix } from './replicated/store/format.ts'
export { type IndexReader, type IndexScan, indexOf } from './replicated/store/index-reader.ts'
export type { IndexDefinition, Tally } from './replicated/store/indexes.ts'
export { insertKey, keysBetween, removeKey, sortedKeys } from './replicated/store/sorted-keys.ts'
export { heapSizeOf } from './replicated/store/stored-value.ts'
export type { Walk } from './replicated/store/walk.ts'
export { groupActors, laterActor, replications } from './replications.ts'
export { anchored, anchorKey } from './services/anchor.ts'
export type * from './services/messages.ts'
export type * from './sessions/messages.ts'
export { mergePages } from './sessions/scan.ts'
export { session } from './sessions/session.ts'
export { defaultLimits as defaultSessionLimits } from './sessions/state.ts'
export { directoryMachine } from './sharding/directory.ts'
export {
  dynamicGroup,
  familyOf,
  unusedGroups,
} from './sharding/dynamic-groups.ts'
export {
  assignments,
  fewestGroups,
  initialMap,
  type KeyspaceLayout,
  type Layout,
  quorums,
} from './sharding/initial-map.ts'
export * from './sharding/messages.ts'
export { allShards, movingShard, type NamedShard, nextPart, partsOf } from './sharding/moves.ts'
export { trackingChanges } from './sharding/read-replicas.ts'
export * from './sharding/shard-map.ts'
export { isStationary, mergeAt, splitAt } from './sharding/split-merge.ts'
export { successorOf } from './sharding/successor.ts'
export * from './sharding/token-table.ts'
export { shopKeyspaces } from './shop/keyspaces.ts'
export { measures } from './shop/measures.ts'
export type * from './shop/messages.ts'
export { maxIdLength, maxPrefixLength, maxRows } from './shop/parameters.ts'
export { orders, payment, stock } from './shop/shop.ts'
export type { Audit } from './transactions/audit.ts'
export {
  type ChangeListener,
  heapSizeAt,
  type ValueChange,
  type ValueReader,
  valueAt,
  valueCount,
  valueReader,
  valuesIn,
  withChangeListener,
} from './transactions/change-listener.ts'
export {
  constraintId,
  constraintKeys,
  constraintMarkKeys,
  constraintRejection,
  entriesOfRecord,
  type GuardedConstraint,
  isConstraintKey,
  readsRecordLabel,
} from './transactions/constraints.ts'
export {
  activeFeeds,
  feedMarkKey,
  feedMarkPrefix,
  feedOfMark,
  feedRecordKey,
  feedShardOf,
  feedShards,
  isFeedKey,
  type MarkedFeed,
} from './transactions/feed-marks.ts'
export { indexedKeyspace, windowLimits } from './transactions/label-window.ts'
export type { TransactionsStatus } from './transactions/leader/status.ts'
export { holdLimits, limits as transactionLimits, sizeOf, sizeOfResult } from './transactions/limits.ts'
export { doubtfulItems, isLost, lostWithin, reconcileShard } from './transactions/lost-rows.ts'
export { shardMachine } from './transactions/machine.ts'
export type * from './transactions/messages.ts'
export { addTallies, regroupInSteps, type ShardPlaces } from './transactions/migration/regroup.ts'
export type * from './transactions/operations.ts'
export { isRead } from './transactions/operations.ts'
export { resolveInDoubt, resolveInDoubtInSteps } from './transactions/resolve-in-doubt.ts'
export { talliesIn } from './transactions/rows.ts'
export { explicitRetentionMs } from './upgrade/day-long-keys.ts'
export { bytesToImport, importSegments } from './upgrade/import-segments.ts'
