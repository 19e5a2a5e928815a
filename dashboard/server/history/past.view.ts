/**
 * The past as the score shows it, from the tapes of all nodes: who led, who was down, faults, figures and events. A live
 * page names the width of its window (`win`), others a range. All times are Unix milliseconds.
 */
import { type Cut, type Down, type Fault, isView, type Lead } from '@synod/cluster/recording'
import { z } from 'zod'
import { isOutage } from '../incidents/incident.ts'
import { type IncidentSummary, summaryOf } from '../incidents/incidents.view.ts'
import { Unreadable, view } from '../views/view.ts'
import { type Chunk, chunkSteps, stepFor } from './chunks.ts'
import { type EventView, eventKinds, eventsOf, matches } from './events.ts'

export interface PastView {
  /** By the cluster's clock. */
  readonly nowMs: number
  readonly nodes: Readonly<Record<string, { readonly place: number; readonly isReadReplica?: boolean }>>
  readonly groups: Readonly<Record<string, { readonly place: number; readonly members: readonly string[] }>>
  /** The groups that use Viewstamped Replication. Absent if there are none. */
  readonly vrGroups?: readonly string[]
  /** Keys without a log. Absent if there are none. */
  readonly replicaSets?: PastView['groups']
  readonly leads: Readonly<Record<string, Lead>>
  readonly downs: Readonly<Record<string, Down>>
  readonly cuts: Readonly<Record<string, Cut>>
  readonly faults: Readonly<Record<string, Omit<Fault, 'order'>>>
  readonly events: Readonly<Record<string, EventView>>
  /** How many earlier events of the range were omitted. */
  readonly omittedEvents?: number
  /** By start time. A live window has those of the last day. */
  readonly outages?: Readonly<Record<string, IncidentSummary>>
  /** A chunk has `chunkSteps` steps, and its number says when it begins: `number * chunkSteps * stepMs`. */
  readonly stepMs: number
  readonly chunkSteps: number
  readonly chunks: Readonly<Record<string, Chunk>>
}
const longestMs = 36 * 3_600_000
const dayMs = 86_400_000
const newestPerKind = 500
const mostEvents = 200

const moment = z.coerce.number().nonnegative()

export const past = view({
  query: z.strictObject({
    win: z.coerce.number().min(1_000).max(longestMs).default(300_000),
    from: moment.optional(),
    to: moment.optional(),
    /** These two filter `events`. */
    kind: z.enum(eventKinds).optional(),
    search: z.string().max(200).optional(),
  }),
  everyMs: 1_000,
  async read({ win, from, to, kind, search }, { cluster, tapes, incidents }): Promise<PastView> {
    const { nowMs } = cluster
    const toMs = to ?? nowMs
    const fromMs = from ?? toMs - win
    if (toMs <= fromMs) throw new Unreadable(400, '`from` must be before `to`')
    if (toMs - fromMs > longestMs) throw new Unreadable(400, 'the range must not exceed 36 hours')
    const { nodes, groups, replicaSets } = await cluster.overview()
    const known = await tapes.look(Object.entries(nodes).map(([id, { url }]) => ({ id, url })))
    const stepMs = stepFor(toMs - fromMs)
    const within = <Entry extends { readonly fromMs: number; readonly toMs?: number }>(
      entries: readonly Entry[],
    ) => entries.filter(entry => entry.fromMs < toMs && (entry.toMs ?? nowMs) >= fromMs).slice(-newestPerKind)
    const isNode = ({ node }: { node: string }) => nodes[node] !== undefined
    const events = known.events.filter(
      event => event.atMs >= fromMs && event.atMs < toMs && matches(event, kind, search),
    )
    const sinceMs = from ?? Math.min(fromMs, nowMs - dayMs)
    const outages = incidents.all.filter(one => isOutage(one) && one.fromMs < toMs && one.seenMs >= sinceMs)
    const vrGroups = Object.keys(groups).filter(group =>
      isView(groups[group]?.ballot || (known.leads.findLast(lead => lead.group === group)?.ballot ?? '')),
    )
    return {
      nowMs,
      nodes: mapped(nodes, ({ place, readReplica }) => ({
        place,
        ...(readReplica && { isReadReplica: true }),
      })),
      groups: mapped(groups, ({ place, members }) => ({ place, members })),
      ...(vrGroups.length > 0 && { vrGroups }),
      ...(replicaSets && {
        replicaSets: mapped(replicaSets, ({ place, members }) => ({ place, members: Object.keys(members) })),
      }),
      leads: byId(within(known.leads.filter(isNode)), ({ group }) => group),
      downs: byId(within(known.downs.filter(isNode)), ({ node }) => node),
      cuts: byId(within(known.cuts.filter(isNode)), ({ node }) => node),
      faults: byId(
        within(known.faults).map(({ order, ...fault }) => fault),
        ({ text }) => text,
      ),
      events: eventsOf(events.slice(-mostEvents)),
      ...(events.length > mostEvents && { omittedEvents: events.length - mostEvents }),
      outages: Object.fromEntries(outages.map(one => [one.fromMs, summaryOf(one)])),
      stepMs,
      chunkSteps,
      chunks: tapes.chunks.between(fromMs, Math.min(toMs, nowMs), stepMs),
    }
  },
})

function byId<Entry extends { readonly fromMs: number }>(
  entries: readonly Entry[],
  name: (entry: Entry) => string,
): Record<string, Entry> {
  return Object.fromEntries(entries.map(entry => [`${name(entry)} ${Math.round(entry.fromMs)}`, entry]))
}

function mapped<From, To>(
  record: Readonly<Record<string, From>>,
  map: (entry: From) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(record).map(([id, entry]) => [id, map(entry)]))
}
