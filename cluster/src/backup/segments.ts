/**
 * [BU81] Objects and age files cannot be appended to. So the restore points of such a backup are numbered files, its
 * segments, in the folder `FILE.log`. The decrypted base backup and segments, concatenated, are an ordinary backup file.
 */
import { createHash, randomBytes } from 'node:crypto'
import { dataGroups } from '@synod/actors'
import { prepend } from '../process/async.ts'
import { isEncrypted, labelIn, readHead } from './encryption.ts'
import { FileFailure } from './file-failure.ts'
import {
  type BackupFrame,
  type BackupHeader,
  type Begin,
  encodeFrame,
  readFrames,
  type SegmentLabel,
  signature,
} from './format.ts'
import {
  type BackupStorage,
  type FileEntry,
  ignoring,
  isContentError,
  type ReadableStorage,
  readAll,
  within,
} from './storage/storage.ts'

/** [BU92] What nodes without a private key know about a scheduled backup. */
export interface BackupLabel extends BackupHeader {
  readonly layout: string
}

export interface Segment {
  readonly file: string
  readonly size: number
}

export const logSuffix = '.log'
export const maxConcurrentRequests = 16

/** The file with the SHA-256 of an encrypted base backup. */
export function checksumFile(backup: string): string {
  return within(backup + logSuffix, 'sha256')
}

export function displacedFolder(prefix: string): string {
  return within(prefix, 'displaced')
}

/** While this object exists, retention keeps the timeline, because it has displaced writes (HD4). */
export function keepFile(prefix: string, timeline: string): string {
  return within(displacedFolder(prefix), `${timeline}.keep`)
}

export function segmentFile(backup: string, index: number): string {
  return within(backup + logSuffix, String(index).padStart(10, '0') + (backup.endsWith('.age') ? '.age' : ''))
}

/** `20261224T075200Z` sorts by time and is a valid name on every file system. */
export function fileStamp(ms: number): string {
  return new Date(ms).toISOString().replace(/[-:]|\.\d+/g, '')
}

/** [BU82] An upload needs its name at the start, when another cluster may be choosing one for the same second. */
export function uniqueName(atMs: number, isEncrypted: boolean, kind: 'synod' | 'delta' = 'synod'): string {
  return `${fileStamp(atMs)}-${randomBytes(4).toString('hex')}.${kind}${isEncrypted ? '.age' : ''}`
}

/** Whether a node wrote this object on its schedule. Manual backups have a dot before the time. */
export function isScheduledName(file: string): boolean {
  return /-\d{8}T\d{6}Z-[\da-f]{8}\.(synod|delta)(\.age)?$/.test(file)
}

export function isDeltaName(file: string): boolean {
  return /Z-[\da-f]{8}\.delta(\.age)?$/.test(file)
}

/** [BU14, BU27] What must stay the same within one backup. Shards may move, and groups may change their members. */
export function layoutOf(map: Begin['map'], clusterVersion: number | undefined): string {
  const groups = dataGroups(map).map(({ group }) => group)
  const layout = JSON.stringify([clusterVersion, groups, map.ended, Object.keys(map.keyspaces).sort()])
  return createHash('sha256').update(layout).digest('hex')
}

/** Omits the shard map, whose boundaries are keys, and the security settings. */
export function labelOf(begin: Begin): BackupLabel {
  const { cluster, clusterId, timeline, madeMs, level, sequence, isUpgraded, recipients, map } = begin
  const header = { cluster, clusterId, timeline, madeMs, level, sequence, isUpgraded, recipients }
  return {
    ...header,
    retention: begin.retention,
    base: begin.base,
    map: { id: map.id },
    layout: layoutOf(map, level),
  }
}

export async function readBegin(file: string, plaintext: AsyncIterable<Uint8Array>): Promise<Begin> {
  for await (const frame of readFrames(file, plaintext)) {
    if (frame.type === 'begin') return frame
    break
  }
  throw new FileFailure(file, 'does not start with a shard map')
}

/** Needs no key. Undefined for an encrypted file without a label. Throws `Failure` if the file is not a backup. */
export async function readHeader(storage: ReadableStorage, file: string): Promise<BackupLabel | undefined> {
  const source = storage.read(file)
  try {
    const head = await readHead(source)
    if (isEncrypted(head)) {
      const label = labelIn<BackupLabel>(head)
      return label?.map && label.cluster && Number.isFinite(label.madeMs) ? label : undefined
    }
    const begin = await readBegin(file, prepend(head, source))
    return { ...labelOf(begin), salvage: begin.salvage }
  } finally {
    await source.return(undefined)
  }
}

/** Undefined if the file is not a backup, is archived, belongs to another user, or has just been deleted. */
export function readHeaderIfUsable(storage: ReadableStorage, file: string): Promise<BackupLabel | undefined> {
  return readHeader(storage, file).catch((error: unknown) =>
    isContentError(error) ? undefined : ignoring('ENOENT', 'EACCES')(error),
  )
}

async function logFiles(storage: ReadableStorage, backup: string): Promise<readonly FileEntry[] | undefined> {
  const listing = await storage.list(backup + logSuffix).catch(ignoring('ENOENT', 'ENOTDIR'))
  return listing?.files.toSorted((a, b) => (a.name < b.name ? -1 : 1))
}

/** In order, up to the first one that is missing. */
export async function listSegments(
  storage: ReadableStorage,
  backup: string,
): Promise<{ readonly segments: readonly Segment[]; readonly hasGap: boolean }> {
  const segments: Segment[] = []
  for (const { name, size } of (await logFiles(storage, backup)) ?? []) {
    if (!/^\d{10}(\.age)?$/.test(name)) continue
    const index = Number.parseInt(name, 10)
    if (index > segments.length) return { segments, hasGap: true }
    segments[index] = { file: within(backup + logSuffix, name), size }
  }
  return { segments, hasGap: false }
}

/** Throws `Failure` unless the segment is complete. */
export async function segmentFrames(file: string, plaintext: Uint8Array): Promise<BackupFrame[]> {
  const frames: BackupFrame[] = []
  for await (const frame of readFrames(file, [
    signature,
    plaintext,
    encodeFrame({ type: 'end', groups: [] }),
  ])) {
    if (frame.type !== 'end') frames.push(frame)
  }
  const [label] = frames
  if (label?.type === 'segment' && label.hasPoint === (frames.at(-1)?.type === 'moment')) return frames
  throw new FileFailure(file, 'is truncated')
}

/** Needs no key. Throws `Failure` if it is corrupt. */
export async function readSegmentLabel(storage: ReadableStorage, file: string): Promise<SegmentLabel> {
  const bytes = await readAll(storage.read(file))
  const label = isEncrypted(bytes) ? labelIn<SegmentLabel>(bytes) : (await segmentFrames(file, bytes))[0]
  if (label?.type === 'segment' && label.cuts && Number.isFinite(label.atMs) && 'hasPoint' in label)
    return label
  throw new FileFailure(file, 'has a corrupt header')
}

/** The base backup goes last, because it shows who must finish an interrupted removal. */
export async function removeBackup(storage: BackupStorage, backup: string): Promise<void> {
  const files = (await logFiles(storage, backup))?.map(({ name }) => within(backup + logSuffix, name))
  if (files !== undefined) {
    while (files.length > 0)
      await Promise.all(files.splice(-maxConcurrentRequests).map(file => storage.remove(file)))
    await storage.remove(backup + logSuffix)
  }
  await storage.remove(backup)
}
