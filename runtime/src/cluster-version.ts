/**
 * Whatever two releases could understand differently has one number, the level: the format of stores, the rules of log
 * entries, and later what nodes say. A release reads each level here, and writes that of its cluster, so that nodes of
 * two releases can stand side by side, and go back (cluster/src/node/cluster-version/SPEC.md).
 */
export interface Level {
  readonly level: number
  /** The format of `node.db`. */
  readonly file: number
  /** The first release that knows it. */
  readonly release: string
}

const oldest: Level = { level: 1, file: 7, release: '0.1.0' }
/** Transaction records store the position of their key, so shards can move. */
const second: Level = { level: 2, file: 8, release: '0.2.0' }
/** An idempotency record can outlive its result. Saga journals have a new format. */
const third: Level = { level: 3, file: 9, release: '0.3.0' }
/** Validated reads, resumable erasure, block snapshots, checksum tables and scaled log retention. */
const newest: Level = { level: 4, file: 10, release: '0.4.0' }

export const levels: readonly Level[] = [oldest, second, third, newest]
export const oldestLevel = oldest.level
export const newestLevel = newest.level

/** Undefined if this release does not know the format. */
export function levelOfFile(format: number): number | undefined {
  return levels.find(({ file }) => file === format)?.level
}

/** Throws a `RangeError` if this release does not know the level. */
export function fileOfLevel(level: number): number {
  const found = levels.find(one => one.level === level)
  if (found === undefined) throw new RangeError(`this release does not support cluster version ${level}`)
  return found.file
}
