/** Rows of 26 pixels under a line of heads: sorted by a head, chosen with the pointer or with `j`, `k` and Enter. */
import { type ReactNode, useMemo, useState } from 'react'
import { useKeys } from '../keys/keys.ts'
import { counted } from './numbers.ts'

export interface Column<Row> {
  readonly head: string
  readonly cell: (row: Row) => ReactNode
  /** What the column is sorted by. Left out: it cannot be sorted. */
  readonly by?: (row: Row) => number | string
  readonly align?: 'right'
  /** For the width: `w-24`. */
  readonly className?: string
}

export interface Section<Row> {
  /** Above its rows, if the table has several sections. */
  readonly title?: ReactNode
  readonly rows: readonly Row[]
  /** How many rows are not in `rows`. */
  readonly more?: number
}

interface Sorted {
  readonly head: string
  readonly isDescending: boolean
}

interface Props<Row> {
  /** For screen readers. */
  readonly label: string
  readonly columns: readonly Column<Row>[]
  readonly sections: readonly Section<Row>[]
  readonly idOf: (row: Row) => string
  /** Left out: the rows keep their order until a head is clicked. */
  readonly sortedBy?: Sorted
  readonly chosen?: string | undefined
  /** Left out: a row cannot be chosen. */
  readonly choose?: (row: Row) => void
  /** By a click, or Enter on the chosen row. Left out: a click only chooses. */
  readonly open?: (row: Row) => void
}

export function Table<Row>(props: Props<Row>): ReactNode {
  const { label, columns, sections, idOf, chosen, choose, open } = props
  const [sorted, sort] = useState<Sorted | undefined>(props.sortedBy)
  const shown = useMemo(
    () => sections.map(section => ({ ...section, rows: inOrder(section.rows, columns, sorted) })),
    [sections, columns, sorted],
  )
  const rows = shown.flatMap(section => section.rows)
  const move = (by: number) => {
    const place = rows.findIndex(row => idOf(row) === chosen)
    const next = rows[place < 0 ? 0 : place + by]
    if (next !== undefined) choose?.(next)
  }
  const openChosen = () => {
    const row = rows.find(one => idOf(one) === chosen)
    if (row !== undefined) open?.(row)
  }
  useKeys(
    choose === undefined
      ? []
      : [
          { key: 'j', words: 'next row', act: () => move(1) },
          { key: 'k', words: 'previous row', act: () => move(-1) },
          ...(open === undefined ? [] : [{ key: 'Enter', words: 'open the row', act: openChosen }]),
        ],
  )
  return (
    <div className="max-[730px]:relative max-[730px]:overflow-x-auto">
      <table aria-label={label} className="w-full border-collapse">
        <thead>
          <tr className="border-rule2 border-b text-ink2 text-label">
            {columns.map(column => (
              <HeadCell key={column.head} column={column} sorted={sorted} sort={sort} />
            ))}
          </tr>
        </thead>
        {shown.map(({ title, rows, more = 0 }, place) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: sections keep their places, and a title may be an element
          <tbody key={place}>
            {title !== undefined && (
              <tr className="border-rule border-b">
                <th scope="rowgroup" colSpan={columns.length} className="h-8 pt-1.5 text-left font-semibold">
                  {title}
                </th>
              </tr>
            )}
            {rows.map(row => (
              <BodyRow
                key={idOf(row)}
                row={row}
                columns={columns}
                isChosen={idOf(row) === chosen}
                choose={open ?? choose}
              />
            ))}
            {more > 0 && (
              <tr className="h-[26px] text-ink3">
                <td colSpan={columns.length}>and {counted(more, 'more', 'more')}</td>
              </tr>
            )}
          </tbody>
        ))}
      </table>
    </div>
  )
}

interface HeadCellProps<Row> {
  readonly column: Column<Row>
  readonly sorted: Sorted | undefined
  readonly sort: (sorted: Sorted) => void
}

function HeadCell<Row>({
  column: { head, by, align, className = '' },
  sorted,
  sort,
}: HeadCellProps<Row>): ReactNode {
  const isSorted = sorted?.head === head
  const direction = sorted?.isDescending ? 'descending' : 'ascending'
  const side = align === 'right' ? 'text-right' : 'text-left'
  return (
    <th
      scope="col"
      aria-sort={isSorted ? direction : undefined}
      className={`h-7 px-1 font-normal ${side} ${className}`}
    >
      {by === undefined ? (
        head
      ) : (
        <button
          type="button"
          className={isSorted ? 'font-semibold text-ink' : 'hover:text-ink'}
          // Numbers are read from the largest.
          onClick={() => sort({ head, isDescending: isSorted ? !sorted.isDescending : align === 'right' })}
        >
          {head}
          {isSorted && (sorted.isDescending ? ' ↓' : ' ↑')}
        </button>
      )}
    </th>
  )
}

interface BodyRowProps<Row> {
  readonly row: Row
  readonly columns: readonly Column<Row>[]
  readonly isChosen: boolean
  readonly choose: ((row: Row) => void) | undefined
}

function BodyRow<Row>({ row, columns, isChosen, choose }: BodyRowProps<Row>): ReactNode {
  const look = isChosen
    ? 'bg-wash shadow-[inset_3px_0_0_var(--ink)]'
    : choose === undefined
      ? ''
      : 'hover:bg-wash'
  return (
    <tr aria-current={isChosen || undefined} className={`relative h-[26px] border-rule border-b ${look}`}>
      {columns.map(({ head, cell, align, className = '' }, place) => (
        <td key={head} className={`px-1 ${align === 'right' ? 'text-right' : ''} ${className}`}>
          {place === 0 && choose !== undefined ? (
            // Its click area is the row.
            <button
              type="button"
              className="pl-2 text-left align-middle after:absolute after:inset-0"
              onClick={() => choose(row)}
            >
              {cell(row)}
            </button>
          ) : (
            cell(row)
          )}
        </td>
      ))}
    </tr>
  )
}

function inOrder<Row>(
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  sorted: Sorted | undefined,
): readonly Row[] {
  const by = columns.find(({ head }) => head === sorted?.head)?.by
  if (sorted === undefined || by === undefined) return rows
  const sign = sorted.isDescending ? -1 : 1
  return rows.toSorted((one, other) => {
    const [left, right] = [by(one), by(other)]
    return left === right ? 0 : left < right ? -sign : sign
  })
}
