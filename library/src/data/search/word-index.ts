/**
 * An inverted index in memory, ranked by BM25 (Robertson and Zaragoza, _The Probabilistic Relevance Framework_, 2009). Long
 * operations are generators, which yield where the caller may pause. The index must not change during such a pause.
 *
 * Scores depend only on the present actors of one prefix, so neither another tenant nor a deleted text affects a result.
 */

import type { Ranked } from '../snapshots/search.ts'
import { piecesOf, wordsOf } from './model/words.ts'

export type Steps<Result> = Generator<void, Result, void>

/** A block has the position of the word's previous posting, and then up to seven postings. */
const blockSize = 8
/** A posting is the number of a document, followed by the weighted frequency of the word in these bits. */
const frequencyBits = 8
const maxFrequency = 2 ** frequencyBits - 1
/** Words are grouped by their first character, so that a prefix needs only one group. */
const bucketCount = 64
const workPerStep = 4_096
const bm25 = { k1: 1.2, b: 0.75 } as const
/** The share with which a word counts if the query has only its start. */
const completionWeight = 0.5
/** Estimates of the memory that each takes, without its characters. */
const overheadBytes = { bucket: 300, word: 70, document: 180 } as const

/** The documents that have one word of a query. */
interface Matches {
  readonly documents: number[]
  /** By document. */
  readonly frequencies: Float64Array
}

export class WordIndex {
  /** The postings are outside the heap, where the garbage collector does not visit them. Position 0 ends a list. */
  #blocks = new Uint32Array(8 * blockSize)
  #nextBlock = blockSize
  /** The position of each word's latest posting. */
  readonly #buckets = new Map<number, Map<string, number>>()
  readonly #documents = new Map<string, number>()
  /** By document. A replaced text gets a new number. */
  readonly #keys: string[] = []
  /** By document: its number of words plus one, or 0 once it is deleted. */
  readonly #lengths: number[] = []
  /** Reused by `rank`, because large buffers for each search would cause full garbage collections. */
  #scratch = new Float64Array(0)
  #liveLength = 0
  #deletedLength = 0
  #heapBytes = 0

  get size(): number {
    return this.#documents.size
  }

  get bytes(): number {
    return this.#heapBytes + this.#blocks.byteLength
  }

  get isMostlyDeleted(): boolean {
    return this.#deletedLength > this.#liveLength
  }

  /** The index must not have the key. */
  *add(key: string, texts: readonly string[], weights: readonly number[]): Steps<void> {
    const document = this.#addDocument(key, 1)
    for (const [at, text] of texts.entries())
      for (const piece of piecesOf(text)) {
        const words = wordsOf(piece)
        for (const word of words) this.#post(word, document, weights[at] as number)
        this.#lengths[document] = (this.#lengths[document] as number) + words.length
        this.#liveLength += words.length
        yield
      }
  }

  /** Its postings stay until `compacted`, but affect no result. */
  delete(key: string): void {
    const document = this.#documents.get(key)
    if (document === undefined) return
    const length = this.#lengths[document] as number
    this.#liveLength -= length
    this.#deletedLength += length
    this.#lengths[document] = 0
    this.#documents.delete(key)
  }

  /** A copy without the deleted documents, and without the words that only they had. */
  *compacted(): Steps<WordIndex> {
    const copy = new WordIndex()
    const numbers = new Uint32Array(this.#keys.length)
    for (const [key, document] of this.#documents) {
      numbers[document] = copy.#addDocument(key, this.#lengths[document] as number)
      if (copy.size % workPerStep === 0) yield
    }
    for (const bucket of this.#buckets.values())
      for (const [word, last] of bucket) {
        this.#visit(last, (document, frequency) => copy.#post(word, numbers[document] as number, frequency))
        yield
      }
    return copy
  }

  /** The best documents that have all words, the last as a prefix. `entries` counts the documents of each word. */
  *rank(words: readonly string[], limit: number): Steps<{ best: Ranked[]; entries: number }> {
    const { k1, b } = bm25
    const count = this.#keys.length
    if (this.#scratch.length < 3 * count) this.#scratch = new Float64Array(4 * count)
    const scores = this.#scratch.fill(0).subarray(0, count)
    const matchedWords = this.#scratch.subarray(count, 2 * count)
    const frequencies = this.#scratch.subarray(2 * count)
    const meanLength = this.#liveLength / this.size
    let candidates: number[] = []
    let entries = 0
    for (const [at, word] of words.entries()) {
      const documents: number[] = []
      yield* this.#collect(word, at === words.length - 1, { documents, frequencies })
      const rarity = Math.log(1 + (this.size - documents.length + 0.5) / (documents.length + 0.5))
      entries += documents.length
      candidates = documents.filter(document => {
        const frequency = frequencies[document] as number
        frequencies[document] = 0
        if (matchedWords[document] !== at) return false
        const damping = k1 * (1 - b + (b * (this.#lengths[document] as number)) / meanLength)
        scores[document] =
          (scores[document] as number) + (rarity * frequency * (k1 + 1)) / (frequency + damping)
        matchedWords[document] = at + 1
        return true
      })
      if (candidates.length === 0) break
      yield
    }
    return { best: yield* this.#best(candidates, scores, limit), entries }
  }

  *#collect(wanted: string, isPrefix: boolean, { documents, frequencies }: Matches): Steps<void> {
    const bucket = this.#bucketOf(wanted)
    let work = 0
    const add = (last: number, share: number): void =>
      this.#visit(last, (document, frequency) => {
        if (frequencies[document] === 0) documents.push(document)
        frequencies[document] = (frequencies[document] as number) + share * frequency
        work += 1
      })
    if (!isPrefix) return add(bucket?.get(wanted) ?? 0, 1)
    for (const [word, last] of bucket ?? []) {
      if (word.startsWith(wanted)) add(last, word === wanted ? 1 : completionWeight)
      if (++work < workPerStep) continue
      work = 0
      yield
    }
  }

  *#best(candidates: readonly number[], scores: Float64Array, limit: number): Steps<Ranked[]> {
    const keys = this.#keys
    const compare = (one: number, other: number): number =>
      (scores[other] as number) - (scores[one] as number) ||
      ((keys[one] as string) < (keys[other] as string) ? -1 : 1)
    let best: number[] = []
    // The first batches are small, so that most later candidates need only one comparison.
    for (let from = 0, size = limit; from < candidates.length; size = Math.min(2 * size, workPerStep)) {
      const worst = best[limit - 1]
      const batch = candidates.slice(from, from + size)
      const better = worst === undefined ? batch : batch.filter(document => compare(document, worst) < 0)
      best = best.concat(better).sort(compare).slice(0, limit)
      from += size
      yield
    }
    return best.map(document => ({ key: keys[document] as string, score: scores[document] as number }))
  }

  /** Visits the postings of a word, except those of deleted documents. */
  #visit(last: number, visit: (document: number, frequency: number) => void): void {
    const [blocks, lengths] = [this.#blocks, this.#lengths]
    for (let at = last; at !== 0; at = at % blockSize === 1 ? (blocks[at - 1] as number) : at - 1) {
      const posting = blocks[at] as number
      if (lengths[posting >>> frequencyBits] !== 0) visit(posting >>> frequencyBits, posting & maxFrequency)
    }
  }

  #addDocument(key: string, length: number): number {
    this.#documents.set(key, this.#keys.length)
    this.#lengths.push(length)
    this.#liveLength += length
    this.#heapBytes += overheadBytes.document + 2 * key.length
    return this.#keys.push(key) - 1
  }

  #post(word: string, document: number, weight: number): void {
    const bucket = this.#bucketOf(word) ?? this.#addBucket(word)
    const last = bucket.get(word) ?? 0
    const latest = this.#blocks[last] as number
    if (last !== 0 && latest >>> frequencyBits === document) {
      this.#blocks[last] = latest + Math.min(weight, maxFrequency - (latest & maxFrequency))
      return
    }
    const at = last === 0 || (last + 1) % blockSize === 0 ? this.#addBlock(last) : last + 1
    this.#blocks[at] = (document << frequencyBits) | weight
    if (last === 0) this.#heapBytes += overheadBytes.word + 2 * word.length
    // A substring would keep its whole text in memory, so a new word is copied.
    bucket.set(last === 0 ? Buffer.from(word).toString() : word, at)
  }

  /** Returns the position of its first posting. */
  #addBlock(previous: number): number {
    const start = this.#nextBlock
    this.#nextBlock += blockSize
    if (this.#nextBlock > this.#blocks.length) {
      const blocks = new Uint32Array(Math.ceil(1.25 * this.#nextBlock))
      blocks.set(this.#blocks)
      this.#blocks = blocks
    }
    this.#blocks[start] = previous
    return start + 1
  }

  #bucketOf(word: string): Map<string, number> | undefined {
    return this.#buckets.get(word.charCodeAt(0) % bucketCount)
  }

  #addBucket(word: string): Map<string, number> {
    const bucket = new Map<string, number>()
    this.#buckets.set(word.charCodeAt(0) % bucketCount, bucket)
    this.#heapBytes += overheadBytes.bucket
    return bucket
  }
}
