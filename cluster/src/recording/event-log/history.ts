/**
 * From the notes of all nodes and the launcher to what a picture of hours needs: who led which group, who was down,
 * which faults were active, and the events.
 */
import { type Down, downsOf } from './downtime.ts'
import { type ClusterEvent, clusterEvents } from './events.ts'
import { type Cut, cutsOf, type Fault, faultsOf } from './faults.ts'
import { withImplied } from './implied.ts'
import { type Lead, leadsOf } from './leadership.ts'
import type { TapeNote } from './notes.ts'

/** Each list in the order of begins. */
export interface Past {
  readonly leads: readonly Lead[]
  readonly downs: readonly Down[]
  readonly cuts: readonly Cut[]
  readonly faults: readonly Fault[]
  readonly events: readonly ClusterEvent[]
  readonly members: readonly MembersChange[]
}

/** A group went on under other members. */
export interface MembersChange {
  readonly group: string
  readonly atMs: number
  readonly former: readonly string[]
  readonly members: readonly string[]
}

/** `noted`: in the order of time, as `tapeNotes` and `TapeMemory` have them. */
export function pastOf(noted: readonly TapeNote[]): Past {
  const notes = withImplied(noted)
  const nodes = [...new Set(noted.map(({ node }) => node))].filter(node => node !== '')
  const faults = faultsOf(notes)
  return {
    leads: leadsOf(notes),
    downs: downsOf(notes),
    cuts: cutsOf(faults, nodes),
    faults,
    events: clusterEvents(noted),
    members: noted.filter(({ name }) => name === 'other members').map(membersChange),
  }
}

function membersChange({ atMs, attributes: { group, former, members } }: TapeNote): MembersChange {
  const names = (text: unknown) => (typeof text === 'string' ? text.split(' ') : [])
  return { group: String(group), atMs, former: names(former), members: names(members) }
}
