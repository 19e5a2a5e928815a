import type { OrderOutcome } from '@synod/cli/workloads'
import { type CSSProperties, type ReactNode, useLayoutEffect, useRef, useState } from 'react'
import { lookOf } from '../../../components/groups.tsx'
import { isCalm } from '../../../components/motion.ts'
import { durationText } from '../../../components/numbers.ts'
import { useView } from '../../../feed/index.ts'
import { type LineSegment, moved, type Point, type Size, visiblePart } from './geometry.ts'
import type { DrawnLink } from './link.tsx'
import { type Replay, type Sentence, slowMotion, type Travel } from './slow-motion.ts'

interface Props {
  readonly order: OrderOutcome
  readonly links: readonly DrawnLink[]
  /** Of each node. */
  readonly nodeSize: Size
  /** Where the sentences stand. */
  readonly words: CSSProperties
}

export function Travelling({ order, links, nodeSize, words }: Props): ReactNode {
  const { value: story } = useView('story', { id: order.trace, near: order.atMs })
  const [replay, begin] = useState<Replay>()
  // What is heard of it later would begin the replay anew.
  if (replay === undefined && story !== undefined && story.ending !== 'running') {
    begin(isCalm() ? nothing : slowMotion(story.messages, story.lines))
  }
  const dots = replay?.travels.map(travel => {
    const drawn = links.find(
      ({ link }) => link.between.includes(travel.from) && link.between.includes(travel.to),
    )
    if (drawn === undefined) return null
    const { link, bundle, strands } = drawn
    const place = strands.findIndex(({ group }) => group === travel.group)
    const [one, other] = visiblePart(
      bundle.lines[place] ?? bundle.lines[0] ?? [bundle.middle, bundle.middle],
      nodeSize,
    )
    return (
      <Dot
        key={travel.id}
        travel={travel}
        path={link.between[0] === travel.from ? [one, other] : [other, one]}
        colour={strands[place] === undefined ? 'var(--ink)' : lookOf(strands[place].place).colour}
        label={moved(origin, bundle.outward, -2 * bundle.halfWidth - labelSpace)}
      />
    )
  })
  return (
    <>
      {dots}
      <foreignObject className="pointer-events-none overflow-visible" width="1" height="1" style={words}>
        <div className="relative w-[280px]">
          {replay?.sentences.map(sentence => (
            <Said
              key={`${sentence.beginMs} ${sentence.text}`}
              sentence={sentence}
              tookMs={story?.tookMs ?? 0}
            />
          ))}
        </div>
      </foreignObject>
    </>
  )
}

const nothing: Replay = { travels: [], sentences: [] }

interface SaidProps {
  readonly sentence: Sentence
  readonly tookMs: number
}

function Said({ sentence: { text, beginMs, lastsMs }, tookMs }: SaidProps): ReactNode {
  const said = useMoving<HTMLParagraphElement>(origin, origin, beginMs, lastsMs)
  return (
    <p ref={said} className="absolute inset-x-0 top-0 bg-paper opacity-0">
      {text}
      <br />
      <span className="text-ink3">{durationText(tookMs)} in slow motion</span>
    </p>
  )
}

const origin = { x: 0, y: 0 }
/** Between the strands and the word beside them. */
const labelSpace = 16

interface DotProps {
  readonly travel: Travel
  readonly path: LineSegment
  readonly colour: string
  /** From the dot to the middle of its label. */
  readonly label: Point
}

function Dot({ travel, path: [from, to], colour, label }: DotProps): ReactNode {
  const dot = useMoving<SVGGElement>(from, to, travel.beginMs, travel.lastsMs)
  return (
    <g ref={dot} opacity="0">
      <circle r="5" fill={colour} stroke="var(--paper)" strokeWidth="1.5" />
      <text
        {...label}
        textAnchor="middle"
        dominantBaseline="middle"
        className="fill-ink font-semibold text-label"
      >
        {travel.label}
      </text>
    </g>
  )
}

/** Shows an element for some time, and moves it meanwhile. */
function useMoving<Kind extends Element>(from: Point, to: Point, beginMs: number, lastsMs: number) {
  const element = useRef<Kind>(null)
  const [first, last] = [from, to].map(({ x, y }) => `translate(${x}px, ${y}px)`)
  // Its path changes with the map. Then it goes on from where it was, in step with the others.
  const playedMs = useRef<CSSNumberish | null>(0)
  useLayoutEffect(() => {
    const animation = element.current?.animate(
      [first, last].map(transform => ({ transform, opacity: 1 })),
      { delay: beginMs, duration: lastsMs },
    )
    if (animation === undefined) return
    animation.currentTime = playedMs.current
    return () => {
      playedMs.current = animation.currentTime
      animation.cancel()
    }
  }, [beginMs, lastsMs, first, last])
  return element
}
