/**
 * SQLite checks only its own structure, and a checksum cannot reveal a row that a corrupt key hides. So each open checks:
 * 1. The structure, with SQLite's own check. Corruption there can hide any row, so the file is rejected.
 * 2. Each row's checksum. A mismatch may be in the value or the name. Rows that are found are still correct, but a lookup
 *    of that actor that finds nothing throws. Otherwise an acceptor could lose a promise.
 * 3. The names. One bit turns a text into a blob. Such a name, or one out of order, hides rows, so the file is rejected.
 * 4. The table's digest. If the rows are intact but from different times, the file is rejected.
 */

import { dirname } from 'node:path'
import type Database from 'better-sqlite3'
import type { ActorId } from '../../address.ts'
import { corruptionRemedy } from '../../remedies.ts'
import { rowChecksum } from '../checksum.ts'
import { DamagedRow } from '../corruption.ts'
import { StoreDamaged } from '../storage.ts'
import { storedValue } from './large-rows.ts'
import { originalKey } from './stored-key.ts'
import { TableDigest } from './table-digest.ts'

export class CorruptRows {
  readonly #rows: readonly DamagedRow[]
  readonly #intactActors: ReadonlySet<string>

  constructor(rows: readonly DamagedRow[], intactActors: ReadonlySet<string>) {
    this.#rows = rows
    this.#intactActors = intactActors
  }

  get isEmpty(): boolean {
    return this.#rows.length === 0
  }

  /** Whether a write by one of these actors could have repaired something. */
  affectsAny(actors: Iterable<ActorId>): boolean {
    if (this.isEmpty) return false
    const corrupt = new Set(this.#rows.map(row => row.actor))
    return [...actors].some(actor => corrupt.has(actor))
  }

  /** Called before a row is reported as absent. */
  throwIfHiding(actor: ActorId): void {
    for (const row of this.#rows) {
      // If an actor has no other row, its name may be corrupt, and the row may belong to any actor.
      if (row.actor === actor || !this.#intactActors.has(row.actor)) throw row
    }
  }
}

export function checkStructure(database: Database.Database, file: string): void {
  const report = database.pragma('quick_check(1)', { simple: true })
  if (report !== 'ok') {
    throw new StoreDamaged(
      `${file}: corrupt (${String(report).replace(/\s+/g, ' ')}); ${corruptionRemedy(dirname(file))}`,
    )
  }
}

export interface RowScan {
  readonly damage: CorruptRows
  /** The digest of the stored checksums, and the digest of the recomputed ones. */
  readonly stored: number
  readonly computed: number
}

export function findCorruptRows(database: Database.Database, file: string): RowScan {
  const all = database.prepare<[], [string, string, Uint8Array, number]>(
    `SELECT actor, key, ${storedValue}, crc FROM rows`,
  )
  const corrupt: DamagedRow[] = []
  const intact = new Set<string>()
  const stored = new TableDigest()
  const computed = new TableDigest()
  const order = new RowOrder(file)
  for (const [actor, key, value, crc] of all.raw().iterate()) {
    const found = rowChecksum(actor, key, value)
    stored.add(crc)
    computed.add(found)
    order.next(actor, key, found === crc)
    if (found === crc) intact.add(actor)
    else corrupt.push(new DamagedRow(file, actor as ActorId, originalKey(key)))
  }
  return { damage: new CorruptRows(corrupt, intact), stored: stored.sum, computed: computed.sum }
}

/** Checks that scanned rows are where a lookup would search for them. */
class RowOrder {
  readonly #file: string
  #actor = ''
  #key: string | undefined

  constructor(file: string) {
    this.#file = file
  }

  /** Throws if the row is out of order. A corrupt row's key is not compared: it can hide only rows of its own actor. */
  next(actor: string, key: string, intact: boolean): void {
    if (typeof actor !== 'string' || typeof key !== 'string') throw this.#misplaced(actor, key)
    if (actor !== this.#actor) {
      if (Buffer.compare(Buffer.from(actor), Buffer.from(this.#actor)) < 0) throw this.#misplaced(actor, key)
      this.#actor = actor
      this.#key = undefined
    }
    if (!intact) return
    if (this.#key !== undefined && key <= this.#key) throw this.#misplaced(actor, key)
    this.#key = key
  }

  #misplaced(actor: string, key: string): StoreDamaged {
    const name = `${actor} ${JSON.stringify(originalKey(String(key)))}`
    return new StoreDamaged(
      `${this.#file}: corrupt (the row ${name} cannot be found by its name); ${corruptionRemedy(dirname(this.#file))}`,
    )
  }
}

/**
 * Throws if `digest` is not that of these rows. One corrupt row passes: its checksum or its content is unchanged, so one sum
 * matches. Several rows with different corruption match neither.
 */
export function checkTableDigest({ stored, computed }: RowScan, digest: number, file: string): void {
  if (stored === digest || computed === digest) return
  throw new StoreDamaged(
    `${file}: corrupt (its rows are not all from the same time: some are missing, or older or newer than the node's turn); ${corruptionRemedy(dirname(file))}`,
  )
}
