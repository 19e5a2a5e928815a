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
import { checkTimeZone } from '../model/values/time-zone.ts'
import { contains, type Skip } from '../replica/seek.ts'
import type { Query } from './query.ts'
import type { Item, Selection } from './selection.ts'

const periodRules: OptionRules<Period> = {
  field: true,
  unit: is.required(is.oneOf('hour', 'day', 'week', 'month')),
  timeZone: true,
}

export class Aggregation {
  readonly #query: Query
  readonly #options: AggregateOptions
  readonly #fields: readonly string[]
  /** One for each field of the fold. Without `kind`, the result has all totals of the field. */
  readonly #outputs: { readonly name: string; readonly field: string; readonly kind?: string }[] = []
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
    for (const field of of) this.#outputs.push({ name: field, field })
    for (const [name, total] of Object.entries(totals)) {
      const [first, second] = is.isObject(total) ? Object.entries(total) : []
      if (first === undefined || second !== undefined || !['sum', 'min', 'max', 'count'].includes(first[0]))
        throw usageError(
          `${this.#subject}: the total ${name} needs one of sum, min, max and count, like { max: '${this.#fields[0]}' }`,
        )
      this.#outputs.push({ name, kind: first[0], field: first[1] })
    }
    return {
      by: by.map(groupingOf),
      of: this.#outputs.map(({ field, name }) => positionOf(field, name)),
      unsummed: this.#outputs.flatMap(({ kind = 'sum' }, n) => (kind === 'sum' ? [] : n)),
    }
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
    const { by } = this.#spec
    const shown = (value: unknown, n: number): unknown =>
      by[n]?.unit === 'hour' && typeof value === 'string' ? value.split(' ')[1] : value
    return this.#fold.groups.map(({ key, count, fields }) =>
      Object.fromEntries([
        ...decodeElements(key).map((value, n) => [this.#fields[by[n]?.at as number], shown(value, n)]),
        ['count', count],
        ...this.#outputs.map(({ name, field, kind }, n) => {
          const totals = decodedTotals(fields[n] as FieldTotals)
          if (kind === undefined || totals === null) return [name, kind === 'count' ? 0 : totals]
          if (kind in totals) return [name, totals[kind]]
          throw rangeError(`${this.#subject}: ${field} is not a number or a bigint, so it has no sum`)
        }),
      ]),
    )
  }
}

function decodedTotals(totals: FieldTotals): Record<string, unknown> | null {
  const { count, sum } = totals
  if (count === 0) return null
  if (typeof totals.min === 'number') return { ...totals }
  const [min, max] = decodeElements(`${totals.min}${totals.max}`)
  return typeof min === 'bigint' ? { count, sum: BigInt(sum), min, max } : { count, min, max }
}
