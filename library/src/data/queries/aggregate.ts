/** [AG1] Validates the options of `aggregate`, and builds its result. It is a count (count.ts) that also folds the entries. */

import { inspect } from 'node:util'
import { Unavailable } from '@synod/cluster/client/errors.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { suggestion } from '@synod/cluster/config/suggestions.ts'
import { checkOptions, type OptionRules } from '@synod/cluster/config/unknown-options.ts'
import { rangeError, usageError } from '@synod/runtime/protocol'
import type { Change } from '../model/actors/row.ts'
import type { AggregateOptions, Period } from '../model/aggregates.ts'
import { decodeElements } from '../model/indexes/encoding.ts'
import { type FieldTotals, Fold, type FoldSpec, foldLimits } from '../model/indexes/fold.ts'
import { keyOf, requirePositions } from '../model/indexes/index-values.ts'
import { declaredIndex } from '../model/indexes/markers.ts'
import { periodText } from '../model/indexes/periods.ts'
import { checkTimeZone } from '../model/values/time-zone.ts'
import { contains, type Skip } from '../replica/seek.ts'
import type { Query } from './query.ts'
import type { Item, Selection } from './selection.ts'

const periodRules: OptionRules<Period> = {
  field: true,
  unit: is.required(is.oneOf('hour', 'day', 'week', 'month')),
  timeZone: true,
}

const totalRules = { sum: true, min: true, max: true, count: true } as const
type Kind = keyof typeof totalRules

/** A property of each group. Without `kind`, it has all totals of its field. */
interface Output {
  readonly name: string
  readonly at: number
  readonly kind?: Kind
}

export class Aggregation {
  readonly #query: Query
  readonly #options: AggregateOptions
  readonly #fields: readonly string[]
  readonly #outputs: Output[] = []
  #spec: FoldSpec
  #fold: Fold

  /** Throws a `TypeError` for invalid options. */
  constructor(query: Query, options: AggregateOptions = {}) {
    const { fields } = declaredIndex(query.actor, query.index as string)
    this.#query = query
    this.#options = options
    if (fields === undefined)
      throw usageError(`${this.#subject}: the index is a function: declare it as a list of fields`)
    this.#fields = fields
    this.#spec = this.#specOf(options)
    this.#fold = new Fold(this.#spec)
  }

  get #subject(): string {
    return `aggregate of ${this.#query.actor.type}, index ${this.#query.index}`
  }

  #specOf(options: AggregateOptions): FoldSpec {
    const list = is.rule(`an array, like ['${this.#fields[0]}']`, Array.isArray)
    const byName = is.rule(`an object, like { largest: { max: '${this.#fields[0]}' } }`, is.isObject)
    checkOptions(this.#subject, options, { by: list, of: list, totals: byName })
    const { by = [], of = [], totals = {} } = options
    const used = new Set(['count'])
    const positionOf = (field: string, name = field): number => {
      if (!this.#fields.includes(field))
        throw usageError(
          `${this.#subject}: the index has no field ${inspect(field)}; ${suggestion(String(field), this.#fields)}`,
        )
      if (used.has(name))
        throw usageError(
          `${this.#subject}: the result would have ${name} twice: each group has count and the fields in by, so give a total another name with the option totals`,
        )
      used.add(name)
      return this.#fields.indexOf(field)
    }
    const groupingOf = (one: string | Period): FoldSpec['by'][number] => {
      if (typeof one !== 'object' || one === null) return { at: positionOf(one) }
      checkOptions(`${this.#subject}, by`, one, periodRules)
      const { field, unit, timeZone } = one
      checkTimeZone(`${this.#subject}, by`, timeZone)
      return { at: positionOf(field), unit, timeZone }
    }
    const groupings = by.map(groupingOf)
    const outputs = this.#outputs
    for (const name of of) outputs.push({ name, at: positionOf(name) })
    for (const [name, total] of Object.entries(totals)) {
      const where = `${this.#subject}, total ${name}`
      const [first, second] = is.isObject(total) ? Object.entries(total) : []
      if (first === undefined || second !== undefined)
        throw usageError(`${where}: use one of sum, min, max and count, like { max: '${this.#fields[0]}' }`)
      checkOptions(where, total, totalRules)
      outputs.push({ name, at: positionOf(first[1], name), kind: first[0] as Kind })
    }
    const folded = [...new Set(outputs.map(({ at }) => at))]
    const unsummed = folded.filter(at => !outputs.some(one => one.at === at && (one.kind ?? 'sum') === 'sum'))
    return { by: groupings, of: folded, ...(unsummed.length > 0 && { unsummed }) }
  }

  /** A replica that finds more entries than the limit does not scan them. */
  get skip(): Skip {
    return { entries: foldLimits.entries + 1, limit: 1, fold: this.#spec }
  }

  /** [AG3] Replaces the stored entries of these actors. Call it first. */
  useOwnWrites(changes: readonly Change[]): void {
    const { actor, index, interval } = this.#query
    this.#spec = { ...this.#spec, omit: changes.map(({ row }) => keyOf(row)) }
    this.#fold = new Fold(this.#spec)
    for (const change of changes)
      for (const position of requirePositions(actor, index as string, change))
        if (contains(interval, position)) this.#fold.add(position)
  }

  requireSize(entries: number): void {
    if (entries <= foldLimits.entries) return
    throw rangeError(
      `${this.#subject}: the range has more than ${foldLimits.entries} entries: aggregate smaller ranges, or copy the actors to a warehouse with a feed`,
    )
  }

  /** `selections`: those whose skipped entries count. */
  async add(selections: readonly Selection[], items: readonly Item[]): Promise<void> {
    for (const { position } of items) this.#fold.addStored(position)
    for (const { skipped, folded } of selections) {
      if (skipped === undefined) continue
      const groups = await folded
      if (groups === undefined)
        throw new Unavailable(`${this.#subject}: the replica was replaced during the scan: retry`)
      this.#fold.merge('problem' in groups ? { problem: `${this.#subject}: ${groups.problem}` } : groups)
    }
  }

  /** [TQ7] For a read that is repeated. */
  copy(): Aggregation {
    return new Aggregation(this.#query, this.#options)
  }

  equals(other: Aggregation): boolean {
    return JSON.stringify(this.#fold.groups) === JSON.stringify(other.#fold.groups)
  }

  get bytes(): number {
    return this.#fold.bytes
  }

  get result(): object[] {
    const { by, of } = this.#spec
    return this.#fold.groups.map(({ key, count, fields }) =>
      Object.fromEntries([
        ...decodeElements(key).map((value, n) => [
          this.#fields[by[n]?.at as number],
          periodText(by[n]?.unit, value),
        ]),
        ['count', count],
        ...this.#outputs.map(one => [
          one.name,
          this.#valueOf(one, fields[of.indexOf(one.at)] as FieldTotals),
        ]),
      ]),
    )
  }

  #valueOf({ name, at, kind }: Output, folded: FieldTotals): unknown {
    const totals = decodedTotals(folded)
    if (kind === 'count') return folded.count
    if (kind === undefined || totals === null) return totals
    if (totals[kind] !== undefined) return totals[kind]
    throw rangeError(
      `${this.#subject}, total ${name}: ${this.#fields[at]} is not a number or a bigint, so it has no sum`,
    )
  }
}

function decodedTotals(totals: FieldTotals): Partial<Record<Kind, unknown>> | null {
  const { count, sum } = totals
  if (count === 0) return null
  if (typeof totals.min === 'number') return { ...totals }
  const [min, max] = decodeElements(`${totals.min}${totals.max}`)
  return typeof min === 'bigint' ? { count, sum: BigInt(sum), min, max } : { count, min, max }
}
