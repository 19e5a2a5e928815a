/** Chooses keys, an index or a scan for a `where` clause, and reads the candidates in pages. */
import { rangeError } from '@synod/runtime/protocol'
import type { IndexElement } from '../data/model/actors/definition.ts'
import { isKey } from '../data/model/actors/keys.ts'
import { invalidValue } from '../data/model/indexes/encoding.ts'
import { type IndexRange, range } from '../data/model/indexes/range.ts'
import type { Database, Listing } from '../data/model/reads.ts'
import { type Conditions, matches } from './conditions.ts'
import { type Index, indexValue, keyOf, type Row } from './rows.ts'
import type { Table } from './tables.ts'

export type Reads = Pick<Database, 'read' | 'list' | 'find'>

interface Page {
  readonly rows: readonly Row[]
  readonly next?: string | undefined
}

type Source = (db: Reads, page: { after: string | undefined; limit: number }) => Promise<Page>

export interface SearchOptions {
  /** The number of matches that the caller expects to need. */
  readonly wanted?: number | undefined
  /** The caller keeps a limited number of matches, so only the other rows count towards `maxScannedRows`. */
  readonly isPaged?: boolean | undefined
  /** Reads the rows in the order of this index, from `orderingIndex`. */
  readonly order?: { readonly index: Index; readonly reverse: boolean } | undefined
}

const pageSize = 200
const maxConcurrentReads = 50

/** Yields each stored row that matches once. The pages do not form a snapshot. */
export async function* search(
  { db, maxScannedRows }: { readonly db: Reads; readonly maxScannedRows: number },
  table: Table,
  where: Conditions,
  { wanted = pageSize, isPaged = false, order }: SearchOptions = {},
): AsyncGenerator<Row> {
  const sources = order ? [ordered(table, where, order)] : sourcesFor(table, where)
  const first = { after: undefined as string | undefined, limit: Math.min(Math.ceil(wanted), pageSize) }
  const pending = (sources ?? [scanOf(table)]).map(source => ({ source, page: first }))
  // A row can move within an index between two pages, but a scan is in the order of the keys.
  const seen = sources && new Set<unknown>()
  let scanned = 0
  while (pending.length > 0) {
    const pages = await Promise.all(
      pending.splice(0, maxConcurrentReads).map(async ({ source, page }) => {
        const { rows, next } = await source(db, page)
        if (next !== undefined) pending.push({ source, page: { after: next, limit: pageSize } })
        return rows
      }),
    )
    for (const row of pages.flat()) {
      if (seen?.has(row.id)) continue
      seen?.add(row.id)
      const isMatch = matches(row, where)
      if (!(isMatch && isPaged) && ++scanned > maxScannedRows) throw tooManyRows(table, where, maxScannedRows)
      if (isMatch) yield row
    }
  }
}

/** Undefined if the search needs a scan. */
function sourcesFor(table: Table, where: Conditions): Source[] | undefined {
  const ids = valuesOf(where, 'id')?.filter(id => typeof id === 'string' || typeof id === 'number')
  if (ids !== undefined) {
    const keys = ids.map(keyOf).filter(isKey)
    return keys.map(key => async db => {
      const { state } = await db.read(table.actor, key)
      return { rows: state.id === null ? [] : [state] }
    })
  }
  const equal = equalityIndex(table, where)
  if (equal !== undefined) return valuesIn(equal.columns, where).map(value => findIn(table, equal, value))
  for (const index of table.indexes) {
    const bound = index.columns.length === 1 && boundOf(where, index.columns[0])
    if (bound) return [findIn(table, index, range(bound))]
  }
  return undefined
}

/** The conditions that every match satisfies, and that compare as an index does. */
function indexable(where: Conditions): Conditions {
  return where.filter(({ connector, mode }) => connector !== 'OR' && mode !== 'insensitive')
}

function valuesOf(where: Conditions, column: string): readonly unknown[] | undefined {
  // An index that is a function has no entries for null, so only a scan finds it.
  const found = indexable(where).find(
    ({ field, operator = 'eq', value }) => field === column && value !== null && /^(eq|in)$/.test(operator),
  )
  return found && (found.operator === 'in' ? (found.value as unknown[]) : [found.value])
}

/** Only one column may have several values, so that the number of lookups is at most that of the values. */
function equalityIndex({ indexes }: Table, where: Conditions): Index | undefined {
  return indexes.find(({ columns }) => {
    const lists = columns.map(column => valuesOf(where, column))
    return !lists.includes(undefined) && lists.filter(values => values?.length !== 1).length <= 1
  })
}

function valuesIn(columns: readonly string[], where: Conditions): IndexElement[][] {
  let combinations: unknown[][] = [[]]
  for (const column of columns)
    combinations = combinations.flatMap(start =>
      (valuesOf(where, column) ?? []).map(last => [...start, last]),
    )
  return combinations.map(tryIndexValue).filter(value => value !== undefined)
}

function boundOf(where: Conditions, column: string | undefined): { lt?: IndexElement } | undefined {
  for (const { field, operator = 'eq', value } of indexable(where)) {
    // Long strings are indexed by their hashes, which have another order.
    const [bound] = (typeof value !== 'string' && tryIndexValue([value])) || []
    if (field === column && bound !== undefined && /^[lg]te?$/.test(operator)) return { [operator]: bound }
  }
  return undefined
}

/**
 * An index that has the matches in the order of `column`, unless another index selects fewer rows. Only `createdAt`
 * qualifies: an index has another order than `sortBy` for strings and for null.
 */
export function orderingIndex(table: Table, where: Conditions, column: string): Index | undefined {
  if (column !== table.columnOf('createdAt') || valuesOf(where, 'id') !== undefined) return undefined
  const selecting = equalityIndex(table, where)?.columns.length ?? 0
  return table.indexes.find(
    ({ columns }) =>
      columns.at(-1) === column &&
      columns.length > selecting &&
      valuesIn(columns.slice(0, -1), where).length === 1,
  )
}

function ordered(
  table: Table,
  where: Conditions,
  { index, reverse }: NonNullable<SearchOptions['order']>,
): Source {
  const [prefix = []] = valuesIn(index.columns.slice(0, -1), where)
  const bounds = { ...(prefix.length > 0 && { prefix }), ...boundOf(where, index.columns.at(-1)) }
  return findIn(table, index, range(bounds), reverse)
}

/** Counts without reading a row. Undefined unless the conditions select all rows, or exactly one value of an index. */
export function countEntries(db: Database, table: Table, where: Conditions): Promise<number> | undefined {
  if (where.length === 0) return db.count(table.actor)
  const index = equalityIndex(table, where)
  const [value, ...others] = index?.columns.length === where.length ? valuesIn(index.columns, where) : []
  return index && value && others.length === 0 ? db.count(table.actor, index.name, value) : undefined
}

function findIn(
  { actor }: Table,
  { name }: Index,
  match: readonly IndexElement[] | IndexRange<readonly IndexElement[]>,
  reverse = false,
): Source {
  return async (db, page) => pageOf(await db.find(actor, name, match, { ...page, reverse }))
}

function scanOf({ actor }: Table): Source {
  return async (db, page) => pageOf(await db.list(actor, '', page))
}

/** Undefined if no row can have these values, which may come from a request. */
function tryIndexValue(values: readonly unknown[]): IndexElement[] | undefined {
  return invalidValue(values) === undefined ? indexValue(values) : undefined
}

function pageOf(listing: Listing<object>): Page {
  return { rows: listing.map(({ state }) => state as Row), next: listing.next }
}

function tooManyRows({ actor }: Table, where: Conditions, limit: number): RangeError {
  const fields = where.map(({ field }) => field).join(', ') || 'no field'
  return rangeError(
    `a search of ${actor.type} by ${fields} reads more than ${limit} rows: search by an indexed field, or raise maxScannedRows`,
  )
}
