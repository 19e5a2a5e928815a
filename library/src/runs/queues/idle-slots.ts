/** Finds the slots whose workers have disappeared since the admission (QU14). */
import type { Group } from '../../data/groups/groups.ts'
import { actorIn } from '../../data/model/actors/keys.ts'
import type { Row } from '../../data/model/actors/row.ts'
import { overdueMs } from '../../data/timers/model/timers.ts'
import { currentJournalIn, timerNames } from '../journal/journal-format.ts'
import { laneAfterAdmission, ticketsOf } from '../journal/lanes.ts'

/** Members need a few seconds to respond to an invitation, and clients to find a new leader. */
export const idleMs = 5_000

/** For a row whose wake timer is due: no worker polls its lane, or none has taken over its expired lease. */
export function holdsIdleSlot(group: Group, row: string, stored: Row | undefined): boolean {
  const journal = currentJournalIn(stored)
  if (!journal || !stored || !(overdueMs(stored, timerNames.wake, group.now()) > idleMs)) return false
  return ticketsOf(journal).some(({ step, ticket }) => {
    if (step.slot === undefined) return false
    const own = laneAfterAdmission(actorIn(row)?.type ?? '', journal, step)
    // With a worker whose code is incompatible, the step would be admitted again and again, and never be parked (SG5).
    if (journal.lease === null) return !group.offers.exchange?.hasWorker(own)
    // The worker may only be disconnected. Its outcome stays acceptable unless other code needs the slot.
    return group.offers.exchange?.waitingLanes(ticket.name).some(lane => lane !== own) === true
  })
}
