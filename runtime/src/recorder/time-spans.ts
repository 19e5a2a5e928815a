/** A few spans of time, merged where they meet, so that nothing between them has to be read. */
export interface TimeSpan {
  fromMs: number
  toMs: number
}

/** Closer spans are one, and so are all beyond this number. */
const nearMs = 50
const maxSpans = 8

export function addSpan(spans: TimeSpan[], fromMs: number, toMs: number): void {
  const near = spans.find(span => fromMs <= span.toMs + nearMs && toMs >= span.fromMs - nearMs)
  const joined = near ?? (spans.length < maxSpans ? undefined : spans.at(-1))
  if (joined === undefined) {
    spans.push({ fromMs, toMs })
    return
  }
  joined.fromMs = Math.min(joined.fromMs, fromMs)
  joined.toMs = Math.max(joined.toMs, toMs)
}
