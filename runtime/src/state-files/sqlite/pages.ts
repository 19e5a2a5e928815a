/** Reads the committed pages of a state file without SQLite, which rejects a file with a damaged structure. */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { committedPages } from '../../storage/wal/format.ts'
import { InvalidData } from '../block.ts'
import { pageBytes } from './schema.ts'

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

/** See https://www.sqlite.org/fileformat2.html#pointer_map_or_ptrmap_pages. */
const mapEntryBytes = 5
const pagesPerMap = 1 + Math.floor(pageBytes / mapEntryBytes)
const freeType = 2

/** [DF55] Compares the free list with the pointer map, if the file has one. No connection may be open. */
export function checkFreeList(path: string): void {
  const pages = new RawPages(path)
  try {
    const header = pages.read(1)
    if (header.readUInt32BE(52) === 0) return
    const free = pages.freePages()
    const maps = Map.groupBy(free, page => page - ((page - 2) % pagesPerMap))
    const isMapped = [...maps].every(([number, listed]) => {
      const map = pages.read(number)
      return listed.every(page => map[(page - number - 1) * mapEntryBytes] === freeType)
    })
    if (!isMapped || free.size !== header.readUInt32BE(36)) throw new InvalidData('its free list is invalid')
  } finally {
    pages.close()
  }
}
