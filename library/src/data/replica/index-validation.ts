/**
 * [OQ10] Compares the stored entries of an index with its function, and corrects them. The identity of an index does not cover
 * its code, so any start or reload may have changed the results.
 */
import { type IndexReader, valueReader } from '@synod/actors'
import { assert } from '@synod/runtime/protocol'
import type { Actor } from '../model/actors/definition.ts'
import { rowKey } from '../model/actors/keys.ts'
import type { Environment } from '../model/environment.ts'
import { hasNull, keyAt } from '../model/indexes/encoding.ts'
import { declaredId } from '../model/indexes/identity.ts'
import { positionsIn } from '../model/indexes/index-values.ts'
import { keysUnder } from '../model/indexes/key-ranges.ts'
import { declaredIndex } from '../model/indexes/markers.ts'
import { namePrefix } from '../model/indexes/row-index.ts'
import type { ChangeStream } from './change-stream.ts'
import { placeholderPrefix, unknownPrefix } from './index-definitions.ts'

/** A type with more than `actors` is large. A step ends at the first of its three limits. */
export const validationLimits = {
  actors: 20_000,
  recheckedActors: 2_000,
  actorsPerStep: 1_000,
  bytesPerStep: 1 << 20,
  stepMs: 4,
}
/** They are read together, and the limits of a step apply between two batches. */
const batchLimits = { actors: 100, bytes: 64 << 10 } as const

/**
 * `difference`: other code has stored other entries. `duplicate`: two actors have the same value in a unique index. `write`: a
 * writer has checked other values in a unique index than this process computes.
 */
export type IndexFinding = 'difference' | 'duplicate' | 'write'

export interface ValidationPorts {
  readonly changeStream: ChangeStream
  readonly environment: Pick<Environment, 'nowMs'>
  report(finding: IndexFinding): void
}

type Phase = 'placeholders' | 'unknown' | 'actors' | 'duplicates' | 'done'

export class IndexValidation {
  /** The earliest time of the next step, by the local clock. The queries that wait share the steps. */
  nextStepMs = Number.NEGATIVE_INFINITY
  readonly #actor: Actor
  readonly #name: string
  readonly #ports: ValidationPorts
  readonly #isRecheck: boolean
  #phase: Phase = 'placeholders'
  /** The next key or position of this phase. */
  #from = ''
  #checked = 0
  #differs = false

  /** A recheck follows a complete check. Of a large type, it evaluates only the first actors, unless one of those differs. */
  constructor(actor: Actor, name: string, ports: ValidationPorts, isRecheck = false) {
    this.#actor = actor
    this.#name = name
    this.#ports = ports
    this.#isRecheck = isRecheck
  }

  get isDone(): boolean {
    return this.#phase === 'done'
  }

  get checked(): number {
    return this.#checked
  }

  /** `keys` must be ready. Returns false if it must wait for the backfill or a checkpoint. */
  step(index: IndexReader, keys: IndexReader): boolean {
    const { type } = this.#actor
    const { repair } = index
    const isLarge = keys.count(type) > validationLimits.actors
    // Only the backfill observes the disk budget of an index.
    if (repair.mustWait || (isLarge && !index.isReady)) return false
    if (this.#phase === 'placeholders') {
      // [OQ51] Their entries are no sign that the function has changed.
      if (this.#refresh(index, keysUnder(keys, placeholderPrefix(type), { from: this.#from }))) return true
      this.#begin('unknown')
    }
    if (this.#phase === 'unknown') {
      // Neither are these, which may have been evaluated before the defaults of earlier versions were loaded.
      if (index.isReady && this.#refresh(index, keysUnder(index, unknownPrefix, { from: this.#from })))
        return true
      const isVouchedFor = isLarge && declaredId(this.#actor, this.#name) !== undefined
      if (isVouchedFor && !this.#isRecheck) repair.revalidate()
      this.#begin(isVouchedFor ? 'done' : 'actors')
    }
    if (this.#phase === 'actors') {
      const hasMore = this.#refresh(index, keysUnder(keys, `${type}/`, { from: this.#from }))
      const isSample = this.#isRecheck && isLarge && !this.#differs
      if (hasMore && !(isSample && this.#checked >= validationLimits.recheckedActors)) return true
      repair.markReady()
      this.#begin(declaredIndex(this.#actor, this.#name).isUnique && !isSample ? 'duplicates' : 'done')
    }
    if (this.#phase === 'duplicates' && !this.#searchDuplicates(index)) this.#begin('done')
    return true
  }

  #begin(phase: Phase): void {
    this.#phase = phase
    this.#from = ''
    if (phase === 'actors') this.#checked = 0
  }

  /** Refreshes as many actors as fit in a step. Returns whether more remain. */
  #refresh(index: IndexReader, keys: Iterable<string>): boolean {
    const { changeStream, environment } = this.#ports
    const { actorsPerStep, bytesPerStep, stepMs } = validationLimits
    assert(changeStream.store !== undefined, 'an index is checked while its replica has a store')
    const reader = valueReader(changeStream.store, { isSinglePass: true })
    const endMs = environment.nowMs() + stepMs
    const batch = new Map<string, unknown>()
    let [actors, bytes, batchBytes] = [0, 0, 0]
    for (const key of keys) {
      this.#from = key
      if (batch.size >= Math.min(batchLimits.actors, actorsPerStep) || batchBytes >= batchLimits.bytes) {
        actors += batch.size
        bytes += batchBytes
        batchBytes = 0
        this.#flush(index, batch)
        if (actors >= actorsPerStep || bytes >= bytesPerStep || environment.nowMs() >= endMs) return true
      }
      const name = namePrefix + rowKey(this.#actor.type, key)
      batch.set(name, reader.get(name))
      batchBytes += reader.size
    }
    this.#flush(index, batch)
    return false
  }

  #flush(index: IndexReader, batch: Map<string, unknown>): void {
    const changed = index.repair.refreshAll(batch)
    this.#checked += batch.size
    batch.clear()
    if (this.#phase !== 'actors' || !index.isReady) return
    for (const name of changed) this.#onChange(name.slice(namePrefix.length))
  }

  /** A function that fails has no value that could differ. It may only lack a variable that the program has yet to set. */
  #onChange(row: string): void {
    if (this.#differs || positionsIn(this.#actor, this.#name, this.#ports.changeStream.read(row)) === null)
      return
    this.#differs = true
    this.#ports.report('difference')
  }

  /** [UQ15] The entries of a replayed log come from this function, so they show no difference. Returns whether more remain. */
  #searchDuplicates(index: IndexReader): boolean {
    let previous: string | undefined
    let entries = 0
    // The next step starts with the last entry of this one, so that each pair is of one snapshot.
    for (const position of index.scan({ from: this.#from, to: unknownPrefix })) {
      const value = position.slice(0, -keyAt(position).length)
      if (value === previous && !hasNull(value)) {
        this.#ports.report('duplicate')
        return false
      }
      previous = value
      this.#from = position
      if (entries++ > validationLimits.actorsPerStep) return true
    }
    return false
  }
}
