/** [BA2, BA3] Chooses keys, an index or a scan for a `where` clause, and reads the candidates in pages. */
import { rangeError } from '@synod/runtime/protocol'
import type { IndexElement } from '../model/actors/definition.ts'
import { isKey } from '../model/actors/keys.ts'
import { invalidValue } from '../model/indexes/encoding.ts'
import { type IndexRange, range } from '../model/indexes/range.ts'
import type { Database, Listing } from '../model/reads.ts'
import { type Conditions, matches } from './conditions.ts'
import { indexValue, keyOf, type Row } from './rows.ts'
import type { Table } from './tables.ts'

export type Reads = Pick<Database, 'read' | 'list' | 'find'>

export interface Page {
  readonly rows: readonly Row[]
  readonly next?: string | undefined
}

/** It can run on the application, and again in a transaction. */
export type PageQuery = (db: Reads) => Promise<Page>
type Source = (db: Reads, after: string | undefined) => Promise<Page>

export interface SearchPorts {
  readonly maxScannedRows: number
  read(query: PageQuery): Promise<Page>
}

const pageSize = 200
const maxConcurrentReads = 50

/** Yields each stored row that matches once. The pages do not form a snapshot. */
export async function* search(ports: SearchPorts, table: Table, where: Conditions): AsyncGenerator<Row> {
  const pending = sourcesFor(table, where).map(source => ({ source, after: undefined as string | undefined }))
  const seen = new Set<unknown>()
  while (pending.length > 0) {
    const pages = await Promise.all(
      pending.splice(0, maxConcurrentReads).map(async ({ source, after }) => {
        const { rows, next } = await ports.read(db => source(db, after))
        if (next !== undefined) pending.push({ source, after: next })
        return rows
      }),
    )
    for (const row of pages.flat()) {
      if (seen.has(row.id)) continue
      if (seen.add(row.id).size > ports.maxScannedRows) throw tooManyRows(table, where, ports.maxScannedRows)
      if (matches(row, where)) yield row
    }
  }
}

function sourcesFor({ actor, indexes }: Table, where: Conditions): Source[] {
  const required = where.filter(({ connector, mode }) => connector !== 'OR' && mode !== 'insensitive')
  const valuesOf = (column: string): readonly unknown[] | undefined => {
    // A member of 0.6.0 has no entries for null (BA10), so only a scan finds it.
    const found = required.find(
      ({ field, operator = 'eq', value }) => field === column && value !== null && /^(eq|in)$/.test(operator),
    )
    return found && (found.operator === 'in' ? (found.value as unknown[]) : [found.value])
  }
  const find =
    (index: string, match: readonly IndexElement[] | IndexRange<readonly IndexElement[]>): Source =>
    async (db, after) =>
      pageOf(await db.find(actor, index, match, { after, limit: pageSize }))

  const ids = valuesOf('id')?.filter(id => typeof id === 'string' || typeof id === 'number')
  if (ids !== undefined) {
    const keys = ids.map(keyOf).filter(isKey)
    return keys.map(key => async db => {
      const { state } = await db.read(actor, key)
      return { rows: state.id === undefined ? [] : [state] }
    })
  }
  for (const { name, columns } of indexes) {
    const [first, ...others] = columns.map(valuesOf)
    if (first === undefined || others.some(values => values?.length !== 1)) continue
    const values = first.map(value => tryIndexValue([value, ...others.flat()]))
    return values.flatMap(value => (value === undefined ? [] : [find(name, value)]))
  }
  for (const { field, operator = 'eq', value } of required) {
    // Long strings are indexed by their hashes, which have another order.
    const [bound] = (typeof value !== 'string' && tryIndexValue([value])) || []
    if (bound !== undefined && /^[lg]te?$/.test(operator) && indexes.some(({ name }) => name === field))
      return [find(field, range({ [operator as 'lt']: bound }))]
  }
  return [async (db, after) => pageOf(await db.list(actor, '', { after, limit: pageSize }))]
}

/** [BA3] Undefined if no row can have these values, which may come from a request. */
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
