/** The filters of the run list, which the URL holds, and the counts by state. */
import { matchesState } from '@synod/cli/overview'
import { type ReactNode, useId } from 'react'
import { Button } from '../../components/button.tsx'
import { digits } from '../../components/numbers.ts'
import { Choice } from '../../components/sentence.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'

const states = ['unfinished', 'parked', 'compensating', 'compensated', 'completed'] as const
/** Each of these matches several displayed states, and they overlap. They have a button only while a URL selects them. */
const storedStates = ['running', 'waiting'] as const
const labels: Readonly<Record<string, string>> = {
  compensated: 'failed or cancelled',
  running: 'stored as running',
  waiting: 'stored as waiting',
}
const periods = [
  { value: 0, words: 'any time' },
  { value: 300_000, words: 'the last 5 minutes' },
  { value: 3_600_000, words: 'the last hour' },
  { value: 86_400_000, words: 'the last day' },
  { value: 604_800_000, words: 'the last week' },
]
const input = 'h-[26px] min-w-24 max-w-64 flex-1 basis-0 rounded-control border border-edge px-2'

export interface RunFilter {
  readonly type: string | undefined
  readonly prefix: string | undefined
  readonly state: (typeof states | typeof storedStates)[number] | undefined
  readonly lastMs: number | undefined
}

export function useRunFilter(): RunFilter {
  const [filters] = useFilters('/workflows')
  return {
    type: filters.type,
    prefix: filters.prefix,
    state: [...states, ...storedStates].find(one => one === filters.state),
    lastMs: periods.find(({ value }) => value === filters.last)?.value || undefined,
  }
}

function stateText(state: RunFilter['state']): string | undefined {
  return state && (labels[state] ?? state)
}

export function filterText({ type, prefix, state, lastMs }: RunFilter): string {
  const period = periods.find(({ value }) => value === lastMs)?.words
  return [
    type ?? 'all types',
    stateText(state) ?? 'all states',
    prefix && `keys that start with ${prefix}`,
    period,
  ]
    .filter(Boolean)
    .join(', ')
}

export function RunFilters({ type, prefix, state, lastMs }: RunFilter): ReactNode {
  const [, setFilters] = useFilters('/workflows')
  const listId = useId()
  const { value, problem } = useView('runCounts')
  const counts = problem === undefined ? value?.counts : undefined
  const countOf = (wanted: RunFilter['state']): number =>
    (counts ?? [])
      .filter(one => (type ?? one.type) === one.type && matchesState(wanted, one))
      .reduce((sum, { count }) => sum + count, 0)
  const find = (form: FormData): void => {
    const text = String(form.get('type'))
    setFilters({
      type: text.split('/')[0]?.trim() || undefined,
      prefix: String(form.get('prefix')) || undefined,
      after: undefined,
      // With a key, it also selects that run, which need not be on this page.
      ...(/.\/./.test(text) && { run: text, history: undefined }),
    })
  }
  return (
    <>
      <form
        className="flex flex-wrap items-center gap-2 py-2"
        onSubmit={event => {
          event.preventDefault()
          find(new FormData(event.currentTarget))
        }}
      >
        <input
          key={`type ${type}`}
          name="type"
          aria-label="Type, or type/key"
          placeholder="type, or type/key"
          list={listId}
          defaultValue={type}
          autoComplete="off"
          className={input}
        />
        <datalist id={listId}>
          {[...new Set(counts?.map(one => one.type))].map(name => (
            <option key={name} value={name} />
          ))}
        </datalist>
        <input
          key={`prefix ${prefix}`}
          name="prefix"
          aria-label="Key prefix"
          placeholder="key prefix"
          defaultValue={prefix}
          autoComplete="off"
          className={input}
        />
        <Button type="submit">Find</Button>
        <Choice
          label="Time range"
          value={lastMs ?? 0}
          options={periods}
          choose={ms => setFilters({ last: ms || undefined, after: undefined })}
        />
      </form>
      <fieldset aria-label="State" className="flex flex-wrap items-center gap-1">
        {[undefined, ...states, ...storedStates.filter(one => one === state)].map(one => (
          <Button
            key={one ?? 'all'}
            kind={one === state ? 'main' : 'plain'}
            aria-pressed={one === state}
            onClick={() => setFilters({ state: one, after: undefined })}
          >
            {stateText(one) ?? 'all'} {counts && <span className="font-normal">{digits(countOf(one))}</span>}
          </Button>
        ))}
        {counts !== undefined && (prefix ?? lastMs) !== undefined && (
          <span className="pl-1 text-ink2">Counts include all keys and times.</span>
        )}
      </fieldset>
    </>
  )
}
