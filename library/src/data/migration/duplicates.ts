/**
 * [MG3, MG4] Finds the duplicates of unique indexes that no member needs to have. The pass of `check` collects a hash of each
 * value. Only if a hash repeats does another pass look for the actors that have it.
 */
import { hash } from 'node:crypto'
import { sizeOf, transactionLimits } from '@synod/actors'
import type { Found } from '@synod/cluster/client/optimistic-retry.ts'
import type { Actor } from '../model/actors/definition.ts'
import { actorIn, keyspace } from '../model/actors/keys.ts'
import type { Row } from '../model/actors/row.ts'
import { hasNull } from '../model/indexes/encoding.ts'
import { keyOf, positionsIn } from '../model/indexes/index-values.ts'
import { uniqueIndexesOf } from '../model/indexes/markers.ts'
import { scanLimits } from '../transactions/duplicate-scan.ts'
import { maxExamples, type Problems } from './problems.ts'
import type { ScannedRow, Scanner } from './scanner.ts'

export const duplicateLimits = {
  /** They take 32 MB, outside the heap. */
  hashes: 4 << 20,
  /** Of each index: the repeated hashes whose actors one pass collects. */
  suspects: 1_000,
}

interface UniqueIndex {
  readonly actor: Actor
  readonly name: string
  /** The integer part of its hashes, so that sorting groups them by index. */
  readonly number: number
}

interface Holders {
  readonly rows: string[]
  bytes: number
}

export class DuplicateSearch {
  readonly #indexes: readonly UniqueIndex[]
  readonly #byType: ReadonlyMap<string, readonly UniqueIndex[]>
  readonly #scanner: Scanner
  readonly #problems: Problems
  #hashes = new HashRange(0)

  constructor(actors: readonly Actor[], scanner: Scanner, problems: Problems) {
    this.#indexes = actors
      .flatMap(actor => uniqueIndexesOf(actor).map(name => ({ actor, name })))
      .map((index, number) => ({ ...index, number }))
    this.#byType = Map.groupBy(this.#indexes, ({ actor }) => actor.type)
    this.#scanner = scanner
    this.#problems = problems
  }

  /** For the first pass. It ignores an index that is not unique. */
  add({ type }: Actor, name: string, key: string, positions: readonly string[]): void {
    const index = this.#byType.get(type)?.find(one => one.name === name)
    if (index === undefined) return
    for (const value of uniqueValues(positions, key)) this.#hashes.add(hashOf(index, value))
  }

  /** Call it after the first pass. */
  async report(): Promise<void> {
    for (;;) {
      const { to } = this.#hashes
      await this.#reportRepeated(this.#hashes.repeated())
      if (to === Number.POSITIVE_INFINITY) return
      this.#hashes = new HashRange(to)
      await this.#eachValue((index, value) => this.#hashes.add(hashOf(index, value)))
    }
  }

  /** Once an index has a confirmed duplicate, its hashes that were not examined count as duplicates too. */
  async #reportRepeated(repeated: Float64Array): Promise<void> {
    const left = new Map(this.#indexes.map(one => [one, repeated.filter(h => Math.floor(h) === one.number)]))
    while ([...left.values()].some(({ length }) => length > 0)) {
      const suspects = [...left.values()].flatMap(own => [...own.subarray(0, duplicateLimits.suspects)])
      const holders = await this.#holdersOf(new Set(suspects))
      for (const [index, own] of left) {
        const found = await this.#confirm(index, holders.get(index) ?? new Map())
        const rest = own.subarray(duplicateLimits.suspects)
        if (found > 0) this.#problems.addCount(subjectOf(index), rest.length)
        left.set(index, found > 0 ? new Float64Array() : rest)
      }
    }
  }

  /** By index and value. */
  async #holdersOf(suspects: ReadonlySet<number>): Promise<Map<UniqueIndex, Map<string, Holders>>> {
    const all = new Map(this.#indexes.map(index => [index, new Map<string, Holders>()]))
    await this.#eachValue((index, value, row) => {
      if (!suspects.has(hashOf(index, value))) return
      const holders = all.get(index)?.get(value) ?? { rows: [], bytes: 0 }
      all.get(index)?.set(value, holders)
      // One read must be able to return them all.
      if (
        holders.rows.length === scanLimits.keysPerValue ||
        holders.bytes > transactionLimits.resultBytes / 2
      )
        return
      holders.rows.push(row.key)
      holders.bytes += sizeOf(row.value)
    })
    return all
  }

  /** Reports the values that several actors still have, and resolves to their number. */
  async #confirm(index: UniqueIndex, holders: ReadonlyMap<string, Holders>): Promise<number> {
    let found = 0
    for (const [value, { rows }] of holders) {
      if (rows.length < 2) continue
      const keys = found < maxExamples ? await this.#stillHolding(index, value, rows) : rows.map(keyOf)
      if (keys.length < 2) continue
      found += 1
      this.#problems.add(subjectOf(index), keys, 'these actors have the same value')
    }
    return found
  }

  async #stillHolding(index: UniqueIndex, value: string, rows: readonly string[]): Promise<string[]> {
    const keys = rows.map(key => ({ keyspace, key }))
    const found = await this.#scanner.call(caller => this.#scanner.lists.store.read(keys, caller))
    return rows
      .filter((key, at) => valuesOf(index, { key, ...(found[at] as Found) }).includes(value))
      .map(keyOf)
  }

  #eachValue(visit: (index: UniqueIndex, value: string, row: ScannedRow) => void): Promise<void> {
    return this.#scanner.pass('duplicates', (row): undefined => {
      const indexes = this.#byType.get(actorIn(row.key)?.type ?? '') ?? []
      if (indexes.length > 0) this.#scanner.done += 1
      for (const index of indexes) for (const value of valuesOf(index, row)) visit(index, value, row)
    })
  }
}

function subjectOf({ actor, name }: UniqueIndex): { kind: 'duplicate'; type: string; name: string } {
  return { kind: 'duplicate', type: actor.type, name }
}

/** The encoded values of a row. The first pass has reported the rows for which they cannot be computed. */
function valuesOf({ actor, name }: UniqueIndex, { key: row, value, version }: ScannedRow): string[] {
  const kept = value as unknown as Row | null
  if (version === 0 || kept === null || kept.isPlaceholder) return []
  return uniqueValues(positionsIn(actor, name, { row, kept }) ?? [], keyOf(row))
}

/** A value with a null is exempt from `unique`. */
function uniqueValues(positions: readonly string[], key: string): string[] {
  return positions.filter(position => !hasNull(position)).map(position => position.slice(0, -key.length))
}

/** The fraction has 48 bits, and stays below 0.5 so that rounding cannot reach the next index. */
function hashOf({ number }: UniqueIndex, value: string): number {
  return number + Number.parseInt(hash('sha256', value).slice(0, 12), 16) / 2 ** 49
}

/** The hashes from `from` up to `to`. When it is full, it lowers `to`, and leaves the higher ones to another pass. */
class HashRange {
  to = Number.POSITIVE_INFINITY
  readonly #from: number
  #values = new Float64Array(Math.min(1_024, duplicateLimits.hashes))
  #length = 0

  constructor(from: number) {
    this.#from = from
  }

  add(value: number): void {
    if (value < this.#from || value >= this.to) return
    this.#values[this.#length++] = value
    if (this.#length < this.#values.length) return
    if (this.#length < duplicateLimits.hashes) {
      const larger = new Float64Array(2 * this.#length)
      larger.set(this.#values)
      this.#values = larger
    } else this.#shrink()
  }

  /** In ascending order, each once. */
  repeated(): Float64Array {
    const sorted = this.#compact()
    return sorted.filter((value, at) => value === sorted[at - 1])
  }

  #shrink(): void {
    const sorted = this.#compact()
    const firstExcluded = sorted[Math.floor(0.75 * this.#values.length)]
    if (firstExcluded === undefined) return
    this.to = firstExcluded
    this.#length = sorted.indexOf(firstExcluded)
  }

  /** Sorts the hashes, and keeps at most two of each, so that one frequent value cannot fill the range. */
  #compact(): Float64Array {
    const values = this.#values
    let length = 0
    for (const value of values.subarray(0, this.#length).sort())
      if (value !== values[length - 2]) values[length++] = value
    this.#length = length
    return values.subarray(0, length)
  }
}
