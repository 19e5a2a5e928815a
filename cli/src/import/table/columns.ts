/** Gives each column a type, and decides what its empty and quoted cells mean. */
import { findKeyField } from '../input.ts'
import { type ColumnProfile, isDelimitedNumber, type TableProfile } from './profile.ts'
import { type Dialect, isFromDatabase, type TableOptions } from './types.ts'
import { type CellFormat, type ColumnType, convertCell, inferDecimalMark, inferType } from './values.ts'

export interface Column extends CellFormat {
  /** Empty if the header has no name for it. */
  readonly name: string
  readonly profile: ColumnProfile
  /** The empty cells of a text column that are a missing field instead of `""`. */
  readonly omitsEmpty: 'none' | 'unquoted' | 'all'
  /** Quoted cells are text, although the others are numbers or booleans. */
  readonly isMixed: boolean
}

type Typing = Pick<CellFormat, 'type' | 'source'>

export function columnsOf(
  names: readonly string[],
  table: TableProfile,
  dialect: Dialect,
  options: TableOptions,
): Column[] {
  const { delimiter } = dialect
  const key = findKeyField(names, options.key)
  const fieldTypes = options.shape?.fieldTypes
  const isDatabase = isFromDatabase(dialect)
  const typingOf = (name: string, profile: ColumnProfile): Typing => {
    const chosen = options.columns?.get(name)
    const named = options.shape?.namedTypes?.get(name)
    const defined = fieldTypes?.get(name)
    if (chosen !== undefined) return { type: chosen, source: 'option' }
    if (name === key) return { type: 'string', source: 'key' }
    if (named !== undefined) return { type: named, source: 'option' }
    if (defined !== undefined) return { type: defined, source: 'definition' }
    if (profile.has('escaped') || isQuotedText(profile, table)) return { type: 'string', source: 'quoted' }
    const isStrict = profile.isLate || (isDatabase && options.decimal !== ',')
    return { type: isStrict ? commonType(profile, dialect) : inferType(profile.sample), source: 'inferred' }
  }
  const columns = names.map((name, at) => {
    const profile = table.columns[at] as ColumnProfile
    return { name, profile, ...typingOf(name, profile) }
  })
  const numbers = columns.flatMap(({ type, profile }) =>
    type === 'number' && !profile.isLate ? profile.sample : [],
  )
  const decimal = options.decimal ?? inferDecimalMark(numbers) ?? (isDatabase ? '.' : undefined)
  const isUnusual =
    options.decimal === undefined &&
    ((delimiter === ',' && decimal === ',') || (delimiter === ';' && decimal === '.' && !isDatabase))
  return columns.map(({ name, profile, type, source }) => {
    const isInferred = source === 'inferred' && type !== 'string'
    const column: Column = {
      name,
      profile,
      type,
      source,
      decimal,
      delimiter,
      isFromDatabase: isDatabase,
      isDecimalUncertain: isUnusual && inferDecimalMark(profile.sample) === undefined,
      omitsEmpty: name !== key && fieldTypes?.has(name) === false ? missingCells(table, dialect) : 'none',
      isMixed: isInferred && table.quotesAllText && profile.has('bareLiteral') && profile.has('quotedText'),
    }
    return isInferred && profile.isLate && profile.has('fraction') ? withOwnDecimalMark(column) : column
  })
}

function missingCells({ marksEmptyText }: TableProfile, dialect: Dialect): Column['omitsEmpty'] {
  if (dialect.nullText === undefined) return marksEmptyText ? 'unquoted' : 'all'
  // A spreadsheet can have both a placeholder and empty cells for missing values.
  return isFromDatabase(dialect) ? 'none' : 'unquoted'
}

function isQuotedText(profile: ColumnProfile, { hasBareLiterals, quotesAllText }: TableProfile): boolean {
  return hasBareLiterals && !profile.has('bare') && profile.has(quotesAllText ? 'quotedText' : 'quotedToken')
}

/** The type that fits every value of the column. */
function commonType(profile: ColumnProfile, { format }: Dialect): ColumnType {
  if (profile.sample.length === 0) return 'string'
  if (!profile.has('notExactNumber')) return 'number'
  const isPostgres = format === 'psql' || format === 'postgres-copy'
  // A column of only `f` may be a code.
  if (isPostgres && !profile.has('notPostgresBoolean') && profile.words.has('t')) return 'boolean'
  return profile.has('notBoolean') ? 'string' : 'boolean'
}

/** The first rows say nothing about a late column, so it stays text if its points could be thousands separators. */
function withOwnDecimalMark(column: Column): Column {
  const { profile, decimal, delimiter } = column
  const mark = inferDecimalMark(profile.sample) ?? decimal ?? (delimiter === ',' ? '.' : undefined)
  return mark === '.' ? { ...column, decimal: mark } : { ...column, type: 'string' }
}

/** Returns undefined for a missing field. Throws `InvalidRow`. */
export function cellValue(cell: string | null, isQuoted: boolean, column: Column): unknown {
  const { type, omitsEmpty, isMixed, delimiter } = column
  if (cell === null) return type === 'skip' ? undefined : null
  if (cell === '' && (omitsEmpty === 'all' || (omitsEmpty === 'unquoted' && !isQuoted))) return undefined
  const isText = isMixed && isQuoted && cell !== '' && !isDelimitedNumber(cell, delimiter)
  return convertCell(cell, isText ? { ...column, type: 'string' } : column)
}
