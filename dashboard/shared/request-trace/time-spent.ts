/** Where the time of a request went: as bars on the time axis, and as sums. */
import { labelOf, type Span, sumsOf, type Trace } from '@synod/cluster/recording'

/** A piece of work, such as a question to a group. */
export interface TimedWork {
  readonly name: string
  /** Of the group that it is about. */
  readonly group?: string
  readonly fromMs: number
  readonly toMs: number
  /** Its own time, while it did not wait for other work in the list. */
  readonly own: readonly (readonly [fromMs: number, toMs: number])[]
  /** The caller waited for it. */
  readonly isCritical: boolean
  readonly error?: string
}

export interface Spent {
  readonly kind: 'network' | 'disk' | 'code' | 'waiting'
  readonly ms: number
  /** `10 hops` */
  readonly note?: string
}

const mostWork = 12
/** Shorter work cannot be seen. */
const leastShare = 1 / 400

export function workOf({ spans, startMs, endMs }: Trace): { work: readonly TimedWork[]; more: number } {
  const [root, ...others] = spans
  if (root === undefined) return { work: [], more: 0 }
  const leastMs = (endMs - startMs) * leastShare
  const known = others.filter(span => isWork(span) && span.endMs - span.startMs >= leastMs)
  const shown = new Set(
    known
      .toSorted(
        (one, other) => Number(other.isCritical) - Number(one.isCritical) || lengthOf(other) - lengthOf(one),
      )
      .slice(0, mostWork - 1),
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
      own: without(span, below).map(([from, to]) => [from - startMs, to - startMs] as const),
      isCritical: span.isCritical,
      ...(span.error !== undefined && span !== root && { error: span.error }),
    }
  })
  return { work, more: known.length - (list.length - 1) }
}

/** Questions, slots and waits. What a group does for a question has the same time again, and fsyncs are above. */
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

/** The parts of a span that none of the others covers. */
function without({ startMs, endMs }: Span, others: readonly Span[]): [number, number][] {
  const parts: [number, number][] = []
  let fromMs = startMs
  for (const other of others.toSorted((one, two) => one.startMs - two.startMs)) {
    if (other.startMs > fromMs) parts.push([fromMs, Math.min(other.startMs, endMs)])
    fromMs = Math.max(fromMs, other.endMs)
  }
  if (fromMs < endMs) parts.push([fromMs, endMs])
  return parts
}

/** Parts of nothing are left out. */
export function spentBy({ path, messages, choices }: Trace): readonly Spent[] {
  const sums = sumsOf(path)
  const hops = messages.filter(({ isCritical }) => isCritical).length
  const disks = choices.flatMap(choice => choice.disks)
  const waited = disks.filter(({ isCritical }) => isCritical).length
  const longest = path.reduce<(typeof path)[number] | undefined>((most, one) => {
    if (one.wait === undefined) return most
    return most === undefined || one.toMs - one.fromMs > most.toMs - most.fromMs ? one : most
  }, undefined)
  const all: readonly Spent[] = [
    { kind: 'network', ms: sums.network, note: hops === 1 ? '1 hop' : `${hops} hops` },
    { kind: 'disk', ms: sums.disk, ...(waited > 0 && { note: `${waited} of ${disks.length} fsyncs` }) },
    { kind: 'code', ms: sums.code },
    { kind: 'waiting', ms: sums.waiting, ...(longest?.wait && { note: `for ${longest.wait.why}` }) },
  ]
  return all.filter(({ ms }) => ms > 0)
}
