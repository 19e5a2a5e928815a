/** A part of the picture. The same data is there as a table. */
import { type ReactNode, useState } from 'react'
import { type Column, Table } from '../components/table.tsx'

/** Left of the plots: names. */
export const gutter = 108

interface Props<Row> {
  /** Its verdict, for readers who do not see it. */
  readonly caption: string
  readonly height: number
  readonly rows: readonly Row[]
  readonly columns: readonly Column<Row>[]
  readonly children: ReactNode
}

export function Figure<Row>({ caption, height, rows, columns, children }: Props<Row>): ReactNode {
  const [isTable, show] = useState(false)
  return (
    <figure className="group/figure relative">
      <figcaption className="sr-only">{caption}</figcaption>
      {isTable ? (
        <div className="relative z-10 bg-paper py-2">
          <Table
            label={caption}
            columns={columns}
            sections={[{ rows }]}
            idOf={row => String(rows.indexOf(row))}
          />
        </div>
      ) : (
        <div className="relative" style={{ height }}>
          {children}
        </div>
      )}
      <button
        type="button"
        aria-pressed={isTable}
        className="absolute top-0 right-0 z-10 px-1 text-ink3 text-label opacity-0 hover:text-ink hover:underline focus-visible:opacity-100 group-hover/figure:opacity-100 aria-pressed:opacity-100"
        onClick={() => show(!isTable)}
      >
        {isTable ? 'picture' : 'table'}
      </button>
    </figure>
  )
}

/** The part right of the names. Marks end at its edges. */
export function Plot({
  width,
  height,
  children,
}: {
  readonly width: number
  readonly height: number
  readonly children: ReactNode
}): ReactNode {
  return (
    <svg width={width} height={height} className="absolute top-0" style={{ left: gutter }} aria-hidden="true">
      {children}
    </svg>
  )
}
