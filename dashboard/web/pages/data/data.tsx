import { memo, type ReactNode, useEffect } from 'react'
import type { ValueOf } from '../../../server/views/index.ts'
import { LiveOnlyPage } from '../../components/live-only.tsx'
import { digits } from '../../components/numbers.ts'
import { Empty, Head } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { DataLink, type Selection, type Source, useSelection } from './data-parts.tsx'
import { Details } from './details.tsx'
import { KeyList } from './key-list.tsx'

export function Data(): ReactNode {
  return (
    <LiveOnlyPage name="Data" unavailable="Stored data is available only in the live view.">
      {hasApplication => <Browser hasActors={hasApplication} />}
    </LiveOnlyPage>
  )
}

/** Memoized, because the overview changes four times a second. */
const Browser = memo(({ hasActors }: { readonly hasActors: boolean }): ReactNode => {
  const selection = useSelection()
  const source = sourceOf(selection)
  const { key } = selection
  return (
    <div
      className={`wrap-anywhere grid grid-cols-1 gap-x-9 gap-y-6 ${key === undefined ? 'min-[1000px]:grid-cols-[170px_minmax(0,1fr)]' : 'min-[1000px]:grid-cols-[170px_minmax(0,1fr)_minmax(0,1fr)]'}`}
    >
      <div className="space-y-6">
        {hasActors && <Types selectsFirst={source === undefined} />}
        <Keyspaces selectsFirst={source === undefined && !hasActors} />
      </div>
      {source !== undefined && (
        <>
          <KeyList key={`${source.of} ${source.name}`} source={source} />
          {key !== undefined && <Details source={source} storedKey={key} />}
        </>
      )}
    </div>
  )
})

function sourceOf({ type, keyspace }: Selection): Source | undefined {
  if (type !== undefined) return { of: 'type', name: type }
  return keyspace === undefined ? undefined : { of: 'keyspace', name: keyspace }
}

interface SourcesProps {
  readonly selectsFirst: boolean
}

const sourceList = 'max-h-52 overflow-y-auto min-[1000px]:max-h-[50vh]'

function SourceItem({ of, name, children }: Source & { readonly children: ReactNode }): ReactNode {
  const selected = sourceOf(useSelection())
  const look = selected?.of === of && selected.name === name ? 'border-ink bg-wash' : 'border-transparent'
  return (
    <li className="border-rule border-b">
      <DataLink
        select={{ [of]: name }}
        className={`flex justify-between gap-3 border-l-2 px-2 py-1.5 hover:bg-wash ${look}`}
      >
        {children}
      </DataLink>
    </li>
  )
}

function Types({ selectsFirst }: SourcesProps): ReactNode {
  const news = useView('actorTypes')
  const readable = news.value?.types.filter(({ isForbidden }) => !isForbidden) ?? []
  const [largest] = readable.toSorted((one, other) => other.count - one.count)
  useDefault('type', selectsFirst ? largest?.type : undefined)
  const { runTypes = [] } = news.value ?? {}
  const item = ({ type, count, isLowerBound }: ValueOf<'actorTypes'>['types'][number]): ReactNode => (
    <SourceItem key={type} of="type" name={type}>
      <span>{type}</span>{' '}
      <span className="shrink-0 text-ink2">
        {digits(count)}
        {isLowerBound && '+'}
      </span>
    </SourceItem>
  )
  return (
    <>
      <section aria-label="Types">
        <Head title="Types" aside="actors" />
        <ViewBoundary news={news} reading="Loading types">
          {({ types, more }) =>
            types.length === 0 ? (
              <Empty title="No actors are stored.">An actor is listed after its first write.</Empty>
            ) : (
              <ul className={sourceList}>
                {types.map(item)}
                {more && <li className="p-2 text-ink2">Further types are omitted.</li>}
              </ul>
            )
          }
        </ViewBoundary>
      </section>
      {runTypes.length > 0 && (
        <section aria-label="Runs">
          <Head title="Runs" />
          <ul className={sourceList}>{runTypes.map(item)}</ul>
        </section>
      )}
    </>
  )
}

function Keyspaces({ selectsFirst }: SourcesProps): ReactNode {
  const news = useView('keyspaces')
  useDefault('keyspace', selectsFirst ? news.value?.names[0] : undefined)
  return (
    <section aria-label="Keyspaces">
      <Head title="Keyspaces" />
      <ViewBoundary news={news} reading="Loading keyspaces">
        {({ names }) => (
          <ul className={sourceList}>
            {names.map(keyspace => (
              <SourceItem key={keyspace} of="keyspace" name={keyspace}>
                {keyspace}
              </SourceItem>
            ))}
          </ul>
        )}
      </ViewBoundary>
    </section>
  )
}

/** Writes the default to the URL, so that the selection does not follow changes of the list. */
function useDefault(parameter: Source['of'], name: string | undefined): void {
  const [, setFilters] = useFilters('/data')
  useEffect(() => {
    if (name !== undefined) setFilters({ [parameter]: name })
  }, [parameter, name, setFilters])
}
