/**
 * [XP17] Makes a statement compare stored dates by their time. SQLite compares them as text, and no stored text can equal both
 * `12:00:00` and `12:00:00.000`. The driver has no collations, so `a > b` becomes `coalesce(_compare_dates(a, b) > 0, a > b)`.
 */
import { parseDate } from '../../app/model/values/tags.ts'
import { dateText } from './values.ts'

/** A token, or several that form an operand. An `open` operand ends with an operator. */
interface Part {
  readonly kind: 'operand' | 'open' | 'syntax'
  /** Includes the preceding space and comments. */
  readonly text: string
  /** A single token, in lower case. */
  readonly word?: string
  /** Whether it contains a date function, or a literal that may be meant as a time. */
  readonly isDated?: boolean
  /** The contents of parentheses. */
  readonly inner?: readonly Part[]
}

const tokens =
  /(?:\s|--.*|\/\*[\s\S]*?(?:\*\/|$))*(x?(?:'[^']*')+|(?:"[^"]*")+|(?:`[^`]*`)+|\[[^\]]*\]|is\s+not\b|not\s+(?:in|between)\b|[\w$\x80-\uffff]+|->>?|<<|>>|<>|[<>=!]=|\S|$)/giy
const operator = /^(->>?|<<|>>|[-+*/%&|~.]|collate|over|filter)$/
const comparison = /^([<>]=?|[=!]?=|<>|is( not)?|(not )?(in|between)|like|glob|regexp|match|escape)$/
const separator = /^([,;]|select|distinct|all|from|as|on|where|having|by|limit|and|or|not|when|then|else)$/
const dateFunction = /^(date|datetime|strftime|unixepoch|julianday)$/
const dateLiteral = /^(current_date|current_timestamp|\d{10,}|'\d+[-/.]\d+[-/.]\d.*)$/
const storedDate = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3}Z$/
/** Text such as `2027-01` sorts before all dates of its period, which is how it is meant. */
const period = /^(\d{4}(-\d\d(-\d\d( \d\d)?)?)?)?$/

export class DateComparisons {
  /** The statement to run. It calls `compare` as `_compare_dates`. */
  readonly statement: string
  /** One for each kind of mistake. They are complete once the statement has run. */
  readonly warnings = new Map<string, string>()
  readonly #original: string
  readonly #tokens: Iterator<RegExpExecArray, undefined>
  readonly #datedAliases = new Set<string | undefined>()
  #hasDates = false
  /** One side of a comparison is usually the same for all rows. */
  #last: { readonly text: string; readonly stored: string | null } | undefined

  constructor(statement: string) {
    this.#original = statement
    this.#tokens = statement.matchAll(tokens)
    this.statement = textOf(this.#parse(''))
  }

  /** Null unless one value is a stored date, and the other is a time. */
  compare(left: unknown, right: unknown): number | null {
    const isLeftStored = isStored(left)
    if (left === null || right === null || isLeftStored === isStored(right)) return null
    const [stored, other] = isLeftStored ? [left as string, String(right)] : [right as string, String(left)]
    if (this.#last?.text !== other) this.#last = { text: other, stored: this.#storedForm(other) }
    const converted = this.#last.stored
    if (converted === null) return null
    return (Number(stored > converted) - Number(stored < converted)) * (isLeftStored ? 1 : -1)
  }

  #storedForm(other: string): string | null {
    const date = timeOf(other)
    if (date === null && !period.test(other))
      this.#warn(
        'text',
        `${other.slice(0, 40)} is compared with a date as text: write a time like '2027-01-31 12:00', or use unixepoch(COLUMN)`,
      )
    if (date === null) return null
    if (other[10] === 'T' && this.#original.includes(`'${other}'`))
      this.#warn(
        'iso',
        `'${other}' was read as a time, but would compare wrongly in other SQLite tools: write '${dateText(date)}'`,
      )
    return date.getUTCFullYear() > 9999 ? null : dateText(date)
  }

  #warn(kind: string, message: string): void {
    if (!this.warnings.has(kind)) this.warnings.set(kind, message)
  }

  /** Reads up to the token `closer`, and rewrites the comparisons before it. */
  #parse(closer: string): Part[] {
    const parts: Part[] = []
    for (;;) {
      const [text = '', token = ''] = this.#tokens.next().value ?? []
      const word = token.toLowerCase().replace(/\s+/, ' ')
      const last = parts.at(-1)
      // A column can be named `end`.
      if (word === '' || (word === closer && (word === ')' || last?.kind === 'operand'))) break
      const part = this.#partOf(text, word)
      const isCall = word === '(' && last?.kind === 'operand'
      const hasDate = isDated(part) || (isCall && dateFunction.test(last.word ?? ''))
      this.#hasDates ||= hasDate
      if (last?.word === 'as' && parts.at(-2)?.isDated) this.#datedAliases.add(word)
      const continues =
        last?.kind === 'open' ? part.kind !== 'syntax' : last?.kind === 'operand' && part.kind === 'open'
      if (last === undefined || !(isCall || continues)) parts.push(part)
      else
        parts.splice(-1, 1, {
          ...part,
          inner: [],
          text: last.text + part.text,
          isDated: hasDate || isDated(last),
        })
    }
    for (let at = 0; at < parts.length; at++) while (this.#rewrite(parts, at));
    return parts
  }

  #partOf(text: string, word: string): Part {
    if (word === '(' || word === 'case') {
      const closer = word === '(' ? ')' : 'end'
      const inner = this.#parse(closer)
      return {
        kind: 'operand',
        text: `${text}${textOf(inner)} ${closer}`,
        inner,
        isDated: inner.some(isDated),
      }
    }
    if (comparison.test(word) || separator.test(word)) return { kind: 'syntax', text, word }
    const kind = operator.test(word) ? 'open' : 'operand'
    return { kind, text, word, isDated: dateLiteral.test(word) || this.#datedAliases.has(word) }
  }

  /** Replaces the comparison that starts at `at` with one operand. Returns false if there is none. */
  #rewrite(parts: Part[], at: number): boolean {
    const [left, { word = '' } = {}, right, and, upper] = parts.slice(at, at + 5)
    if (left?.kind !== 'operand' || right?.kind !== 'operand' || !comparison.test(word)) return false
    const isRange = word.endsWith('between')
    if (isRange && (and?.word !== 'and' || upper?.kind !== 'operand')) return false
    const all = parts.slice(at, at + (isRange ? 5 : 3))
    // An adjacent comparison may take one of the operands first.
    if (comparison.test(parts[at - 1]?.word ?? '') || /^[<>]=?$/.test(parts[at + all.length]?.word ?? ''))
      return false
    const test = (written: string, { text }: Part, sign = written): string =>
      `coalesce(_compare_dates(${left.text}, ${text}) ${sign} 0, ${left.text} ${written} ${text})`
    const items = right.inner?.filter(part => part.word !== ',') ?? []
    const isList =
      items.every(part => part.kind === 'operand') && items.length * 2 - 1 === right.inner?.length
    let text: string | undefined
    if (isRange) text = `${test('>=', right)} and ${test('<=', upper as Part)}`
    else if (word.endsWith('in')) text = isList ? items.map(item => test('=', item)).join(' or ') : undefined
    else if (word.startsWith('is')) text = test(word, right, word === 'is' ? '=' : '<>')
    else if (/^\W/.test(word)) text = test(word, right)
    // A rewritten equality cannot use an index, which a join on keys needs.
    const isNeeded = all.some(isDated) || (this.#hasDates && (isRange || /^[<>]=?$/.test(word)))
    // With a date function on the left, both sides have the same form.
    const isText = word.endsWith('in') ? /'[-\d]{10}[T ]|datetime/i : /'[-\d]{10}T/
    if (text === undefined && !isDated(left) && isText.test(right.text))
      this.#warn(
        word,
        `${word} compares text here, and a stored date has the form '2027-01-31 12:00:00.000Z'`,
      )
    const rewritten = ` (${word.startsWith('not') ? 'not' : ''} (${text}))`
    parts.splice(at, all.length, { kind: 'operand', text: isNeeded && text ? rewritten : textOf(all) })
    return true
  }
}

function textOf(parts: readonly Part[]): string {
  return parts.map(({ text }) => text).join('')
}

function isDated(part: Part): boolean {
  return part.isDated === true
}

function isStored(value: unknown): boolean {
  return typeof value === 'string' && storedDate.test(value)
}

/** A time without an offset is in UTC, as in SQLite. */
function timeOf(text: string): Date | null {
  return parseDate(text) ?? parseDate(`${text}Z`)
}
