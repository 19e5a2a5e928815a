/** One trace: a line for each piece of work, all on one time axis on which long silences are folded. */
import { type CSSProperties, type ReactNode, useMemo } from 'react'
import type { TraceLine, TraceView } from '../../../server/requests/trace.view.ts'
import { lookOf } from '../../components/groups.tsx'
import { durationText } from '../../components/numbers.ts'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useSize } from '../../hooks/size.ts'
import { Cross } from '../../marks/arrow.tsx'
import { Axis } from '../../marks/axis.tsx'
import { type TimeScale, timeScale } from '../../marks/time-scale.ts'
import { Meanwhile } from './meanwhile.tsx'

interface Props {
  readonly id: string
  /** About when it was, if that is known. */
  readonly near: number | undefined
}

export function Waterfall({ id, near }: Props): ReactNode {
  const news = useView('trace', { id, ...(near !== undefined && { near }) })
  return (
    <section id="spans" aria-label="Trace" className="mt-4">
      <ViewBoundary news={news} reading="Loading the trace" lines={8}>
        {trace => (
          <>
            <Trace trace={trace} />
            <Meanwhile fromMs={trace.startMs} toMs={trace.endMs} />
          </>
        )}
      </ViewBoundary>
    </section>
  )
}

export function RunWaterfall({ id }: Pick<Props, 'id'>): ReactNode {
  const news = useView('runTrace', { id })
  return (
    <section aria-label="Trace" className="px-6 pt-3 pb-4">
      <h1 className="sr-only">Trace of a run</h1>
      <ViewBoundary news={news} reading="Loading the trace" lines={8}>
        {trace => <Trace trace={trace} />}
      </ViewBoundary>
    </section>
  )
}

const likeButton =
  'flex h-[26px] shrink-0 items-center rounded-control border border-edge px-2.5 font-medium hover:border-ink'

function Trace({ trace }: { readonly trace: TraceView }): ReactNode {
  const { title, explanation, missing, isStored, jaeger } = trace
  return (
    <>
      <div className="flex items-center gap-2">
        <h2 className="min-w-0 flex-1 truncate font-semibold text-sentence" title={title}>
          {title}
        </h2>
        {jaeger !== undefined && (
          <a href={jaeger} target="_blank" rel="noreferrer" className={likeButton}>
            Open in Jaeger
          </a>
        )}
      </div>
      <p className="mt-0.5 text-ink2">
        {explanation}
        {missing.length > 0 && (
          <span className="text-warntext">
            {' '}
            The trace is incomplete: no response from {missing.join(' and ')}.
          </span>
        )}
        {isStored && ' The recording has expired, so messages and the critical path are not shown.'}
      </p>
      <div className="overflow-x-auto">
        <Lines trace={trace} />
      </div>
    </>
  )
}

const names = 236
const ends = 56
const axisHeight = 30

function Lines({ trace: { lines, startMs, endMs, more } }: { readonly trace: TraceView }): ReactNode {
  const [measure, { width }] = useSize()
  const plot = Math.max(1, width - names - ends)
  const scale = useMemo(() => {
    const moments = lines.flatMap(line => [line.startMs - startMs, line.endMs - startMs])
    return timeScale([0, endMs - startMs, ...moments], plot, true)
  }, [lines, startMs, endMs, plot])
  return (
    <div ref={measure} className="mt-2 min-w-[480px] overflow-hidden">
      <svg width={width} height={axisHeight} aria-hidden="true" className="overflow-visible text-label">
        <g transform={`translate(${names})`}>
          <Axis scale={scale} y={axisHeight - 6} />
        </g>
      </svg>
      <ol>
        {lines.map((line, place) => (
          <Line
            // biome-ignore lint/suspicious/noArrayIndexKey: lines have no name of their own, and only grow
            key={place}
            line={line}
            startMs={startMs}
            scale={scale}
          />
        ))}
      </ol>
      {more > 0 && <p className="py-1 text-ink3">and {more} more</p>}
    </div>
  )
}

interface LineProps {
  readonly line: TraceLine
  readonly startMs: number
  readonly scale: TimeScale
}

const indent = 14
/** Room for some words. */
const wordsWidth = 90

/** After the line, before it, or upon its end. */
function placeBeside(from: number, to: number, width: number): CSSProperties {
  if (width - to > wordsWidth) return { left: names + to + 8 }
  return { right: ends + width - (from > wordsWidth ? from : to) + 8 }
}

function Line({ line, startMs, scale }: LineProps): ReactNode {
  const { name, depth, group, node, tookMs, isCritical, error } = line
  const places = useView('overview').value?.groups
  const from = scale.xOf(line.startMs - startMs)
  const to = Math.max(from + 1.5, scale.xOf(line.endMs - startMs))
  const isWait = name.startsWith('wait for')
  const colour = isWait
    ? 'var(--warn)'
    : depth === 0
      ? 'var(--edge)'
      : lookOf((group === undefined ? undefined : places?.[group]?.place) ?? Number.POSITIVE_INFINITY).colour
  const size = isCritical ? 9 : 5
  return (
    <li
      className="relative flex h-[25px] items-center border-rule border-b"
      title={`${name} on ${node}: ${durationText(tookMs)}${isCritical ? '' : '; off the critical path'}`}
    >
      <span
        className={`truncate ${depth === 0 ? 'font-semibold' : ''}`}
        style={{ width: names - 40, paddingLeft: Math.min(depth, 6) * indent }}
      >
        {name}
      </span>
      <span className="w-10 text-ink2">{node}</span>
      <svg width={scale.width} height="25" aria-hidden="true" className="shrink-0 overflow-visible">
        <rect
          x={from}
          y={12.5 - size / 2}
          width={to - from}
          height={size}
          fill={colour}
          opacity={isCritical ? 1 : 0.4}
        />
        {scale.folds.map(fold => (
          <path
            key={fold.fromMs}
            d={`M${fold.at + fold.width / 2 - 5} 19l5 -13m0 13l5 -13`}
            stroke="var(--paper)"
            strokeWidth="2"
          />
        ))}
        {error !== undefined && <Cross at={{ x: to, y: 12.5 }} />}
      </svg>
      {error !== undefined && depth > 0 && (
        <span
          className="absolute max-w-56 truncate bg-paper px-1 text-bad"
          style={placeBeside(from, to, scale.width)}
        >
          {error}
        </span>
      )}
      <span
        className={`flex-1 text-right ${isWait ? 'font-semibold text-warntext' : isCritical ? '' : 'text-ink2'}`}
      >
        {durationText(tookMs)}
      </span>
    </li>
  )
}
