/** The latency breakdown of a request, as bars on the time axis and as sums. */
import { labelOf, type Segment, type Span, sumsOf, type Trace } from '@synod/cluster/recording'

/** An operation, such as a request to a group. */
export interface TimedWork {
  readonly name: string
  readonly group?: string
  readonly fromMs: number
  readonly toMs: number
  /** Self time: the intervals in which it did not wait for another listed operation. */
  readonly own: readonly (readonly [fromMs: number, toMs: number])[]
  /** On the critical path. */
  readonly isCritical: boolean
  readonly error?: string
}

export interface Spent {
  readonly kind: Segment['spent']
  readonly ms: number
  /** `10 hops` */
  readonly note?: string
}

const maxOperations = 12
const minVisibleShare = 1 / 400

export function workOf({ spans, startMs, endMs }: Trace): { work: readonly TimedWork[]; more: number } {
  const [root, ...others] = spans
  if (root === undefined) return { work: [], more: 0 }
  const minMs = (endMs - startMs) * minVisibleShare
  const known = others.filter(span => isWork(span) && span.endMs - span.startMs >= minMs)
  const shown = new Set(
    known
      .toSorted(
        (one, other) => Number(other.isCritical) - Number(one.isCritical) || lengthOf(other) - lengthOf(one),
      )
      .slice(0, maxOperations - 1),
  )
  const list = [root, ...known.filter(span => shown.has(span))]
  const byId = new Map(spans.map(span => [span.spanId, span]))
  const work = list.map(span => {
    const below = list.filter(one => one !== span && shownParent(one, byId, list) === span)
    const group = span.attributes['synod.group']
    return {
      name: span === root ? 'whole request' : labelOf(span),
      ...(typeof group === 'string' && !span.name.startsWith('read') && { group }),
      fromMs: span.startMs - startMs,
      toMs: span.endMs - startMs,
      own: uncoveredParts(span, below).map(([from, to]) => [from - startMs, to - startMs] as const),
      isCritical: span.isCritical,
      ...(span.error !== undefined && span !== root && { error: span.error }),
    }
  })
  return { work, more: known.length - (list.length - 1) }
}

/** Requests, slots and waits. Server spans would repeat their request's time, and fsyncs are drawn on the lanes. */
function isWork({ kind, name }: Span): boolean {
  return kind === 'client' || (kind === 'internal' && !name.startsWith('fsync'))
}

function lengthOf({ startMs, endMs }: Span): number {
  return endMs - startMs
}

function shownParent(span: Span, byId: ReadonlyMap<string, Span>, list: readonly Span[]): Span | undefined {
  let parent = byId.get(span.parentId ?? '')
  while (parent !== undefined && !list.includes(parent)) parent = byId.get(parent.parentId ?? '')
  return parent
}

function uncoveredParts({ startMs, endMs }: Span, others: readonly Span[]): [number, number][] {
  const parts: [number, number][] = []
  let fromMs = startMs
  for (const other of others.toSorted((one, two) => one.startMs - two.startMs)) {
    if (other.startMs > fromMs) parts.push([fromMs, Math.min(other.startMs, endMs)])
    fromMs = Math.max(fromMs, other.endMs)
  }
  if (fromMs < endMs) parts.push([fromMs, endMs])
  return parts
}

/** Omits the kinds that took no time. */
export function spentBy({ path, messages, choices }: Trace): readonly Spent[] {
  const sums = sumsOf(path)
  const hops = messages.filter(({ isCritical }) => isCritical).length
  const disks = choices.flatMap(choice => choice.disks)
  const waited = disks.filter(({ isCritical }) => isCritical).length
  const longest = path.reduce<(typeof path)[number] | undefined>((max, one) => {
    if (one.wait === undefined) return max
    return max === undefined || one.toMs - one.fromMs > max.toMs - max.fromMs ? one : max
  }, undefined)
  const all: readonly Spent[] = [
    { kind: 'network', ms: sums.network, note: hops === 1 ? '1 hop' : `${hops} hops` },
    { kind: 'disk', ms: sums.disk, ...(waited > 0 && { note: `${waited} of ${disks.length} fsyncs` }) },
    { kind: 'code', ms: sums.code },
    { kind: 'waiting', ms: sums.waiting, ...(longest?.wait && { note: `for ${longest.wait.why}` }) },
    { kind: 'unattributed', ms: sums.unattributed, note: 'application or queue' },
  ]
  return all.filter(({ ms }) => ms > 0)
}
