/** The value of one key, or one actor with its state, counters, timers and collections. */
import { printable } from '@synod/cluster/printable'
import { type ReactNode, useEffect, useRef } from 'react'
import type { ActorView } from '../../../server/data/data.view.ts'
import { Command } from '../../components/command.tsx'
import { counted, dateTime, digits } from '../../components/numbers.ts'
import { Empty, Fact, Problem } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { link, RunLink } from '../workflows/run-parts.tsx'
import { DataLink, Literal, type Source, useSelection, Value } from './data-parts.tsx'

interface Props {
  readonly source: Source
  readonly storedKey: string
}

export function Details(props: Props): ReactNode {
  const { source, storedKey } = props
  const section = useRef<HTMLElement>(null)
  // On a narrow screen, the details follow the keys. Their minimum height leaves room for a value that is still loading.
  // biome-ignore lint/correctness/useExhaustiveDependencies: each newly selected key scrolls
  useEffect(() => {
    if (matchMedia('(width < 1000px)').matches) section.current?.scrollIntoView({ block: 'nearest' })
  }, [storedKey])
  return (
    <section ref={section} aria-label="Details" className="max-[1000px]:min-h-[60vh]">
      <h2 className="mb-2 text-sentence">
        <span className="font-semibold">{printable(source.name)}</span> <Literal text={storedKey} />
      </h2>
      {source.of === 'type' ? <ActorDetails {...props} /> : <ValueDetails {...props} />}
    </section>
  )
}

function ValueDetails({ source, storedKey }: Props): ReactNode {
  const news = useView('storedValue', { keyspace: source.name, key: storedKey })
  return (
    <ViewBoundary news={news} reading="Loading the value">
      {({ row, command, shellKey }) =>
        row === undefined ? (
          <Empty title="This key does not exist." />
        ) : (
          <dl>
            <Fact name="Value">
              <Value {...row.value} />
            </Fact>
            <Fact name="Version">{digits(row.version)}</Fact>
            <Fact name="Command">
              <Command command={command} operands={shellKey} />
            </Fact>
          </dl>
        )
      }
    </ViewBoundary>
  )
}

function ActorDetails({ source, storedKey }: Props): ReactNode {
  const news = useView('storedActor', { type: source.name, key: storedKey })
  return (
    <ViewBoundary news={news} reading="Loading the actor">
      {({ actor }) =>
        actor === undefined ? (
          <Empty title="This actor is not stored.">
            It has its initial state, or the type or key is misspelled.
          </Empty>
        ) : (
          <>
            {actor.isInvalid && (
              <Problem title="A raw write has replaced this row with an invalid value, so calls fail." />
            )}
            <ActorFacts actor={actor} />
            <Collections actor={actor} />
          </>
        )
      }
    </ViewBoundary>
  )
}

interface ActorProps {
  readonly actor: ActorView
}

function ActorFacts({ actor }: ActorProps): ReactNode {
  const {
    state,
    stateVersion = 1,
    version,
    counters,
    timers,
    pendingSagas,
    pendingMessages = [],
    omitted,
    sagaSummary,
    shellName,
  } = actor
  return (
    <dl>
      {sagaSummary !== undefined && (
        <Fact name="Run">
          <RunLink run={actor}>{printable(sagaSummary)}</RunLink>
        </Fact>
      )}
      <Fact name="State">{state === undefined ? 'initial state' : <Value {...state} />}</Fact>
      {counters.length > 0 && (
        <Fact name="Counters">
          {counters.map(({ name, value }) => (
            <p key={name}>
              <Literal text={name} />: <Literal text={value} />
            </p>
          ))}
        </Fact>
      )}
      <Fact name="Timers">
        {timers.length === 0 && 'none'}
        {timers.map(({ name, dueAt, schedule }) => (
          <p key={name}>
            <Literal text={name} /> is due {dateTime(dueAt)}
            {schedule !== undefined && <span className="text-ink2"> ({printable(schedule)})</span>}
          </p>
        ))}
      </Fact>
      {pendingSagas.length > 0 && (
        <Fact name="Pending runs">
          <Literal text={pendingSagas.map(({ type, key }) => `${type} ${key}`).join(', ')} />
        </Fact>
      )}
      {pendingMessages.length > 0 && (
        <Fact name="Pending messages">
          {pendingMessages.map(({ id, method, type, key, sentAt }) => (
            <p key={id}>
              <Literal text={`${method} to ${type} ${key}`} /> was sent {dateTime(sentAt)}{' '}
              <span className="text-ink2">
                (ID <Literal text={id} />)
              </span>
            </p>
          ))}
        </Fact>
      )}
      {omitted > 0 && <Fact name="Not shown">{digits(omitted)} more timers, runs or messages</Fact>}
      <Fact name="Version">
        row {digits(version)}, state {stateVersion}
      </Fact>
      <Fact name="Commands">
        <div className="space-y-2">
          <Command command="cluster app get" operands={shellName} />
          {sagaSummary === undefined && (
            <Command command="cluster app call" operands={`${shellName} METHOD`} />
          )}
        </div>
      </Fact>
    </dl>
  )
}

function Collections({ actor }: ActorProps): ReactNode {
  const selection = useSelection()
  const { collections } = actor
  const selected = selection.collection ?? collections[0]?.name
  if (selected === undefined) return null
  return (
    <section aria-label="Collections" className="mt-4">
      <div className="flex flex-wrap items-baseline gap-x-5 border-rule2 border-b pb-1 leading-6">
        <h3 className="font-semibold">Collections</h3>
        {collections.map(({ name, length }) => (
          <DataLink
            key={name}
            select={{ ...selection, collection: name, before: undefined }}
            className={name === selected ? 'font-semibold' : link}
          >
            <bdi>{printable(name)}</bdi> ({counted(length, 'entry', 'entries')})
          </DataLink>
        ))}
        <span className="ml-auto text-ink2">newest first</span>
      </div>
      <Entries actor={actor} collection={selected} />
    </section>
  )
}

function Entries({
  actor: { type, key },
  collection,
}: ActorProps & { readonly collection: string }): ReactNode {
  const selection = { ...useSelection(), collection }
  const { before } = selection
  const news = useView('entries', { type, key, collection, before })
  return (
    <ViewBoundary news={news} reading="Loading entries">
      {({ entries, next }) => (
        <>
          {entries.length === 0 && <Empty title="No entries." />}
          <ul>
            {entries.map(({ index, text }) => (
              <li key={index} className="flex items-baseline gap-4 border-rule border-b py-1">
                <span className="min-w-8 shrink-0 text-right text-ink2">{index}</span> <Literal text={text} />
              </li>
            ))}
          </ul>
          {entries.some(({ isTruncated }) => isTruncated) && (
            <p className="pt-2 text-ink2">
              Long entries are truncated. <code className="font-code">app get --collection</code> prints them
              in full.
            </p>
          )}
          <p className="flex pt-2 leading-6">
            {before !== undefined && (
              <DataLink select={{ ...selection, before: undefined }}>Newest entries</DataLink>
            )}
            {next !== undefined && (
              <DataLink select={{ ...selection, before: next }} className={`ml-auto ${link}`}>
                Older entries
              </DataLink>
            )}
          </p>
        </>
      )}
    </ViewBoundary>
  )
}
