/** The selection of the Data page, which its URL holds, and how the page shows stored text. */
import { printable, printableLines } from '@synod/cluster/printable'
import { Link } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { Excerpt } from '../../../server/data/data.view.ts'
import type { SearchOf } from '../../app/parameters.ts'
import { useFilters } from '../../hooks/filters.ts'
import { link } from '../workflows/run-parts.tsx'

export type Selection = SearchOf<'/data'>

export interface Source {
  readonly of: 'type' | 'keyspace'
  readonly name: string
}

export function useSelection(): Selection {
  return useFilters('/data')[0]
}

interface DataLinkProps {
  /** Replaces the whole selection. */
  readonly select: Selection
  readonly className?: string
  readonly children: ReactNode
}

export function DataLink({ select, className = link, children }: DataLinkProps): ReactNode {
  return (
    <Link to="/data" search={select} resetScroll={false} className={className}>
      {children}
    </Link>
  )
}

/** Isolated, so that right-to-left text cannot reorder its neighbours. */
export function Literal({
  text,
  className = 'whitespace-pre-wrap',
}: {
  readonly text: string
  readonly className?: string
}): ReactNode {
  return (
    <bdi dir="ltr" className={`font-code ${className}`}>
      {printable(text)}
    </bdi>
  )
}

export function Value({ text, isTruncated }: Excerpt): ReactNode {
  return (
    <>
      <pre className="whitespace-pre-wrap font-code text-ink2">{printableLines(text)}</pre>
      {isTruncated && <p className="mt-1 text-ink2">Truncated. The command below prints the whole value.</p>}
    </>
  )
}
