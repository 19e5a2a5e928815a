/** `backup-head.json`: what a data folder has recorded about the heads of the prefixes that it has written to (HD9). */
import { createHash } from 'node:crypto'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { errorMessage } from '@synod/runtime/errors'
import type { Takeover } from '../../config/history.ts'
import { writeDurably } from '../../process/durable-file.ts'
import { Failure } from '../../process/failure.ts'
import type { Candidate } from './decision.ts'
import type { Point } from './record.ts'

export interface FolderRecord extends Pick<Candidate, 'marks' | 'formerWriters' | 'role'> {
  /** From `--fresh` without a backup. A restore records its takeover in its timeline. */
  readonly takeover?: Takeover | undefined
  /** The last stored point, or else the state at the first start. A later start counts the unstored writes from it. */
  readonly stored?: Pick<Point, 'slots' | 'atMs'> | undefined
  /**
   * The restore point of this timeline at `atMs` has every acknowledged write up to these slots. Only this permits deleting the
   * data without uploading it first (HD27).
   */
  readonly inBucket?: Pick<Point, 'slots' | 'atMs'> | undefined
  /** The last decision found the data not current, so the next start does not serve before its own decision. */
  readonly isStale?: boolean | undefined
  /** Where the displaced writes of this stale data are stored. */
  readonly displacedTo?: string | undefined
  /** Its process has been displaced, and has reported any missing writes, so a restart needs no decision of an operator. */
  readonly wasDisplaced?: boolean | undefined
  /** What the last shutdown has left out of the bucket, for the launcher to print. */
  readonly shutdownReport?: string | undefined
}

export const emptyRecord: FolderRecord = { marks: [], formerWriters: [], role: undefined }

const fileName = 'backup-head.json'
/** A folder can return to a prefix that it used earlier, as when a deployment is rolled back. */
const maxPrefixes = 8

/** Identifies a prefix or a restore request in records that are not encrypted. */
export function hashOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16)
}

function readAllRecords(data: string): readonly (FolderRecord & { readonly prefix: string })[] {
  const path = join(data, fileName)
  try {
    return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : []
  } catch (error) {
    throw new Failure(
      `cannot read ${path} (${errorMessage(error)}): if it is corrupt, delete it, and start again`,
    )
  }
}

/** Marks and writers are unique, so they stay valid when the objects of a prefix are copied to another. The role does not. */
export function readFolderRecord(data: string, prefix: string): FolderRecord {
  const all = readAllRecords(data)
  const own = all.find(record => record.prefix === prefix) ?? emptyRecord
  const marks = new Map(all.flatMap(record => record.marks).map(mark => [JSON.stringify(mark), mark]))
  const formerWriters = new Set(all.flatMap(record => record.formerWriters))
  return { ...own, marks: [...marks.values()], formerWriters: [...formerWriters] }
}

export function latestFolderRecord(data: string): FolderRecord | undefined {
  return readAllRecords(data).at(-1)
}

export function saveFolderRecord(data: string, prefix: string, record: FolderRecord): void {
  const others = readAllRecords(data).filter(other => other.prefix !== prefix)
  writeDurably(
    join(data, fileName),
    `${JSON.stringify([...others, { prefix, ...record }].slice(-maxPrefixes))}\n`,
  )
}

/** For a folder without a store. A process that was killed during its restore need not wait for its own claim. */
export function resetFolderRecord(data: string, prefix: string): void {
  if (!existsSync(join(data, fileName))) return
  const { formerWriters, takeover } = readFolderRecord(data, prefix)
  rmSync(join(data, fileName))
  saveFolderRecord(data, prefix, { ...emptyRecord, formerWriters, takeover })
}
