/** Lays out one page of states or values as a table, with a column for each top-level field. */

export interface StoredRow {
  readonly key: string
  /** JSON. Undefined for an actor that has its initial state. */
  readonly value: unknown
  /** In an actor's state, `{"$date":…}` and `{"$bigint":…}` stand for a date and a bigint. */
  readonly hasTags?: boolean
  readonly collections?: readonly { readonly name: string; readonly length: number }[]
  /** Replaces the fields, as for the journal of a run. */
  readonly summary?: string | undefined
}

export interface FieldTable {
  readonly columns: readonly string[]
  /** The number of further fields on this page. */
  readonly omittedColumns: number
  readonly keys: readonly {
    readonly key: string
    readonly preview: string
    /** One for each column, and empty if the row lacks that field. Absent if the row has no fields at all. */
    readonly cells?: readonly string[]
  }[]
}

const maxColumns = 12
const maxCharacters = { column: 40, cell: 60, preview: 120 }

export function fieldTable(rows: readonly StoredRow[]): FieldTable {
  const withFields = rows.map(row => ({ row, fields: fieldsOf(row) }))
  const counts = new Map<string, number>()
  for (const { fields } of withFields)
    for (const name of fields.keys()) counts.set(name, (counts.get(name) ?? 0) + 1)
  // The most common fields come first, so that one row with many fields cannot displace them.
  const names = [...counts]
    .sort(([, one], [, other]) => other - one)
    .slice(0, maxColumns)
    .map(([name]) => name)
  return {
    columns: names.map(name => truncate(name || '""', maxCharacters.column)),
    omittedColumns: counts.size - names.length,
    keys: withFields.map(({ row: { key, value, summary, hasTags = false }, fields }) => ({
      key,
      preview: truncate(summary ?? JSON.stringify(value) ?? 'initial state', maxCharacters.preview),
      ...(names.some(name => fields.has(name)) && {
        cells: names.map(name =>
          fields.has(name) ? truncate(cellText(fields.get(name), hasTags), maxCharacters.cell) : '',
        ),
      }),
    })),
  }
}

function fieldsOf({ value, hasTags, collections = [], summary }: StoredRow): ReadonlyMap<string, unknown> {
  if (summary !== undefined) return new Map()
  const isRecord = isObject(value) && !Array.isArray(value) && !(hasTags && tagText(value) !== undefined)
  return new Map([
    ...(isRecord ? Object.entries(value) : []),
    ...collections.map(
      ({ name, length }) => [name, `${length} ${length === 1 ? 'entry' : 'entries'}`] as const,
    ),
  ])
}

/** Strings that keep their quotes, because they would look like a missing field or another type. */
const ambiguous = /^(\s|[-\d.]+$|["[{]|(true|false|null)?$)/

function cellText(value: unknown, hasTags: boolean): string {
  if (typeof value === 'string' && !ambiguous.test(value)) return value
  if (!hasTags) return JSON.stringify(value)
  return tagText(value) ?? JSON.stringify(withoutTags(value))
}

/** Replaces each date and bigint of a JSON value with its text. */
export function withoutTags<Value>(value: Value): Value {
  return JSON.parse(JSON.stringify(value, (_, part: unknown) => tagText(part) ?? part))
}

function tagText(value: unknown): string | undefined {
  if (!isObject(value)) return undefined
  const text = value.$date ?? value.$bigint
  return typeof text === 'string' && Object.keys(value).length === 1 ? text : undefined
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null
}

export function truncate(text: string, maxLength: number): string {
  return text.length > maxLength ? `${text.slice(0, maxLength).toWellFormed()}…` : text
}
