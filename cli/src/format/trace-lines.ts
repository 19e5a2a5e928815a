/** Which lines a trace has as a picture: its spans as a tree, without those that say nothing new. */
import { labelOf, type Span } from '@synod/cluster/recording'

export interface TraceLine {
  readonly name: string
  /** 0 for the request itself. */
  readonly depth: number
  /** The group that works, or that is asked. */
  readonly group?: string
  readonly error?: string
  readonly node: string
  readonly startMs: number
  readonly endMs: number
  /** Shorter than from start to end if the line stands for several spans. */
  readonly tookMs: number
  readonly isCritical: boolean
}

/** A session that waits for a leader asks again every 100 ms. So many equal spans become one line. */
const fewestJoined = 3

export function linesOf(spans: readonly Span[]): readonly TraceLine[] {
  const [root] = spans
  const children = Map.groupBy(spans.slice(1), ({ parentId = '' }) => parentId)
  const lines: TraceLine[] = []
  const isLeaf = (span: Span): boolean =>
    (children.get(span.spanId) ?? []).every(child => saysNothing(child, span) && isLeaf(child))
  const add = (span: Span, depth: number, parent: Span | undefined): void => {
    const isKnown = saysNothing(span, parent)
    if (!isKnown) lines.push(lineOf([span], depth))
    const own = children.get(span.spanId) ?? []
    const joined = repeated(own.filter(isLeaf))
    for (const child of own) {
      const equals = joined.get(nameOf(child))
      if (equals === undefined || !equals.includes(child)) add(child, depth + (isKnown ? 0 : 1), span)
      else if (equals[0] === child) lines.push(lineOf(equals, depth + (isKnown ? 0 : 1)))
    }
  }
  if (root !== undefined) add(root, 0, undefined)
  return lines
}

/** A group's work on a question from the same node. */
function saysNothing({ kind, node }: Span, parent: Span | undefined): boolean {
  return kind === 'server' && node === parent?.node
}

/** By name, the spans that occur many times. */
function repeated(spans: readonly Span[]): ReadonlyMap<string, readonly Span[]> {
  return new Map([...Map.groupBy(spans, nameOf)].filter(([, equals]) => equals.length >= fewestJoined))
}

function nameOf({ name, node }: Span): string {
  return `${name.replace(/ again$/, '')} ${node}`
}

function lineOf(spans: readonly Span[], depth: number): TraceLine {
  const [first] = spans
  const error = spans.find(span => span.error !== undefined)?.error
  const group = first?.attributes['synod.group']
  const count = spans.reduce((sum, { attributes }) => sum + Number(attributes['synod.attempts'] ?? 1), 0)
  return {
    name: first && spans.length === 1 ? labelOf(first) : `${first?.name.replace(/ again$/, '')} × ${count}`,
    depth,
    ...(group !== undefined && { group: String(group) }),
    ...(error !== undefined && { error }),
    node: first?.node ?? '',
    startMs: Math.min(...spans.map(({ startMs }) => startMs)),
    endMs: Math.max(...spans.map(({ endMs }) => endMs)),
    tookMs: spans.reduce((sum, { startMs, endMs }) => sum + endMs - startMs, 0),
    isCritical: spans.some(({ isCritical }) => isCritical),
  }
}
