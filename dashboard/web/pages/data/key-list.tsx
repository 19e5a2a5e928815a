/** One page of the keys of a type or keyspace: those with a prefix, or those that an index finds. */
import { printable } from '@synod/cluster/printable'
import type { ReactNode } from 'react'
import type { KeyPage } from '../../../server/data/data.view.ts'
import { Empty, Head, Problem } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { link } from '../workflows/run-parts.tsx'
import { DataLink, ListItem, Literal, type Selection, type Source, useSelection } from './data-parts.tsx'
import { ActorSearch, KeySearch } from './key-search.tsx'

export function KeyList({ source }: { readonly source: Source }): ReactNode {
  const { index, value } = useSelection()
  const isSearch = source.of === 'type' && index !== undefined && value !== undefined
  return (
    <section aria-label="Keys">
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
        {({ keys }) => (keys.length === 0 ? <Empty title="No matching keys." /> : <KeyLinks keys={keys} />)}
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
        {({ keys, next, searched, unreadable, hasMoreUnreadable }) => (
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
            {keys.length > 0 && <KeyLinks keys={keys} />}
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

function KeyLinks({ keys }: Pick<KeyPage, 'keys'>): ReactNode {
  const selection = useSelection()
  return (
    <ul className="max-h-52 overflow-y-auto min-[1000px]:max-h-[55vh]">
      {keys.map(({ key, preview }) => (
        <ListItem key={key} select={withKey(selection, key)} isSelected={key === selection.key}>
          <Literal text={key} className="line-clamp-3 max-w-[70%] shrink-0 whitespace-pre-wrap" />{' '}
          <Literal text={preview} className="truncate text-ink2" />
        </ListItem>
      ))}
    </ul>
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
