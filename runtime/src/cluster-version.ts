/**
 * The cluster version, and the features that it gates. A release runs at its own version and at the previous one,
 * which permits a rolling upgrade and a rollback (cluster/src/node/cluster-version/SPEC.md). Released fields call the
 * version `level`, and log entries call it `rules`.
 */
export interface ClusterVersionInfo {
  /** The cluster version. */
  readonly level: number
  /** The format of `node.db`. */
  readonly file: number
  /** The first release that knows it. */
  readonly release: string
}

export const clusterVersions: readonly ClusterVersionInfo[] = [
  { level: 7, file: 13, release: '0.7.0' },
  { level: 8, file: 14, release: '0.8.0' },
]
/** No actor runs below it. */
export const oldestClusterVersion: number = 7
export const newestClusterVersion: number = 8

/** The first cluster version of each feature. Below it, a node of an earlier release would misread the feature's data. */
export const featureVersions = {
  /** Size limits for stored values and responses; bounded records of replicated objects. */
  storageLimits: 1,
  clusterId: 2,
  /** Membership changes and shard moves. Transaction records store the position of their key. */
  reconfiguration: 2,
  collections: 3,
  /** Members serve `connect`. */
  clients: 3,
  fastClaims: 3,
  followerReads: 3,
  /** The shard map can store the address of an initial member. */
  founderAddresses: 3,
  /** [EO9, EO10] */
  fullRetention: 3,
  itemizedMoves: 3,
  /** The current saga journal, waits, erasure, and idempotency records that outlive their results (`writesLegacyFormat`). */
  libraryRecords: 3,
  readReplicas: 3,
  /** Dates, cron schedules and `context.run`. */
  schedules: 3,
  /** Replicas no longer mirror their rows in `node.db`, whose log may be longer and whose free pages are returned. */
  stateFiles: 3,
  timelines: 3,
  tokens: 3,
  /** [RP32, BU42] Transfers and backups consist of the blocks of state files. */
  blockSnapshots: 4,
  checksumTables: 4,
  resumableErasure: 4,
  /** Replicas report their progress, and log retention follows the size of the data. */
  scaledRetention: 4,
  /** [TK8] Backups and restore points record the named tokens. An earlier release would not record a revocation. */
  tokenBackups: 4,
  /** [HD17] A bucket prefix records its current timeline. An earlier release would not keep that record up to date. */
  backupHead: 5,
  /** The shard map distinguishes a replaced node from a drained one. */
  replacedNodes: 5,
  /** The fields `predicate`, `labels` and `yields` of operations. */
  validatedReads: 4,
  /** Workflows, queues, restarted sagas, and ready sagas without a timer. */
  workflows: 4,
  /** [TX50] Leaders run read-only transactions without log entries. */
  unloggedReads: 5,
  /** [PG1] The field `erases` of deletions, the command `redact`, and the sources of stored responses. */
  purges: 5,
  /** [WF22] Journals that 0.4.0 would misread: restart records, and workflows with `unwindOnCancel`. */
  extendedJournals: 5,
  /** A request for changes can name several row types. 0.4.0 would report only the first. */
  liveQueries: 5,
  /** [VL4] Rows with dates and bigints, which 0.4.0 cannot read. */
  taggedValues: 5,
  /** [PX65] A read can carry the promise of a follower. */
  endorsedReads: 5,
  /** [MS60] Other frames replace the pings of a quiet link. An earlier release would then suspect a silent peer later. */
  sharedHeartbeats: 5,
  /** Journals, queue rows and messages that isolate a misbehaving run from the others. 0.5.0 would ignore or drop their fields. */
  isolatedRuns: 6,
  /** [HD24] A writer hands over only to a process that shows its secrets. 0.5.0 shows none. */
  provenHandovers: 6,
  /** [EX43, FR10, FR11, OQ20] Endorsed read indexes and transactions, commit notices to single members, and queries that get their own read point. */
  readPoints: 6,
  /** [TX55] The fields `ranges`, `indexLabels` and `hold` of operations, and the window of labels. */
  rangeReads: 6,
  /** [TX62] Groups ignore the labels with which 0.6.0 writes a placeholder over an actor, or the reverse. */
  placeholderLabels: 7,
  /** [TX80] Groups compare the definitions of unique constraints, and mark those that a write has not checked. */
  constraintWatches: 7,
} as const

export type Feature = keyof typeof featureVersions

/** A log entry replays under the version that it records, which is 0 if it predates cluster versions. */
export function supports(version: number, feature: Feature): boolean {
  return version >= featureVersions[feature]
}

/** Throws a `RangeError` if this release does not know the version. */
export function fileFormatOfVersion(version: number): number {
  const found = clusterVersions.find(one => one.level === version)
  if (found === undefined) throw new RangeError(`this release does not support cluster version ${version}`)
  return found.file
}
