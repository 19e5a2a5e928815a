/** Merges batches into the blocks of a state file, through one SQLite connection. Discard it after an error. */
import type { Database, RunResult, Statement } from 'better-sqlite3'
import {
  type Block,
  type Change,
  covers,
  decodeBlock,
  encodeBlock,
  keyBytes,
  largeEntryBytes,
  maxKey,
  mergeBytes,
  mergeEntries,
  type StoredBlock,
  splitBlock,
} from './block.ts'
import { missingBlock } from './block-reader.ts'
import { encodeHead, type Head, readHead } from './sqlite-schema.ts'
import type { StateBatch } from './state-files.ts'

/** A block that shrinks below this size is merged with its neighbours. */
const minBlockBytes = 1_024

type Lookup = Statement<[Buffer], [id: number, data: unknown]>

interface BlockRow extends StoredBlock {
  readonly id: number
}

export class BlockWriter {
  /** Includes the open transaction. */
  head: Head
  readonly #database: Database
  readonly #covering: Lookup
  readonly #preceding: Lookup
  readonly #insert: Statement<[Buffer, Buffer]>
  readonly #update: Statement<[Buffer, number]>
  readonly #delete: Statement<[number]>
  readonly #updateHead: Statement<[Buffer]>

  constructor(database: Database) {
    this.#database = database
    // [DF25] A freed page must keep neither erased values nor an old block with a valid checksum.
    database.pragma('secure_delete = ON')
    this.head = readHead(database)
    const last = (where: string): Lookup =>
      database.prepare(`SELECT id, data FROM blocks WHERE ${where} ORDER BY low DESC LIMIT 1`).raw() as Lookup
    this.#covering = last('low <= ?')
    this.#preceding = last('low < ?')
    this.#insert = database.prepare('INSERT INTO blocks (low, data) VALUES (?, ?)')
    this.#update = database.prepare('UPDATE blocks SET data = ? WHERE id = ?')
    this.#delete = database.prepare('DELETE FROM blocks WHERE id = ?')
    this.#updateHead = database.prepare('UPDATE head SET data = ?')
  }

  write(batch: StateBatch): void {
    if (!this.#database.inTransaction) this.#database.exec('BEGIN IMMEDIATE')
    let block: BlockRow | undefined
    let changes: Change[] = []
    let bytes = 0
    for (const at of sortedPositions(batch.keys)) {
      const key = keyBytes(batch.keys[at] as string)
      if (block === undefined || bytes >= mergeBytes || key.compare(block.high) >= 0) {
        if (block) this.#change(block, changes)
        block = this.#blockOf(key)
        changes = []
        bytes = 0
      }
      const value = batch.values[at]
      changes.push({ key, value })
      bytes += key.length + (value?.length ?? 0)
    }
    if (block) this.#change(block, changes)
    if (!batch.commit) return
    this.head.commits += 1
    expectOneRow(this.#updateHead.run(encodeHead(this.head)))
    this.#database.exec('COMMIT')
  }

  rollBack(): void {
    if (!this.#database.inTransaction) return
    this.#database.exec('ROLLBACK')
    this.head = readHead(this.#database)
  }

  #change(old: BlockRow, changes: readonly Change[]): void {
    const entries = mergeEntries(old.entries, changes)
    if (entries.equals(old.entries)) return
    const block = { low: old.low, high: old.high, entries }
    const hasShrunk = entries.length < old.entries.length
    if (hasShrunk && entries.length < minBlockBytes) this.#mergeWithNeighbours(old, block)
    else this.#replace(old, splitBlock(block, old.entries.equals(entries.subarray(0, old.entries.length))))
  }

  #mergeWithNeighbours(old: BlockRow, block: Block): void {
    let row = old
    let merged = block
    const next = old.high.equals(maxKey) ? undefined : this.#blockOf(old.high)
    if (next && next.entries.length <= largeEntryBytes) {
      merged = concatenate(merged, next)
      this.#remove(next)
    }
    if (merged.entries.length < minBlockBytes && old.low.length > 0) {
      const previous = readRow(this.#preceding, old.low)
      if (previous.entries.length <= largeEntryBytes) {
        merged = concatenate(previous, merged)
        this.#remove(old)
        row = previous
      }
    }
    this.#replace(row, splitBlock(merged, false))
  }

  /** The first block starts where `old` does, so it takes over the row and leaves the index unchanged. */
  #replace(old: BlockRow, blocks: readonly Block[]): void {
    this.#addToDigests(old.low, -old.checksum)
    for (const block of blocks) {
      const data = encodeBlock(block)
      expectOneRow(block === blocks[0] ? this.#update.run(data, old.id) : this.#insert.run(block.low, data))
      this.#addToDigests(block.low, data.readUInt32LE(0))
    }
  }

  #remove({ id, low, checksum }: BlockRow): void {
    expectOneRow(this.#delete.run(id))
    this.#addToDigests(low, -checksum)
  }

  #addToDigests(low: Buffer, amount: number): void {
    const { head } = this
    head.digest = (head.digest + amount) >>> 0
    if (low.compare(head.scrubKey) < 0) head.scrubDigest = (head.scrubDigest + amount) >>> 0
  }

  #blockOf(key: Buffer): BlockRow {
    const block = readRow(this.#covering, key)
    if (!covers(block, key)) throw missingBlock()
    return block
  }
}

function readRow(lookup: Lookup, key: Buffer): BlockRow {
  const row = lookup.get(key)
  if (row === undefined) throw missingBlock()
  const { low, high, entries, checksum } = decodeBlock(row[1])
  return { low, high, entries, checksum, id: row[0] }
}

function concatenate(first: Block, second: Block): Block {
  if (!first.high.equals(second.low)) throw missingBlock()
  return { low: first.low, high: second.high, entries: Buffer.concat([first.entries, second.entries]) }
}

function expectOneRow({ changes }: RunResult): void {
  if (changes !== 1) throw missingBlock()
}

/** The position of the last change of each key, in key order. */
function sortedPositions(keys: readonly string[]): number[] {
  return keys
    .map((_, at) => at)
    .sort((a, b) => (keys[a] === keys[b] ? b - a : (keys[a] as string) < (keys[b] as string) ? -1 : 1))
    .filter((at, rank, sorted) => rank === 0 || keys[at] !== keys[sorted[rank - 1] as number])
}
