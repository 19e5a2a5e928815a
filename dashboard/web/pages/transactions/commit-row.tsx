/** Above the score: the checkouts of each second, those in doubt, and the seconds in which something was not possible. */
import type { ReactNode } from 'react'
import { digits } from '../../components/numbers.ts'
import { useTimeline } from '../../timeline/context.tsx'
import { type FigurePoint, pointsOf, type RowName, valueAt } from '../../timeline/figures.ts'
import { TimelineRow } from '../../timeline/row.tsx'

const height = 84
const bottom = 70
const tallest = 58

/** `isShop`: its checkouts are counted, and otherwise all requests. */
export function CommitRow({ isShop }: { readonly isShop: boolean }): ReactNode {
  const { past, edgeMs } = useTimeline()
  if (past === undefined) return null
  const { stepMs } = past
  const kind = isShop ? 'checkouts' : 'requests'
  const done = pointsOf(past, kind)
  const inDoubt = doubtsOf(done, pointsOf(past, 'inDoubt'))
  const refused = pointsOf(past, 'refused')
  const most = Math.max(5, ...[...done, ...inDoubt].map(({ value }) => value))
  const now = (points: readonly FigurePoint[]) => valueAt(points, stepMs, edgeMs()) ?? 0
  return (
    <TimelineRow
      height={height}
      aside={<Now {...{ [kind]: now(done), inDoubt: now(inDoubt), refused: now(refused) }} />}
    >
      {x => {
        const bars = (points: readonly FigurePoint[]) =>
          points.map(({ atMs, value }) => {
            const [from, to] = [x(atMs), x(atMs + stepMs)]
            const top = bottom - (Math.max(0, value) / most) * tallest
            const width = Math.max(0.75, to - from - 1)
            return value > 0
              ? `M${from.toFixed(1)} ${bottom}V${top.toFixed(1)}h${width.toFixed(1)}V${bottom}Z`
              : ''
          })
        return (
          <>
            <path d={bars(done).join('')} fill="var(--rule2)" />
            <path d={bars(inDoubt).join('')} fill="var(--warn)" />
            {refused.map(({ atMs, value }) => {
              return (
                value > 0 && (
                  <path key={atMs} d={`M${x(atMs).toFixed(1)} ${bottom + 4}h4v4h-4Z`} fill="var(--ink)" />
                )
              )
            })}
          </>
        )
      }}
    </TimelineRow>
  )
}

/** Each checkout is prepared for a moment. It is in doubt if nothing commits for more than one step. */
function doubtsOf(paid: readonly FigurePoint[], prepared: readonly FigurePoint[]): readonly FigurePoint[] {
  const isStuck = (place: number) => (prepared[place]?.value ?? 0) > 0 && (paid[place]?.value ?? 0) <= 0
  return prepared.map(({ atMs, value }, place) => {
    return { atMs, value: isStuck(place) && (isStuck(place - 1) || isStuck(place + 1)) ? value : 0 }
  })
}

const figures = {
  checkouts: 'checkouts/s',
  requests: 'requests/s',
  inDoubt: 'in doubt',
  refused: 'rejected/s',
} as const

function Now(values: Readonly<Partial<Record<keyof typeof figures & RowName, number>>>): ReactNode {
  return (
    <ul className="flex h-full flex-col justify-center">
      {(Object.entries(values) as [keyof typeof figures, number][]).map(([name, value]) => (
        <li key={name} className="flex h-6 items-baseline gap-1.5 text-ink2 text-label">
          <span className={`text-figure ${name === 'inDoubt' && value > 0 ? 'text-warntext' : 'text-ink'}`}>
            {digits(value)}
          </span>{' '}
          {figures[name]}
        </li>
      ))}
    </ul>
  )
}
