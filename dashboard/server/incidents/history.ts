/** Merges newly derived incidents into the stored ones, and applies retention. */
import type { Evidence } from '../availability/evidence.ts'
import { forever, longestOf, overlaps, type Period } from '../availability/periods.ts'
import { abridged, countsBy, type Entry, type Incident, isOutage } from './incident.ts'

export const retention = { maxIncidents: 200, days: 30 } as const

/** Oldest first. */
export function updateHistory(
  stored: readonly Incident[],
  derived: readonly Incident[],
  { activity, horizonMs, nowMs }: Pick<Evidence, 'activity' | 'horizonMs' | 'nowMs'>,
): Incident[] {
  const isRevisable = ({ isFinal, fromMs, witnesses }: Incident): boolean =>
    !isFinal &&
    horizonMs <= fromMs &&
    witnesses.length > 0 &&
    witnesses.every(id => (activity.get(id)?.sinceMs ?? forever) <= fromMs)
  const retained = stored.filter(incident => !isRevisable(incident))
  const continued = retained.map(old =>
    old.isFinal
      ? old
      : extend(
          old,
          derived.findLast(one => isSame(old, one)),
        ),
  )
  const fresh = derived
    .filter(one => !continued.some(old => isSame(old, one) && one.seenMs <= old.seenMs + toleranceMs))
    .map(one => {
      const traces = stored.find(
        old => isSame(old, one) && (old.toMs === one.toMs || Boolean(old.traces?.length)),
      )?.traces
      return traces === undefined ? one : { ...one, traces }
    })
  const rank = (incident: Incident): number => (incident.toMs === undefined ? 2 : Number(isOutage(incident)))
  return [...continued, ...fresh]
    .filter(({ seenMs }) => nowMs - seenMs <= retention.days * 86_400_000)
    .sort((one, other) => rank(other) - rank(one) || other.fromMs - one.fromMs)
    .slice(0, retention.maxIncidents)
    .sort((one, other) => one.fromMs - other.fromMs)
}

/** The same incident has slightly different times when it is derived from fewer nodes' records. */
const toleranceMs = 10_000

function isSame(one: Incident, other: Incident): boolean {
  // The start is rounded down and the end up, so adjacent incidents share a millisecond.
  const observed = ({ fromMs, seenMs }: Incident): Period => ({
    fromMs,
    toMs: Math.max(fromMs + 1, seenMs - 1),
  })
  return overlaps(observed(one), observed(other))
}

/** `rest` was derived from incomplete records. The two overlap, so their figures cannot be added. */
function extend(old: Incident, rest: Incident | undefined): Incident {
  if (old.toMs !== undefined && (rest === undefined || rest.seenMs <= old.seenMs + toleranceMs)) return old
  if (rest === undefined) return { ...old, toMs: old.seenMs, isEndUnknown: true }
  const isNew = ({ atMs }: Entry): boolean => atMs > (old.events.at(-1)?.atMs ?? 0)
  const events = rest.events.filter(isNew)
  const groups = Object.keys({ ...old.groups, ...rest.groups })
  return {
    ...rest,
    ...(old.traces?.length && { traces: old.traces }),
    fromMs: old.fromMs,
    isPlanned: old.isPlanned && rest.isPlanned,
    witnesses: old.witnesses,
    longestOutage: longestOf([old, rest].flatMap(one => one.longestOutage ?? [])),
    outageMs: Math.max(old.outageMs, rest.outageMs),
    totalOutageMs: Math.max(old.totalOutageMs, rest.totalOutageMs),
    groups: Object.fromEntries(groups.map(id => [id, Math.max(old.groups[id] ?? 0, rest.groups[id] ?? 0)])),
    failed: countsBy(kind => Math.max(old.failed[kind], rest.failed[kind])),
    longestWaitMs: Math.max(old.longestWaitMs, rest.longestWaitMs),
    unrecorded: [...new Set([...old.unrecorded, ...rest.unrecorded, ...old.witnesses])],
    causes: abridged([
      ...old.causes,
      ...rest.causes.filter(cause => isNew(cause) && !old.causes.some(({ text }) => text === cause.text)),
    ]),
    events: abridged([...old.events, ...events]),
    eventCount: old.eventCount + events.length,
  }
}
