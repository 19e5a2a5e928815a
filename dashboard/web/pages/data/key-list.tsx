/** One page of the keys of a type or keyspace, with the search by prefix. */
import { type ReactNode, useEffect, useState } from 'react'
import { Button } from '../../components/button.tsx'
import { Empty, Head } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { link } from '../workflows/run-parts.tsx'
import { DataLink, ListItem, Literal, type Selection, type Source, useSelection } from './data-parts.tsx'

export function KeyList({ source }: { readonly source: Source }): ReactNode {
  const selection = useSelection()
  const { prefix = '', after } = selection
  const news = useView('keys', { ...source, prefix, after })
  const next = news.value?.next
  const withKey = (key: string): Selection => ({
    ...selection,
    key,
    collection: undefined,
    before: undefined,
  })
  return (
    <section aria-label="Keys">
      <Head title="Keys" aside="in key order" />
      <PrefixSearch prefix={prefix} />
      <ViewBoundary news={news} reading="Loading keys">
        {({ keys }) =>
          keys.length === 0 ? (
            <Empty title="No matching keys." />
          ) : (
            <ul className="max-h-52 overflow-y-auto min-[1000px]:max-h-[55vh]">
              {keys.map(({ key, preview }) => (
                <ListItem key={key} select={withKey(key)} isSelected={key === selection.key}>
                  <Literal text={key} className="line-clamp-3 max-w-[70%] shrink-0 whitespace-pre-wrap" />{' '}
                  <Literal text={preview} className="truncate text-ink2" />
                </ListItem>
              ))}
            </ul>
          )
        }
      </ViewBoundary>
      <p className="flex pt-2 leading-6">
        {after !== undefined && <DataLink select={{ ...selection, after: undefined }}>First keys</DataLink>}
        {next !== undefined && (
          <DataLink select={{ ...selection, after: next }} className={`ml-auto ${link}`}>
            Next keys
          </DataLink>
        )}
      </p>
    </section>
  )
}

function PrefixSearch({ prefix }: { readonly prefix: string }): ReactNode {
  const [, setFilters] = useFilters<keyof Selection>()
  const [text, setText] = useState(prefix)
  // The browser's history changes the prefix too.
  useEffect(() => setText(prefix), [prefix])
  return (
    <form
      className="flex gap-2 border-rule border-b py-2"
      onSubmit={event => {
        event.preventDefault()
        setFilters({ prefix: text || undefined, after: undefined })
      }}
    >
      <input
        aria-label="Key prefix"
        placeholder="key prefix"
        value={text}
        onChange={({ target }) => setText(target.value)}
        maxLength={1_024}
        autoComplete="off"
        autoCapitalize="off"
        spellCheck={false}
        className="h-[26px] min-w-0 flex-1 rounded-control border border-edge px-2"
      />
      <Button type="submit">Find</Button>
    </form>
  )
}
