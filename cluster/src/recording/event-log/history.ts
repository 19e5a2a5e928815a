/** Builds the history of a cluster from the event logs of its nodes and its launcher. */
import { type Downtime, downtimesOf } from './downtime.ts'
import { type ClusterEvent, clusterEvents } from './events.ts'
import { type Fault, faultsOf } from './faults.ts'
import { withImplied } from './implied.ts'
import { type Leadership, leadershipsOf } from './leadership.ts'
import type { EventLogNote } from './notes.ts'

/** Each list is sorted by start time. */
export interface ClusterHistory {
  readonly leads: readonly Leadership[]
  readonly downs: readonly Downtime[]
  /** Only those that injected partitions cause. */
  readonly faults: readonly Fault[]
  readonly events: readonly ClusterEvent[]
  readonly members: readonly Reconfiguration[]
}

export interface Reconfiguration {
  readonly group: string
  readonly atMs: number
  readonly former: readonly string[]
  readonly members: readonly string[]
}

/** `logged` must be sorted by time, as `eventLogNotes` and `EventLogCache` return it. Faults expire up to `nowMs`. */
export function clusterHistoryOf(logged: readonly EventLogNote[], nowMs?: number): ClusterHistory {
  const notes = withImplied(logged, nowMs)
  const faults = faultsOf(notes)
  return {
    leads: leadershipsOf(notes),
    downs: downtimesOf(notes),
    faults,
    events: clusterEvents(logged, nowMs),
    members: logged.filter(({ name }) => name === 'other members').map(reconfigurationOf),
  }
}

function reconfigurationOf({ atMs, attributes: { group, former, members } }: EventLogNote): Reconfiguration {
  const names = (text: unknown) => (typeof text === 'string' ? text.split(' ') : [])
  return { group: String(group), atMs, former: names(former), members: names(members) }
}
