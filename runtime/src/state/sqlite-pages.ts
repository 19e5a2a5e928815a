/** Reads the committed pages of a state file without SQLite, which rejects a file with a damaged structure. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { committedPages } from '../storage/wal-format.ts'
import { pageBytes } from './sqlite-schema.ts'

export class RawPages {
  readonly count: number
  readonly #file: number
  readonly #log: number | undefined
  readonly #logOffsets: ReadonlyMap<number, number>

  constructor(path: string) {
    const { offsets, pageCount } = committedPages(`${path}-wal`)
    this.#logOffsets = offsets
    this.#file = openSync(path, 'r')
    try {
      this.count = pageCount ?? Math.ceil(fstatSync(this.#file).size / pageBytes)
      this.#log = offsets.size > 0 ? openSync(`${path}-wal`, 'r') : undefined
    } catch (error) {
      closeSync(this.#file)
      throw error
    }
  }

  /** Numbers start at 1. A page that is missing or on an unreadable sector consists of zeros. */
  read(number: number): Buffer {
    const page = Buffer.alloc(pageBytes)
    if (number < 1 || number > this.count) return page
    const offset = this.#logOffsets.get(number)
    try {
      if (offset === undefined) readSync(this.#file, page, 0, pageBytes, (number - 1) * pageBytes)
      else readSync(this.#log as number, page, 0, pageBytes, offset)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EIO') throw error
    }
    return page
  }

  /** Damage can make the result wrong in any way. See https://www.sqlite.org/fileformat2.html#the_freelist. */
  freePages(): ReadonlySet<number> {
    const free = new Set<number>()
    for (let next = this.read(1).readUInt32BE(32); next !== 0 && !free.has(next); ) {
      free.add(next)
      const trunk = this.read(next)
      const end = Math.min(8 + 4 * trunk.readUInt32BE(4), pageBytes)
      for (let at = 8; at < end; at += 4) free.add(trunk.readUInt32BE(at))
      next = trunk.readUInt32BE(0)
    }
    return free
  }

  close(): void {
    closeSync(this.#file)
    if (this.#log !== undefined) closeSync(this.#log)
  }
}
