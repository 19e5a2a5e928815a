/** The progress of an import, as the cluster stores it: one row per lane. */
import { placement } from '@synod/actors'
import { position } from '@synod/cluster/text/format.ts'
import { fileType } from '@synod/library/data/files/model/format.ts'

export const lanesPerKeyspace = 16
const laneWidth = 2 ** 32 / lanesPerKeyspace

export interface Lane {
  readonly keyspace: string
  readonly index: number
}

export type Outcome = 'created' | 'replaced' | 'unchanged' | 'skipped'
export type Counts = Record<Outcome, number>

/** An actor whose entries take several batches. */
export type PartialActor = {
  readonly key: string
  /** By field. */
  readonly generations: Readonly<Record<string, string>>
  /** The number of written entries, over all fields. */
  readonly written: number
}

export type Checkpoint = {
  /** The key of the last finished record. */
  readonly after: string
  readonly counts: Readonly<Counts>
  readonly partial?: PartialActor
}

export const initialCheckpoint: Checkpoint = {
  after: '',
  counts: { created: 0, replaced: 0, unchanged: 0, skipped: 0 },
}

export function totalOf({ created, replaced, unchanged, skipped }: Counts): number {
  return created + replaced + unchanged + skipped
}

export function laneIndexOf(key: string): number {
  const isFile = key.startsWith(`/${fileType}/`, key.indexOf('/'))
  return Math.floor(placement(key) / laneWidth) + (isFile ? lanesPerKeyspace : 0)
}

/** [FL12] Files have a second set of lanes, because they are written after their owners. */
export function hasFiles({ index }: Lane): boolean {
  return index >= lanesPerKeyspace
}

/** The key lies in its lane, so a batch usually involves one group. */
export function checkpointKey(importId: string, lane: Lane): string {
  const start = position((lane.index % lanesPerKeyspace) * laneWidth)
  return `${start}~import/#import/${importId}/${lane.keyspace}${hasFiles(lane) ? '/files' : ''}`
}

export function isCheckpointKey(key: string): boolean {
  return key.startsWith('0000000~import/#import/', 1)
}
