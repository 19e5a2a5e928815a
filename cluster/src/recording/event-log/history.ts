/** Builds the history of a cluster from the event logs of its nodes and its launcher. */
import { type Down, downsOf } from './downtime.ts'
import { type ClusterEvent, clusterEvents } from './events.ts'
import { type Cut, cutsOf, type Fault, faultsOf } from './faults.ts'
import { withImplied } from './implied.ts'
import { type Lead, leadsOf } from './leadership.ts'
import type { TapeNote } from './notes.ts'

/** Each list is sorted by start time. */
export interface Past {
  readonly leads: readonly Lead[]
  readonly downs: readonly Down[]
  readonly cuts: readonly Cut[]
  readonly faults: readonly Fault[]
  readonly events: readonly ClusterEvent[]
  readonly members: readonly MembersChange[]
}

export interface MembersChange {
  readonly group: string
  readonly atMs: number
  readonly former: readonly string[]
  readonly members: readonly string[]
}

/** `logged` must be sorted by time, as `eventLogNotes` and `EventLogCache` return it. */
export function pastOf(logged: readonly TapeNote[]): Past {
  const notes = withImplied(logged)
  const nodes = [...new Set(logged.map(({ node }) => node))].filter(node => node !== '')
  const faults = faultsOf(notes)
  return {
    leads: leadsOf(notes),
    downs: downsOf(notes),
    cuts: cutsOf(faults, nodes),
    faults,
    events: clusterEvents(logged),
    members: logged.filter(({ name }) => name === 'other members').map(reconfigurationOf),
  }
}

function reconfigurationOf({ atMs, attributes: { group, former, members } }: TapeNote): MembersChange {
  const names = (text: unknown) => (typeof text === 'string' ? text.split(' ') : [])
  return { group: String(group), atMs, former: names(former), members: names(members) }
}
