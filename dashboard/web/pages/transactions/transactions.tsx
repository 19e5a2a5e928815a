/** What the cluster commits now, why it waits, and what ended last. */
import { hasShop } from '@synod/cluster/overview'
import { type ReactNode, useState } from 'react'
import { Button } from '../../components/button.tsx'
import { timeOfDay } from '../../components/numbers.ts'
import { OrderButton } from '../../components/order-button.tsx'
import { Empty } from '../../components/panel.tsx'
import { Choice, Sentence } from '../../components/sentence.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { CommitRow } from './commit-row.tsx'
import { TransactionSummary } from './summary.tsx'
import { TransactionTable } from './transaction-table.tsx'
import { Waits } from './waits.tsx'

const any = 'any'
const kinds = [
  { value: any, words: 'All transactions' },
  { value: 'checkouts', words: 'Checkouts' },
  { value: 'others', words: 'All except checkouts' },
] as const

export function Transactions(): ReactNode {
  const { isLive, query } = useTimeSelection()
  const [{ group, only }, choose] = useFilters<'group' | 'only'>()
  const { value: overview } = useView('overview')
  const [row, chooseRow] = useState<string>()
  const kind: 'checkouts' | 'others' | undefined =
    only === 'checkouts' || only === 'others' ? only : undefined
  const filter = {
    ...(isLive && group !== undefined && { group }),
    ...(kind !== undefined && { only: kind }),
  }
  const [cursors, setCursors] = useCursors(JSON.stringify([query, filter]))
  const before = cursors.at(-1)
  const news = useView('transactions', { ...query, ...filter, ...(before !== undefined && { before }) })
  const isShop = overview === undefined || hasShop(overview)
  const groups = Object.keys(overview?.groups ?? {}).filter(name => name !== 'directory')
  const named = group === undefined || groups.includes(group) ? groups : [...groups, group]
  return (
    <div className="grid grid-cols-1 gap-x-11 px-6 pt-3 pb-4 min-[1100px]:grid-cols-[minmax(0,1fr)_344px]">
      <div className="col-span-full flex flex-wrap items-center justify-between gap-2 pb-2">
        <h1 className="sr-only">Transactions</h1>
        <Sentence>
          {isShop ? (
            <Choice
              label="Transaction filter"
              value={kind ?? any}
              options={kinds}
              choose={value => choose({ only: value === any ? undefined : value })}
            />
          ) : (
            'All transactions'
          )}{' '}
          {isLive ? (
            <>
              in{' '}
              <Choice
                label="Group"
                value={group ?? any}
                options={[
                  { value: any, words: 'any group' },
                  ...named.map(value => ({ value, words: value })),
                ]}
                choose={value => choose({ group: value === any ? undefined : value })}
              />
              , in doubt first
            </>
          ) : (
            `at ${timeOfDay(query.at ?? 0)}`
          )}
        </Sentence>
        <div className="flex flex-row-reverse gap-4">
          <OrderButton />
        </div>
      </div>
      <div className="min-w-0">
        <ViewBoundary news={news} reading="Loading transactions" lines={12}>
          {value =>
            before !== undefined && Object.keys(value.rows).length === 0 ? (
              <Empty
                title={
                  value.older === undefined
                    ? 'No older transactions in the preceding 24 hours of recordings.'
                    : 'No matches yet. Select Older to search further.'
                }
              />
            ) : (
              <div className="relative overflow-x-auto whitespace-nowrap">
                <TransactionTable
                  view={value}
                  isLive={isLive && before === undefined}
                  chosen={row}
                  choose={chooseRow}
                />
              </div>
            )
          }
        </ViewBoundary>
        {news.value !== undefined && news.value.silent.length > 0 && (
          <p className="pt-2 text-warntext">
            The list is incomplete: no response from {news.value.silent.join(' and ')}.
          </p>
        )}
        {filter.group === undefined ? (
          <Pager cursors={cursors} older={news.value?.older} setCursors={setCursors} />
        ) : (
          <p className="pt-3 text-ink2">Select any group to page through older transactions.</p>
        )}
      </div>
      <aside className="mt-6 border-rule min-[1100px]:mt-0 min-[1100px]:-ml-6 min-[1100px]:border-l min-[1100px]:pl-6">
        {news.value !== undefined &&
          (before === undefined ? (
            <Waits view={news.value} isLive={isLive} chosen={row} />
          ) : (
            <TransactionSummary key={before} rows={news.value.rows} chosen={row} />
          ))}
      </aside>
      <CommitRow isShop={isShop} />
    </div>
  )
}

type Cursors = readonly string[]

/** The cursors of the pages after the first, up to the current one. A different `query` starts at the first page. */
function useCursors(query: string): readonly [Cursors, (cursors: Cursors) => void] {
  const [state, setState] = useState({ query, cursors: [] as Cursors })
  if (state.query !== query) setState({ query, cursors: [] })
  return [state.cursors, cursors => setState({ query, cursors })]
}

interface PagerProps {
  readonly cursors: Cursors
  readonly older: string | undefined
  readonly setCursors: (cursors: Cursors) => void
}

function Pager({ cursors, older, setCursors }: PagerProps): ReactNode {
  return (
    <nav aria-label="Pagination" className="flex items-center gap-2 pt-3">
      <Button disabled={cursors.length === 0} onClick={() => setCursors([])}>
        Newest
      </Button>
      <Button disabled={cursors.length === 0} onClick={() => setCursors(cursors.slice(0, -1))}>
        Newer
      </Button>
      <Button
        disabled={older === undefined}
        onClick={() => older !== undefined && setCursors([...cursors, older])}
      >
        Older
      </Button>
      <span className="text-ink2">Page {cursors.length + 1}</span>
    </nav>
  )
}
