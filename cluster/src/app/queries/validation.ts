/**
 * [OQ10] Checks a stored index before its first query. The fingerprint does not cover the variables and helpers that an
 * index function uses, and a program may set those after `join`.
 */
import { type IndexReader, sizeOf } from '@synod/actors'
import { rowKey } from '../actors/keys.ts'
import type { ChangeFeed } from '../watch/change-feed.ts'
import { unknownPrefix } from './definitions.ts'
import { namePrefix } from './row-index.ts'

export const validationLimits = { actors: 20_000, actorsPerStep: 100, bytesPerStep: 128 << 10 }

export class Validation {
  readonly #feed: ChangeFeed
  readonly #type: string
  #phase: 'unknown' | 'keys' | 'done' = 'unknown'
  /** The next key of this phase. */
  #from = ''
  #checked = 0
  #differs = false

  constructor(feed: ChangeFeed, type: string) {
    this.#feed = feed
    this.#type = type
  }

  get isDone(): boolean {
    return this.#phase === 'done'
  }

  get checked(): number {
    return this.#checked
  }

  /** `keys` must be ready. Returns false if it must wait for the backfill or a checkpoint. */
  step(index: IndexReader, keys: IndexReader): boolean {
    const { repair } = index
    const isLarge = keys.count(this.#type) > validationLimits.actors
    if (repair.mustWait || (isLarge && !index.isReady)) return false
    if (this.#phase === 'unknown') {
      // Queries report these actors, so a change is no sign that results are missing.
      const hasMore = isLarge && this.#refresh(index, index, unknownPrefix)
      if (hasMore && this.#checked < validationLimits.actors) return true
      this.#phase = 'keys'
      this.#from = ''
      this.#checked = 0
      this.#differs = false
    }
    if (!this.#refresh(index, keys, `${this.#type}/`)) repair.markReady()
    else if (isLarge && this.#differs) repair.rebuild()
    else if (isLarge && this.#checked >= validationLimits.actors) repair.revalidate()
    else return true
    this.#phase = 'done'
    return true
  }

  /** Refreshes the next actors whose keys follow `prefix` in `source`. Returns whether more remain. */
  #refresh({ repair }: IndexReader, source: IndexReader, prefix: string): boolean {
    let [actors, bytes] = [0, 0]
    for (const position of source.scan({ from: prefix + this.#from })) {
      if (!position.startsWith(prefix)) break
      this.#from = position.slice(prefix.length)
      if (actors++ >= validationLimits.actorsPerStep || bytes >= validationLimits.bytesPerStep) return true
      const row = rowKey(this.#type, this.#from)
      bytes += sizeOf(this.#feed.found(row).value)
      if (repair.refresh(namePrefix + row)) this.#differs = true
      this.#checked++
    }
    return false
  }
}
