/** Time spans, with their differences and intersections. */

export interface Span {
  readonly fromMs: number
  readonly toMs: number
}

export interface OpenSpan {
  readonly fromMs: number
  /** Absent while the span is ongoing. */
  readonly toMs?: number
}

export function clip(range: Span, { fromMs, toMs = range.toMs }: OpenSpan): Span {
  return { fromMs: Math.max(fromMs, range.fromMs), toMs: Math.min(toMs, range.toMs) }
}

/** `holes`: in any order. */
export function without(span: Span, holes: readonly Span[]): Span[] {
  let parts = [span]
  for (const hole of holes) {
    parts = parts.flatMap(part => {
      if (hole.toMs <= part.fromMs || hole.fromMs >= part.toMs) return [part]
      const before = { fromMs: part.fromMs, toMs: hole.fromMs }
      const after = { fromMs: hole.toMs, toMs: part.toMs }
      return [before, after].filter(({ fromMs, toMs }) => toMs > fromMs)
    })
  }
  return parts
}

/** The parts of the holes that are within the span. */
export function inside(span: Span, holes: readonly Span[]): Span[] {
  return holes.map(hole => clip(span, hole)).filter(hole => hole.toMs > hole.fromMs)
}
