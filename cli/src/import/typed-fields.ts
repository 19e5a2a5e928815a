/** Converts the parts of a row that are dates or bigints, which files can only express as text. */

import { quoted } from '@synod/cluster/config/command.ts'
import { isFields } from '@synod/library/data/model/actors/row.ts'
import { parseBigint } from '@synod/library/data/model/values/tags.ts'
import { maxDepth } from '@synod/library/data/model/values/value.ts'
import { isDate, isTagKey } from '@synod/runtime/protocol'
import { excerpt, InvalidRow, type Reporter, untagInput } from './record.ts'
import type { ColumnType } from './table/values.ts'
import { isZeroDate, looksLikeTime, type TimeOptions, TimeParser } from './times.ts'

export interface TypeOptions extends TimeOptions {
  /** The fields whose initial value does not show their type, each as a name or as a path with dots. */
  readonly dates?: readonly string[] | undefined
  readonly bigints?: readonly string[] | undefined
  readonly columns?: ReadonlyMap<string, ColumnType> | undefined
  /**
   * The rows have tags, such as `{ "$bigint": "7" }`. This is not detected, because an application's objects may
   * have such keys.
   */
  readonly tagged?: boolean | undefined
}

type TextType = 'date' | 'bigint'

/** A path in an option. It has no steps for arrays, and `*` matches any field. */
interface TypedPath {
  readonly text: string
  readonly steps: readonly string[]
  readonly type: TextType
}

/** A part of a row. */
interface Place {
  /** The names of the fields that lead to it. */
  readonly steps: readonly string[]
  /** Its value in the initial state, if it has one. */
  readonly initial: unknown
  /** The paths that lead to it or into it. */
  readonly paths: readonly TypedPath[]
  /** The row has tags, so its text and its objects are not in doubt. */
  readonly isTagged: boolean
  readonly depth: number
}

const maxWarningsOfKind = 20

export function isTextType(type: ColumnType | undefined): type is TextType {
  return type === 'date' || type === 'bigint'
}

export function typeOf(value: unknown): ColumnType | undefined {
  if (value === null || value === undefined) return undefined
  const type = typeof value
  if (type === 'string' || type === 'number' || type === 'boolean' || type === 'bigint') return type
  return isDate(value) ? 'date' : 'json'
}

export class TypedFields {
  readonly #paths: TypedPath[] = []
  /** The nested paths that no row has had so far. */
  readonly #unmatched = new Set<string>()
  readonly #options: TypeOptions
  readonly #reporter: Reporter
  readonly #times: TimeParser
  /** By kind of warning, the paths that have had one. */
  readonly #warned = new Map<string, Set<string>>()

  /** `names` has the fields of the initial state. */
  constructor(names: ReadonlySet<string>, options: TypeOptions, reporter: Reporter) {
    this.#options = options
    this.#reporter = reporter
    this.#times = new TimeParser(options)
    const add = (text: string, type: TextType): void => {
      const steps = text.split('.')
      // The name of a field may itself contain a dot.
      const isNested = steps.length > 1 && !names.has(text)
      if (isNested) this.#unmatched.add(text)
      if (isNested) this.#paths.push({ text, steps, type })
      this.#paths.push({ text, steps: [text], type })
    }
    for (const text of options.dates ?? []) add(text, 'date')
    for (const text of options.bigints ?? []) add(text, 'bigint')
    for (const [text, type] of options.columns ?? [])
      if (isTextType(type)) this.#paths.push({ text, steps: [text], type })
  }

  /** The type of each top-level field that an option names, or that contains such a field. */
  get namedTypes(): Map<string, ColumnType> {
    return new Map(this.#paths.map(({ steps: [name = '', inner], type }) => [name, inner ? 'json' : type]))
  }

  /** Returns undefined for a value that leaves the field unset. Throws `InvalidRow`. */
  convert(name: string, value: unknown, initial: unknown, isTagged: boolean): unknown {
    const row = { steps: [], initial: undefined, paths: this.#paths, isTagged, depth: 0 }
    return this.#convert(value, { ...fieldIn(row, name), initial })
  }

  /** Call it after the last row. */
  finish(): void {
    for (const path of this.#unmatched)
      this.#reporter.warning(`no row has the field ${excerpt(path)}: correct --dates or --bigints`)
  }

  #convert(value: unknown, place: Place): unknown {
    const { steps, initial, depth } = place
    const named = place.paths.findLast(path => path.steps.length === steps.length)
    if (named !== undefined) this.#unmatched.delete(named.text)
    // The check of the whole state rejects a value that is too deep.
    if (value === null || value === undefined || depth > maxDepth) return value
    const initialType = typeOf(initial)
    if (Array.isArray(value) && !isTextType(initialType))
      return value.map((element, at) => {
        const part = { ...place, initial: partOf(initial, String(at)), depth: depth + 1 }
        return element === undefined ? undefined : (this.#convert(element, part) ?? null)
      })
    const type = named?.type ?? initialType
    if (isTextType(type)) return this.#parse(value, type, place)
    if (!place.isTagged) this.#reportLookalike(value, place)
    if (!isFields(value) || isDate(value)) return value
    const fields = Object.entries(value).map(([name, part]) => {
      const field = fieldIn(place, name)
      const converted = this.#convert(part, field)
      return [name, converted === undefined ? field.initial : converted]
    })
    return Object.fromEntries(fields)
  }

  #parse(given: unknown, type: TextType, place: Place): unknown {
    // No other object is valid here, so a tag needs no option.
    const value = !place.isTagged && isFields(given) ? untagInput(given) : given
    if (typeOf(value) === type) return value
    // As for a number, an empty cell leaves the field unset.
    if (value === '') return undefined
    if (type === 'date' && isZeroDate(value)) {
      this.#warn('zero', place, `has MySQL's zero date, which is imported as a missing value`)
      return undefined
    }
    try {
      const parsed = type === 'date' ? this.#times.parse(value) : toBigint(value)
      if (typeof value === 'string' && /:\d\d\.\d{3}0*[1-9]/.test(value))
        this.#warn(
          'digits',
          place,
          `has times like ${excerpt(value)}, of which a Date keeps only the milliseconds`,
        )
      return parsed
    } catch (error) {
      if (!(error instanceof InvalidRow)) throw error
      throw new InvalidRow(`${excerpt(place.steps.join('.'))} is ${excerpt(given)}, ${error.message}`)
    }
  }

  #reportLookalike(value: unknown, place: Place): void {
    if (isFields(value) && Object.keys(value).some(isTagKey))
      this.#warn('tag', place, `has ${excerpt(value)}, which stays an object: if it is a tag, add --tagged`)
    if (typeof value !== 'string' || typeOf(place.initial) !== undefined || !looksLikeTime(value)) return
    const path = place.steps.join('.')
    // The text in a tag has had its own warning.
    if (this.#options.columns?.get(path) !== 'string' && !place.steps.some(isTagKey))
      this.#warn(
        'text',
        place,
        `has ${excerpt(value)}, which stays text: for a Date, add --dates ${quoted(path)}`,
      )
  }

  #warn(kind: string, { steps }: Place, problem: string): void {
    const path = steps.join('.')
    const paths = this.#warned.get(kind) ?? new Set()
    if (paths.has(path) || paths.size >= maxWarningsOfKind) return
    this.#warned.set(kind, paths.add(path))
    this.#reporter.warning(`${excerpt(path)} ${problem}`)
  }
}

function fieldIn({ steps, initial, paths, isTagged, depth }: Place, name: string): Place {
  return {
    steps: [...steps, name],
    initial: partOf(initial, name),
    paths: paths.filter(path => path.steps[steps.length] === name || path.steps[steps.length] === '*'),
    isTagged,
    depth: depth + 1,
  }
}

function partOf(value: unknown, name: string): unknown {
  const hasPart = typeof value === 'object' && value !== null && Object.hasOwn(value, name)
  return hasPart ? Reflect.get(value, name) : undefined
}

function toBigint(value: unknown): bigint {
  const parsed = typeof value === 'string' || Number.isSafeInteger(value) ? parseBigint(String(value)) : null
  if (parsed === null) throw new InvalidRow('but must be an integer; in JSON, quote one above 2^53')
  return parsed
}
