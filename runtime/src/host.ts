/** The parts that run nodes: for the cluster package and tests, not for protocols or applications. */

export {
  type ClusterVersionInfo,
  clusterVersions,
  newestClusterVersion,
  oldestClusterVersion,
} from './cluster-version.ts'
export type { CrashRule, CrashStep } from './faults/crash-steps.ts'
export { type NodeFaultRule, NodeFaults } from './faults/node-faults.ts'
export {
  type FaultAction,
  FaultPlane,
  type FaultRule,
  type MessageFate,
} from './faults/plane.ts'
export { type SlowDiskRule, slowestDiskMs } from './faults/slow-disk.ts'
export { type DeadLetter, noDeadLetters } from './kernel/dead-letters.ts'
export { type Due, DueHeap } from './kernel/due-heap.ts'
export { Kernel, type KernelStats } from './kernel/kernel.ts'
export type * from './kernel/ports.ts'
export type { ActorSummary, ActorView } from './kernel/view.ts'
export * from './membership/data-loss-detection.ts'
export type { WitnessLists } from './membership/witnesses.ts'
export { type CloseName, closeCodes } from './mesh/close-codes.ts'
export { type ConfigCheck, termsFit } from './mesh/config-check.ts'
export type { ExchangeMessage } from './mesh/exchange.ts'
export type { LinkStatus, Log, LogLevel, MeshLimits } from './mesh/options.ts'
export type { ClockOffset } from './mesh/peer-clock.ts'
export { describeTlsError } from './mesh/tls-errors.ts'
export { monotonicMs } from './node/clock.ts'
export { TurnLoop } from './node/loop.ts'
export type { MemberAddress, NodeObserver, NodeOptions, RunningNode } from './node/options.ts'
export { startNode } from './node/start-node.ts'
export { type EdgeRequest, hexOf, writeHex } from './recorder/edge-request.ts'
export { EventLog } from './recorder/event-log.ts'
export { type Position, trimBlocks } from './recorder/excerpt.ts'
export { BlockReader, RecordingError, readBlocks } from './recorder/format/reader.ts'
export type * from './recorder/format/records.ts'
export { Recorder } from './recorder/recorder.ts'
export { type RecordingName, Recordings, readRecording, recordingNames } from './recorder/recordings.ts'
export { selectTraces } from './recorder/select-traces.ts'
export type { KeepMessage } from './recorder/trace-archiver.ts'
export { EntryCursor, encodeBlock, InvalidData, type StoredBlock } from './state-files/block.ts'
export { BlockFilter } from './state-files/block-filter.ts'
export { blockRecord, parseBlocks, type StreamPosition, streamStart } from './state-files/block-stream.ts'
export type { StreamSource } from './state-files/deferred-blocks.ts'
export { MemoryStateFiles } from './state-files/memory-files.ts'
export { scanStateFile } from './state-files/sqlite/damage-scan.ts'
export { stateFileNames, stateFilePath } from './state-files/sqlite/lifecycle.ts'
export { nodeStateBudget } from './state-files/sqlite/limits.ts'
export {
  openDeferredFile,
  openStateFile,
  type StandaloneStateFile,
  type StateFileMode,
} from './state-files/sqlite/standalone.ts'
export type { HostedStateFiles } from './state-files/state-files.ts'
export { DamagedRow } from './storage/corruption.ts'
export { tryLockFolder } from './storage/folder-lock.ts'
export { type CommitFailure, MemoryStorage } from './storage/memory.ts'
export {
  hasOrphanedState,
  orphanedStates,
  setAsideOrphanedState,
  setAsideStateFiles,
  stateFilePaths,
} from './storage/orphaned-state.ts'
export type { OpenOptions } from './storage/sqlite/file.ts'
export { IntactRows } from './storage/sqlite/intact-rows.ts'
export { openSqlite, SqliteStorage } from './storage/sqlite/sqlite.ts'
export type * from './storage/storage.ts'
export { StorageError, StoreDamaged, StoreInUse, StoreOutdated } from './storage/storage.ts'
export { type DiskStorage, openThreaded } from './storage/threaded.ts'
export { HeldNode } from './upgrade/held-node.ts'
export { olderClusterVersions } from './upgrade/older-versions.ts'
