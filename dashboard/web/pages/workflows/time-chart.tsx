/** The steps of a run on one time axis. A row expands to its attempts, result and error. */
import { type ReactNode, useState } from 'react'
import type { SagaStep } from '../../../server/actors/saga.ts'
import type { RunView } from '../../../server/workflows/workflows.view.ts'
import { dateTime, durationText, exactTime } from '../../components/numbers.ts'
import { Empty, Fact } from '../../components/panel.tsx'
import { type Bar, barsOf, undoBarsOf } from './bars.ts'
import { jsonFact, RunLink, StoredText, stepStateText } from './run-parts.tsx'

interface Row {
  readonly id: string
  readonly step: SagaStep
  readonly bars: readonly Bar[]
}

interface Chart {
  readonly hasRunFailed: boolean
  readonly fromMs: number
  readonly spanMs: number
}

/** Each kind has its own shape. Hues other than red and amber are reserved for replication groups. */
const looks: Readonly<Record<Bar['kind'], string>> = {
  attempt: 'h-2.5 bg-ink2',
  'failed attempt': 'h-4 border-2 border-bad bg-badwash',
  queued: 'h-1 bg-warn',
  wait: 'hatched h-2.5 border border-edge',
  child: 'h-2.5 rounded-full border-2 border-ink2',
  compensation: 'h-4 -skew-x-12 bg-ink2',
}
const grid =
  'grid grid-cols-[100px_minmax(0,1fr)_56px] items-center gap-x-3 min-[1100px]:grid-cols-[124px_minmax(0,1fr)_56px_170px]'

function rowsOf({ history, steps, nowMs }: RunView): Row[] {
  const current = history.next === undefined ? steps.filter(({ kind }) => kind !== 'workflow') : []
  const finished = new Set(history.steps.map(({ name }) => name))
  const forward = [...history.steps, ...current.filter(({ name }) => !finished.has(name))]
  // The compensation of an operation has its name, and is `done` until it has run.
  const undone = current.filter(({ name, undoAttempts }) => finished.has(name) || undoAttempts !== undefined)
  return [
    ...forward.map(step => ({ id: step.name, step, bars: barsOf(step, nowMs) })),
    ...undone.reverse().map(step => ({
      id: `undo ${step.name}`,
      step: step.state === 'done' ? { ...step, state: 'pending' as const } : step,
      bars: undoBarsOf(step, nowMs),
    })),
  ]
}

export function TimeChart({ run }: { readonly run: RunView }): ReactNode {
  const rows = rowsOf(run)
  if (rows.length === 0) return <Empty title="No operations are stored." />
  const bars = rows.flatMap(row => row.bars)
  const fromMs = Math.min(...bars.map(bar => bar.fromMs))
  const spanMs = Math.max(1, ...bars.map(({ toMs }) => toMs - fromMs))
  return (
    <div className="my-2">
      <div className={`${grid} min-h-7 border-rule2 border-b text-ink2 text-label`}>
        <span>step</span>
        <span className="flex justify-between">
          {bars.length === 0 ? (
            'no times recorded'
          ) : (
            <>
              <span>{exactTime(fromMs)}</span>
              <span>+{durationText(spanMs)}</span>
            </>
          )}
        </span>
        <span className="text-right">duration</span>
        <span className="max-[1100px]:hidden">state</span>
      </div>
      <ol aria-label="Steps">
        {rows.map(row => (
          <StepRow key={row.id} {...{ ...row, fromMs, spanMs }} hasRunFailed={run.failure !== undefined} />
        ))}
      </ol>
      <p className="flex flex-wrap gap-x-4 pt-2 text-ink2 text-label">
        {Object.entries(looks).map(([kind, look]) => (
          <span key={kind} className="flex items-center gap-1.5">
            <span className={`w-5 ${look}`} /> {kind}
          </span>
        ))}
      </p>
    </div>
  )
}

function barText({ kind, fromMs, toMs, isOpen }: Bar): string {
  return `${exactTime(fromMs)} ${kind}, ${durationText(toMs - fromMs)}${isOpen ? ', unfinished' : ''}`
}

function StepRow({ id, step, bars, fromMs, spanMs, hasRunFailed }: Row & Chart): ReactNode {
  const [isExpanded, setExpanded] = useState(false)
  const percent = (ms: number): string => `${(100 * ms) / spanMs}%`
  const [first, last] = [bars[0], bars.at(-1)]
  return (
    <li className="border-rule border-b">
      <div className={`${grid} hover:bg-wash`}>
        <button
          type="button"
          aria-expanded={isExpanded}
          title={id}
          className="h-[26px] truncate text-left font-code"
          onClick={() => setExpanded(!isExpanded)}
        >
          <span aria-hidden className="text-ink3">
            {isExpanded ? '−' : '+'}
          </span>{' '}
          {id}
        </button>
        <span
          role="img"
          aria-label={bars.map(barText).join('; ') || 'no times recorded'}
          className="relative flex h-[26px] items-center border-rule border-x"
        >
          {bars.map((bar, at) => (
            <span
              // biome-ignore lint/suspicious/noArrayIndexKey: bars have no state, and two may start in one millisecond.
              key={at}
              title={barText(bar)}
              className={`absolute min-w-[3px] ${looks[bar.kind]}`}
              style={{ left: percent(bar.fromMs - fromMs), width: percent(bar.toMs - bar.fromMs) }}
            />
          ))}
        </span>
        <span className="text-right">
          {first && last && durationText(Math.max(0, last.toMs - first.fromMs))}
        </span>
        <span
          className={`max-[1100px]:col-span-full ${step.isParked || step.state === 'rejected' ? 'font-semibold' : 'text-ink2'}`}
        >
          {stepStateText(step, hasRunFailed)}
          {step.child !== undefined && (
            <>
              , <RunLink run={step.child}>open child</RunLink>
            </>
          )}
        </span>
      </div>
      {isExpanded && <StepFacts step={step} bars={bars} />}
    </li>
  )
}

function StepFacts({ step, bars }: Omit<Row, 'id'>): ReactNode {
  const { queue, signal, at, child, result, error, stack } = step
  return (
    <dl className="bg-wash px-3">
      <Fact name="Times">
        <p className="whitespace-pre-line">{bars.map(barText).join('\n') || 'None recorded.'}</p>
      </Fact>
      {queue !== undefined && <Fact name="Queue">{queue.name}</Fact>}
      {signal !== undefined && <Fact name="Signal">{signal}</Fact>}
      {at !== undefined && <Fact name="Due">{dateTime(at)}</Fact>}
      {child !== undefined && (
        <Fact name="Child">
          <RunLink run={child} />
        </Fact>
      )}
      {jsonFact('Result', result)}
      {error !== undefined && (
        <Fact name="Error">
          {error}
          {stack !== undefined && <StoredText text={stack} />}
        </Fact>
      )}
    </dl>
  )
}
