/** One page of the keys of a type or keyspace: those with a prefix, or those that an index finds. */
import { printable } from '@synod/cluster/printable'
import type { ReactNode } from 'react'
import type { KeyPage } from '../../../server/data/data.view.ts'
import { counted } from '../../components/numbers.ts'
import { Empty, Head, Problem } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { link } from '../workflows/run-parts.tsx'
import { DataLink, Literal, type Selection, type Source, useSelection } from './data-parts.tsx'
import { ActorSearch, KeySearch } from './key-search.tsx'

export function KeyList({ source }: { readonly source: Source }): ReactNode {
  const { index, value } = useSelection()
  const isSearch = source.of === 'type' && index !== undefined && value !== undefined
  return (
    <section aria-label="Keys" className="min-w-0">
      <Head title="Keys" aside={isSearch ? 'in index order' : 'in key order'} />
      {source.of === 'type' ? <ActorSearch type={source.name} /> : <KeySearch indexes={[]} />}
      {isSearch ? <Matches type={source.name} index={index} value={value} /> : <Keys source={source} />}
    </section>
  )
}

function Keys({ source }: { readonly source: Source }): ReactNode {
  const { prefix = '', after } = useSelection()
  const news = useView('keys', { ...source, prefix, after })
  return (
    <>
      <ViewBoundary news={news} reading="Loading keys">
        {page => (page.keys.length === 0 ? <Empty title="No matching keys." /> : <KeyTable {...page} />)}
      </ViewBoundary>
      <PageLinks next={news.value?.next} />
    </>
  )
}

function Matches(query: Readonly<Record<'type' | 'index' | 'value', string>>): ReactNode {
  const selection = useSelection()
  const news = useView('matches', { ...query, after: selection.after })
  return (
    <>
      <ViewBoundary news={news} reading="Searching">
        {({ keys, next, searched, unreadable, hasMoreUnreadable, ...columns }) => (
          <>
            {unreadable.length > 0 && (
              <Problem title="This result is incomplete.">
                These actors cannot be read, and may match:
                <ul className="max-h-40 overflow-y-auto">
                  {unreadable.map(({ key, preview }) => (
                    <li key={key} className="py-1">
                      <DataLink select={withKey(selection, key)}>
                        <Literal text={key} />
                      </DataLink>
                      : <bdi>{printable(preview)}</bdi>
                    </li>
                  ))}
                  {hasMoreUnreadable && <li className="py-1">Further actors are omitted.</li>}
                </ul>
              </Problem>
            )}
            <p role="status" className="border-rule border-b py-2 text-ink2">
              {keys.length || 'No'} {unreadable.length > 0 && 'readable '}
              {keys.length === 1 ? 'match' : 'matches'}
              {(next ?? selection.after) !== undefined && ' on this page'} for <Literal text={searched} />
            </p>
            {keys.length > 0 && <KeyTable {...columns} keys={keys} />}
          </>
        )}
      </ViewBoundary>
      <PageLinks next={news.value?.next} />
    </>
  )
}

function withKey(selection: Selection, key: string): Selection {
  return { ...selection, key, collection: undefined, before: undefined }
}

/** Scrolls within the page. The link of a key covers its row. */
function KeyTable({ keys, columns, omittedColumns }: KeyPage): ReactNode {
  const selection = useSelection()
  const heads = columns.length === 0 ? ['value'] : columns
  const isNumeric = heads.map(
    (_, at) => columns.length > 0 && keys.every(({ cells }) => /^(-?[\d.]+|null)?$/.test(cells?.[at] ?? '')),
  )
  const cellStyle = (at: number): string =>
    `max-w-64 truncate px-2 ${isNumeric[at] ? 'text-right' : 'text-left'}`
  return (
    <>
      <div className="relative max-h-64 overflow-auto min-[1000px]:max-h-[52vh]">
        <table aria-label="Keys and fields" className="min-w-full whitespace-nowrap">
          <thead className="sticky top-0 z-1 bg-paper text-ink2 text-label shadow-[0_1px_0_var(--rule2)]">
            <tr className="h-7 *:font-normal">
              <th scope="col" className="px-2 text-left">
                key
              </th>
              {heads.map((name, at) => (
                // biome-ignore lint/suspicious/noArrayIndexKey: truncated names may be equal
                <th key={at} scope="col" className={cellStyle(at)}>
                  <bdi>{printable(name)}</bdi>
                </th>
              ))}
              <td className="w-full" />
            </tr>
          </thead>
          <tbody>
            {keys.map(({ key, preview, cells }) => (
              <tr
                key={key}
                aria-current={key === selection.key || undefined}
                className="relative h-[26px] border-rule border-b hover:bg-wash aria-[current]:bg-wash aria-[current]:shadow-[inset_3px_0_0_var(--ink)]"
              >
                <th scope="row" className="px-2 text-left font-normal">
                  <DataLink
                    select={withKey(selection, key)}
                    className="block max-w-72 truncate leading-6 after:absolute after:inset-0"
                  >
                    <Literal text={key} className="whitespace-pre" />
                  </DataLink>
                </th>
                {cells?.map((text, at) => (
                  // biome-ignore lint/suspicious/noArrayIndexKey: cells have no names
                  <td key={at} className={`text-ink2 ${cellStyle(at)}`}>
                    <Literal text={text} className="" />
                  </td>
                )) ?? (
                  <td colSpan={heads.length} className="px-2 text-ink2">
                    <Literal text={preview} className="" />
                  </td>
                )}
                <td />
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {omittedColumns > 0 && (
        <p className="pt-2 text-ink2">Select a key to see the {counted(omittedColumns, 'other field')}.</p>
      )}
    </>
  )
}

function PageLinks({ next }: Pick<KeyPage, 'next'>): ReactNode {
  const selection = useSelection()
  return (
    <p className="flex pt-2 leading-6">
      {selection.after !== undefined && (
        <DataLink select={{ ...selection, after: undefined }}>First keys</DataLink>
      )}
      {next !== undefined && (
        <DataLink select={{ ...selection, after: next }} className={`ml-auto ${link}`}>
          Next keys
        </DataLink>
      )}
    </p>
  )
}
