/** Evaluates the `where` clauses of Better Auth as its SQL adapters do. */
import { isDate } from '@synod/runtime/protocol'
import type { Where } from 'better-auth'
import type { Row } from './rows.ts'

export type Conditions = readonly Where[]

/** A row must satisfy all `AND` conditions, and one of the `OR` conditions if there are any. */
export function matches(row: Row, where: Conditions): boolean {
  const alternatives = where.filter(({ connector }) => connector === 'OR')
  return (
    where.every(condition => condition.connector === 'OR' || satisfies(row, condition)) &&
    (alternatives.length === 0 || alternatives.some(condition => satisfies(row, condition)))
  )
}

function satisfies(row: Row, { field, operator = 'eq', value, mode }: Where): boolean {
  const fold = (part: unknown): unknown =>
    mode === 'insensitive' && typeof part === 'string' ? part.toLowerCase() : part
  const [stored, given] = [fold(row[field] ?? null), fold(value)]
  if (given === null) return operator === (stored === null ? 'eq' : 'ne')
  if (stored === null) return false
  const order = compare(stored, given)
  switch (operator) {
    case 'eq':
      return order === 0
    case 'ne':
      return order < 0 || order > 0
    case 'lt':
      return order < 0
    case 'lte':
      return order <= 0
    case 'gt':
      return order > 0
    case 'gte':
      return order >= 0
    case 'in':
    case 'not_in':
      if (!Array.isArray(value)) return false
      if (mode !== 'insensitive' && typeof stored === 'string')
        return setOf(value).has(stored) === (operator === 'in')
      return value.some(one => compare(stored, fold(one)) === 0) === (operator === 'in')
    case 'contains':
    case 'starts_with':
    case 'ends_with':
      return typeof stored === 'string' && typeof given === 'string' && stored[textTests[operator]](given)
  }
}

const sets = new WeakMap<readonly unknown[], ReadonlySet<unknown>>()

/** A cascade compares many rows with the same long list of IDs. */
function setOf(values: readonly unknown[]): ReadonlySet<unknown> {
  const set = sets.get(values) ?? new Set(values)
  sets.set(values, set)
  return set
}

const textTests = { contains: 'includes', starts_with: 'startsWith', ends_with: 'endsWith' } as const

/** Values of different types have no order. The result is then NaN, which fails every test. */
function compare(a: unknown, b: unknown): number {
  if (isDate(a) && isDate(b)) return a.getTime() - b.getTime()
  if (typeof a !== typeof b || typeof a === 'object') return Number.NaN
  const [left, right] = [a, b] as [number, number]
  return left === right ? 0 : left < right ? -1 : left > right ? 1 : Number.NaN
}

const collator = new Intl.Collator('en')

/** The order of `sortBy`. Strings are in alphabetical order, and null comes last, as in PostgreSQL. */
export function ascending(a: unknown = null, b: unknown = null): number {
  if (a === null || b === null) return Number(a === null) - Number(b === null)
  return typeof a === 'string' && typeof b === 'string' ? collator.compare(a, b) : compare(a, b)
}
