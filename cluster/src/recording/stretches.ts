/** A time axis on which long stretches are folded in which nothing begins or ends. */

export interface Stretch {
  readonly fromMs: number
  readonly toMs: number
  /** Where it begins, and how wide it is: in columns or pixels. */
  readonly at: number
  readonly width: number
  readonly isFolded: boolean
}

/** Shorter stretches are never folded. */
const minFoldMs = 50
const maxFolds = 3

/**
 * `moments`: the begins and ends of everything on the axis, in any order. They fill the whole width. Without a
 * `foldWidth`, each fold is as wide as all unfolded time together, so that a bar across a fold is never drawn shorter than
 * one beside it.
 */
export function stretchesOf(
  moments: readonly number[],
  width: number,
  foldWidth?: number,
): readonly Stretch[] {
  const sorted = [...new Set(moments)].sort((one, other) => one - other)
  const gaps = sorted.slice(1).map((toMs, index) => ({ fromMs: sorted[index] ?? toMs, toMs }))
  const length = ({ fromMs, toMs }: { fromMs: number; toMs: number }) => toMs - fromMs
  const total = gaps.reduce((sum, gap) => sum + length(gap), 0)
  const long = gaps
    .filter(gap => length(gap) > minFoldMs && length(gap) > total / 20)
    .sort((one, other) => length(other) - length(one))
    .slice(0, maxFolds)
  const silentMs = () => long.reduce((sum, gap) => sum + length(gap), 0)
  // A wide fold must not stretch its time.
  while (foldWidth === undefined && long.some(gap => length(gap) < total - silentMs())) long.pop()
  // A fold hides how long things took, so it must give the others much more room.
  const folds: ReadonlySet<unknown> = new Set(
    silentMs() > total * 0.6 && long.length < gaps.length ? long : [],
  )
  const folded =
    foldWidth === undefined
      ? width / (folds.size + 1)
      : Math.min(foldWidth, Math.floor(width / 2 / Math.max(1, folds.size)))
  const busyMs = gaps.reduce((sum, gap) => sum + (folds.has(gap) ? 0 : length(gap)), 0)
  const scale = busyMs === 0 ? 0 : (width - folded * folds.size) / busyMs
  const stretches: Stretch[] = []
  for (const gap of gaps) {
    const isFolded = folds.has(gap)
    const width = isFolded ? folded : length(gap) * scale
    const last = stretches.at(-1)
    // Few stretches make it quick to find the one of a moment, and pictures ask for thousands.
    if (last !== undefined && !last.isFolded && !isFolded)
      stretches[stretches.length - 1] = { ...last, toMs: gap.toMs, width: last.width + width }
    else stretches.push({ ...gap, at: last === undefined ? 0 : last.at + last.width, width, isFolded })
  }
  return stretches
}

/**
 * Fewer moments with the same long gaps, in the order of time. Who draws the same moments again and again, each time with
 * other ends, needs no others.
 */
export function outlineOf(moments: readonly number[]): readonly number[] {
  const sorted = Float64Array.from(moments).sort()
  const outline: number[] = []
  let last = Number.NEGATIVE_INFINITY
  for (const [index, atMs] of sorted.entries()) {
    if ((sorted[index + 1] ?? Number.POSITIVE_INFINITY) - last <= minFoldMs) continue
    outline.push(atMs)
    last = atMs
  }
  return outline
}

/** Moments outside of the axis are at its ends. */
export function placeOf(stretches: readonly Stretch[], atMs: number): number {
  const found = stretches.find(({ toMs }) => atMs <= toMs) ?? stretches.at(-1)
  if (found === undefined) return 0
  const { fromMs, toMs, at, width } = found
  const part = toMs === fromMs ? 0 : (Math.min(atMs, toMs) - fromMs) / (toMs - fromMs)
  return at + Math.max(0, part) * width
}

/** The moment at a place. */
export function momentAt(stretches: readonly Stretch[], place: number): number {
  const found = stretches.find(({ at, width }) => place <= at + width) ?? stretches.at(-1)
  if (found === undefined) return 0
  const { fromMs, toMs, at, width } = found
  const part = width === 0 ? 0 : Math.min(1, Math.max(0, (place - at) / width))
  return fromMs + part * (toMs - fromMs)
}
