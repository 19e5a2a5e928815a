/** What the steps of reading a table share. */
import type { ColumnType, DecimalMark } from './values.ts'

export const tableFormats = ['csv', 'tsv', 'psql', 'postgres-copy', 'mysql', 'mysql-outfile'] as const
export type TableFormat = (typeof tableFormats)[number]

export interface TableOptions {
  readonly key?: string | undefined
  readonly delimiter?: string | undefined
  readonly decimal?: DecimalMark | undefined
  readonly columns?: ReadonlyMap<string, ColumnType> | undefined
  /** The column names of a file that has no header. */
  readonly header?: readonly string[] | undefined
  readonly nullText?: string | undefined
  readonly shape?: RowShape
}

/** Provided by the consumer of the rows. */
export interface RowShape {
  /** The types of an actor's fields, except those that are initially null or absent. */
  readonly fieldTypes?: ReadonlyMap<string, ColumnType>
  /** The types that `--dates` and `--bigints` give to fields. */
  readonly namedTypes?: ReadonlyMap<string, ColumnType>
  onHeader?(names: readonly string[]): void
}

export interface Dialect {
  readonly format: TableFormat
  readonly delimiter: string
  /** The unquoted cell that means null. */
  readonly nullText: string | undefined
  /** The default output of psql and mysql, which has padded cells and horizontal rules. */
  readonly isAligned: boolean
  /** Some row is foreign, so none has an escape. */
  readonly isForeign?: boolean
}

export interface TableRow {
  /** On which the row starts. */
  readonly line: number
  readonly cells: readonly (string | null)[]
  /** For each cell. Undefined if none is quoted. */
  readonly quoted?: readonly boolean[] | undefined
  /** For each cell, whether its escape was removed (cluster/src/text/csv.ts). Undefined if none had one. */
  readonly escaped?: readonly boolean[] | undefined
  /** Its quotes show that `synod sql` has not written the file. */
  readonly isForeign?: boolean
  /** The row has several lines, and each would have as many cells if its quotes were text. */
  readonly mayBeMerged?: boolean
  /** Why the row cannot be read. */
  readonly problem?: string
}

export function isFromDatabase({ format }: Dialect): boolean {
  return format !== 'csv' && format !== 'tsv'
}
