/**
 * Splits a stored text into words, and a query into terms. A text has each form that a query may ask for: `AC/DC` has `acdc`,
 * `ac` and `dc`, and `g++` also has `g`. In scripts without spaces, each character and each pair of neighbors is a word. Only a
 * query is split by a dictionary, because a dictionary splits the same word differently in different sentences.
 */

import { invalidOption } from '@synod/cluster/config/unknown-options.ts'

export type Stem = (word: string) => string

/** A word of a query. A text matches it with any one of these. */
export interface Term {
  readonly exact: string
  readonly others: readonly string[]
  /** The start of a word. */
  readonly prefix?: string
}

const scripts = String.raw`[\p{scx=Hani}\p{scx=Hira}\p{scx=Kana}\p{scx=Hang}\p{sc=Thai}\p{sc=Laoo}\p{sc=Khmr}\p{sc=Mymr}]`
const unspaced = String.raw`[${scripts}&&[\p{L}\p{N}]]`
const letter = String.raw`[[\p{L}\p{N}]--${scripts}]`
/** The flag of a country is a pair of indicators, and that of a region has invisible tags. */
const tags = String.raw`[\u{e0020}-\u{e007f}]`
const emoji = String.raw`\p{RI}{2}|\u{1f3f4}${tags}{1,8}|\p{Extended_Pictographic}`
const joiners = String.raw`['.\/_&\u2010\-]`
/** The signs of `a+b` and `page#top` are separators. */
const part = String.raw`${letter}[${letter}\p{M}]{0,63}(?:\+\+|[+#](?!${letter}))?`
const token = new RegExp(String.raw`${part}(?:${joiners}${part}){0,7}|(?:${unspaced}\p{M}*)+|${emoji}`, 'gv')
const startsUnspaced = new RegExp(`^${unspaced}`, 'v')
const joiner = new RegExp(joiners, 'v')
/** `1.5` must not become `15`. */
const droppedJoiner = new RegExp(String.raw`(?!(?<=\d)\.\d)${joiners}`, 'gv')
const sign = /[+#]+$/
const character = /\P{M}\p{M}*/gu
const nonAscii = /[\u0080-\uffff]/
const nonAlphanumeric = /[^a-z\d]/

const standalone = new RegExp(String.raw`${emoji}|\u200b`, 'gv')
/** Invisible characters, and the stroke that stretches Arabic words. */
const ignored = new RegExp(String.raw`[[\p{Default_Ignorable_Code_Point}\u0640]--${tags}]`, 'gv')
/** Also the optional marks of Hebrew and Arabic. */
const accent = /[\u0300-\u036f]|(?=\p{Mn})[\u0591-\u06ff]/gu
/** Unicode does not decompose these letters. */
const plainLetters: Readonly<Record<string, string>> = { æ: 'ae', đ: 'd', ħ: 'h', ł: 'l', ø: 'o', œ: 'oe' }
const specialLetter = new RegExp(`[${Object.keys(plainLetters).join('')}]`, 'g')

const pieceLength = 2_000
const wordEnd = String.raw`[\p{L}\p{N}\p{M}\p{Cf}\p{RI}${joiners}’+#]{0,1000}`
const pieceToWordEnd = new RegExp(`.{1,${pieceLength}}${wordEnd}`, 'gsv')
let segmenter: Intl.Segmenter | undefined

/** Callers pause between the pieces. They also bound normalization, whose time is quadratic in a run of marks. */
export function piecesOf(text: string): readonly string[] {
  return text.length <= pieceLength ? [text] : (text.match(pieceToWordEnd) ?? [])
}

export function wordsOf(text: string, stem?: Stem): string[] {
  const words: string[] = []
  const add = (word: string, folded: string): void => {
    words.push(folded)
    try {
      if (stem !== undefined) words.push(...stemsOf(word, stem))
    } catch {
      // One stored word must not fail the searches of its whole prefix. A query with that word reports the error.
    }
  }
  for (const whole of normalize(text).match(token) ?? []) {
    if (!nonAlphanumeric.test(whole)) add(whole, whole)
    else if (startsUnspaced.test(whole))
      for (const [at, one] of (whole.match(character) ?? []).entries())
        words.push(...(at === 0 ? [] : [`${words.at(-1)}${one}`]), one)
    else
      for (const word of new Set([whole.replace(droppedJoiner, ''), ...whole.split(joiner)])) {
        add(word, fold(word))
        if (sign.test(word)) words.push(fold(word.replace(sign, '')))
      }
  }
  return words
}

/** The distinct terms of a query. The last one has a prefix, unless a separator follows it. Throws if `stem` fails. */
export function termsOf(text: string, stem?: Stem): readonly Term[] {
  const normalized = normalize(text)
  const tokens = normalized.match(token) ?? []
  const termsIn = (whole: string): Required<Term>[] =>
    startsUnspaced.test(whole) ? unspacedTerms(whole) : spacedTerms(whole, stem)
  const last = tokens.pop()
  if (last === undefined) return []
  const terms = [...new Set(tokens), last].flatMap(termsIn)
  const open = normalized.endsWith(last) ? terms.splice(-1) : []
  const closed = new Map(terms.map(({ exact, others }) => [`${exact} ${others}`, { exact, others }]))
  return [...closed.values(), ...open]
}

/** One term for each part, so that `ac/dc` finds `ACDC` and, with a lower rank, `DC and AC`. */
function spacedTerms(whole: string, stem: Stem | undefined): Required<Term>[] {
  const joined = whole.replace(droppedJoiner, '')
  const [exact, stems] = [fold(joined), stemsOf(joined, stem)]
  return whole.split(joiner).map(one => ({
    exact,
    others: one === whole ? stems : [...new Set([fold(one), ...stems, ...stemsOf(one, stem)])],
    prefix: fold(one),
  }))
}

/** The pairs within a word of the dictionary are required. A pair across two words only improves the rank. */
function unspacedTerms(run: string): Required<Term>[] {
  segmenter ??= new Intl.Segmenter('en', { granularity: 'word' })
  const starts = new Set(Array.from(segmenter.segment(run), ({ index }) => index)).add(run.length)
  let end = 0
  return (run.match(character) ?? []).flatMap((one, at, all) => {
    const [exact, isStart] = [(all[at - 1] ?? '') + one, starts.has(end)]
    end += one.length
    if (at === 0 && !starts.has(end)) return []
    return at > 0 && isStart ? { exact, others: [one], prefix: one } : { exact, others: [], prefix: exact }
  })
}

/** No word of a text starts with `~`. A stemmer needs the accents. An empty stem would match unrelated words. */
function stemsOf(word: string, stem: Stem | undefined): string[] {
  const result: unknown = stem === undefined ? '' : stem(word)
  if (typeof result !== 'string') throw invalidOption('search: the result of stem', result, 'return a string')
  return result === '' ? [] : [`~${fold(result)}`]
}

function normalize(text: string): string {
  if (!nonAscii.test(text)) return text.toLowerCase()
  return (
    text
      // Otherwise `™` would become a part of the word before it, and a zero-width space would join two words.
      .replace(standalone, ' $& ')
      .normalize('NFKC')
      .replace(ignored, '')
      // Unicode classifies the second apostrophe, which Ukrainian keyboards produce, as a letter.
      .replace(/[’\u02bc]/g, "'")
      // Normalization splits these vowels of Thai and Lao, but the dictionaries have only the whole ones.
      .replaceAll('\u0e4d\u0e32', '\u0e33')
      .replaceAll('\u0ecd\u0eb2', '\u0eb3')
      .toLowerCase()
  )
}

function fold(word: string): string {
  if (!nonAscii.test(word)) return word
  // Only upper case unites ß with ss, and ı with i.
  const plain = word.normalize('NFD').replace(accent, '').toUpperCase().toLowerCase().normalize('NFC')
  return plain.replaceAll('ς', 'σ').replace(specialLetter, special => plainLetters[special] as string)
}
