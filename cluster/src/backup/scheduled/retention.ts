/** Which files of a backup folder belong to a cluster, their order, and which have expired. Pure. */
import { basename } from 'node:path'
import { ownsBackupWithoutId } from '../../upgrade/backup/old-headers.ts'
import type { BackupHeader, DeltaBase, Retention, Timeline } from '../format.ts'

/** The tolerated difference between the wall clocks of nodes. */
export const maxClockSkewMs = 60_000

export interface Owner {
  readonly cluster: string
  /** Null until the cluster has an id (LV8). */
  readonly clusterId: string | null
  readonly timelineId: string | undefined
  /** The timeline or cluster from which this one was restored. */
  readonly parentId?: string | undefined
  /** Whether the ID of the cluster comes from a restore. */
  readonly isRestored: boolean
  /** Whether the cluster is older than cluster IDs. */
  readonly isUpgraded: boolean
}

export interface BackupFile {
  readonly file: string
  /** The time in its name, in Unix milliseconds. */
  readonly atMs: number
  readonly bytes: number
  readonly sequence: number | undefined
  /** Present for a delta. */
  readonly base?: DeltaBase | undefined
}

/** [BU20] Clusters may share a folder, and each appends to and deletes only its own files. */
export function isOwnedBy(header: BackupHeader, owner: Owner): boolean {
  const { cluster, clusterId, timeline } = header
  if (cluster !== owner.cluster || timeline?.id !== owner.timelineId) return false
  if (clusterId === owner.clusterId) return true
  return typeof clusterId !== 'string' && ownsBackupWithoutId(owner, header)
}

/** [BU21] Oldest first. Files without a sequence number are placed by their time. */
export function inOrder<File extends BackupFile>(files: readonly File[], wallMs: number): File[] {
  let previous = 0
  return files
    .toSorted((a, b) => a.atMs - b.atMs)
    .map(file => {
      previous = file.sequence ?? (file.atMs > wallMs ? 0 : previous)
      return { file, rank: previous }
    })
    .sort((a, b) => a.rank - b.rank)
    .map(({ file }) => file)
}

/**
 * [BU13, BU21] `files`: oldest first. The age of a file is the sum of the gaps between its successors. A gap counts as one
 * interval at most, so neither a clock jump nor an outage expires the whole recovery window.
 */
export function expired(
  files: readonly BackupFile[],
  { keep, everyMs }: Retention,
  corrupt: ReadonlySet<string> = new Set(),
): readonly BackupFile[] {
  let ageMs = 0
  let successor: BackupFile | undefined
  for (const [at, file] of [...files.entries()].reverse()) {
    if (corrupt.has(file.file)) continue
    if (successor !== undefined) ageMs += Math.min(everyMs, Math.max(0, successor.atMs - file.atMs))
    // A delta needs the backups before it.
    if (ageMs >= keep * everyMs && successor?.base === undefined) return files.slice(0, at + 1)
    successor = file
  }
  return []
}

/** The candidates for deletion that no remaining delta needs, of whichever timeline. `all` includes the candidates. */
export function withoutBases<File extends BackupFile>(
  candidates: readonly File[],
  all: readonly BackupFile[],
): File[] {
  const deleted = new Map(candidates.map(candidate => [basename(candidate.file), candidate]))
  const retained = all.filter(({ file }) => !deleted.has(basename(file)))
  for (const { base } of retained) {
    const needed = base && deleted.get(base.name)
    if (needed && deleted.delete(base.name)) retained.push(needed)
  }
  return [...deleted.values()]
}

export interface LabeledFile extends BackupFile {
  readonly begin: BackupHeader
}

/** A backup of a timeline from which the cluster descends. */
export interface InheritedFile extends LabeledFile {
  /** The restore point at which the cluster's history left that timeline. Infinite if it left nothing behind. */
  readonly forkedAtMs: number
  /** All backups of that timeline. */
  readonly timelineFiles: readonly LabeledFile[]
}

/** [BU89] The backups of the history before a timeline that record their retention, oldest first. */
export function inheritedBy(timeline: Timeline | undefined, files: readonly LabeledFile[]): InheritedFile[] {
  const byTimeline = Map.groupBy(files, ({ begin }) => begin.timeline?.id ?? begin.clusterId)
  const inherited: InheritedFile[] = []
  for (let child = timeline; child?.parent !== undefined; ) {
    const { parent, takeover } = child
    const forkedAtMs = takeover?.hasWholeParent ? Number.POSITIVE_INFINITY : (child.forkedAtMs ?? 0)
    const timelineFiles = inOrder(byTimeline.get(parent) ?? [], Number.POSITIVE_INFINITY)
    byTimeline.delete(parent)
    const earlier = timelineFiles.filter(({ begin }) => begin.retention && begin.madeMs <= forkedAtMs)
    inherited.unshift(...earlier.map(file => ({ ...file, forkedAtMs, timelineFiles })))
    child = timelineFiles[0]?.begin.timeline
  }
  return inherited
}

/** [BU89] The oldest inherited backups, as far as both these settings and those of their writers expire them. */
export function expiredInherited(
  inherited: readonly InheritedFile[],
  own: readonly BackupFile[],
  settings: Retention,
  corrupt: ReadonlySet<string> = new Set(),
): readonly InheritedFile[] {
  const history = [...inherited, ...own]
  const old = inherited.slice(0, expired(history, settings, corrupt).length)
  const firstRetained = old.findIndex(
    ({ begin: { retention } }, at) =>
      retention === undefined || at >= expired(history, retention, corrupt).length,
  )
  return firstRetained === -1 ? old : old.slice(0, firstRetained)
}
