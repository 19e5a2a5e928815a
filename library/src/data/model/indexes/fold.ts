/** [AG1] Groups the entries of a field index, and adds them up. Pure. */
import { errorMessage, getOrCreate, rangeError } from '@synod/runtime/protocol'
import type { Period } from '../aggregates.ts'
import { dayMs, TimeZone } from '../values/time-zone.ts'
import { decodeDouble, decodeElements, encodeElements, keyAt, maxElements, nextElement } from './encoding.ts'

export const foldLimits = {
  entries: 250_000,
  groups: 10_000,
  /** Of the keys, minimums and maximums of all groups, which travel in one message. */
  characters: 1_000_000,
  /** They take a few milliseconds. */
  stepEntries: 2_000,
  /** [AG5] For each group. */
  concurrency: 2,
} as const

/** A wire format, as is `Folded`. Each `at` is the position of a field in the index. */
export interface FoldSpec {
  readonly by: readonly { readonly at: number; readonly unit?: Period['unit']; readonly timeZone?: string }[]
  readonly of: readonly number[]
  /** The indexes in `of` whose sum is not needed, and so cannot overflow. */
  readonly unsummed?: readonly number[]
  /** [AG3] The keys of actors whose entries are left out. */
  readonly omit?: readonly string[]
}

/** A number, or any other element in its encoded form. */
type Comparable = number | string

/** Of the values that are not null. The sum of bigints is a decimal text. */
export type FieldTotals = { count: number; sum: number | string; min: Comparable; max: Comparable }

export interface FoldedGroup {
  /** The encoded values of `by`. */
  readonly key: string
  count: number
  /** One for each of `of`. */
  readonly fields: FieldTotals[]
}

/** `problem`: a limit or an invalid value, which another replica would report too. */
export type Folded = ({ readonly groups: readonly FoldedGroup[] } | { readonly problem: string }) & {
  /** Of the `FoldSpec` that the replica understands. Release 0.8.0 sends none. */
  readonly revision?: number | undefined
}

/** [AG6] Release 0.8.0 would take an hour or a week for a month, and ignore `unsummed`. */
export function isFoldOf({ by, unsummed }: FoldSpec, folded: object | undefined): boolean {
  const isNew = unsummed?.length || by.some(({ unit }) => unit === 'hour' || unit === 'week')
  return folded !== undefined && (!isNew || 'revision' in folded)
}

/** Returns the encoded group of the element between two offsets of a position. */
type Grouping = (position: string, start: number, end: number) => string

const revision = 2
const hourMs = 3_600_000
/** A few days before the last `Date`, so that its local day is one too. */
const maxDateMs = 99_999_990 * dayMs
const maxTimeZones = 20
const timeZones = new Map<string, TimeZone>()

export class Fold {
  readonly #spec: FoldSpec
  readonly #groupings: readonly Grouping[]
  readonly #omitted: ReadonlySet<string> | undefined
  readonly #groups = new Map<string, FoldedGroup>()
  /** Where each element of the current position starts. */
  readonly #starts: number[]
  /** The type of each field of `of`, which all groups must share. */
  readonly #tags: (string | undefined)[] = []
  #characters = 0

  constructor(spec: FoldSpec) {
    // The request may come from a client.
    if (spec.by.length + spec.of.length > maxElements)
      throw rangeError(`an aggregate can have at most ${maxElements} fields in \`by\` and totals together`)
    this.#spec = spec
    this.#groupings = spec.by.map(({ unit, timeZone = 'UTC' }) =>
      unit === undefined ? (position, start, end) => position.slice(start, end) : periods(unit, timeZone),
    )
    this.#omitted = spec.omit?.length ? new Set(spec.omit) : undefined
    const elements = Math.min(16, Math.max(-1, ...spec.of, ...spec.by.map(({ at }) => at)) + 1)
    this.#starts = Array.from({ length: elements + 1 }, () => 0)
  }

  /** In the order of their keys. */
  get groups(): FoldedGroup[] {
    return [...this.#groups.values()].sort((a, b) => (a.key < b.key ? -1 : 1))
  }

  /** An estimate of the memory of its groups. */
  get bytes(): number {
    return this.#characters + 64 * this.#groups.size * (1 + this.#spec.of.length)
  }

  /** Throws a `RangeError`, as do the other methods. */
  addStored(position: string): void {
    if (!this.#omitted?.has(keyAt(position))) this.add(position)
  }

  add(position: string): void {
    const { by, of } = this.#spec
    const starts = this.#starts
    for (let at = 1; at < starts.length; at++) starts[at] = nextElement(position, starts[at - 1] as number)
    let key = ''
    for (let n = 0; n < by.length; n++) {
      const { at } = by[n] as FoldSpec['by'][number]
      key += (this.#groupings[n] as Grouping)(position, starts[at] as number, starts[at + 1] as number)
    }
    const group = this.#groups.get(key) ?? this.#newGroup(key)
    group.count += 1
    for (let n = 0; n < of.length; n++) {
      const at = of[n] as number
      const start = starts[at] as number
      if (position[start] === 'a') continue
      const value =
        position[start] === 'n' ? decodeDouble(position, start + 1) : position.slice(start, starts[at + 1])
      this.#addTotals(group, n, 1, summandOf(value), value, value)
    }
  }

  merge(folded: Folded): void {
    if ('problem' in folded) throw rangeError(folded.problem)
    for (const { key, count, fields } of folded.groups) {
      const group = this.#groups.get(key) ?? this.#newGroup(key)
      group.count += count
      for (const [n, one] of fields.entries())
        if (one.count > 0) this.#addTotals(group, n, one.count, one.sum, one.min, one.max)
    }
  }

  #newGroup(key: string): FoldedGroup {
    const group = { key, count: 0, fields: this.#spec.of.map(() => ({ count: 0, sum: 0, min: '', max: '' })) }
    this.#groups.set(key, group)
    this.#grow(key.length)
    return group
  }

  #addTotals(
    group: FoldedGroup,
    field: number,
    count: number,
    sum: number | string,
    min: Comparable,
    max: Comparable,
  ): void {
    const totals = group.fields[field] as FieldTotals
    const isFirst = totals.count === 0
    this.#tags[field] ??= tagOf(min)
    if (tagOf(min) !== this.#tags[field])
      throw rangeError('a field with totals has values of several types: migrate the actors')
    totals.count += count
    if (!this.#spec.unsummed?.includes(field)) totals.sum = plus(totals.sum, sum)
    if (isFirst || min < totals.min) totals.min = this.#replace(totals.min, min)
    if (isFirst || max > totals.max) totals.max = this.#replace(totals.max, max)
  }

  #replace(old: Comparable, value: Comparable): Comparable {
    if (typeof value === 'string') this.#grow(value.length - String(old).length)
    return value
  }

  #grow(characters: number): void {
    this.#characters += characters
    if (this.#groups.size > foldLimits.groups || this.#characters > foldLimits.characters)
      throw rangeError(
        `the result has more than ${foldLimits.groups} groups or ${foldLimits.characters} characters: use a smaller range, or fewer fields in \`by\``,
      )
  }
}

/** [AG2] Folds the batches that `next` returns. Errors of the two functions pass through. */
export async function foldInSteps(
  spec: FoldSpec,
  next: () => { readonly positions: Iterable<string>; readonly isLast: boolean },
  pause: (() => Promise<void>) | undefined,
): Promise<Folded> {
  let fold: Fold | undefined
  for (;;) {
    // Also before the first step, which would delay the reads that have started together with this one.
    if (pause !== undefined) await pause()
    const { positions, isLast } = next()
    try {
      fold ??= new Fold(spec)
      for (const position of positions) fold.addStored(position)
    } catch (error) {
      return { problem: errorMessage(error), revision }
    }
    if (isLast) return { groups: fold.groups, revision }
  }
}

function tagOf(value: Comparable): string | undefined {
  return typeof value === 'number' ? 'n' : value[0]
}

function summandOf(value: Comparable): number | string {
  if (typeof value === 'number') return value
  return value[0] === 'i' ? String(decodeElements(value)[0]) : 0
}

function plus(one: number | string, other: number | string): number | string {
  if (typeof one === 'string' || typeof other === 'string') return String(BigInt(one) + BigInt(other))
  const sum = one + other
  if (Math.max(Math.abs(sum), Math.abs(other)) <= Number.MAX_SAFE_INTEGER) return sum
  throw rangeError(
    'a value or a sum exceeds the safe range of a number: store the field as a bigint, or request only the totals that you need with the option totals',
  )
}

/** [AG7] Groups dates, or Unix milliseconds, by their local period. */
function periods(unit: Period['unit'], name: string): Grouping {
  if (timeZones.size >= maxTimeZones && !timeZones.has(name)) timeZones.clear()
  const zone = getOrCreate(timeZones, name, () => new TimeZone(name))
  const keys = new Map<number, string>()
  return (position, start) => {
    const tag = position[start]
    if (tag === 'a') return tag
    const ms = decodeDouble(position, start + 1)
    if ((tag !== 'd' && tag !== 'n') || Math.abs(ms) > maxDateMs)
      throw rangeError(
        `a field that is grouped by ${unit} has a value that is not a date, or is out of range: store a Date, or Unix milliseconds`,
      )
    const offsetMs = zone.offsetAt(ms)
    const period = Math.floor((ms + offsetMs) / (unit === 'hour' ? hourMs : dayMs))
    // An offset is less than 100,000 seconds.
    const id = 200_000 * period + offsetMs / 1_000
    let key = keys.get(id)
    if (key === undefined) {
      key = encodeElements(unit === 'hour' ? hourKey(zone, period * hourMs, offsetMs) : dateKey(unit, period))
      keys.set(id, key)
    }
    return key
  }
}

/** The texts of a repeated hour would sort in reverse, so the key begins with an instant and a space. */
function hourKey(zone: TimeZone, localMs: number, offsetMs: number): string {
  const startMs = localMs - offsetMs
  // If the offset changes in the middle of an hour, only the end of the later part is an instant within it.
  const orderMs = zone.offsetAt(startMs) === offsetMs ? startMs : startMs + hourMs - 1
  const offset = new Date(Math.abs(offsetMs)).toISOString().slice(11, offsetMs % 60_000 === 0 ? 16 : 19)
  return `${encodeElements(orderMs)} ${new Date(localMs).toISOString().slice(0, -8)}${offsetMs < 0 ? '-' : '+'}${offset}`
}

function dateKey(unit: Period['unit'], day: number): string {
  const date = new Date(day * dayMs)
  if (unit !== 'week') return date.toISOString().slice(0, unit === 'day' ? -14 : -17)
  // A week begins on Monday, and belongs to the year of its Thursday.
  const thursdayMs = date.setUTCDate(date.getUTCDate() + 4 - (date.getUTCDay() || 7))
  const week = Math.floor((thursdayMs - date.setUTCMonth(0, 1)) / (7 * dayMs)) + 1
  return `${date.toISOString().slice(0, -20)}-W${String(week).padStart(2, '0')}`
}
