/** The rate, errors, latency and rows of each function. Failing runs come first. */
import { printable } from '@synod/cluster/printable'
import { Link } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { FunctionRow, FunctionsView } from '../../../server/functions/functions.view.ts'
import { digits, durationText, timeOfDay } from '../../components/numbers.ts'
import { Empty } from '../../components/panel.tsx'
import { Choice, Field, Sentence } from '../../components/sentence.tsx'
import { Sign } from '../../components/sign.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'

const windows = [
  { value: 60_000, words: 'the last minute' },
  { value: 600_000, words: 'the last 10 minutes' },
  { value: 3_600_000, words: 'the last hour' },
] as const
/** From this many rows read for each one returned, a function is marked as a scan. */
const scanRatio = 100
const link = 'inline-block py-[3px] underline underline-offset-3'

function isRun({ kind }: FunctionRow): boolean {
  return kind === 'job' || kind === 'workflow' || kind === 'saga'
}

function numeric(
  head: string,
  of: (row: FunctionRow) => number | undefined,
  text: (value: number, row: FunctionRow) => ReactNode = digits,
): Column<FunctionRow> {
  const cell = (row: FunctionRow): ReactNode => {
    const value = of(row)
    return value === undefined ? '–' : text(value, row)
  }
  return { head, cell, by: row => of(row) ?? -1, align: 'right', className: 'whitespace-nowrap pl-4' }
}

function latency(ms: number): string {
  return ms < 0.1 ? '< 0.1 ms' : durationText(ms)
}

function Marked({ children }: { readonly children: ReactNode }): ReactNode {
  return (
    <span className="inline-flex items-center gap-1.5 align-bottom font-semibold text-warntext">
      <Sign level="warn" size={12} />
      {children}
    </span>
  )
}

const columns: readonly Column<FunctionRow>[] = [
  { head: 'function', cell: nameCell, by: ({ name }) => name, className: 'w-full min-w-56' },
  { head: 'kind', cell: ({ kind }) => <span className="text-ink2">{kind}</span>, by: ({ kind }) => kind },
  numeric('calls', ({ calls }) => calls),
  numeric(
    'rate',
    ({ perSecond }) => perSecond,
    rate => (rate > 0 && rate < 0.01 ? '< 0.01/s' : `${digits(rate)}/s`),
  ),
  numeric(
    'errors',
    ({ errors }) => errors,
    errors => (errors === 0 ? '0' : <Marked>{digits(errors)}</Marked>),
  ),
  numeric('retries', ({ retries }) => retries),
  numeric('p50', ({ p50Ms }) => p50Ms, latency),
  numeric('p99', ({ p99Ms }) => p99Ms, latency),
  numeric('total time', ({ totalMs }) => totalMs, latency),
  numeric(
    'read per returned',
    ({ readRatio }) => readRatio,
    (ratio, { rowsRead, rowsReturned }) => (
      <span title={`rows: ${digits(rowsRead)} read, ${digits(rowsReturned)} returned`}>
        {ratio < scanRatio ? digits(ratio) : <Marked>{digits(ratio)}</Marked>}
      </span>
    ),
  ),
  { head: 'open', cell: row => <Links {...row} />, className: 'whitespace-nowrap pl-4' },
]

function nameCell({ name, lastError }: FunctionRow): ReactNode {
  return (
    <div className="py-1 [overflow-wrap:anywhere]">
      <span className="font-semibold">{printable(name)}</span>
      {lastError !== undefined && (
        <span className="block text-ink2">
          Last error at {timeOfDay(lastError.atMs ?? 0)}: {printable(lastError.name)}
          {lastError.message && `: ${printable(lastError.message)}`}
        </span>
      )}
    </div>
  )
}

function usePeriodMs(): (typeof windows)[number]['value'] {
  const [{ last }] = useFilters('/functions')
  return (windows.find(({ value }) => value === last) ?? windows[1]).value
}

function Links(row: FunctionRow): ReactNode {
  const { kind, name } = row
  const last = usePeriodMs()
  if (kind === 'other') return null
  return (
    <span className="flex gap-3">
      <Link
        to="/traces/{-$trace}"
        search={{ function: name, last, sort: 'slowest' }}
        className={link}
        aria-label={`slow traces of ${name}`}
      >
        slow traces
      </Link>
      {isRun(row) && (
        <Link to="/workflows" search={{ type: name }} className={link} aria-label={`runs of ${name}`}>
          runs
        </Link>
      )}
    </span>
  )
}

export function FunctionTable(): ReactNode {
  const [{ name = '' }, setFilters] = useFilters('/functions')
  const windowMs = usePeriodMs()
  const news = useView('functions', { windowMs })
  return (
    <section aria-label="Functions">
      <Sentence>
        Functions with{' '}
        <Field label="Name" hint="any name" value={name} change={text => setFilters({ name: text })} /> in{' '}
        <Choice label="Period" value={windowMs} options={windows} choose={ms => setFilters({ last: ms })} />
      </Sentence>
      <ViewBoundary news={news} reading="Loading functions">
        {value => <Statistics {...value} name={name} />}
      </ViewBoundary>
    </section>
  )
}

function Statistics({
  coveredMs,
  functions,
  missing,
  name,
}: FunctionsView & { readonly name: string }): ReactNode {
  const rows = Object.values(functions).filter(row => row.name.toLowerCase().includes(name.toLowerCase()))
  const runs = rows.filter(isRun)
  const sections = [
    { title: 'Runs with errors', rows: runs.filter(({ lastError }) => lastError !== undefined) },
    { title: 'Calls', rows: rows.filter(row => !isRun(row)) },
    { title: 'Runs without errors', rows: runs.filter(({ lastError }) => lastError === undefined) },
  ].filter(section => section.rows.length > 0)
  return (
    <>
      <p className="py-1 text-ink2">
        {coveredMs > 0 && `Counted over ${durationText(coveredMs)}, in members and their clients. `}“Read per
        returned” is the number of rows that a function reads for each item of the lists in its result.
      </p>
      {Object.entries(missing).map(([member, problem]) => (
        <p key={member} className="flex items-center gap-2 py-1 text-warntext">
          <Sign level="warn" /> {member} {problem}, so calls may be missing.
        </p>
      ))}
      {rows.length === 0 ? (
        <Empty
          title={name === '' ? 'No call was counted in this period.' : 'No function matches this name.'}
        />
      ) : (
        <div className="relative overflow-x-auto">
          <Table
            label="Functions"
            columns={columns}
            sections={sections}
            idOf={row => `${row.kind} ${row.name}`}
            sortedBy={{ head: 'total time', isDescending: true }}
          />
        </div>
      )}
    </>
  )
}
