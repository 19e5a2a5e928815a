/** One run: its state, commands, time chart and stored values. */
import { displayedState } from '@synod/cli/overview'
import { Link } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { RunView } from '../../../server/workflows/workflows.view.ts'
import { dateTime, digits, durationText } from '../../components/numbers.ts'
import { Fact } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import { maxWindowMs } from '../../time-selection/selection.ts'
import { RunCommands } from './run-commands.tsx'
import { JsonText, jsonFact, link, parseRunId, RunLink, StateSign, StoredText } from './run-parts.tsx'
import { TimeChart } from './time-chart.tsx'

export function RunReport({ id }: { readonly id: string }): ReactNode {
  const name = parseRunId(id)
  const [{ history: from }] = useFilters('/workflows')
  const news = useView('run', { ...name, ...(from !== undefined && { from }) })
  return (
    <section aria-label="Run report" className="wrap-anywhere min-w-0">
      <div className="flex flex-wrap items-baseline gap-x-5 gap-y-1">
        <h2 className="mr-auto font-semibold text-sentence">
          {name.type} <span className="font-normal">{name.key}</span>
        </h2>
        {news.value !== undefined && <TraceLink run={news.value} />}
        <Link
          to="/workflows"
          search={before => ({ ...before, run: undefined, history: undefined })}
          resetScroll={false}
          className={link}
        >
          Close
        </Link>
      </div>
      <ViewBoundary news={news} reading="Loading the run">
        {run => (
          <>
            <p className="mt-1 flex items-center gap-2 font-semibold">
              <StateSign state={displayedState(run)} /> {run.summary}
            </p>
            <RunCommands saga={run} />
            <HistoryPages run={run} />
            <TimeChart run={run} />
            <Facts run={run} />
          </>
        )}
      </ViewBoundary>
    </section>
  )
}

function TraceLink({ run: { type, key, traceId } }: { readonly run: RunView }): ReactNode {
  return (
    <Link
      to="/traces/{-$trace}"
      params={{ trace: traceId }}
      search={traceId === undefined ? { type, about: key, last: maxWindowMs } : { scope: 'run' }}
      className={link}
    >
      {traceId === undefined ? 'Find traces' : 'Open trace'}
    </Link>
  )
}

function HistoryPages({ run: { history, workflow } }: { readonly run: RunView }): ReactNode {
  const { from, steps, previous, next } = history
  if (workflow === undefined || (previous === undefined && next === undefined)) return null
  const page = (label: string, start: number | undefined): ReactNode => (
    <Link to="/workflows" search={before => ({ ...before, history: start })} className={link}>
      {label}
    </Link>
  )
  return (
    <nav aria-label="History pages" className="mt-2 flex flex-wrap gap-x-4 leading-6">
      <span className="mr-auto text-ink2">
        Finished operations {digits(from + 1)} to {digits(from + steps.length)} of{' '}
        {digits(workflow.historyLength)}
      </span>
      {previous !== undefined && page('First', 0)}
      {previous !== undefined && page('Earlier', previous)}
      {next !== undefined && page('Later', next)}
      {next !== undefined && page('Latest', undefined)}
    </nav>
  )
}

function Facts({ run }: { readonly run: RunView }): ReactNode {
  const { parent, failure, stack, args, unusedSignals, startedAt, endedAt, restarts = 0, workflow } = run
  const result = run.steps.find(({ kind }) => kind === 'workflow')?.result
  return (
    <dl>
      {jsonFact('Progress', run.progress)}
      {parent !== undefined && (
        <Fact name="Parent">
          <RunLink run={parent} />
        </Fact>
      )}
      {(failure ?? stack) !== undefined && (
        <Fact name={failure === undefined ? 'Latest error' : 'Error'}>
          {failure !== undefined && (
            <p>
              Failed at {failure.step}: {failure.message}
            </p>
          )}
          {stack !== undefined && <StoredText text={stack} />}
        </Fact>
      )}
      <Fact name="Arguments">
        {args === undefined ? 'The arguments and results have expired.' : <JsonText text={args} />}
      </Fact>
      {jsonFact('Result', result)}
      {jsonFact('Unused signals', unusedSignals)}
      {startedAt !== undefined && <Fact name="Start">{dateTime(startedAt)}</Fact>}
      {endedAt !== undefined && (
        <Fact name="End">
          {dateTime(endedAt)}
          {startedAt !== undefined && `, after ${durationText(Math.max(0, endedAt - startedAt))}`}
        </Fact>
      )}
      {restarts > 0 && <Fact name="Restarts">{digits(restarts)}</Fact>}
      {workflow !== undefined && <Fact name="Code version">{workflow.version}</Fact>}
    </dl>
  )
}
