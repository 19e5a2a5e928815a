/** Spans of time, and the parts that are left when others are taken out. */

export interface Span {
  readonly fromMs: number
  readonly toMs: number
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
export function inside({ fromMs, toMs }: Span, holes: readonly Span[]): Span[] {
  return holes
    .map(hole => ({ fromMs: Math.max(fromMs, hole.fromMs), toMs: Math.min(toMs, hole.toMs) }))
    .filter(hole => hole.toMs > hole.fromMs)
}
