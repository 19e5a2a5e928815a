/** The incident history, with the details of one incident. */
import { counted, preciseDuration } from '@synod/cluster/recording'
import { z } from 'zod'
import { view } from '../views/view.ts'
import { retention } from './history.ts'
import { type Incident, isOutage, minOutageMs, quietMs, totalOf } from './incident.ts'

export interface IncidentSummary {
  readonly fromMs: number
  /** When its longest outage began, which may be long after its first symptom. */
  readonly outageFromMs?: number
  readonly title: string
  /** The first recorded one. */
  readonly cause: string
  /** The effect on clients, as Live and the report show it: `2 requests failed`, and `3.90 s`. */
  readonly failures: string
  readonly longestWait?: string
  readonly isOutage: boolean
  readonly isOngoing: boolean
}

export interface IncidentsView {
  /** By start time. */
  readonly incidents: Readonly<Record<string, IncidentSummary>>
  readonly selected?: Incident & IncidentSummary
  readonly retention: typeof retention
  /** Why the history may be incomplete. */
  readonly warning?: string
}

export const incidents = view({
  query: z.strictObject({
    /** Selects the incident at this time, so that a link survives a revision of its start. Default: the latest. */
    at: z.coerce.number().nonnegative().optional(),
  }),
  everyMs: 1_000,
  async read({ at }, { incidents: { all, problem } }): Promise<IncidentsView> {
    // A planned shutdown can directly follow another incident.
    const selected =
      all.find(({ fromMs }) => fromMs === at) ??
      all.findLast(({ fromMs, seenMs }) => at === undefined || (at > fromMs - quietMs && at <= seenMs))
    return {
      incidents: Object.fromEntries(all.map(one => [one.fromMs, summaryOf(one)])),
      ...(selected !== undefined && { selected: { ...selected, ...summaryOf(selected) } }),
      retention,
      ...(problem !== undefined && { warning: problem }),
    }
  },
})

export function summaryOf(incident: Incident): IncidentSummary {
  const { fromMs, toMs, causes, longestWaitMs } = incident
  const more = causes.length > 1 ? `, and ${causes.length - 1} more` : ''
  return {
    fromMs,
    ...(incident.longestOutage && { outageFromMs: incident.longestOutage.fromMs }),
    title: titleOf(incident),
    cause: `${causes[0]?.text ?? 'Cause unknown'}${more}`,
    failures: failuresOf(incident),
    ...(longestWaitMs > 0 && { longestWait: lengthText(longestWaitMs) }),
    isOutage: isOutage(incident),
    isOngoing: toMs === undefined,
  }
}

/** A client library retries an interrupted request, so its caller may not have seen a failure. */
function failuresOf({ failed, unrecorded }: Incident): string {
  const total = totalOf(failed) - failed.interrupted
  const none = unrecorded.length > 0 ? 'No failed requests were recorded' : 'No requests failed'
  const some = `${unrecorded.length > 0 ? 'At least ' : ''}${counted(total, 'request')} failed`
  if (failed.interrupted === 0) return total === 0 ? none : some
  const interrupted = `${counted(failed.interrupted, 'request')} ${failed.interrupted === 1 ? 'was' : 'were'} interrupted`
  return total === 0 ? interrupted : `${some}, and ${interrupted}`
}

function titleOf(incident: Incident): string {
  const { totalOutageMs, outageMs, failed, longestWaitMs } = incident
  if (incident.isUnconfirmed === true) return 'No contact with any node'
  if (incident.isPlanned === true) return `Planned shutdown for ${lengthText(outageMs)}`
  if (!isOutage(incident)) {
    const wait = longestWaitMs > 0 ? lengthText(longestWaitMs) : undefined
    const effect = totalOf(failed) > failed.gone + failed.interrupted ? 'Failed' : 'Interrupted'
    if (totalOf(failed) > failed.gone) return `${effect} requests${wait ? `, and waits up to ${wait}` : ''}`
    return wait ? `Requests waited up to ${wait}` : 'Reduced redundancy'
  }
  const kind = totalOutageMs < minOutageMs ? 'Partial' : 'Total'
  // The nodes notice a failure later than the requests that it blocks.
  if (longestWaitMs > outageMs) return `${kind} outage: requests waited up to ${lengthText(longestWaitMs)}`
  if (kind === 'Partial') return `Partial outage for ${lengthText(outageMs)}`
  const partialMs = outageMs - totalOutageMs
  return `Total outage for ${lengthText(totalOutageMs)}${partialMs > totalOutageMs ? `, partial for ${lengthText(partialMs)}` : ''}`
}

function lengthText(ms: number): string {
  if (ms < 120_000) return preciseDuration(ms)
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${(ms / 3_600_000).toFixed(1)} h`
}
