/** One cluster's scheduled backups in a folder that other clusters may share. */
import { join } from 'node:path'
import type { Log } from '@synod/runtime/host'
import type { BackupSettings } from '../../config/config.ts'
import { codeOf, Failure } from '../../process/failure.ts'
import { type DataDisk, DiskReservation } from '../disk-space.ts'
import { type Begin, readFrames } from '../format.ts'
import type { BackupStream } from '../source.ts'
import { blockBytes, type FileEntry, type IsolatedFs } from './isolated-fs.ts'
import { type BackupFile, expired, inOrder, isOwnedBy, type Owner } from './retention.ts'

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
}

/** What is known about a file while its size and modification time stay the same. */
interface CachedFile extends FileEntry {
  readonly unchangedSinceMs: number
  readonly begin: Begin | undefined
  isIntact?: boolean
}

const backupName = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z\.synod$/
const draftName = /^\d{8}T\d{6}Z\.synod(\.\w+)?\.partial$/
const spoolName = /^\w+\.next$/
const maxIdleMs = 600_000

export class BackupFolder {
  /** Holds restore points until a backup exists to which they can be appended. */
  readonly spool: string
  /** As of the last scan. */
  freeBytes: number = Number.POSITIVE_INFINITY
  readonly #settings: BackupSettings
  readonly #fs: IsolatedFs
  readonly #ports: FolderPorts
  #cache = new Map<string, CachedFile>()
  #backups: readonly BackupFile[] = []
  #draft: string | undefined
  #hasExisted = false
  #scanning: Promise<unknown> = Promise.resolve()

  constructor(settings: BackupSettings, fs: IsolatedFs, ports: FolderPorts) {
    this.#settings = settings
    this.#fs = fs
    this.#ports = ports
    this.spool = this.#path(`${ports.writerId}.next`)
  }

  /** As of the last scan. */
  get newest(): BackupFile | undefined {
    return this.#backups.findLast(({ file }) => this.#cache.get(file)?.isIntact !== false)
  }

  get nextSequence(): number {
    return 1 + this.#backups.reduce((max, { sequence = 0 }) => Math.max(max, sequence), 0)
  }

  /** Scans run one at a time, so an old listing never replaces a newer one. */
  scan(): Promise<void> {
    const scan = (): Promise<void> => this.#scan()
    const scanning = this.#scanning.then(scan, scan)
    this.#scanning = scanning
    return scanning
  }

  /** [BU4, BU7] Returns the file, which appears only after it was read back, and never replaces another. */
  async write(pieces: BackupStream, atMs: number): Promise<string> {
    const draft = this.#path(`${stampOf(atMs)}.synod.${this.#ports.writerId}.partial`)
    this.#draft = draft
    const space = this.reservation('backup file', pieces.estimatedBytes)
    try {
      await this.#fs.call('create', draft)
      let size = 0
      for await (const block of inBlocks(pieces)) {
        await space.take(block.length)
        size = await this.#fs.append(draft, size, block)
      }
      space.release()
      await this.#verify(draft)
      for (let ms = atMs; ; ms += 1_000) {
        const file = this.#path(`${stampOf(ms)}.synod`)
        if (await this.#fs.call('publish', draft, file)) return file
      }
    } catch (error) {
      // After a timeout, this would only delay the report. The next scan removes the draft.
      if (error instanceof Failure || codeOf(error) !== '') await this.#removeTemporary(draft)
      throw error
    } finally {
      this.#draft = undefined
      space.release()
      await pieces[Symbol.asyncIterator]().return?.()
    }
  }

  /** [BU47] */
  reservation(name: string, estimatedBytes?: number): DiskReservation {
    const { folder } = this.#settings
    const { dataDisk } = this.#ports
    return new DiskReservation({
      name,
      folder,
      dataDisk,
      estimatedBytes,
      measure: () => this.#fs.call('volume', folder),
    })
  }

  /** [BU20] Deletes expired backups, after verifying those that supersede them. */
  async prune(): Promise<void> {
    const backups = this.#backups
    const corrupt = new Set<string>()
    let old = expired(backups, this.#settings)
    for (let at = backups.length - 1; old.length > 0 && at >= old.length; at--) {
      const { file } = backups[at] as BackupFile
      if (!(await this.#isIntact(file))) old = expired(backups, this.#settings, corrupt.add(file))
    }
    for (const { file } of old) await this.#fs.call('remove', file)
  }

  async #scan(): Promise<void> {
    const { folder } = this.#settings
    const { cluster, monotonicMs, wallMs } = this.#ports
    // A folder that disappears is probably an unmounted share. Creating it again would put backups on the local disk.
    if (!this.#hasExisted) await this.#fs.call('mkdir', folder)
    const entries = await this.#fs.call('list', folder, `${cluster}-`)
    this.#hasExisted = true
    const { totalBytes, freeBytes } = await this.#fs.call('volume', folder)
    if (totalBytes > 0) this.freeBytes = freeBytes
    const owner = this.#ports.owner()
    const cache = new Map<string, CachedFile>()
    const found: (BackupFile & { readonly begin: Begin })[] = []
    for (const entry of entries) {
      const suffix = entry.name.slice(cluster.length + 1)
      const file = this.#path(suffix)
      const atMs = timeOf(suffix)
      let cached = this.#cache.get(file)
      if (cached?.size !== entry.size || cached.mtimeMs !== entry.mtimeMs) {
        const begin = Number.isNaN(atMs) ? undefined : await this.#readBegin(file)
        cached = { ...entry, begin, unchangedSinceMs: monotonicMs() }
      }
      cache.set(file, cached)
      const { begin } = cached
      if (begin) found.push({ file, atMs, bytes: entry.size, sequence: begin.sequence, begin })
      else if (this.#isAbandoned(suffix, cached)) await this.#removeTemporary(file)
    }
    this.#cache = cache
    if (owner === undefined) return
    // A node that joined or lost its disk after the upgrade learns of it from the backups of its peers.
    const isUpgraded =
      owner.isUpgraded ||
      found.some(({ begin }) => begin.isUpgraded && begin.clusterId !== null && isOwnedBy(begin, owner))
    this.#backups = inOrder(
      found.filter(({ begin }) => isOwnedBy(begin, { ...owner, isUpgraded })),
      wallMs(),
    )
  }

  /** [BU25] The wall clock alone never decides: it may differ from the file server's. */
  #isAbandoned(suffix: string, { unchangedSinceMs, mtimeMs }: CachedFile): boolean {
    const { writerId, monotonicMs, wallMs } = this.#ports
    const { everyMs, momentsMs } = this.#settings
    const idleMs = monotonicMs() - unchangedSinceMs
    if (spoolName.test(suffix)) return idleMs > maxIdleMs + momentsMs
    if (!draftName.test(suffix) || this.#path(suffix) === this.#draft) return false
    if (suffix.endsWith(`.${writerId}.partial`)) return true
    return idleMs >= 5_000 && Math.max(idleMs, wallMs() - mtimeMs) >= Math.min(maxIdleMs, 4 * everyMs)
  }

  async #removeTemporary(file: string): Promise<void> {
    await this.#fs.call('remove', file).catch((error: unknown) => {
      this.#ports.log('warn', 'cannot remove a temporary backup file', { file, why: String(error) })
    })
  }

  /** Undefined if the file is not a backup, belongs to another user, or has just been deleted. */
  async #readBegin(file: string): Promise<Begin | undefined> {
    try {
      const { value } = await readFrames(file, this.#fs.blocks(file)).next()
      return value?.type === 'begin' ? value : undefined
    } catch (error) {
      if (error instanceof Failure || ['ENOENT', 'EACCES'].includes(codeOf(error))) return undefined
      throw error
    }
  }

  async #isIntact(file: string): Promise<boolean> {
    const cached = this.#cache.get(file)
    if (cached === undefined) return false
    cached.isIntact ??= await this.#verify(file).then(
      () => true,
      (error: unknown) => {
        if (!(error instanceof Failure)) throw error
        this.#ports.log('error', 'a backup is corrupt, so an older one is retained', { why: error.message })
        return false
      },
    )
    return cached.isIntact
  }

  async #verify(file: string): Promise<void> {
    let touchedMs = this.#ports.monotonicMs()
    for await (const _ of readFrames(file, this.#fs.blocks(file))) {
      if (file !== this.#draft || this.#ports.monotonicMs() - touchedMs < 1_000) continue
      // [BU25] Other nodes remove a draft that has stopped changing.
      await this.#fs.call('touch', file)
      touchedMs = this.#ports.monotonicMs()
    }
  }

  #path(suffix: string): string {
    return join(this.#settings.folder, `${this.#ports.cluster}-${suffix}`)
  }
}

async function* inBlocks(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const buffered: Uint8Array[] = []
  let bytes = 0
  for await (const piece of pieces) {
    buffered.push(piece)
    bytes += piece.length
    if (bytes < blockBytes) continue
    yield Buffer.concat(buffered.splice(0))
    bytes = 0
  }
  yield Buffer.concat(buffered)
}

/** `20261224T075200Z` sorts by time and is a valid name on every file system. */
function stampOf(ms: number): string {
  return new Date(ms).toISOString().replace(/[-:]|\.\d+/g, '')
}

function timeOf(suffix: string): number {
  return backupName.test(suffix) ? Date.parse(suffix.replace(backupName, '$1-$2-$3T$4:$5:$6Z')) : Number.NaN
}
