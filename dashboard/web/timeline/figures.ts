/** Builds curves and gaps from the metric chunks of the view `past`. */
import type { PastView } from '../../server/history/past.view.ts'
import type { Span } from './spans.ts'

export interface FigurePoint {
  readonly atMs: number
  /** -1 in a gap. */
  readonly value: number
}
export type Chunked = Pick<PastView, 'chunks' | 'chunkSteps' | 'stepMs'>
export type RowName = Exclude<keyof PastView['chunks'][string], 'load'>
type Series = RowName | { readonly node: string }

/** Cached: charts need the same curves on every pointer move, but the metrics change only once a second. */
const known = new WeakMap<PastView['chunks'], Map<string, readonly FigurePoint[]>>()

/** All steps, oldest first. `node` selects that node's requests per second. */
export function pointsOf(past: Chunked, of: Series): readonly FigurePoint[] {
  const curves = known.get(past.chunks) ?? new Map<string, readonly FigurePoint[]>()
  known.set(past.chunks, curves)
  const name = typeof of === 'string' ? of : `of ${of.node}`
  const points = curves.get(name) ?? read(past, of)
  curves.set(name, points)
  return points
}

function read({ chunks, chunkSteps, stepMs }: Chunked, of: Series): FigurePoint[] {
  return Object.keys(chunks)
    .map(Number)
    .sort((one, other) => one - other)
    .flatMap(number => {
      const chunk = chunks[number]
      const values = typeof of === 'string' ? chunk?.[of] : chunk?.load[of.node]
      return (values ?? []).map((value, step) => ({ atMs: (number * chunkSteps + step) * stepMs, value }))
    })
}

/** A sample is written at the end of its second, and read within the next. */
const lateMs = 3_500

export interface Coverage {
  /** Starts at the first sample. Undefined if there is none. */
  readonly span: Span | undefined
  readonly gaps: readonly Span[]
}

/** When a node reported metrics. `endMs`: the end of the chart, which may be in the future. */
export function coverageOf(
  points: readonly FigurePoint[],
  stepMs: number,
  nowMs: number,
  endMs: number,
): Coverage {
  const known = points.filter(({ value }) => value >= 0)
  const [first] = known
  const last = known.at(-1)
  if (first === undefined || last === undefined) return { span: undefined, gaps: [] }
  const gaps: Span[] = []
  let coveredMs = first.atMs
  for (const { atMs } of known) {
    if (atMs > coveredMs) gaps.push({ fromMs: coveredMs, toMs: atMs })
    coveredMs = atMs + stepMs
  }
  if (nowMs - coveredMs > lateMs) gaps.push({ fromMs: coveredMs, toMs: endMs })
  return { span: { fromMs: first.atMs, toMs: endMs }, gaps }
}

/** How far the metrics of all nodes lag. 0 if they arrive on time, or have never arrived. */
export function lagOf(past: Chunked, nowMs: number): number {
  const last = pointsOf(past, 'requests').findLast(({ value }) => value >= 0)
  const lagMs = last === undefined ? 0 : nowMs - last.atMs - past.stepMs
  return lagMs > lateMs ? lagMs : 0
}

/** The value at a time, or the previous one while that is in flight. */
export function valueAt(points: readonly FigurePoint[], stepMs: number, atMs: number): number | undefined {
  const earliestMs = atMs - Math.max(stepMs, lateMs)
  return points.findLast(point => point.atMs <= atMs && point.atMs > earliestMs && point.value >= 0)?.value
}

interface Projection {
  readonly xOf: (atMs: number) => number
  readonly yOf: (value: number) => number
}

export interface Curve {
  readonly line: string
  /** The same, closed at the bottom. */
  readonly area: string
}

/** One segment for each run without a gap. A recent last value extends to `untilMs`. */
export function curveOf(
  points: readonly FigurePoint[],
  stepMs: number,
  untilMs: number,
  { xOf, yOf }: Projection,
): Curve {
  const lines: string[] = []
  const areas: string[] = []
  let part: FigurePoint[] = []
  const close = () => {
    const [first] = part
    const last = part.at(-1)
    if (first === undefined || last === undefined) return
    const endMs = last.atMs + stepMs
    const toMs = untilMs - endMs < lateMs ? Math.max(untilMs, endMs) : endMs
    const middle = part.map(
      ({ atMs, value }) => `${xOf(atMs + stepMs / 2).toFixed(1)} ${yOf(value).toFixed(1)}`,
    )
    const from = xOf(first.atMs).toFixed(1)
    const to = xOf(toMs).toFixed(1)
    const line = `${from} ${yOf(first.value).toFixed(1)}L${middle.join('L')}L${to} ${yOf(last.value).toFixed(1)}`
    lines.push(`M${line}`)
    areas.push(`M${from} ${yOf(0)}L${line}L${to} ${yOf(0)}Z`)
    part = []
  }
  for (const point of points) {
    if (point.value < 0) close()
    else part.push(point)
  }
  close()
  return { line: lines.join(''), area: areas.join('') }
}
