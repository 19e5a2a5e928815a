/**
 * An inverted index in memory, ranked by BM25 (Robertson and Zaragoza, _The Probabilistic Relevance Framework_, 2009). Long
 * operations are generators, which yield where the caller may pause. The index must not change during such a pause.
 *
 * Scores depend only on the present actors of one prefix that pass `where`. So they reveal nothing about another tenant, a deleted
 * text, or a text that the caller may not read.
 */

import type { Ranked, Ranking, RankRequest } from '../snapshots/search.ts'
import type { DeclaredSearch } from './model/definition.ts'
import type { Conditions, Content } from './model/texts.ts'
import { piecesOf, type Term, wordsOf } from './model/words.ts'

export type Steps<Result> = Generator<void, Result, void>

/** A block has the position of the word's previous posting, and then up to seven postings. */
const blockSize = 8
/** A posting is the number of a document, followed by the weighted frequency of the word in these bits. */
const frequencyBits = 8
const maxFrequency = 2 ** frequencyBits - 1
/** Words are grouped by their first two characters, so that a prefix needs only a few groups. */
const bucketCounts = { first: 128, second: 8 } as const
const workPerStep = 4_096
const bm25 = { k1: 1.2, b: 0.75 } as const
/** The share with which a word counts if it is not the exact word of a term. */
const inexactWeight = 0.5
/** Estimates of the memory that each takes, without its characters. */
const overheadBytes = { bucket: 300, word: 70, document: 180 } as const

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
  /** By document. Reused by `rank`, because large buffers for each search would cause full garbage collections. */
  #scores = new Float64Array(0)
  #frequencies = new Float64Array(0)
  /** The number of conditions, and then of terms, that a document has matched without a miss. */
  #matched = new Uint32Array(0)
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
  *add(key: string, { texts, filterWords }: Content, { fields, stem }: DeclaredSearch): Steps<void> {
    const document = this.#addDocument(key, 1)
    const weights = Object.values(fields)
    for (const [at, word] of filterWords.entries()) {
      this.#post(word, document, 1)
      if ((at + 1) % workPerStep === 0) yield
    }
    for (const [at, text] of texts.entries())
      for (const piece of piecesOf(text)) {
        const words = wordsOf(piece, stem)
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

  /** The whole part of a score is the number of exact terms, and its fraction is proportional to BM25. */
  *rank({ terms, conditions, limit }: Omit<RankRequest, 'scope'>): Steps<Omit<Ranking, 'unreadable'>> {
    const { k1, b } = bm25
    if (this.#scores.length < this.#keys.length) {
      this.#scores = new Float64Array(Math.ceil(1.25 * this.#keys.length))
      this.#frequencies = new Float64Array(this.#scores.length)
      this.#matched = new Uint32Array(this.#scores.length)
    }
    const [scores, frequencies, matched] = [this.#scores, this.#frequencies, this.#matched.fill(0)]
    const passing = yield* this.#filter(conditions)
    const meanLength = passing.length / passing.size
    const rarityOf = (count: number): number => Math.log((passing.size + 1) / (count + 0.5))
    let candidates: number[] = []
    let entries = 0
    for (const [at, term] of terms.entries()) {
      const documents: number[] = []
      const exactCount = yield* this.#collect(term, conditions.length, documents)
      const weight = rarityOf(documents.length) / rarityOf(0) / terms.length
      entries += documents.length
      candidates = documents.filter((document, position) => {
        const frequency = frequencies[document] as number
        frequencies[document] = 0
        if (matched[document] !== conditions.length + at) return false
        const damping = k1 * (1 - b + (b * (this.#lengths[document] as number)) / meanLength)
        const score = Number(position < exactCount) + (weight * frequency) / (frequency + damping)
        scores[document] = at === 0 ? score : (scores[document] as number) + score
        matched[document] = conditions.length + at + 1
        return true
      })
      if (candidates.length === 0) break
      yield
    }
    return { best: yield* this.#best(candidates, scores, limit), total: candidates.length, entries }
  }

  /** Returns the number and the total length of the documents that pass. */
  *#filter(conditions: Conditions): Steps<{ size: number; length: number }> {
    let passing = { size: this.size, length: this.#liveLength }
    for (const [at, words] of conditions.entries()) {
      passing = { size: 0, length: 0 }
      for (const word of words) {
        this.#visit(this.#lastOf(word), document => {
          if (this.#matched[document] !== at) return
          this.#matched[document] = at + 1
          passing.size += 1
          passing.length += this.#lengths[document] as number
        })
        yield
      }
    }
    return passing
  }

  /** Lists the passing documents of a term, and sets their frequencies. Those with the exact word are first; it returns their number. */
  *#collect({ exact, others, prefix }: Term, conditionCount: number, documents: number[]): Steps<number> {
    const [frequencies, matched] = [this.#frequencies, this.#matched]
    let work = 0
    const add = (last: number, share: number): void =>
      this.#visit(last, (document, frequency) => {
        work += 1
        if ((matched[document] as number) < conditionCount) return
        if (frequencies[document] === 0) documents.push(document)
        frequencies[document] = (frequencies[document] as number) + share * frequency
      })
    add(this.#lastOf(exact), 1)
    const exactCount = documents.length
    for (const word of others) add(this.#lastOf(word), inexactWeight)
    if (prefix === undefined) return exactCount
    const first = bucketOf(prefix)
    for (let at = first; at < first + (prefix.length > 1 ? 1 : bucketCounts.second); at++)
      for (const [word, last] of this.#buckets.get(at) ?? []) {
        if (word.startsWith(prefix) && word !== exact && !others.includes(word)) add(last, inexactWeight)
        if (++work < workPerStep) continue
        work = 0
        yield
      }
    return exactCount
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
    const bucket = this.#buckets.get(bucketOf(word)) ?? this.#addBucket(word)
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

  #lastOf(word: string): number {
    return this.#buckets.get(bucketOf(word))?.get(word) ?? 0
  }

  #addBucket(word: string): Map<string, number> {
    const bucket = new Map<string, number>()
    this.#buckets.set(bucketOf(word), bucket)
    this.#heapBytes += overheadBytes.bucket
    return bucket
  }
}

function bucketOf(word: string): number {
  const { first, second } = bucketCounts
  return (word.charCodeAt(0) % first) * second + (word.length > 1 ? word.charCodeAt(1) % second : 0)
}
