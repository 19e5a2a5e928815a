/** Uprights through the picture: moments with a name, and the one under the pointer. */
import type { ReactNode } from 'react'
import { textWidth } from '../../marks/labels.ts'
import { useHoveredTime } from '../../time-selection/hover.ts'
import type { Span } from '../../timeline/spans.ts'
import type { NamedMoment } from './landmarks.ts'

interface NamesProps {
  readonly moments: readonly NamedMoment[]
  readonly xOf: (atMs: number) => number
  readonly width: number
  readonly height: number
}

/** Their names stand on top, as far as there is room. */
export function Names({ moments, xOf, width, height }: NamesProps): ReactNode {
  const xs = moments.map(({ atMs }) => xOf(atMs))
  const sides = sidesOf(
    moments.map(({ text, why = '' }, place) => {
      return { x: xs[place] ?? 0, wide: Math.max(textWidth(text, 13.5), textWidth(why, 12.5)) }
    }),
    width,
  )
  return moments.map(({ atMs, text, why, isBad }, place) => {
    const side = sides[place]
    return (
      <div
        key={`${atMs} ${text}`}
        className={`absolute top-0 border-l-[1.5px] ${isBad ? 'border-bad text-bad' : 'border-ink'}`}
        style={{ left: xs[place], height }}
      >
        {side !== undefined && (
          <div
            className={`absolute top-0 whitespace-nowrap ${side === 'left' ? 'right-2 text-right' : 'left-1.5'}`}
          >
            <div className="font-semibold">{text}</div>
            <div className="text-ink2">{why}</div>
          </div>
        )}
      </div>
    )
  })
}

interface Name {
  readonly x: number
  readonly wide: number
}
const gap = 8

/** On which side of its upright each name has room. No upright runs through a name. */
export function sidesOf(names: readonly Name[], width: number): readonly ('left' | 'right' | undefined)[] {
  const taken = names.map(({ x }) => [x, x] as const)
  return names.map(({ x, wide }, place) => {
    const sides = { right: [x + 1, x + gap + wide], left: [x - gap - wide, x - 1] } as const
    const side = (['right', 'left'] as const).find(one => {
      const [from, to] = sides[one]
      const isFree = taken.every(([begin, end], other) => other === place || end < from || begin > to)
      return from >= 0 && to <= width && isFree
    })
    if (side !== undefined) taken.push(sides[side])
    return side
  })
}

interface HoveredProps {
  readonly range: Span
  readonly xOf: (atMs: number) => number
  readonly top: number
  readonly height: number
}

export function Hovered({ range, xOf, top, height }: HoveredProps): ReactNode {
  const hovered = useHoveredTime()
  if (hovered === undefined || hovered < range.fromMs || hovered > range.toMs) return null
  return <div className="absolute border-ink3 border-l" style={{ left: xOf(hovered), top, height }} />
}
