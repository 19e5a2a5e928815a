/**
 * The view `past`: the history of leadership, downtime, faults, metrics and events, from the event logs. A live page
 * passes its window width (`win`), others a range. All times are Unix milliseconds.
 */
import { mapValues } from '@synod/cli/overview'
import { type Downtime, type Fault, isView, type Leadership } from '@synod/cluster/recording'
import { z } from 'zod'
import { availabilityOf } from '../availability/availability.ts'
import { gatherEvidence } from '../availability/evidence.ts'
import { openPeriodOf } from '../availability/periods.ts'
import { isOutage } from '../incidents/incident.ts'
import { type IncidentSummary, summaryOf } from '../incidents/incidents.view.ts'
import { Unreadable, view } from '../views/view.ts'
import { type Chunk, chunkSteps, stepFor } from './chunks.ts'
import { type EventView, eventKinds, eventsOf, matches } from './events.ts'

type OpenPeriod = ReturnType<typeof openPeriodOf>

export interface PastView {
  /** By the cluster's clock. */
  readonly nowMs: number
  readonly nodes: Readonly<Record<string, { readonly place: number; readonly isReadReplica?: boolean }>>
  readonly groups: Readonly<Record<string, { readonly place: number; readonly members: readonly string[] }>>
  /** The groups that use Viewstamped Replication. Absent if there are none. */
  readonly vrGroups?: readonly string[]
  /** The replica sets of quorum keyspaces. Absent if there are none. */
  readonly replicaSets?: PastView['groups']
  readonly leads: Readonly<Record<string, Leadership>>
  readonly downs: Readonly<Record<string, Downtime>>
  /** When nodes were isolated. */
  readonly cuts: Readonly<Record<string, OpenPeriod & { readonly node: string }>>
  /** When groups had no leader or no quorum. */
  readonly unavailable: Readonly<Record<string, OpenPeriod & { readonly group: string }>>
  readonly faults: Readonly<Record<string, Omit<Fault, 'order'>>>
  readonly events: Readonly<Record<string, EventView>>
  /** How many earlier events of the range were omitted. */
  readonly omittedEvents?: number
  /** By start time. A live window has those of the last day. */
  readonly outages?: Readonly<Record<string, IncidentSummary>>
  /** A chunk has `chunkSteps` steps, and starts at `number * chunkSteps * stepMs`. */
  readonly stepMs: number
  readonly chunkSteps: number
  readonly chunks: Readonly<Record<string, Chunk>>
}
const maxRangeMs = 36 * 3_600_000
const dayMs = 86_400_000
const newestPerKind = 500
const maxEvents = 200

const timestamp = z.coerce.number().nonnegative()

export const past = view({
  query: z.strictObject({
    win: z.coerce.number().min(1_000).max(maxRangeMs).default(300_000),
    from: timestamp.optional(),
    to: timestamp.optional(),
    /** These two filter `events`. */
    kind: z.enum(eventKinds).optional(),
    search: z.string().max(200).optional(),
  }),
  everyMs: 1_000,
  async read({ win, from, to, kind, search }, { cluster, eventLogs, incidents }): Promise<PastView> {
    const { nowMs } = cluster
    const toMs = to ?? nowMs
    const fromMs = from ?? toMs - win
    if (toMs <= fromMs) throw new Unreadable(400, '`from` must be before `to`')
    if (toMs - fromMs > maxRangeMs) throw new Unreadable(400, 'the range must not exceed 36 hours')
    const overview = await cluster.overview()
    const { nodes, groups, replicaSets } = overview
    const availability = availabilityOf(await gatherEvidence(overview, { cluster, eventLogs }))
    const { history } = availability
    const cuts = availability.isolations.map(({ node, ...period }) => ({ node, ...openPeriodOf(period) }))
    const unavailable = [...availability.outages].flatMap(([group, periods]) =>
      periods.map(period => ({ group, ...openPeriodOf(period) })),
    )
    const stepMs = stepFor(toMs - fromMs)
    const within = <Entry extends { readonly fromMs: number; readonly toMs?: number }>(
      entries: readonly Entry[],
    ) => entries.filter(entry => entry.fromMs < toMs && (entry.toMs ?? nowMs) >= fromMs).slice(-newestPerKind)
    const isNode = ({ node }: { node: string }) => nodes[node] !== undefined
    const events = history.events.filter(
      event => event.atMs >= fromMs && event.atMs < toMs && matches(event, kind, search),
    )
    const sinceMs = from ?? Math.min(fromMs, nowMs - dayMs)
    const outages = incidents.all.filter(one => isOutage(one) && one.fromMs < toMs && one.seenMs >= sinceMs)
    const vrGroups = Object.keys(groups).filter(group =>
      isView(groups[group]?.ballot || (history.leads.findLast(lead => lead.group === group)?.ballot ?? '')),
    )
    return {
      nowMs,
      nodes: mapValues(nodes, ({ place, readReplica }) => ({
        place,
        ...(readReplica && { isReadReplica: true }),
      })),
      groups: mapValues(groups, ({ place, members }) => ({ place, members })),
      ...(vrGroups.length > 0 && { vrGroups }),
      ...(replicaSets && {
        replicaSets: mapValues(replicaSets, ({ place, members }) => ({
          place,
          members: Object.keys(members),
        })),
      }),
      leads: byId(within(history.leads.filter(isNode)), ({ group }) => group),
      downs: byId(within(history.downs.filter(isNode)), ({ node }) => node),
      cuts: byId(within(cuts), ({ node }) => node),
      unavailable: byId(
        within(unavailable.sort((one, other) => one.fromMs - other.fromMs)),
        ({ group }) => group,
      ),
      faults: byId(
        within(history.faults).map(({ order, ...fault }) => fault),
        ({ text, node }) => (node === undefined ? text : `${text} on ${node}`),
      ),
      events: eventsOf(events.slice(-maxEvents)),
      ...(events.length > maxEvents && { omittedEvents: events.length - maxEvents }),
      outages: Object.fromEntries(outages.map(one => [one.fromMs, summaryOf(one)])),
      stepMs,
      chunkSteps,
      chunks: eventLogs.chunks.between(fromMs, Math.min(toMs, nowMs), stepMs),
    }
  },
})

function byId<Entry extends { readonly fromMs: number }>(
  entries: readonly Entry[],
  name: (entry: Entry) => string,
): Record<string, Entry> {
  return Object.fromEntries(entries.map(entry => [`${name(entry)} ${Math.round(entry.fromMs)}`, entry]))
}
