/** Backups in a folder of a local disk or a network share. */
import { randomBytes } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { type DataDisk, DiskReservation } from '../disk-space.ts'
import { blockBytes, type IsolatedFs } from '../scheduled/isolated-fs.ts'
import {
  type BackupStorage,
  BlockWriter,
  type FileEntry,
  ignoring,
  type Listing,
  type NewFile,
  type ReadableStorage,
  type Write,
} from './storage.ts'

function lowestName({ files }: Listing): string | undefined {
  return files.map(({ name }) => name).sort()[0]
}

/** For commands and restores. Unlike a running node, they may block on a share, and need no write permission. */
export const readOnlyDisk: ReadableStorage = {
  async list(folder, prefix = '') {
    const files: FileEntry[] = []
    const folders: string[] = []
    for (const name of await readdir(folder)) {
      if (!name.startsWith(prefix)) continue
      const found = await stat(join(folder, name)).catch(ignoring('ENOENT'))
      if (found?.isDirectory()) folders.push(name)
      else if (found?.isFile()) files.push({ name, size: found.size, mtimeMs: found.mtimeMs })
    }
    return { files, folders }
  },
  firstFile: async (folder, prefix) => lowestName(await readOnlyDisk.list(folder, prefix)),
  async *read(file) {
    yield* createReadStream(file)
  },
  close() {},
}

/** [BU24, BU47] For a running node. */
export class Disk implements BackupStorage {
  readonly #fs: IsolatedFs
  readonly #dataDisk: DataDisk | undefined
  #hasExisted = false

  constructor(fs: IsolatedFs, dataDisk?: DataDisk) {
    this.#fs = fs
    this.#dataDisk = dataDisk
  }

  async prepare(folder: string): Promise<number> {
    // A folder that disappears is probably an unmounted share. Creating it again would put backups on the local disk.
    if (!this.#hasExisted) await this.#fs.call('mkdir', folder)
    const { totalBytes, freeBytes } = await this.#fs.call('volume', folder)
    this.#hasExisted = true
    return totalBytes > 0 ? freeBytes : Number.POSITIVE_INFINITY
  }

  list(folder: string, prefix = ''): Promise<Listing> {
    return this.#fs.call('list', folder, prefix)
  }

  async firstFile(folder: string, prefix: string): Promise<string | undefined> {
    return lowestName(await this.list(folder, prefix))
  }

  read(file: string): AsyncGenerator<Uint8Array> {
    return this.#fs.blocks(file)
  }

  async write({ name, draft, estimatedBytes, fill, check }: NewFile): Promise<string> {
    const space = this.#reservation('backup file', draft, estimatedBytes)
    let size = 0
    const append: Write = async block => {
      await space.take(block.length)
      size = await this.#fs.append(draft, size, block)
    }
    try {
      await this.#fs.call('create', draft)
      const blocks = new BlockWriter(() => 2 * blockBytes, append)
      await fill(blocks.write)
      await append(blocks.rest)
    } finally {
      space.release()
    }
    await check(draft)
    for (let attempt = 0; ; attempt++) {
      const file = name(attempt)
      if (await this.#fs.call('publish', draft, file)) return file
    }
  }

  async create(file: string, bytes: Uint8Array): Promise<boolean> {
    const draft = `${file}.${randomBytes(4).toString('hex')}.partial`
    await this.#fs.call('subfolder', dirname(file))
    await this.#fs.call('create', draft)
    try {
      await this.append(draft, 0, bytes)
      return await this.#fs.call('publish', draft, file)
    } finally {
      await this.remove(draft)
    }
  }

  async isCreateAtomic(): Promise<boolean> {
    return true
  }

  /** Returns the new size. Throws `ConcurrentWrite` unless the file has `size`. */
  async append(file: string, size: number, bytes: Uint8Array): Promise<number> {
    const space = this.#reservation('restore point', file)
    try {
      await space.take(bytes.length)
      return await this.#fs.append(file, size, bytes)
    } finally {
      space.release()
    }
  }

  touch(file: string): Promise<void> {
    return this.#fs.call('touch', file)
  }

  remove(file: string): Promise<void> {
    return this.#fs.call('remove', file)
  }

  close(): void {
    this.#fs.close()
  }

  #reservation(name: string, file: string, estimatedBytes?: number): DiskReservation {
    return new DiskReservation({
      name,
      folder: dirname(file),
      dataDisk: this.#dataDisk,
      estimatedBytes,
      measure: folder => this.#fs.call('volume', folder),
    })
  }
}
