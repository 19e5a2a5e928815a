/** Sets of half-open time intervals, in Unix milliseconds. An interval that has not ended has `toMs` of infinity. */
export interface Period {
  readonly fromMs: number
  readonly toMs: number
}

export const forever = Number.POSITIVE_INFINITY

export function periodOf({
  fromMs,
  toMs = forever,
}: {
  readonly fromMs: number
  readonly toMs?: number | undefined
}): Period {
  return { fromMs, toMs }
}

/** The inverse of `periodOf`, because JSON has no infinity. */
export function openPeriodOf({ fromMs, toMs }: Period): { readonly fromMs: number; readonly toMs?: number } {
  return toMs === forever ? { fromMs } : { fromMs, toMs }
}

export function overlaps(one: Period, other: Period): boolean {
  return one.fromMs < other.toMs && other.fromMs < one.toMs
}

/** Sorts the periods, and merges those at most `gapMs` apart. */
export function union(periods: readonly Period[], gapMs = 0): Period[] {
  const merged: { fromMs: number; toMs: number }[] = []
  for (const { fromMs, toMs } of periods.toSorted((one, other) => one.fromMs - other.fromMs)) {
    if (toMs <= fromMs) continue
    const last = merged.at(-1)
    if (last !== undefined && fromMs <= last.toMs + gapMs) last.toMs = Math.max(last.toMs, toMs)
    else merged.push({ fromMs, toMs })
  }
  return merged
}

/** The time covered by at least `count` of the sets. */
export function atLeast(count: number, sets: readonly (readonly Period[])[]): Period[] {
  const edges = sets
    .flatMap(set => union(set))
    .flatMap(({ fromMs, toMs }) => [
      { atMs: fromMs, step: 1 },
      { atMs: toMs, step: -1 },
    ])
    .sort((one, other) => one.atMs - other.atMs)
  let depth = 0
  return union(
    edges.flatMap(({ atMs, step }, index) => {
      depth += step
      return depth >= count ? [{ fromMs: atMs, toMs: edges[index + 1]?.atMs ?? atMs }] : []
    }),
  )
}

export function intersect(...sets: readonly (readonly Period[])[]): Period[] {
  return atLeast(sets.length, sets)
}

export function subtract(periods: readonly Period[], removed: readonly Period[]): Period[] {
  const holes = union(removed)
  const starts = [-forever, ...holes.map(({ toMs }) => toMs)]
  return intersect(
    periods,
    starts.map((fromMs, index) => ({ fromMs, toMs: holes[index]?.fromMs ?? forever })),
  )
}

/** The total length up to `nowMs`, of periods that do not overlap. */
export function lengthOf(periods: readonly Period[], nowMs: number): number {
  return periods.reduce((sum, { fromMs, toMs }) => sum + Math.max(0, Math.min(toMs, nowMs) - fromMs), 0)
}

export function longestOf(periods: readonly Period[]): Period | undefined {
  return periods.toSorted((one, other) => other.toMs - other.fromMs - (one.toMs - one.fromMs))[0]
}
