/** The time axis of a picture that stands still. Long stretches in which nothing happens are folded. */
import { momentAt, placeOf, type Stretch, stretchesOf } from '@synod/cluster/recording'
import { stepOf, ticksBetween } from '../timeline/axis.ts'

/** Room for a zigzag and its time. */
const foldWidth = 44
/** Between two times that are named. */
const labelWidth = 110
const ticksPerLabel = 5

export interface TimeScale {
  readonly fromMs: number
  readonly toMs: number
  readonly width: number
  readonly xOf: (atMs: number) => number
  readonly timeAt: (x: number) => number
  readonly folds: readonly Stretch[]
  readonly ticks: readonly Tick[]
}

export interface Tick {
  readonly atMs: number
  readonly x: number
  readonly isNamed: boolean
}

/** `moments`: the begins and ends of everything in the picture. `hasBars`: bars cross the folds, so these are wide. */
export function timeScale(moments: readonly number[], width: number, hasBars = false): TimeScale {
  const stretches = stretchesOf(moments, width, hasBars ? undefined : foldWidth)
  const fromMs = stretches[0]?.fromMs ?? 0
  const toMs = stretches.at(-1)?.toMs ?? fromMs
  const folds = stretches.filter(({ isFolded }) => isFolded)
  const xOf = (atMs: number) => placeOf(stretches, atMs)
  return {
    fromMs,
    toMs,
    width,
    folds,
    xOf,
    timeAt: x => momentAt(stretches, x),
    ticks: ticksOf({ fromMs, toMs, width, folds, xOf }),
  }
}

function ticksOf({ fromMs, toMs, width, folds, xOf }: Omit<TimeScale, 'timeAt' | 'ticks'>): readonly Tick[] {
  const foldedMs = folds.reduce((sum, fold) => sum + fold.toMs - fold.fromMs, 0)
  const windowMs = toMs - fromMs - foldedMs
  if (windowMs <= 0 || width <= 0) return []
  const named = stepOf(
    { windowMs, width: folds.reduce((rest, fold) => rest - fold.width, width) },
    labelWidth,
  )
  const step = named / ticksPerLabel
  const isNamed = (atMs: number) => Math.abs(atMs / named - Math.round(atMs / named)) < 1e-6
  const parts = [{ toMs: fromMs }, ...folds, { fromMs: toMs }]
  return parts.slice(1).flatMap((part, index) => {
    const beganMs = parts[index]?.toMs ?? fromMs
    return ticksBetween(beganMs, part.fromMs ?? toMs, step).map(atMs => {
      return { atMs, x: xOf(atMs), isNamed: isNamed(atMs) }
    })
  })
}
