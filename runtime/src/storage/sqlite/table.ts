/**
 * The table of rows, which holds everything that has left the journal. Each row is verified when it is read. The
 * table also keeps the digest of all rows and the list of known damage.
 */
import type Database from 'better-sqlite3'
import type { KeyRange } from '../../actor.ts'
import type { ActorId } from '../../address.ts'
import { decode, encode } from '../../codec.ts'
import { rowChecksum } from '../checksum.ts'
import { DamagedRow } from '../corruption.ts'
import { missingEntry } from '../journal/corrupt-entry.ts'
import type { RowWriter } from '../journal/merge.ts'
import { CorruptRows, checkTableDigest, findCorruptRows } from './corruption-check.ts'
import type { Guard } from './guard.ts'
import { LargeRows } from './large-rows.ts'
import type { Meta } from './meta.ts'
import type { Statements, StoredRow } from './statements.ts'
import { aboveAllKeys, originalKey, storedKey, successor } from './stored-key.ts'
import type { TableDigest } from './table-digest.ts'

/** How much a walk over rows reads at a time, so that it neither holds all rows nor keeps a statement open. */
const chunkRows = 256
const chunkBytes = 2_097_152

export class Table {
  /** Also updates the digest. Use it inside a transaction. */
  readonly writer: RowWriter
  readonly digest: TableDigest
  damage = new CorruptRows([], new Set())
  readonly #database: Database.Database
  readonly #guard: Guard
  readonly #statements: Statements
  readonly #meta: Meta

  /** `statements` report each overwritten row to `digest`. */
  constructor(
    database: Database.Database,
    guard: Guard,
    statements: Statements,
    meta: Meta,
    digest: TableDigest,
    largeBytes: number,
  ) {
    this.#database = database
    this.#guard = guard
    this.#statements = statements
    this.#meta = meta
    this.digest = digest
    this.writer = rowWriter(statements, new LargeRows(database, largeBytes), meta, digest)
  }

  /** Called at the open, before anything is moved. `turn` is the last one in the file. */
  check(turn: number): void {
    const { digest, begun } = this.#meta.table()
    const { file } = this.#guard
    if (turn < begun) throw missingEntry(file, turn + 1)
    const found = findCorruptRows(this.#database, file)
    checkTableDigest(found, digest, file)
    this.digest.set(found.stored)
    this.damage = found.damage
  }

  /** Searches again for damaged rows. */
  findDamage(): void {
    this.damage = findCorruptRows(this.#database, this.#guard.file).damage
  }

  get(actor: ActorId, key: string): unknown {
    const stored = storedKey(key)
    const row = this.#guard.read(`reading ${actor} ${JSON.stringify(key)}`, () =>
      this.#statements.get.get(actor, stored),
    )
    if (row) return this.#verified(actor, row)
    this.damage.throwIfHiding(actor)
    return undefined
  }

  *entries(actor: ActorId, range: KeyRange | undefined): Generator<readonly [string, unknown]> {
    this.damage.throwIfHiding(actor)
    let from = range ? storedKey(range.from) : ''
    const to = range ? storedKey(range.to) : aboveAllKeys
    for (;;) {
      const rows = this.#guard.read(`reading the rows of ${actor}`, () => this.#chunk(actor, from, to))
      for (const row of rows) yield [originalKey(row[0]), this.#verified(actor, row)]
      const last = rows.at(-1)
      if (!last) return
      from = successor(last[0])
    }
  }

  #chunk(actor: ActorId, from: string, to: string): StoredRow[] {
    const rows: StoredRow[] = []
    let bytes = 0
    for (const row of this.#statements.range.iterate(actor, from, to, chunkRows)) {
      rows.push(row)
      bytes += row[1].length
      if (bytes >= chunkBytes) break
    }
    return rows
  }

  #verified(actor: ActorId, [stored, value, crc]: StoredRow): unknown {
    if (rowChecksum(actor, stored, value) !== crc)
      throw new DamagedRow(this.#guard.file, actor, originalKey(stored))
    return decode(value)
  }
}

function rowWriter(
  { put, erase, eraseRange }: Statements,
  large: LargeRows,
  meta: Meta,
  digest: TableDigest,
): RowWriter {
  return {
    eraseRange(actor, { from, to }) {
      const [first, end] = [storedKey(from), storedKey(to)]
      large.eraseRange(actor, first, end)
      for (const crc of eraseRange.all(actor, first, end)) digest.take(crc)
    },
    erase(actor, key) {
      const stored = storedKey(key)
      large.erase(actor, stored)
      for (const crc of erase.all(actor, stored)) digest.take(crc)
    },
    put(actor, key, value) {
      const stored = storedKey(key)
      const bytes = encode(value)
      const crc = rowChecksum(actor, stored, bytes)
      put.run(actor, stored, large.put(actor, stored, bytes), crc)
      digest.add(crc)
    },
    see: (node, sighting) => meta.writeSighting(node, sighting),
  }
}
