/** Above the score: a dot for each request, higher if it took longer. */
import type { ReactNode } from 'react'
import { useView } from '../../feed/index.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { useTimeline } from '../../timeline/context.tsx'
import { TimelineRow } from '../../timeline/row.tsx'

const height = 92
const lines = [
  { ms: 10, words: '10 ms' },
  { ms: 100, words: '100 ms' },
  { ms: 1_000, words: '1 s' },
]
/** As people notice it. */
const slowMs = 100
/** Red and amber are hard to tell apart for some readers, so a failure also has its own shape. */
const cross = 'm-3 -3l6 6m0 -6l-6 6'

/** Each power of ten has the same height. */
const yOf = (ms: number) => {
  const share = (Math.log10(Math.min(10_000, Math.max(1, ms))) - 0.5) / 3
  return Math.min(height - 4, Math.max(9, height - 10 - share * (height - 22)))
}

export function RequestDots(): ReactNode {
  const { query } = useTimeSelection()
  const { axis } = useTimeline()
  const { value, problem } = useView('dots', { ...query, lastMs: axis.windowMs })
  return (
    <TimelineRow height={height} aside={<Scale oneIn={value?.oneIn ?? 1} problem={problem} />}>
      {x => {
        const failed = new Set(value?.failed)
        const dots = (value?.atMs ?? []).map((atMs, index) => {
          const tookMs = value?.tookMs[index] ?? 0
          const kind = failed.has(index) ? 'failed' : tookMs >= slowMs ? 'slow' : 'fast'
          return { kind, at: `M${x(atMs).toFixed(1)} ${yOf(tookMs).toFixed(1)}` }
        })
        const path = (wanted: string, shape = 'h0'): string =>
          dots.flatMap(({ kind, at }) => (kind === wanted ? [at + shape] : [])).join('')
        return (
          <g strokeLinecap="round" fill="none">
            <path d={path('fast')} stroke="var(--rule2)" strokeWidth="3" />
            <path d={path('slow')} stroke="var(--warn)" strokeWidth="4.5" />
            <path d={path('failed', cross)} stroke="var(--bad)" strokeWidth="1.5" />
          </g>
        )
      }}
    </TimelineRow>
  )
}

interface ScaleProps {
  readonly oneIn: number
  readonly problem: string | undefined
}

function Scale({ oneIn, problem }: ScaleProps): ReactNode {
  if (problem !== undefined) return <p className="pt-2 text-ink3 text-label">{problem}</p>
  return (
    <>
      {lines.map(({ ms, words }) => (
        <span
          key={ms}
          className="absolute left-0 -translate-y-1/2 text-ink2 text-label"
          style={{ top: yOf(ms) }}
        >
          {words}
        </span>
      ))}
      {oneIn > 1 && (
        <span className="absolute right-0 bottom-1 text-ink3 text-label">1 in {oneIn} fast requests</span>
      )}
    </>
  )
}
