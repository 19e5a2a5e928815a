/**
 * [DF62] Copies a state file that cannot shrink in place into a new one, in steps between its transactions. Triggers
 * record the blocks that change meanwhile. The copy is worthless until it is renamed, so it needs no journal.
 */
import { close, existsSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type Sqlite from 'better-sqlite3'
import { syncFolder } from '../../storage/sync-folders.ts'
import { decodeBlock, StaleBlocks } from '../block.ts'
import {
  checksumTable,
  createSchema,
  encodeHead,
  hasChecksumTable,
  limitPageCache,
  readHead,
} from './schema.ts'

type Row = [id: number, data: unknown, expectedChecksum: number | null]

const triggers = { INSERT: 'new', UPDATE: 'new', DELETE: 'old' }

export class FileRewrite {
  copiedBytes = 0
  readonly #path: string
  readonly #source: Sqlite.Database
  readonly #copy: Sqlite.Database
  /** Of blocks that were already copied. */
  readonly #changedIds = new Set<number>()
  #lastId = 0
  #digest = 0

  constructor(sqlite: typeof Sqlite, source: Sqlite.Database, path: string) {
    this.#path = path
    this.#source = source
    writeFileSync(`${path}-new`, '', { mode: 0o600 })
    this.#copy = new sqlite(`${path}-new`)
  }

  /** Returns true if the copy has all committed blocks. */
  step(maxBytes: number): boolean {
    if (this.#lastId === 0) this.#prepare()
    const copy = this.#copy.exec('BEGIN')
    const hasChecksums = hasChecksumTable(this.#source)
    if (hasChecksums && !hasChecksumTable(copy)) copy.exec(checksumTable)
    const insert = copy.prepare('INSERT INTO blocks VALUES (?, ?, ?)')
    const setChecksum = hasChecksums ? copy.prepare('INSERT INTO checksums VALUES (?, ?)') : undefined
    const add = ([id, stored, expectedChecksum]: Row): void => {
      const { low, data, checksum } = decodeBlock(stored, expectedChecksum)
      insert.run(id, low, data)
      setChecksum?.run(id, checksum)
      this.#count(data, 1)
    }
    const select = `SELECT id, data, ${hasChecksums ? 'checksum FROM blocks LEFT JOIN checksums USING (id)' : 'NULL FROM blocks'}`
    this.#removeChanged(hasChecksums)
    const byId = this.#source.prepare<[number], Row>(`${select} WHERE id = ?`).raw()
    for (const id of this.#changedIds) for (const row of byId.all(id)) add(row)
    this.#changedIds.clear()
    const endBytes = this.copiedBytes + maxBytes
    const following = this.#source.prepare<[number], Row>(`${select} WHERE id > ? ORDER BY id`).raw()
    for (const row of following.iterate(this.#lastId)) {
      add(row)
      this.#lastId = row[0]
      if (this.copiedBytes >= endBytes) break
    }
    copy.exec('COMMIT')
    return this.copiedBytes < endBytes
  }

  /** Completes the copy, verifies it against the digest, and makes it durable. */
  seal(): void {
    this.step(Number.POSITIVE_INFINITY)
    const head = readHead(this.#source)
    if (head.digest !== this.#digest) throw new StaleBlocks()
    this.#copy.prepare('UPDATE head SET data = ?').run(encodeHead(head))
    this.#copy.pragma('journal_mode = WAL')
    this.#copy.close()
  }

  /** All connections must be closed. Returns false if the write-ahead log remains, as when another program reads it. */
  install(): boolean {
    const path = this.#path
    if (existsSync(`${path}-wal`)) return false
    // The old write-ahead log must not reappear beside the new file.
    syncFolder(dirname(path))
    // [DF28] Closing the last descriptor frees the space. It is read-only, so it has no data to lose.
    const descriptor = process.platform === 'win32' ? undefined : openSync(path, 'r')
    try {
      renameSync(`${path}-new`, path)
      syncFolder(dirname(path))
      return true
    } finally {
      if (descriptor !== undefined) close(descriptor, () => {})
    }
  }

  /** Leaves the copy to the next open or removal of the file. */
  close(): void {
    this.#copy.close()
  }

  discard(): void {
    this.close()
    rmSync(`${this.#path}-new`, { force: true })
    if (!this.#source.open) return
    for (const event of Object.keys(triggers)) this.#source.exec(`DROP TRIGGER IF EXISTS on_${event}`)
  }

  #prepare(): void {
    this.#copy.exec(
      'PRAGMA journal_mode = MEMORY; PRAGMA synchronous = FULL; PRAGMA fullfsync = 1; PRAGMA secure_delete = ON',
    )
    createSchema(this.#copy)
    limitPageCache(this.#copy, 1 << 20)
    this.#copy.exec('DELETE FROM blocks')
    this.#source.pragma('temp_store = MEMORY')
    this.#source.function('block_changed', (id: number) => {
      if (id <= this.#lastId) this.#changedIds.add(id)
    })
    for (const [event, row] of Object.entries(triggers)) {
      this.#source.exec(
        `CREATE TEMP TRIGGER IF NOT EXISTS on_${event} AFTER ${event} ON blocks BEGIN SELECT block_changed(${row}.id); END`,
      )
    }
  }

  /** Before any insertion, because a fence can move to another row. */
  #removeChanged(hasChecksums: boolean): void {
    const remove = this.#copy
      .prepare<[number], Buffer>('DELETE FROM blocks WHERE id = ? RETURNING data')
      .pluck()
    const removeChecksum = hasChecksums ? this.#copy.prepare('DELETE FROM checksums WHERE id = ?') : undefined
    for (const id of this.#changedIds) {
      for (const data of remove.all(id)) this.#count(data, -1)
      removeChecksum?.run(id)
    }
  }

  #count(block: Buffer, sign: 1 | -1): void {
    this.copiedBytes += sign * block.length
    this.#digest = (this.#digest + sign * block.readUInt32LE(0)) >>> 0
  }
}
