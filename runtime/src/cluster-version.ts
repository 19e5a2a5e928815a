/**
 * The cluster version, and the features that it gates. A release runs at its own version and at the previous one,
 * which permits a rolling upgrade and a rollback (cluster/src/node/cluster-version/SPEC.md). Released fields call the
 * version `level`, and log entries call it `rules`.
 */
export interface ClusterVersionInfo {
  readonly version: number
  /** The format of `node.db`. */
  readonly file: number
  /** The first release that knows it. */
  readonly release: string
}

export const clusterVersions: readonly ClusterVersionInfo[] = [
  { version: 8, file: 14, release: '0.8.0' },
  { version: 9, file: 15, release: '0.9.0' },
]
/** No actor runs below it. */
export const oldestClusterVersion: number = 8
export const newestClusterVersion: number = 9

/**
 * The first cluster version of each format or message that the previous release would misread. An entry is deleted, together
 * with its checks, once the oldest version has it.
 */
export const featureVersions = {
  /** Every worker observes the version in the record of a feed (CF17). */
  feedVersions: 9,
  /** The job of a feed names rejected actors, and an erasure looks for them there (CF22). */
  feedReports: 9,
  /** A batch of a log has its own table of shapes (RM10). */
  batchShapes: 9,
  /** A small state is stored as a text (VL9). */
  textStates: 9,
  /** The journal of a job starts in its short form (JB80). */
  shortJournals: 9,
  /** A message is a row of its own (OB12). */
  messageRows: 9,
  /** The keys of a queue have rows for their rate limit, whose timers every member can fire (RT4). */
  keyRates: 9,
  /** The leader of a group holds rooms (PR11). */
  rooms: 9,
  /** The row of an actor lists its files (FL13). */
  files: 9,
} as const satisfies Record<string, number>

export type Feature = keyof typeof featureVersions

export function supports(version: number, feature: Feature): boolean {
  return version >= featureVersions[feature]
}

/** Throws a `RangeError` if this release does not know the version. */
export function fileFormatOfVersion(version: number): number {
  const found = clusterVersions.find(one => one.version === version)
  if (found === undefined) throw new RangeError(`this release does not support cluster version ${version}`)
  return found.file
}
