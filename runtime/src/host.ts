/** The parts that run nodes: for the cluster package and tests, not for protocols or applications. */

export { type AlignedInterval, alignedInterval } from './aligned-interval.ts'
export {
  type ClusterVersionInfo,
  clusterVersions,
  newestClusterVersion,
  oldestClusterVersion,
} from './cluster-version.ts'
export type { CrashStep } from './faults/crash-steps.ts'
export { type NodeFaultRule, NodeFaults } from './faults/node-faults.ts'
export { slowestDiskMs } from './faults/slow-disk.ts'
export { noDeadLetters } from './kernel/dead-letters.ts'
export { type Due, DueHeap } from './kernel/due-heap.ts'
export { Kernel } from './kernel/kernel.ts'
export type * from './kernel/ports.ts'
export type { ActorSummary } from './kernel/view.ts'
export * from './membership/data-loss-detection.ts'
export type { WitnessLists } from './membership/witnesses.ts'
export { type ConfigCheck, termsFit } from './mesh/config-check.ts'
export type { ExchangeMessage } from './mesh/exchange.ts'
export type { LinkStatus, Log } from './mesh/options.ts'
export type { ClockOffset } from './mesh/peer-clock.ts'
export { describeTlsError } from './mesh/tls-errors.ts'
export { monotonicMs } from './node/clock.ts'
export type { NodeObserver, NodeOptions, RunningNode } from './node/options.ts'
export { startNode } from './node/start-node.ts'
export { type EdgeRequest, hexOf, writeHex } from './recorder/edge-request.ts'
export { EventLog } from './recorder/event-log.ts'
export { type Position, trimBlocks } from './recorder/excerpt.ts'
export { BlockReader, readBlocks } from './recorder/format/reader.ts'
export type * from './recorder/format/records.ts'
export { Recorder } from './recorder/recorder.ts'
export { type RecordingName, Recordings, readRecording, recordingNames } from './recorder/recordings.ts'
export { selectTraces } from './recorder/select-traces.ts'
export type { KeepMessage } from './recorder/trace-archiver.ts'
export { InvalidData } from './state-files/block.ts'
export { BlockFilter } from './state-files/block-filter.ts'
export type { StreamSource } from './state-files/deferred-blocks.ts'
export { MemoryStateFiles } from './state-files/memory-files.ts'
export { scanStateFile } from './state-files/sqlite/damage-scan.ts'
export { stateFilePath } from './state-files/sqlite/lifecycle.ts'
export { openDeferredFile, openStateFile, type StandaloneStateFile } from './state-files/sqlite/standalone.ts'
export { DamagedRow } from './storage/corruption.ts'
export { tryLockFolder } from './storage/folder-lock.ts'
export { MemoryStorage } from './storage/memory.ts'
export {
  hasOrphanedState,
  orphanedStates,
  setAsideOrphanedState,
  setAsideStateFiles,
  stateFilePaths,
} from './storage/orphaned-state.ts'
export { IntactRows } from './storage/sqlite/intact-rows.ts'
export { openSqlite, SqliteStorage } from './storage/sqlite/sqlite.ts'
export type * from './storage/storage.ts'
export { StorageError, StoreDamaged, StoreInUse, StoreOutdated } from './storage/storage.ts'
export { type DiskStorage, openThreaded } from './storage/threaded.ts'
export { HeldNode } from './upgrade/held-node.ts'
export { olderClusterVersions } from './upgrade/older-versions.ts'
