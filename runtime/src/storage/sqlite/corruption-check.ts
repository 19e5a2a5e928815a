/**
 * Finds bit rot at every open. SQLite checks only its own structure, and a row's checksum reveals nothing about a row
 * that a damaged key hides. So an open walks through everything once:
 * 1. The structure, by SQLite's own check. Damage to it can hide any row, so the file is refused.
 * 2. Every row against its checksum. A mismatch means damage to the row's value or to its name, and nobody can tell
 *    which. While there is one, its actor is never told that a row is absent. A row that is found is correct, but an
 *    absence could be caused by the damage, so it is an error. Otherwise a promise could be forgotten.
 * 3. The names. One bit distinguishes a text from a blob with the same bytes. If a name is no longer a text, or is
 *    out of order, a search misses this row and others, so the file is refused.
 * 4. All rows against the digest of the table. If each row is intact but not all are from the same time, the file is
 *    refused.
 */

import { dirname } from 'node:path'
import type Database from 'better-sqlite3'
import type { ActorId } from '../../address.ts'
import { corruptionRemedy } from '../../remedies.ts'
import { rowChecksum } from '../checksum.ts'
import { DamagedRow } from '../corruption.ts'
import { StorageError } from '../storage.ts'
import { storedValue } from './large-rows.ts'
import { originalKey } from './stored-key.ts'
import { TableDigest } from './table-digest.ts'

export class Damage {
  readonly #rows: readonly DamagedRow[]
  readonly #intactActors: ReadonlySet<string>

  constructor(rows: readonly DamagedRow[], intactActors: ReadonlySet<string>) {
    this.#rows = rows
    this.#intactActors = intactActors
  }

  get isNone(): boolean {
    return this.#rows.length === 0
  }

  /** Whether a write by one of these actors could have repaired something. */
  isOf(actors: Iterable<ActorId>): boolean {
    if (this.isNone) return false
    const damaged = new Set(this.#rows.map(row => row.actor))
    return [...actors].some(actor => damaged.has(actor))
  }

  throwIfAny(): void {
    if (!this.isNone) throw this.#rows[0]
  }

  /** Called before an actor is told that a row is absent. */
  throwIfHiding(actor: ActorId): void {
    for (const row of this.#rows) {
      // If an actor has no other row, its name itself may be damaged: then the row may belong to any actor.
      if (row.actor === actor || !this.#intactActors.has(row.actor)) throw row
    }
  }
}

export function refuseDamagedStructure(database: Database.Database, file: string): void {
  const report = database.pragma('quick_check(1)', { simple: true })
  if (report !== 'ok') {
    throw new StorageError(
      `${file}: corrupt (${String(report).replace(/\s+/g, ' ')}); ${corruptionRemedy(dirname(file))}`,
    )
  }
}

export interface RowsFound {
  readonly damage: Damage
  /** The digest of the stored checksums, and the digest of the recomputed ones. */
  readonly stored: number
  readonly computed: number
}

export function findDamagedRows(database: Database.Database, file: string): RowsFound {
  const all = database.prepare<[], [string, string, Uint8Array, number]>(
    `SELECT actor, key, ${storedValue}, crc FROM rows`,
  )
  const damaged: DamagedRow[] = []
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
    else damaged.push(new DamagedRow(file, actor as ActorId, originalKey(key)))
  }
  return { damage: new Damage(damaged, intact), stored: stored.sum, computed: computed.sum }
}

/** Checks that the rows of a walk are where a search would look for them. */
class RowOrder {
  readonly #file: string
  #actor = ''
  #key: string | undefined

  constructor(file: string) {
    this.#file = file
  }

  /**
   * Throws if this row does not follow the previous one. The key of a damaged row proves nothing, but can only hide
   * rows of its own actor.
   */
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

  #misplaced(actor: string, key: string): StorageError {
    const name = `${actor} ${JSON.stringify(originalKey(String(key)))}`
    return new StorageError(
      `${this.#file}: corrupt (the row ${name} cannot be found by its name); ${corruptionRemedy(dirname(this.#file))}`,
    )
  }
}

/**
 * Throws if `digest` was not made from these rows. A damaged row alone does not count: either its checksum or its
 * content is unchanged, so one of the two sums matches. (Several rows with different damage match neither.)
 */
export function refuseMixture({ stored, computed }: RowsFound, digest: number, file: string): void {
  if (stored === digest || computed === digest) return
  throw new StorageError(
    `${file}: corrupt (its rows are not all from the same time: some are missing, or older or newer than the node's turn); ${corruptionRemedy(dirname(file))}`,
  )
}
