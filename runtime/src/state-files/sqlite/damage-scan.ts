/**
 * [DF50 to DF53] Finds the blocks of a corrupt state file by reading every page. It needs neither the file's header nor
 * its schema, index, interior pages or free list. A temporary database sorts the blocks, so they need no heap.
 */
import Sqlite from 'better-sqlite3'
import { originalKey } from '../../storage/sqlite/stored-key.ts'
import { decodeBlock, EntryCursor, InvalidData, keyBytes, maxKey, noBytes } from '../block.ts'
import type { DamageReport, DamageScan, IntactEntries, LostRange } from '../damage-scan.ts'
import { correct, flip, readCell, readLeaf } from './leaf.ts'
import { RawPages } from './pages.ts'
import { pageBytes, withStateErrors } from './schema.ts'

interface FoundBlock {
  readonly low: Buffer
  readonly high: Buffer
  readonly checksum: number
  readonly page: number
  readonly offset: number
  readonly flipped: number | null
  /** By the file's checksum table. */
  readonly expected: number | null
}

/** Sums of block checksums, modulo 2^32. */
interface Digests {
  head: number | undefined
  intact: number
  /** As stored in the blocks that fail them. */
  damaged: number
  listed: number
}

const pagesPerStep = 256
const blocksPerStep = 512
const digestOffset = 12

/** Changes nothing. No connection may write the file meanwhile. Throws `StateCorrupt` if the file is missing. */
export function scanStateFile(path: string): DamageScan {
  return withStateErrors(path, () => new PageScan(path))
}

class PageScan implements DamageScan {
  readonly fileBytes: number
  scannedBytes = 0
  readonly #path: string
  readonly #pages: RawPages
  readonly #found: Sqlite.Database
  readonly #steps = this.#scan()
  #report: DamageReport | undefined

  constructor(path: string) {
    this.#path = path
    this.#pages = new RawPages(path)
    this.fileBytes = this.#pages.count * pageBytes
    this.#found = new Sqlite('').exec(`
      CREATE TABLE blocks (low, checksum, high, page, offset, flipped, id, PRIMARY KEY (low, checksum)) WITHOUT ROWID;
      CREATE TABLE listed (id INTEGER PRIMARY KEY, expected);
      BEGIN`)
  }

  step(): DamageReport | undefined {
    this.#report ??= withStateErrors(this.#path, () => this.#steps.next().value)
    return this.#report
  }

  read(from: string, maxBytes: number): IntactEntries {
    return withStateErrors(this.#path, () => {
      const start = keyBytes(from)
      const keys: string[] = []
      const values: Uint8Array[] = []
      const blocks = this.#found.prepare<[Buffer], FoundBlock>(
        "SELECT * FROM blocks WHERE low >= coalesce((SELECT max(low) FROM blocks WHERE low <= ?), x'') ORDER BY low",
      )
      let bytes = 0
      for (const block of blocks.iterate(start)) {
        if (bytes >= maxBytes) return { keys, values, next: keyText(block.low) }
        for (const entry = new EntryCursor(this.#entriesOf(block)); entry.next(); ) {
          if (entry.compare(start) < 0) continue
          keys.push(entry.keyText())
          values.push(entry.value())
          bytes += entry.end - entry.start
        }
      }
      return { keys, values, next: undefined }
    })
  }

  close(): void {
    if (!this.#found.open) return
    this.#found.close()
    this.#pages.close()
  }

  #entriesOf({ page, offset, flipped, checksum }: FoundBlock): Buffer {
    const data = readCell(this.#pages, flip(this.#pages.read(page), flipped), offset)?.data
    if (data && data.length > 4 && correct(data) && data.readUInt32LE(0) === checksum)
      return decodeBlock(data).entries
    throw new InvalidData('it changed while it was being read')
  }

  *#scan(): Generator<undefined, DamageReport> {
    const report = yield* this.#scanWithout(new Set())
    if (report.isVerified) return report
    // On a nearly full disk, freed pages keep their blocks.
    const free = this.#pages.freePages()
    if (free.size === 0) return report
    this.#found.exec('DELETE FROM blocks; DELETE FROM listed')
    return yield* this.#scanWithout(free)
  }

  /** [DF52] The checksums of the lost blocks must complete the digest. They come from those blocks, or from the table. */
  *#scanWithout(skipped: ReadonlySet<number>): Generator<undefined, DamageReport> {
    const { head, intact, damaged, listed } = yield* this.#collect(skipped)
    let withUnlisted = listed
    let isAllListed = true
    yield* this.#forEachBlock(({ checksum, expected }) => {
      if (expected === null) withUnlisted = (withUnlisted + checksum) >>> 0
      isAllListed &&= expected === checksum
    })
    let isCurrent: ((block: FoundBlock) => boolean) | undefined
    if (head === undefined ? isAllListed : head === intact || head === (intact + damaged) >>> 0)
      isCurrent = () => true
    else if (head === listed) isCurrent = ({ checksum, expected }) => expected === checksum
    else if (head === withUnlisted)
      isCurrent = ({ checksum, expected }) => (expected ?? checksum) === checksum
    return { lost: yield* this.#select(isCurrent), isVerified: isCurrent !== undefined }
  }

  *#collect(skipped: ReadonlySet<number>): Generator<undefined, Digests> {
    const addBlock = this.#found.prepare('INSERT OR IGNORE INTO blocks VALUES (?, ?, ?, ?, ?, ?, ?)')
    const addListed = this.#found.prepare('INSERT OR IGNORE INTO listed VALUES (?, ?)')
    const digests: Digests = { head: undefined, intact: 0, damaged: 0, listed: 0 }
    // The first page holds the schema.
    for (let page = 2; page <= this.#pages.count; page++) {
      if (skipped.has(page)) continue
      const { cells, flipped } = readLeaf(this.#pages, page)
      for (const { table, id, data, offset } of cells) {
        if (table === 'checksums') {
          const checksum = data.readIntBE(0, data.length) >>> 0
          addListed.run(id, checksum)
          digests.listed = (digests.listed + checksum) >>> 0
        } else if (table === 'head') {
          if (correct(data)) digests.head ??= data.readUInt32LE(digestOffset)
        } else if (correct(data)) {
          const { low, high, checksum } = decodeBlock(data)
          if (addBlock.run(low, checksum, high, page, offset, flipped, id).changes > 0)
            digests.intact = (digests.intact + checksum) >>> 0
        } else digests.damaged = (digests.damaged + data.readUInt32LE(0)) >>> 0
      }
      this.scannedBytes = page * pageBytes
      if (page % pagesPerStep === 0) yield
    }
    return digests
  }

  /** Discards stale blocks, and blocks that overlap: one of those is stale, but it is not known which. */
  *#select(isCurrent?: (block: FoundBlock) => boolean): Generator<undefined, LostRange[]> {
    const remove = this.#found.prepare('DELETE FROM blocks WHERE low = ? AND checksum = ?')
    let previous: FoundBlock | undefined
    yield* this.#forEachBlock(block => {
      if (isCurrent?.(block) === false) return void remove.run(block.low, block.checksum)
      if (previous && block.low.compare(previous.high) < 0)
        for (const { low, checksum } of [previous, block]) remove.run(low, checksum)
      if (!previous || block.high.compare(previous.high) > 0) previous = block
    })
    const lost: LostRange[] = []
    let fence = noBytes
    yield* this.#forEachBlock(({ low, high }) => {
      if (!low.equals(fence)) lost.push({ from: keyText(fence), to: keyText(low) })
      fence = high
    })
    if (!fence.equals(maxKey)) lost.push({ from: keyText(fence), to: undefined })
    return lost
  }

  *#forEachBlock(visit: (block: FoundBlock) => void): Generator<undefined, void> {
    const after = this.#found.prepare<[Buffer, number], FoundBlock>(`
      SELECT * FROM blocks LEFT JOIN listed USING (id)
      WHERE (low, checksum) > (?, ?) ORDER BY low, checksum LIMIT ${blocksPerStep}`)
    for (let blocks = after.all(noBytes, -1); blocks.length > 0; ) {
      for (const block of blocks) visit(block)
      yield
      const { low, checksum } = blocks.at(-1) as FoundBlock
      blocks = after.all(low, checksum)
    }
  }
}

function keyText(key: Buffer): string {
  return originalKey(key.toString())
}
