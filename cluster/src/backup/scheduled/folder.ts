/** One cluster's scheduled backups in a folder or bucket that other clusters may share. */

import { basename, dirname } from 'node:path'
import type { Log } from '@synod/runtime/host'
import { isBucket, recipientsOf } from '../../config/backup.ts'
import type { BackupSettings } from '../../config/config.ts'
import { serialQueue } from '../../process/async.ts'
import { codeOf, Failure } from '../../process/failure.ts'
import { AppendedLog, type ArchiveLog, SegmentedLog } from '../archive-log.ts'
import type { DataDisk } from '../disk-space.ts'
import { sendBackup } from '../encode.ts'
import { checkSha256 } from '../encryption.ts'
import { type BackupHeader, readFrames } from '../format.ts'
import type { Point } from '../head/record.ts'
import {
  checksumFile,
  fileStamp,
  keepFile,
  listSegments,
  maxConcurrentRequests,
  readHeaderIfUsable,
  readSegmentLabel,
  removeBackup,
  segmentFile,
  uniqueName,
} from '../segments.ts'
import type { BackupStream } from '../source.ts'
import { Bucket } from '../storage/bucket.ts'
import { Disk } from '../storage/disk.ts'
import {
  type BackupStorage,
  BucketError,
  type FileEntry,
  ignoring,
  isContentError,
  readAll,
  within,
} from '../storage/storage.ts'
import type { IsolatedFs } from './isolated-fs.ts'
import {
  type BackupFile,
  expired,
  expiredInherited,
  type InheritedFile,
  inheritedBy,
  inOrder,
  isOwnedBy,
  type LabeledFile,
  type Owner,
  withoutBases,
} from './retention.ts'

export interface FolderPorts {
  readonly cluster: string
  /** Letters and digits that identify this node's temporary files, also after a restart. */
  readonly writerId: string
  /** Undefined in the first seconds of a node without data. */
  owner(): Owner | undefined
  wallMs(): number
  monotonicMs(): number
  readonly log: Log
  readonly dataDisk?: DataDisk
  /** In a bucket. */
  readonly head?:
    | {
        /** The backup with the current point. `isOwn` tells whether this cluster holds the claim. */
        currentBackup():
          | { readonly file: string; readonly segments: number; readonly isOwn: boolean }
          | undefined
      }
    | undefined
}

/** What is known about a file while its size and modification time stay the same. */
interface CachedFile extends FileEntry {
  readonly unchangedSinceMs: number
  readonly begin: BackupHeader | undefined
  isIntact?: boolean
}

const backupName = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z(?:-[\da-f]{8})?\.(?:synod|delta)(?:\.age)?$/
const draftName = /^\d{8}T\d{6}Z\.synod(\.\w+)?\.partial$/
const spoolName = /^\w+\.next$/
const maxIdleMs = 600_000

export class BackupFolder {
  readonly log: ArchiveLog
  /** As of the last scan. */
  freeBytes: number = Number.POSITIVE_INFINITY
  readonly #settings: BackupSettings
  readonly #storage: BackupStorage
  readonly #recipients: readonly string[] | undefined
  readonly #ports: FolderPorts
  #cache = new Map<string, CachedFile>()
  #backups: readonly LabeledFile[] = []
  #all: readonly LabeledFile[] = []
  #written: string | undefined
  #inherited: readonly InheritedFile[] = []
  #draft: string | undefined
  readonly #serially = serialQueue()

  constructor(settings: BackupSettings, fs: IsolatedFs, ports: FolderPorts) {
    this.#settings = settings
    this.#ports = ports
    this.#storage = isBucket(settings.folder) ? new Bucket() : new Disk(fs, ports.dataDisk)
    this.#recipients = recipientsOf(settings.encryption)
    const spoolOf = (tag: string): string => this.#path(`${tag}.next`)
    this.log =
      isBucket(settings.folder) || this.#recipients !== undefined
        ? new SegmentedLog({
            storage: this.#storage,
            recipients: this.#recipients,
            spoolOf,
            sizeOf: file => this.#cache.get(file)?.size,
          })
        : new AppendedLog(fs, spoolOf(ports.writerId), ports.dataDisk)
  }

  close(): void {
    this.#storage.close()
  }

  /** Whether a request is running that its size may make slow. */
  get isUploading(): boolean {
    return this.#storage instanceof Bucket && this.#storage.isUploading
  }

  /** As of the last scan. */
  has(file: string): boolean {
    return this.#cache.has(file) && this.#cache.get(file)?.isIntact !== false
  }

  /** As of the last scan. */
  get newest(): BackupFile | undefined {
    return this.#backups.findLast(({ file }) => this.#cache.get(file)?.isIntact !== false)
  }

  get nextSequence(): number {
    return 1 + this.#backups.reduce((max, { sequence = 0 }) => Math.max(max, sequence), 0)
  }

  /**
   * Scans run one at a time, so an old listing never replaces a newer one. The holder of a claim knows its newest backup, so
   * it reads the headers of the others only with `readsAll`.
   */
  scan(readsAll = false): Promise<void> {
    return this.#serially(() => this.#scan(readsAll))
  }

  /** [BU4, BU7] Returns the file, which was read back, and never replaces another. */
  async write(pieces: BackupStream, atMs: number, kind?: 'delta'): Promise<string> {
    const draft = this.#path(`${fileStamp(atMs)}.synod.${this.#ports.writerId}.partial`)
    this.#draft = draft
    const recipients = this.#recipients
    let sha256: string | undefined
    try {
      const file = await this.#storage.write({
        draft,
        estimatedBytes: pieces.estimatedBytes,
        name: attempt =>
          this.#path(
            this.log.isImmutable
              ? uniqueName(atMs, recipients !== undefined, kind)
              : `${fileStamp(atMs + attempt * 1_000)}.synod`,
          ),
        async fill(write) {
          if (recipients === undefined) for await (const piece of pieces) await write(piece)
          else sha256 = (await sendBackup(pieces, write, { encryption: { recipients } })).sha256
        },
        check: stored => this.#verify(stored, sha256),
      })
      if (sha256 !== undefined) await this.#storage.create(checksumFile(file), Buffer.from(sha256))
      this.#written = file
      return file
    } catch (error) {
      // After a timeout or in an outage, this would only delay the report. The next scan removes the draft.
      const isReachable =
        !(error instanceof BucketError) && (error instanceof Failure || codeOf(error) !== '')
      if (isReachable) await this.#removeTemporary(draft)
      throw error
    } finally {
      this.#draft = undefined
      await pieces[Symbol.asyncIterator]().return?.()
    }
  }

  /** The restore point at the end of the newest backup, as of the last scan. */
  async readLastPoint(): Promise<Pick<Point, 'file' | 'atMs' | 'slots'> | undefined> {
    const file = this.newest?.file
    if (file === undefined) return undefined
    const last = (await listSegments(this.#storage, file)).segments.at(-1)
    if (last === undefined) return undefined
    const { hasPoint, atMs, cuts } = await readSegmentLabel(this.#storage, last.file)
    const slots = Object.fromEntries(Object.entries(cuts).map(([group, [slot]]) => [group, slot]))
    return hasPoint ? { file, atMs, slots } : undefined
  }

  /** Returns a deleted segment that the current point needs. The backup with that point then counts as corrupt (BU103). */
  async findMissingSegment(): Promise<string | undefined> {
    const current = this.#ports.head?.currentBackup()
    if (!current?.isOwn) return undefined
    let { file, segments } = current
    for (;;) {
      const found = (await listSegments(this.#storage, file)).segments.length
      // Retention may delete a backup as soon as another one has the current point.
      if (this.#ports.head?.currentBackup()?.file !== current.file) return undefined
      if (found < segments) {
        const cached = this.#cache.get(current.file)
        if (cached !== undefined) cached.isIntact = false
        return segmentFile(file, found)
      }
      const base = this.#cache.get(file)?.begin?.base
      if (base === undefined) return undefined
      file = within(this.#settings.folder, base.name)
      segments = base.segments
    }
  }

  /** [BU20] Deletes expired backups, after verifying those that supersede them. */
  async prune(): Promise<void> {
    if (this.#ports.head !== undefined) await this.scan(true)
    const backups = this.#backups
    const corrupt = new Set<string>()
    let old = expired(backups, this.#settings)
    for (let at = backups.length - 1; old.length > 0 && at >= old.length; at--) {
      const { file } = backups[at] as BackupFile
      if (!(await this.#isIntact(file))) old = expired(backups, this.#settings, corrupt.add(file))
    }
    const current = this.#ports.head?.currentBackup()
    // The ancestors of a side timeline belong to the current one.
    const inherited = current?.isOwn === false ? [] : await this.#expiredInherited(backups.slice(old.length))
    const unused = current?.isOwn ? await this.#unusedDeltas([...inherited, ...old]) : []
    const candidates = [...unused, ...inherited, ...old].filter(({ file }) => file !== current?.file)
    for (const { file } of withoutBases(candidates, this.#all)) await removeBackup(this.#storage, file)
  }

  /** A process that crashed before its first point leaves a delta without any write, which would keep its base forever. */
  async #unusedDeltas(bases: readonly BackupFile[]): Promise<readonly BackupFile[]> {
    const names = new Set(bases.map(({ file }) => basename(file)))
    const history = new Set([...this.#inherited, ...this.#backups].map(({ file }) => file))
    const unused: BackupFile[] = []
    for (const backup of this.#all) {
      if (!names.has(backup.base?.name ?? '') || history.has(backup.file)) continue
      if ((await listSegments(this.#storage, backup.file)).segments.length === 0) unused.push(backup)
    }
    return unused
  }

  /** [BU89] The expired backups of ancestor timelines that have no restore point after the fork. */
  async #expiredInherited(own: readonly BackupFile[]): Promise<readonly BackupFile[]> {
    const inherited = this.#inherited
    const removable = new Set<InheritedFile>()
    for (const backup of expiredInherited(inherited, own, this.#settings))
      if (await this.#endsAtFork(backup)) removable.add(backup)
    if (removable.size === 0) return []
    // A process that restores at each start has many backups, and must not download them all each time.
    const corrupt = new Set<string>()
    let intact = 0
    for (const { file } of [...inherited, ...own].filter(({ base }) => base === undefined).reverse()) {
      if (!(await this.#isIntact(file))) corrupt.add(file)
      else if (++intact >= this.#settings.keep) break
    }
    return expiredInherited(inherited, own, this.#settings, corrupt).filter(backup => removable.has(backup))
  }

  /** False if its timeline may have writes that this cluster lacks. */
  async #endsAtFork({ begin, timelineFiles, forkedAtMs }: InheritedFile): Promise<boolean> {
    const marker = keepFile(this.#settings.folder, begin.timeline?.id ?? begin.clusterId ?? '')
    if ((await this.#storage.firstFile(dirname(marker), basename(marker))) !== undefined) return false
    if (forkedAtMs === Number.POSITIVE_INFINITY) return true
    if (timelineFiles.some(({ begin }) => begin.madeMs > forkedAtMs)) return false
    // The previous backup receives the restore points until the newest one is complete.
    for (const { file } of timelineFiles.slice(-2)) {
      const last = (await listSegments(this.#storage, file)).segments.at(-1)
      try {
        if (last && (await readSegmentLabel(this.#storage, last.file)).atMs > forkedAtMs) return false
      } catch (error) {
        if (isContentError(error) || ['ENOENT', 'EACCES'].includes(codeOf(error))) return false
        throw error
      }
    }
    return true
  }

  async #scan(readsAll: boolean): Promise<void> {
    const { folder } = this.#settings
    const { cluster, monotonicMs, wallMs } = this.#ports
    this.freeBytes = await this.#storage.prepare(folder)
    const { files: entries } = await this.#storage.list(folder, `${cluster}-`)
    const owner = this.#ports.owner()
    const cache = new Map<string, CachedFile>()
    const found: LabeledFile[] = []
    // A bucket's own clock dates its objects, so a short-lived process can tell how long one has been unchanged.
    const serverMs = isBucket(folder)
      ? entries.reduce((max, { mtimeMs }) => Math.max(max, mtimeMs), 0)
      : undefined
    const current = this.#ports.head?.currentBackup()
    const needed = new Set([current?.file, this.#written])
    const isNeeded = (file: string): boolean => readsAll || !current?.isOwn || needed.has(file)
    const inspect = async (entry: FileEntry): Promise<void> => {
      const suffix = entry.name.slice(cluster.length + 1)
      const file = this.#path(suffix)
      const atMs = timeOf(suffix)
      let cached = this.#cache.get(file)
      if (cached === undefined && !Number.isNaN(atMs) && !isNeeded(file)) return
      if (cached?.size !== entry.size || cached.mtimeMs !== entry.mtimeMs) {
        const begin = Number.isNaN(atMs) ? undefined : await readHeaderIfUsable(this.#storage, file)
        const idleMs = serverMs === undefined ? 0 : serverMs - entry.mtimeMs
        cached = { ...entry, begin, unchangedSinceMs: monotonicMs() - idleMs }
      }
      cache.set(file, cached)
      const { begin } = cached
      if (begin)
        found.push({ file, atMs, bytes: entry.size, sequence: begin.sequence, base: begin.base, begin })
      else if (this.#isAbandoned(suffix, cached)) await this.#removeTemporary(file)
    }
    const batch = isBucket(folder) ? maxConcurrentRequests : 1
    for (let at = 0; at < entries.length; at += batch)
      await Promise.all(entries.slice(at, at + batch).map(inspect))
    // A delta restores nothing without its whole chain, so a full backup must then replace it.
    const delta = current?.isOwn ? cache.get(current.file) : undefined
    for (
      let base = delta?.begin?.base;
      base !== undefined && delta !== undefined && delta.isIntact !== false;
    ) {
      const file = within(folder, base.name)
      const entry = entries.find(({ name }) => name === basename(file))
      needed.add(file)
      if (entry === undefined) {
        delta.isIntact = false
        this.#ports.log(
          'error',
          'a backup that the current data needs was deleted, so a full backup follows',
          { file },
        )
      } else if (base.depth > 1 && !cache.has(file)) await inspect(entry)
      base = cache.get(file)?.begin?.base
    }
    this.#cache = cache
    this.#all = found
    if (owner === undefined) return
    // A node that joined or lost its disk after the upgrade learns of it from the backups of its peers.
    const isUpgraded =
      owner.isUpgraded ||
      found.some(({ begin }) => begin.isUpgraded && begin.clusterId !== null && isOwnedBy(begin, owner))
    this.#backups = inOrder(
      found.filter(({ begin }) => isOwnedBy(begin, { ...owner, isUpgraded })),
      wallMs(),
    )
    if (isBucket(folder)) this.#inherited = inheritedBy(this.#backups[0]?.begin.timeline, found)
    // [BU93] A failed scan stops backups and restore points. A restored cluster looks at the timeline that it came from.
    const previous =
      this.#backups.at(-1) ??
      inOrder(
        found.filter(
          ({ begin }) =>
            owner.parentId !== undefined && (begin.timeline?.id ?? begin.clusterId) === owner.parentId,
        ),
        wallMs(),
      ).at(-1)
    if (this.#settings.encryption === undefined && previous?.file.endsWith('.age')) {
      throw new Error(
        `${previous.file} is encrypted, but this node has no backup.encryption: add it, or set it to false to write plaintext`,
      )
    }
  }

  /** [BU25] The wall clock alone never decides: it may differ from the file server's. */
  #isAbandoned(suffix: string, { unchangedSinceMs, mtimeMs }: CachedFile): boolean {
    const { writerId, monotonicMs, wallMs } = this.#ports
    const { everyMs, momentsMs } = this.#settings
    const idleMs = monotonicMs() - unchangedSinceMs
    if (spoolName.test(suffix)) return idleMs > maxIdleMs + momentsMs
    if (!draftName.test(suffix) || this.#path(suffix) === this.#draft) return false
    if (suffix.endsWith(`.${writerId}.partial`)) return true
    // The draft of an upload changes only once per part.
    const minIdleMs = isBucket(this.#settings.folder) ? 120_000 : 5_000
    return idleMs >= minIdleMs && Math.max(idleMs, wallMs() - mtimeMs) >= Math.min(maxIdleMs, 4 * everyMs)
  }

  async #removeTemporary(file: string): Promise<void> {
    await removeBackup(this.#storage, file).catch((error: unknown) => {
      this.#ports.log('warn', 'cannot remove a temporary backup file', { file, why: String(error) })
    })
  }

  async #isIntact(file: string): Promise<boolean> {
    const cached = this.#cache.get(file)
    if (cached === undefined) return false
    cached.isIntact ??= await this.#verify(file, await this.#storedChecksum(file)).then(
      () => true,
      (error: unknown) => {
        if (!isContentError(error)) throw error
        this.#ports.log('error', 'a backup is corrupt, so an older one is retained', { why: error.message })
        return false
      },
    )
    return cached.isIntact
  }

  /** Undefined for an unencrypted file. Empty if the writer stopped before it had verified the file. */
  async #storedChecksum(file: string): Promise<string | undefined> {
    if (!file.endsWith('.age')) return undefined
    const stored = await readAll(this.#storage.read(checksumFile(file))).catch(ignoring('ENOENT'))
    return stored?.toString() ?? ''
  }

  async #verify(file: string, sha256: string | undefined): Promise<void> {
    if (sha256 !== undefined) return checkSha256(file, this.#readBack(file), sha256)
    for await (const _ of readFrames(file, this.#readBack(file)));
  }

  async *#readBack(file: string): AsyncGenerator<Uint8Array> {
    let touchedMs = this.#ports.monotonicMs()
    for await (const block of this.#storage.read(file)) {
      yield block
      if (file !== this.#draft || this.#ports.monotonicMs() - touchedMs < 1_000) continue
      // [BU25] Other nodes remove a draft that has stopped changing.
      await this.#storage.touch(file)
      touchedMs = this.#ports.monotonicMs()
    }
  }

  #path(suffix: string): string {
    return within(this.#settings.folder, `${this.#ports.cluster}-${suffix}`)
  }
}

/** The name of the cluster, if this is the name of a scheduled backup. */
export function clusterOfBackup(name: string): string | undefined {
  const [, cluster, suffix = ''] = /^(.+)-(\d{8}T.*)$/.exec(name) ?? []
  return backupName.test(suffix) ? cluster : undefined
}

function timeOf(suffix: string): number {
  return backupName.test(suffix) ? Date.parse(suffix.replace(backupName, '$1-$2-$3T$4:$5:$6Z')) : Number.NaN
}
