/**
 * Groups symptoms into incidents, and describes each from the records. `history.ts` merges them with the stored ones.
 * Both are deterministic, and `monitor.ts` performs the I/O.
 */
import { type ClusterEvent, downtimeKindOf } from '@synod/cluster/recording'
import {
  type Availability,
  availabilityOf,
  configurations,
  type Disconnection,
} from '../availability/availability.ts'
import type { Evidence } from '../availability/evidence.ts'
import {
  forever,
  intersect,
  lengthOf,
  longestOf,
  overlaps,
  type Period,
  periodOf,
  subtract,
  union,
} from '../availability/periods.ts'
import { eventsOf } from '../history/events.ts'
import { retention } from './history.ts'
import { abridged, countsBy, type Entry, type Incident, minOutageMs, quietMs } from './incident.ts'
import { crashesOf, isPlannedShutdown } from './shutdowns.ts'

/** Counters are written once a second, and clocks differ slightly. */
const marginMs = 1_000
const settleMs = 60_000
const errors: ReadonlySet<string> = new Set([
  'refused',
  'groupRestarted',
  'groupStopped',
  'nodeEnds',
  'cannot write a value',
  'state file corrupt',
])

interface Symptoms extends Availability {
  readonly shutdowns: readonly Period[]
}

/** Oldest first. To limit the work of a poll, it omits those that are final in `stored` or would not be retained. */
export function deriveIncidents(evidence: Evidence, stored: readonly Incident[] = []): Incident[] {
  const { past, activity, nowMs, horizonMs } = evidence
  const availability = availabilityOf(evidence)
  const { nodes, links, isolations, outages } = availability
  const symptoms = [
    ...[...nodes.values()].flatMap(({ failed, silent }) => [...failed, ...silent]),
    ...links,
    ...isolations,
    // Without a fault, a slow request may be an application's normal work.
    ...[...activity.values()].flatMap(({ waits }) => intersect(waits, past.faults.map(periodOf))),
    ...[...outages.values()].flat().filter(period => lengthOf([period], nowMs) >= minOutageMs),
    ...[...activity.values()].flatMap(({ failures }) =>
      failures
        .filter(({ isServerError }) => isServerError)
        .map(({ fromMs, toMs }) => ({ fromMs, toMs: nowMs - toMs < 2 * marginMs ? forever : toMs })),
    ),
  ]
  const started = { fromMs: Math.max(horizonMs, past.leads[0]?.fromMs ?? forever), toMs: forever }
  const unavailable = union([...outages.values()].flat())
  const final = stored.filter(({ isFinal }) => isFinal).map(periodOf)
  const shutdowns = intersect(unavailable, [started]).filter(
    period =>
      lengthOf([period], nowMs) >= minOutageMs &&
      isPlannedShutdown(period, availability, evidence) &&
      !past.events.some(event => errors.has(event.name) && isWithin(event, period)),
  )
  return separate(intersect(symptoms, [started]), shutdowns, crashesOf(nodes, evidence))
    .filter(
      (period, index, all) =>
        all.length - index <= retention.maxIncidents || unavailable.some(one => overlaps(one, period)),
    )
    .filter(period => !final.some(({ fromMs, toMs }) => fromMs <= period.fromMs && period.toMs <= toMs))
    .map(period => describe(period, { ...availability, shutdowns }, evidence))
}

/** The periods of the incidents, oldest first. A planned shutdown is never part of another incident. */
function separate(
  symptoms: readonly Period[],
  shutdowns: readonly Period[],
  crashes: readonly Period[],
): Period[] {
  // Nodes stop and return one after another, and reject requests meanwhile.
  const isSideEffect = ({ fromMs, toMs }: Period): boolean =>
    !crashes.some(crash => crash.fromMs >= fromMs && crash.fromMs < toMs) &&
    shutdowns.some(
      shutdown =>
        fromMs >= shutdown.fromMs - marginMs &&
        fromMs < shutdown.toMs + marginMs &&
        toMs <= shutdown.toMs + quietMs,
    )
  const others = subtract(union(subtract(symptoms, shutdowns), quietMs), shutdowns)
  return [...shutdowns, ...others.filter(period => !isSideEffect(period))].sort(
    (one, other) => one.fromMs - other.fromMs,
  )
}

function describe(period: Period, symptoms: Symptoms, evidence: Evidence): Incident {
  const { past, activity, nowMs } = evidence
  const { fromMs, toMs } = period
  const around = { fromMs: fromMs - marginMs, toMs: toMs + marginMs }
  const outages = [...symptoms.outages.values()].map(all => all.filter(one => overlaps(one, period)))
  const failures = [...activity.values()].flatMap(node => node.failures.filter(one => overlaps(one, period)))
  const failed = countsBy(kind => failures.reduce((sum, { counts }) => sum + counts[kind], 0))
  const crashes = evidence.interrupted?.filter(({ atMs }) => atMs >= fromMs && atMs < toMs) ?? []
  const waits = [...activity.values()].flatMap(node => node.waits.filter(one => overlaps(one, period)))
  const events = Object.values(eventsOf(past.events.filter(event => isWithin(event, around))))
  const entries = events.flatMap(event => event.parts ?? [event]).map(entryOf)
  const causes = causesOf(period, symptoms, evidence)
  if (causes.length === 0)
    causes.push(...past.events.filter(event => isWithin(event, around) && isTimeout(event)).map(entryOf))
  const overload = failures.find(({ counts }) => counts.overloaded > 0)
  if (causes.length === 0 && overload !== undefined)
    causes.push(
      entryOf({ atMs: overload.fromMs, text: 'Admission control rejected requests: too many were pending' }),
    )
  const unavailable = intersect(outages.flat(), [{ fromMs, toMs: Math.min(toMs, nowMs) }])
  const longestOutage = longestOf(unavailable)
  const isUnconfirmed =
    toMs === forever &&
    Object.keys(evidence.nodes).every(id => symptoms.nodes.get(id)?.silent.at(-1)?.toMs === forever)
  const unrecorded = [...symptoms.nodes].filter(([id, { member, recorded, down }]) => {
    const missing = subtract(intersect([period], [member]), subtract(recorded, down))
    return missing.length > 0 || (overlaps(period, member) && (activity.get(id)?.sinceMs ?? forever) > fromMs)
  })
  return {
    fromMs: Math.floor(fromMs),
    ...(toMs !== forever && { toMs: Math.ceil(toMs) }),
    seenMs: Math.ceil(toMs === forever ? Math.max(nowMs, fromMs + 1) : toMs),
    ...(isUnconfirmed && { isUnconfirmed }),
    ...(symptoms.shutdowns.includes(period) && { isPlanned: true }),
    ...(longestOutage !== undefined && { longestOutage }),
    outageMs: Math.round(lengthOf(unavailable, nowMs)),
    totalOutageMs: outages.length === 0 ? 0 : Math.round(lengthOf(intersect(...outages, [period]), nowMs)),
    causes: abridged(causes),
    groups: affectedGroups(period, symptoms, evidence),
    failed: { ...failed, interrupted: crashes.reduce((sum, { count }) => sum + count, 0) },
    longestWaitMs: waits.reduce((max, { waitMs }) => Math.max(max, waitMs), 0),
    unrecorded: unrecorded.map(([id]) => id),
    events: abridged(entries),
    eventCount: entries.length,
    witnesses: [...activity].filter(([, { sinceMs }]) => sinceMs <= Math.floor(fromMs)).map(([id]) => id),
    isFinal: Object.keys(evidence.nodes).every(id => (activity.get(id)?.lastMs ?? 0) > toMs + settleMs),
  }
}

function affectedGroups(
  period: Period,
  { nodes, links, isolations, outages }: Symptoms,
  evidence: Evidence,
): Record<string, number> {
  const during = (other: Period): boolean => overlaps(period, other)
  const isImpaired = (members: readonly string[]): boolean =>
    members.some(id => nodes.get(id)?.down.some(during)) ||
    isolations.some(one => members.includes(one.node) && during(one)) ||
    links.some(link => during(link) && link.pair.every(id => members.includes(id)))
  return Object.fromEntries(
    [...outages].flatMap(([group, periods]) => {
      const unavailableMs = Math.round(lengthOf(intersect(periods, [period]), evidence.nowMs))
      const isAffected =
        unavailableMs > 0 ||
        configurations(group, evidence).some(one => during(one) && isImpaired(one.members))
      return isAffected ? [[group, unavailableMs]] : []
    }),
  )
}

/** A repeated cause is listed once, at its first occurrence. */
function causesOf(period: Period, { nodes, links }: Symptoms, { past }: Evidence): Entry[] {
  const during = (other: Period): boolean => overlaps(period, other)
  const faults = past.faults.filter(fault => fault.order.id !== undefined && during(periodOf(fault)))
  const downs = new Map(
    [...nodes].map(([id, { down, member }]) => [id, during(member) ? down.filter(during) : []]),
  )
  const isCause = (event: ClusterEvent): boolean => {
    if (errors.has(event.name)) return isWithin(event, { ...period, fromMs: period.fromMs - quietMs })
    if (downtimeKindOf(event) === undefined && event.name !== 'stood still') return false
    // The node may have been stopped long before the incident.
    return downs.get(event.of)?.some(down => isWithin(event, down)) === true
  }
  const isInjected = (link: Disconnection): boolean =>
    faults.some(
      ({ order: { sides }, ...fault }) =>
        Array.isArray(sides) &&
        overlaps(periodOf(fault), link) &&
        link.pair.every(id => sides.flat().includes(id)),
    )
  const causes = [
    ...past.events.filter(isCause),
    ...faults.map(({ fromMs, text }) => ({ atMs: fromMs, text: `Injected fault: ${text}` })),
    ...[...nodes].flatMap(([id, { silent }]) =>
      silent.filter(during).map(({ fromMs }) => ({
        atMs: fromMs,
        text: `${id} was unreachable: reason unknown, no records from the node`,
      })),
    ),
    ...links
      .filter(link => during(link) && !isInjected(link))
      .map(({ fromMs, pair }) => ({
        atMs: fromMs,
        text: `${pair.join(' and ')} lost contact while both were running`,
      })),
  ].map(entryOf)
  return [...Map.groupBy(causes, ({ text }) => text).values()].flatMap(same =>
    same
      .slice(0, 1)
      .map(first => (same.length === 1 ? first : { ...first, text: `${first.text} (${same.length} times)` })),
  )
}

/** A partition that heals before its connections close leaves only these events. */
function isTimeout({ name, attributes: { why } }: ClusterEvent): boolean {
  return name === 'link down' || why === 'no majority' || why === 'silence'
}

function isWithin({ atMs }: Pick<Entry, 'atMs'>, { fromMs, toMs }: Period): boolean {
  return atMs >= fromMs && atMs <= toMs
}

const maxTextLength = 300

function entryOf({ atMs, text, why }: Entry & { readonly why?: string }): Entry {
  return {
    atMs: Math.round(atMs),
    text: (why === undefined ? text : `${text}: ${why}`).slice(0, maxTextLength),
  }
}
