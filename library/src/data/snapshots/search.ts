/**
 * `db.search`: a table ranks the keys, and the reader of the query supplies their states. The states are part of the query's
 * snapshot, pass `where`, and contain the words. The choice of hits, their scores and their total may be newer or older than the
 * snapshot, so that constant writes cannot starve a search. A transaction cannot search, because no group could validate the
 * result.
 */

import type { Found, OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { checkValue, optionCheck } from '@synod/cluster/config/unknown-options.ts'
import { rangeError, usageError } from '@synod/runtime/protocol'
import type { Pacing } from '../budget/time-slices.ts'
import type { Actor } from '../model/actors/definition.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import { type Row, stateOf } from '../model/actors/row.ts'
import { isStoredPart } from '../model/actors/stored-actor.ts'
import { addRowsRead, type CallUsage } from '../model/environment.ts'
import type { Unreadable } from '../model/reads.ts'
import { listing } from '../queries/list.ts'
import type { Omissions } from '../queries/omissions.ts'
import { listQuery } from '../queries/query.ts'
import { readLeading } from '../queries/read.ts'
import { unreadable } from '../queries/readable.ts'
import type { SearchHit, SearchOptions } from '../search/model/definition.ts'
import { type Conditions, conditionsOf, searchIndexOf, textsIn } from '../search/model/texts.ts'
import { piecesOf, type Stem, type Term, termsOf, wordsOf } from '../search/model/words.ts'

export interface SearchScope {
  readonly actor: Actor
  readonly index: string
  readonly prefix: string
}

export interface RankRequest {
  readonly scope: SearchScope
  /** At least one. */
  readonly terms: readonly Term[]
  readonly conditions: Conditions
  readonly limit: number
}

export interface Ranked {
  readonly key: string
  readonly score: number
}

export interface Ranking {
  readonly best: readonly Ranked[]
  /** The number of all matches. */
  readonly total: number
  /** The keys of unreadable actors, also up to the limit. */
  readonly unreadable: readonly string[]
  /** The number of index entries that were read. */
  readonly entries: number
}

export interface Ranker {
  /** Includes every write that was acknowledged before the call. Throws `Unavailable` if a build lasts until `dueAt`. */
  rank(request: RankRequest, dueAt: number): Promise<Ranking>
  /** Undefined unless the table is being built. */
  progressOf(scope: SearchScope): string | undefined
}

export type Rank = (request: RankRequest) => Promise<Ranking>

interface SearchPorts {
  readonly rank: Rank
  rows(keys: readonly OnKey[]): Promise<readonly Found[]>
  readonly omissions: Omissions
  readonly pacing: Pacing
  readonly usage: CallUsage | undefined
}

const hitLimits = { default: 20, max: 1_000 } as const
const maxTermsToScan = 16
const maxTextLength = 10_000
const checkOptions = optionCheck<SearchOptions>('search', {
  where: true,
  limit: is.limit(hitLimits.max),
  offset: is.integer(0),
  allowIncomplete: is.boolean,
})

/** Throws a `TypeError` for an unknown index or an invalid prefix. */
export function searchScope(actor: Actor, index: string, prefix: string): SearchScope {
  searchIndexOf(actor, index)
  listQuery(actor, prefix, {})
  return { actor, index, prefix }
}

export function rejectSearch(): never {
  throw usageError(
    'a transaction cannot search, because its commit could not check the result: call app.search before it, and read the hits again in it',
  )
}

export async function search(
  ports: SearchPorts,
  scope: SearchScope,
  text: string,
  options: SearchOptions<unknown> = {},
): Promise<readonly object[]> {
  checkOptions(options)
  const { limit = hitLimits.default, offset = 0, allowIncomplete } = options
  if (offset + limit > hitLimits.max)
    throw rangeError(`search: offset plus limit is ${offset + limit}: use at most ${hitLimits.max}`)
  const { filters = [], stem } = searchIndexOf(scope.actor, scope.index)
  const conditions = 'where' in options ? conditionsOf(filters, options.where) : []
  checkValue('search: the text', text, is.text('a string'))
  if (text.length > maxTextLength)
    throw rangeError(`the text of a search has ${text.length} characters: shorten it to ${maxTextLength}`)
  const terms = termsOf(text, stem)
  if (terms.length === 0 || conditions.some(words => words.length === 0)) return resultOf([], [], 0)
  // Concurrent writes may have removed candidates, which further ones then replace.
  for (let size = limit; ; size *= 2) {
    const request = { scope, terms, conditions, limit: offset + size }
    const ranking = await ports.rank(request)
    addRowsRead(ports.usage, ranking.entries)
    const best = ranking.best.slice(offset)
    const unknown = ranking.unreadable.map(key => ({ key, score: 0 }))
    const { hits, omitted } = await readHits(ports, request, [...best, ...unknown])
    const lacksHits = hits.length < limit && best.length === size
    if (lacksHits || (omitted.length === 0 && unknown.length === request.limit)) continue
    ports.omissions.check(scope.actor, omitted, allowIncomplete)
    return resultOf(hits.slice(0, limit), omitted, ranking.total - best.length + hits.length)
  }
}

function resultOf(hits: SearchHit<object>[], omitted: Unreadable[], total: number): readonly object[] {
  return Object.defineProperty(listing(hits, omitted, undefined), 'total', { value: total })
}

async function readHits(
  { rows, pacing }: SearchPorts,
  { scope: { actor, index }, terms, conditions }: RankRequest,
  candidates: readonly Ranked[],
): Promise<{ hits: SearchHit<object>[]; omitted: Unreadable[] }> {
  const { stem } = searchIndexOf(actor, index)
  const wanted = conditions.map(words => new Set(words))
  const keys = candidates.map(({ key }) => ({ keyspace, key: rowKey(actor.type, key) }))
  const found: Found[] = []
  for (let size = keys.length; found.length < keys.length; ) {
    const part = await readLeading(rows, keys.slice(found.length, found.length + size))
    found.push(...part)
    size = 2 * part.length
  }
  const hits: SearchHit<object>[] = []
  const omitted: Unreadable[] = []
  for (const [at, { key, score }] of candidates.entries()) {
    const [row, stored] = [rowKey(actor.type, key), found[at] as Found]
    if (!isStoredPart(stored)) continue
    const kept = stored.value as unknown as Row
    try {
      const state = stateOf(actor, row, kept)
      const { texts, filterWords } = textsIn(actor, index, state)
      const passes = wanted.every(words => filterWords.some(word => words.has(word)))
      if (passes && (await containsAll(texts, terms, pacing, stem))) hits.push({ key, state, score })
    } catch (error) {
      omitted.push(unreadable({ row, kept }, error))
    }
    await pacing.pause()
  }
  return { hits, omitted }
}

export async function containsAll(
  texts: readonly string[],
  terms: readonly Term[],
  pacing: Pacing,
  stem?: Stem,
): Promise<boolean> {
  let missing = terms
  for (const piece of texts.flatMap(piecesOf)) {
    const words = wordsOf(piece, stem)
    // Hashing all words costs more than looking for a few terms, but a pasted text has thousands.
    const distinct = missing.length > maxTermsToScan ? new Set(words) : undefined
    const has = (word: string): boolean => distinct?.has(word) ?? words.includes(word)
    missing = missing.filter(({ exact, others, prefix }) => {
      if (has(exact) || others.some(has)) return false
      return prefix === undefined || !words.some(word => word.startsWith(prefix))
    })
    if (missing.length === 0) return true
    await pacing.pause()
  }
  return false
}
