/** Splits a text into the words that a search compares. Stored texts and queries follow the same rules. */

const nonAscii = /[\u0080-\uffff]/
const asciiWord = /[A-Z0-9]{1,64}/g
const anyWord = /[\p{L}\p{N}\p{M}]{1,64}|\p{Extended_Pictographic}/gu
const pictograph = /\p{Extended_Pictographic}|\u200b/gu
/** Accents, the optional marks of Hebrew and Arabic, the stroke that stretches Arabic words, and invisible characters. */
const ignored = /[\u0300-\u036f]|(?=\p{Mn})[\u0591-\u06ff]|\u0640|\p{Default_Ignorable_Code_Point}/gu
const cjk = String.raw`[\p{scx=Han}\p{scx=Hiragana}\p{scx=Katakana}\p{scx=Hangul}]`
const cjkWithNext = new RegExp(`${cjk}(?=(${cjk})?)`, 'gu')

/** Unicode does not decompose these letters. */
const plainLetters: Readonly<Record<string, string>> = { Æ: 'AE', Đ: 'D', Ħ: 'H', Ł: 'L', Ø: 'O', Œ: 'OE' }
const specialLetter = new RegExp(`[${Object.keys(plainLetters).join('')}]`, 'g')

const pieceLength = 2_000
const pieceToWordEnd = new RegExp(String.raw`.{1,${pieceLength}}[\p{L}\p{N}\p{M}\p{Cf}]{0,1000}`, 'gsu')

/** Callers pause between the pieces. They also bound normalization, whose time is quadratic in a run of marks. */
export function piecesOf(text: string): readonly string[] {
  return text.length <= pieceLength ? [text] : (text.match(pieceToWordEnd) ?? [])
}

export function wordsOf(text: string): string[] {
  return (nonAscii.test(text) ? fold(text).match(anyWord) : text.toUpperCase().match(asciiWord)) ?? []
}

function fold(text: string): string {
  return (
    text
      // Otherwise `™` would become a part of the word before it, and a zero-width space would join two words.
      .replace(pictograph, ' $& ')
      .normalize('NFKD')
      .replace(ignored, '')
      // Unicode classifies this apostrophe, which Ukrainian keyboards produce, as a letter.
      .replaceAll('\u02bc', ' ')
      // Only upper case unites ß with ss, ı with i, and both forms of sigma. The first step is for ẞ.
      .toLowerCase()
      .toUpperCase()
      .normalize('NFC')
      .replace(specialLetter, letter => plainLetters[letter] as string)
      // These scripts have no spaces, so each character and each pair of neighbours is a word.
      .replace(cjkWithNext, (one, next?: string) => (next ? ` ${one} ${one}${next} ` : ` ${one} `))
  )
}

/** The distinct words of a query. The last one is a prefix. */
export function queryWordsOf(text: string): readonly string[] {
  const words = wordsOf(text)
  return [...new Set(words.slice(0, -1)), ...words.slice(-1)]
}
