/** One page of runs, newest first, with its filters. */
import { Link } from '@tanstack/react-router'
import { type ReactNode, useEffect, useId } from 'react'
import type { ValueOf } from '../../../server/views/index.ts'
import { Button } from '../../components/button.tsx'
import { dateTime, durationText } from '../../components/numbers.ts'
import { Empty, Head } from '../../components/panel.tsx'
import { Choice } from '../../components/sentence.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { link, RunLink, runId, StateSign } from './run-parts.tsx'

type Run = ValueOf<'runs'>['runs'][number]

const states = ['running', 'waiting', 'parked', 'compensating', 'compensated', 'completed'] as const
const stateOptions = [
  { value: 'all', words: 'all states' },
  ...states.map(value => ({
    value,
    words: value,
    note: value === 'compensated' ? 'failed or cancelled' : '',
  })),
]
const periods = [
  { value: 0, words: 'any time' },
  { value: 300_000, words: 'the last 5 minutes' },
  { value: 3_600_000, words: 'the last hour' },
  { value: 86_400_000, words: 'the last day' },
  { value: 604_800_000, words: 'the last week' },
]

export function RunList(): ReactNode {
  const [filters, setFilters] = useFilters<'run' | 'type' | 'state' | 'last' | 'after'>()
  const { run: selected } = filters
  const type = String(filters.type ?? '') || undefined
  const after = String(filters.after ?? '') || undefined
  const state = states.find(one => one === filters.state)
  const lastMs = periods.find(({ value }) => value === Number(filters.last))?.value || undefined
  const news = useView('runs', { type, state, lastMs, after })
  const { runs = [], next } = news.value ?? {}
  const [first] = runs
  // The selection must not follow the order of the list, or a command could reach another run.
  useEffect(() => {
    if (selected === undefined && first !== undefined) setFilters({ run: runId(first) })
  }, [selected, first, setFilters])
  return (
    <section aria-label="Runs">
      <Head title="Runs" aside="newest first" />
      <TypeFilter type={type} suggestions={[...new Set(runs.map(run => run.type))]} />
      <p className="border-rule border-b pb-2">
        Show{' '}
        <Choice
          label="State"
          value={state ?? 'all'}
          options={stateOptions}
          choose={value => setFilters({ state: value === 'all' ? undefined : value, after: undefined })}
        />{' '}
        from{' '}
        <Choice
          label="Time range"
          value={lastMs ?? 0}
          options={periods}
          choose={value => setFilters({ last: value === 0 ? undefined : String(value), after: undefined })}
        />
      </p>
      <ViewBoundary news={news} reading="Loading runs">
        {() =>
          runs.length === 0 ? (
            <Empty title="No matching runs.">Workflows and sagas are listed until their keys expire.</Empty>
          ) : (
            <ul className="max-h-52 overflow-y-auto min-[900px]:max-h-[45vh]">
              {runs.map(run => (
                <Entry key={runId(run)} run={run} isSelected={runId(run) === selected} />
              ))}
            </ul>
          )
        }
      </ViewBoundary>
      <p className="flex pt-2 leading-6">
        {after !== undefined && (
          <Link to="/workflows" search={before => ({ ...before, after: undefined })} className={link}>
            Newest runs
          </Link>
        )}
        {next !== undefined && (
          <Link to="/workflows" search={before => ({ ...before, after: next })} className={`ml-auto ${link}`}>
            Older runs
          </Link>
        )}
      </p>
    </section>
  )
}

interface TypeFilterProps {
  readonly type: string | undefined
  readonly suggestions: readonly string[]
}

/** With a key, it also selects that run, which need not be on this page. */
function TypeFilter({ type, suggestions }: TypeFilterProps): ReactNode {
  const [, setFilters] = useFilters<'run' | 'type' | 'after' | 'history'>()
  const listId = useId()
  const find = (text: string): void =>
    setFilters({
      type: text.split('/')[0]?.trim() || undefined,
      after: undefined,
      ...(/.\/./.test(text) && { run: text, history: undefined }),
    })
  return (
    <form
      className="flex gap-2 py-2"
      onSubmit={event => {
        event.preventDefault()
        find(String(new FormData(event.currentTarget).get('find')))
      }}
    >
      <input
        key={type}
        name="find"
        aria-label="Type, or type/key"
        placeholder="type, or type/key"
        list={listId}
        defaultValue={type}
        autoComplete="off"
        className="h-[26px] min-w-0 flex-1 rounded-control border border-edge px-2"
      />
      <datalist id={listId}>
        {suggestions.map(name => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <Button type="submit">Find</Button>
    </form>
  )
}

function Entry({ run, isSelected }: { readonly run: Run; readonly isSelected: boolean }): ReactNode {
  const { type, key, state, startedAt, endedAt, waitingFor, failure } = run
  const atMs = endedAt ?? startedAt
  return (
    <li className="border-rule border-b">
      <RunLink
        run={run}
        className={`block border-l-2 p-2 hover:bg-wash ${isSelected ? 'border-ink bg-wash' : 'border-transparent'}`}
      >
        <span className="flex items-center gap-2">
          <StateSign state={state} />
          <span className="truncate" title={key}>
            <span className="font-semibold">{type}</span> <span className="font-code">{key}</span>
          </span>
          <span className="ml-auto shrink-0">{state}</span>
        </span>
        <span className="block text-ink2">
          {atMs !== undefined && dateTime(atMs)}
          {startedAt !== undefined &&
            endedAt !== undefined &&
            `, after ${durationText(Math.max(0, endedAt - startedAt))}`}
        </span>
        <span className="block truncate text-ink2">{waitingFor ?? failure?.message}</span>
      </RunLink>
    </li>
  )
}
