/** Chooses and places the labels of a request trace. */
import type { RequestTrace } from '../../../shared/request-trace/request-trace.ts'
import { type Box, type Label, type LabelPosition, placeLabels } from '../../marks/labels.ts'
import type { PlacedLanes } from '../../marks/lanes.ts'
import type { TimeScale } from '../../marks/time-scale.ts'
import { outcomeOf } from './outcome.ts'
import { inMs, withUnit } from './times.ts'

export interface MarkLabel extends Label {
  readonly isStrong: boolean
}

/** The length of the arrows from and to the client. */
export const clientLength = 18
/** Commit steps take priority over reads. */
const strong: ReadonlySet<string> = new Set(['vote yes', 'vote no', 'prepare', 'finish'])

export function labelsOf(
  trace: RequestTrace,
  { ys, height }: PlacedLanes,
  { xOf, width }: TimeScale,
): readonly (MarkLabel & LabelPosition)[] {
  const { messages, fsyncs, choices, edge, status, ending, tookMs } = trace
  const outcome = outcomeOf(trace)
  const yOf = (lane: string) => ys[lane] ?? 0
  const seen = new Set<string>()
  const ofMessages = messages.flatMap(({ label, from, to, sentMs, arrivedMs = sentMs }): MarkLabel[] => {
    if (label === undefined || seen.has(`${label} ${to}`)) return []
    seen.add(`${label} ${to}`)
    const ends = [
      { x: xOf(sentMs), y: yOf(from) },
      { x: xOf(arrivedMs), y: yOf(to) },
    ].sort((one, other) => one.y - other.y)
    const [{ x, y } = { x: 0, y: 0 }] = ends
    const [middle, end, start] = [
      { x, y: y - 9, anchor: 'middle' },
      { x: x - 8, y: y - 9, anchor: 'end' },
      { x: x + 8, y: y - 9, anchor: 'start' },
    ] as const
    const isStrong = strong.has(label)
    // Other messages arrive where this one leaves.
    const besides = isStrong ? [start, end] : [end, start]
    const places = yOf(from) < yOf(to) ? besides : [middle, end, start]
    return [{ text: label, places, isStrong }]
  })
  const response =
    ending === 'running' ? [] : [responseLabel(xOf(tookMs), yOf(`${edge} gateway`), tookMs, status)]
  const ofDisks = fsyncs
    .toSorted((one, other) => Number(other.isCritical) - Number(one.isCritical))
    .map(({ lane, fromMs, toMs, isSpare, isCritical }): MarkLabel => {
      const text = `fsync ${inMs(toMs - fromMs)}${isSpare && !isCritical ? ', not needed' : ''}`
      const [x, y] = [xOf(fromMs), yOf(lane)]
      return {
        text,
        isStrong: false,
        places: [
          { x, y: y + 17, anchor: 'start' },
          { x, y: y - 9, anchor: 'start' },
        ],
      }
    })
  const client = yOf(`${edge} gateway`) - clientLength
  const taken: Box[] = [
    ...(outcome === undefined ? [] : [{ x: xOf(outcome.atMs) - 1, y: 0, width: 3, height }]),
    ...[0, tookMs].map(atMs => ({ x: xOf(atMs) - 4, y: client, width: 8, height: clientLength })),
    ...fsyncs.map(({ lane, fromMs, toMs }) => {
      return { x: xOf(fromMs), y: yOf(lane) - 7, width: xOf(toMs) - xOf(fromMs), height: 14 }
    }),
    ...choices.map(({ lane, atMs }) => ({ x: xOf(atMs) - 7, y: yOf(lane) - 7, width: 14, height: 14 })),
  ]
  const important = ofMessages.toSorted((one, other) => Number(other.isStrong) - Number(one.isStrong))
  const plot = { x: 0, y: 0, width, height }
  const lines = messages.map(({ from, to, sentMs, arrivedMs = sentMs }) => ({
    from: { x: xOf(sentMs), y: yOf(from) },
    to: { x: xOf(arrivedMs), y: yOf(to) },
  }))
  return placeLabels([...response, ...important, ...ofDisks], plot, taken, lines)
}

function responseLabel(x: number, y: number, tookMs: number, status: number | undefined): MarkLabel {
  const text = `${status ?? 'response'} after ${withUnit(tookMs)}`
  return {
    text,
    isStrong: true,
    places: [
      { x: x + 8, y: y - 8, anchor: 'start' },
      { x: x - 8, y: y - 8, anchor: 'end' },
    ],
  }
}
