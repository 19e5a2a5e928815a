/**
 * Makes a statement compare stored dates by their time. SQLite compares them as text, and no stored text can equal both
 * `12:00:00` and `12:00:00.000`. The driver has no collations, so `a > b` becomes `coalesce(_compare_dates(a, b) > 0, a > b)`.
 * Another stored form would change the results of existing queries, and still differ from some forms of the same time.
 */
import { parseDate } from '@synod/library/data/model/values/tags.ts'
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
  /** Whether it is exactly one call of a date function. */
  readonly isDateCall?: boolean
  /** The name in lower case, if it is only a name, with or without its table. */
  readonly column?: string | undefined
  /** The contents of parentheses. It is empty for any other operand with several tokens. */
  readonly inner?: readonly Part[]
}

const space = /\s|--.*(?:\n|$)|\/\*(?:[^*]|\*(?!\/))*(?:\*\/|$)/.source
const phrase = 'is(?: not)? distinct from|is not|not (?:in|between|null)'.replaceAll(' ', `(?:${space})+`)
const single =
  /x?(?:'[^']*')+|(?:"[^"]*")+|(?:`[^`]*`)+|\[[^\]]*\]|[\w$\x80-\uffff]+|->>?|<<|>>|<>|[<>=!]=|\S|$/
const tokens = new RegExp(`(?:${space})*(?:(${phrase})\\b|(${single.source}))`, 'giy')
const spaces = new RegExp(`(?:${space})+`, 'g')
const operator = /^(->>?|<<|>>|[-+*/%&|~.]|collate|over|filter)$/
/** The parser gives the `and` of a `between` the word `range and`. */
const comparison =
  /^([<>]=?|[=!]?=|<>|is( not)?( distinct from)?|(not )?(in|between)|range and|like|glob|regexp|match|escape)$/
const nullTest = /^(isnull|not ?null)$/
const ordering = /^[<>]=?$/
const separator = /^([,;]|select|distinct|all|from|as|on|where|having|by|limit|and|or|not|when|then|else)$/
const dateFunction = /^(date|datetime|strftime|unixepoch|julianday)$/
const dateLiteral = /^(current_date|current_timestamp|\d{10,}|'\d+[-/.]\d+[-/.]\d.*)$/
const storedDate = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3}Z$/
/** Text such as `2027-01` sorts before all dates of its period, which is how it is meant. */
const period = /^(\d{4}(-\d\d(-\d\d( \d\d)?)?)?)?$/
/** The operands are repeated, so nested comparisons grow exponentially. */
const maxOperandLength = 100_000

export class DateComparisons {
  /** The statement to run. It calls `compare` as `_compare_dates`. */
  readonly statement: string
  /** One for each kind of mistake. They are complete once the statement has run. */
  readonly warnings = new Map<string, string>()
  readonly #original: string
  #tokens: Iterator<RegExpExecArray, undefined>
  readonly #datedAliases = new Set<string | undefined>()
  /** By alias: whether each expression with that name is a call of a date function. */
  readonly #aliases = new Map<string, boolean>()
  readonly #holdsDates: (column: string) => boolean | undefined
  #hasDates = false
  /** One side of a comparison is usually the same for all rows. */
  #last: { readonly text: string; readonly stored: string | null } | undefined

  /** `holdsDates` returns undefined if no table has a column with that name. */
  constructor(statement: string, holdsDates: (column: string) => boolean | undefined) {
    this.#holdsDates = holdsDates
    this.#original = statement
    this.#tokens = statement.matchAll(tokens)
    // The first pass finds the dates and their aliases, which can follow a comparison that uses them.
    this.#parse('')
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
    let openRanges = 0
    for (;;) {
      const [text = '', words, token = ''] = this.#tokens.next().value ?? []
      let word = (words?.replace(spaces, ' ') ?? token).toLowerCase()
      if (/^(not )?between$/.test(word)) openRanges++
      if (word === 'and' && openRanges > 0) {
        openRanges--
        word = 'range and'
      }
      const last = parts.at(-1)
      // A column can be named `end`.
      const isComplete = last?.kind === 'operand' || nullTest.test(last?.word ?? '')
      if (word === '' || (word === closer && (word === ')' || isComplete))) break
      const part = this.#partOf(text, word)
      const isCall = word === '(' && last?.kind === 'operand'
      const isDateCall = isCall && dateFunction.test(last.word ?? '')
      const hasDate = isDated(part) || isDateCall
      this.#hasDates ||= hasDate
      this.#noteNames(parts, part, word)
      const continues =
        last?.kind === 'open' ? part.kind !== 'syntax' : last?.kind === 'operand' && part.kind === 'open'
      if (last === undefined || !(isCall || continues)) parts.push(part)
      else
        parts.splice(-1, 1, {
          ...part,
          inner: [],
          isDateCall,
          column: word === '.' || last.word === '.' ? last.column && (part.column ?? last.column) : undefined,
          text: last.text + part.text,
          isDated: hasDate || isDated(last),
        })
    }
    for (let at = 0; at < parts.length; at++) while (this.#rewrite(parts, at));
    return parts
  }

  /** Records the names that the statement defines, which may hide the column of a table. */
  #noteNames(parts: readonly Part[], { column }: Part, word: string): void {
    const followsAs = parts.at(-1)?.word === 'as'
    const named = parts.at(followsAs ? -2 : -1)
    if (/^jsonb?_(each|tree)$/.test(word)) this.#aliases.set('value', false).set('atom', false)
    if (named?.kind !== 'operand') return
    if (followsAs && /^(\(|not|materialized)$/.test(word)) {
      // The columns of a common table expression.
      for (const name of named.text.toLowerCase().split(/[\s(),"`[\]]+/)) this.#aliases.set(name, false)
    } else if (column !== undefined) {
      if (named.isDated) this.#datedAliases.add(column)
      this.#aliases.set(column, named.isDateCall === true && this.#aliases.get(column) !== false)
    }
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
    if (comparison.test(word) || nullTest.test(word) || separator.test(word))
      return { kind: 'syntax', text, word }
    const kind = operator.test(word) ? 'open' : 'operand'
    const isName = kind === 'operand' && /^(?!x')[a-z_"`[\x80-\uffff]/.test(word)
    const column = isName ? word.replace(/^["`[]|["`\]]$/g, '') : undefined
    return { kind, text, word, column, isDated: dateLiteral.test(word) || this.#datedAliases.has(column) }
  }

  /** False if the operand is a literal, a call or a column that has no stored date. */
  #mayBeStored({ kind, word, column, inner, isDateCall }: Part): boolean {
    if (kind === 'syntax' || isDateCall) return false
    if (column !== undefined) {
      const isComputed = this.#aliases.get(column)
      return isComputed === false || (this.#holdsDates(column) ?? isComputed === undefined)
    }
    if (inner === undefined) return isStored(word?.slice(1, -1).toUpperCase())
    return inner.length === 0 || inner.some(part => part.word === 'select' || this.#mayBeStored(part))
  }

  /** Replaces the comparison that starts at `at` with one operand. Returns false if there is none. */
  #rewrite(parts: Part[], at: number): boolean {
    const [left, { word = '' } = {}, right, and, upper] = parts.slice(at, at + 5)
    if (left?.kind !== 'operand' || right?.kind !== 'operand' || !comparison.test(word)) return false
    const isRange = word.endsWith('between')
    if (isRange && (and?.word !== 'range and' || upper?.kind !== 'operand')) return false
    const all = parts.slice(at, at + (isRange ? 5 : 3))
    // An adjacent comparison may take one of the operands first.
    const before = parts[at - 1]?.word ?? ''
    const isTaken = ordering.test(word)
      ? ordering.test(before) || /^((not )?in|escape)$/.test(before)
      : comparison.test(before) || ordering.test(parts[at + all.length]?.word ?? '')
    if (isTaken || nullTest.test(before)) return false
    // A rewritten equality cannot use an index, without which a join takes quadratic time.
    const isNeeded =
      (isRange || ordering.test(word) ? this.#hasDates : all.some(isDated)) &&
      all.some(part => this.#mayBeStored(part))
    const isShort = textOf(all).length <= maxOperandLength
    if (isNeeded && !isShort)
      this.#warn('long', 'a comparison is too long or too deeply nested, and compares dates as text')
    const text = isShort ? byTime(word, all) : undefined
    // With a date function on the left, both sides have the same form.
    const isText = word.endsWith('in') ? /'[-\d]{10}[T ]|datetime/i : /'[-\d]{10}T/
    if (text === undefined && !isDated(left) && isText.test(right.text))
      this.#warn(
        word,
        `${word} compares text here, and a stored date has the form '2027-01-31 12:00:00.000Z'`,
      )
    const iso = all.find(part => /^'[-\d]{10}t\d/.test(part.word ?? ''))
    if (iso !== undefined && all.some(part => /^\s*datetime\s*\([^()]*\)$/i.test(part.text)))
      this.#warn(
        'datetime',
        `${iso.text.trim()} is compared with the text of datetime(): apply datetime() to it too`,
      )
    parts.splice(at, all.length, {
      kind: 'operand',
      inner: [],
      text: isNeeded && text ? ` (${text})` : textOf(all),
    })
    return true
  }
}

/**
 * Returns undefined for a comparison that has no such form. Unless a stored date meets a time, the comparison as written decides,
 * so its affinities and collations apply, and it evaluates `random()` once.
 */
function byTime(word: string, all: readonly Part[]): string | undefined {
  const [left, , right, , upper] = all as [Part, Part, Part, Part, Part]
  const written = textOf(all)
  const order = ({ text }: Part): string => `_compare_dates(${left.text}, ${text})`
  const isNegated = word.startsWith('not')
  if (word.endsWith('between')) {
    const bound = (sign: string, part: Part): string =>
      `coalesce(${order(part)} ${sign} 0, ${left.text} ${sign} ${part.text})`
    const range = `${isNegated ? 'not' : ''} (${bound('>=', right)} and ${bound('<=', upper)})`
    return `iif(coalesce(${order(right)}, ${order(upper)}) is null, ${written}, ${range})`
  }
  if (word.endsWith('in')) {
    const items = right.inner?.filter(part => part.word !== ',') ?? []
    const isList =
      items.every(part => part.kind === 'operand' && !/^\s*values\b/i.test(part.text)) &&
      items.length * 2 - 1 === right.inner?.length
    return isList ? `iif(0 in (${items.map(order).join()}), ${Number(!isNegated)}, ${written})` : undefined
  }
  const sign = word.startsWith('is') ? (/^is( not distinct from)?$/.test(word) ? '=' : '<>') : word
  return /^\W/.test(sign) ? `coalesce(${order(right)} ${sign} 0, ${written})` : undefined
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
