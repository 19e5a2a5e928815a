/**
 * [OQ10] Checks a stored index before its first query. The fingerprint does not cover the variables and helpers that an
 * index function uses, and a program may set those after `join`.
 */
import { type IndexReader, sizeOf } from '@synod/actors'
import { rowKey } from '../model/actors/keys.ts'
import { firstKeys, keysUnder, randomKey } from '../model/indexes/key-ranges.ts'
import { namePrefix } from '../model/indexes/row-index.ts'
import type { ChangeFeed } from './change-feed.ts'
import { placeholderPrefix, unknownPrefix } from './index-definitions.ts'

/** A type with more than `actors` is only sampled. */
export const validationLimits = {
  actors: 20_000,
  samples: 2_000,
  actorsPerStep: 100,
  bytesPerStep: 128 << 10,
}

export class IndexValidation {
  readonly #feed: ChangeFeed
  readonly #type: string
  readonly #isReproducible: boolean
  #phase: 'placeholders' | 'unknown' | 'all' | 'sample' | 'done' = 'placeholders'
  /** The next key of this phase. */
  #from = ''
  #checked = 0
  #differs = false

  constructor(feed: ChangeFeed, type: string, isReproducible: boolean) {
    this.#feed = feed
    this.#type = type
    this.#isReproducible = isReproducible
  }

  get isDone(): boolean {
    return this.#phase === 'done'
  }

  get checked(): number {
    return this.#checked
  }

  /** `keys` must be ready. Returns false if it must wait for the backfill or a checkpoint. */
  step(index: IndexReader, keys: IndexReader, random: () => number): boolean {
    const { repair } = index
    const isLarge = keys.count(this.#type) > validationLimits.actors
    if (repair.mustWait || (isLarge && !index.isReady)) return false
    if (this.#phase === 'placeholders') {
      // [OQ51] 0.6.0 gave them entries. Removing those is no sign that the function has changed.
      if (this.#refresh(index, keysUnder(keys, placeholderPrefix(this.#type), { from: this.#from })))
        return true
      this.#begin('unknown')
    }
    if (this.#phase === 'unknown') {
      // Queries report these actors, so a change is no sign that results are missing.
      const hasMore = isLarge && this.#refresh(index, keysUnder(index, unknownPrefix, { from: this.#from }))
      if (hasMore && this.#checked < validationLimits.actors) return true
      // A range evaluates only the first of those that remain, so it would omit the others without a report.
      if (hasMore && this.#differs) {
        repair.rebuild()
        this.#phase = 'done'
        return true
      }
      this.#begin(isLarge ? 'sample' : 'all')
    }
    const prefix = `${this.#type}/`
    if (this.#phase === 'all' && !isLarge) {
      if (this.#refresh(index, keysUnder(keys, prefix, { from: this.#from }))) return true
      repair.markReady()
    } else {
      this.#phase = 'sample'
      const hasMore = this.#refresh(index, sample(keys, prefix, random))
      if (this.#differs) repair.rebuild()
      else if (hasMore && this.#checked < validationLimits.samples) return true
      else if (!this.#isReproducible) repair.revalidate()
    }
    this.#phase = 'done'
    return true
  }

  #begin(phase: 'unknown' | 'all' | 'sample'): void {
    this.#phase = phase
    this.#from = ''
    this.#checked = 0
    this.#differs = false
  }

  /** Refreshes as many actors as fit in a step. Returns whether more remain. */
  #refresh({ repair }: IndexReader, keys: Iterable<string>): boolean {
    let [actors, bytes] = [0, 0]
    for (const key of keys) {
      this.#from = key
      if (actors++ >= validationLimits.actorsPerStep || bytes >= validationLimits.bytesPerStep) return true
      const row = rowKey(this.#type, key)
      bytes += sizeOf(this.#feed.found(row).value)
      if (repair.refresh(namePrefix + row)) this.#differs = true
      this.#checked++
    }
    return false
  }
}

const keysPerSeek = 5

/** Short runs from random keys, without end unless there are no keys. States often correlate with the order of keys. */
function* sample(index: IndexReader, prefix: string, random: () => number): Iterable<string> {
  const head = firstKeys(keysUnder(index, prefix, {}), validationLimits.actorsPerStep)
  const [last] = keysUnder(index, prefix, { reverse: true })
  while (last !== undefined) {
    const from = randomKey(head, last, random)
    yield* from > last ? [last] : firstKeys(keysUnder(index, prefix, { from }), keysPerSeek)
  }
}
