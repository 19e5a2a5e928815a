/** Parks the waiting compensations that no worker defines, because an operator can neither cancel nor skip them otherwise (QU14). */

import type { WaitingStep } from '../../data/replica/run-index.ts'
import type { RunEvent } from '../journal/events.ts'
import type { Journal } from '../journal/journal.ts'
import { preview } from '../journal/transitions.ts'
import type { TicketSource } from './selection.ts'

/** For one group and admission. Parking changes the queue, so the next admission continues. */
const batchSize = 8

export function isCompensationLane(lane: string): boolean {
  return lane.split(' ')[1] === 'compensate'
}

/** Resolves to some of the steps that wait in these lanes. */
export async function stepsIn(source: TicketSource, wanted: readonly string[]): Promise<WaitingStep[]> {
  const { lanes, priorities } = await source.counts()
  const filter = { starved: lanes.flatMap(([lane]) => (wanted.includes(lane) ? [] : lane)) }
  for (const priority of priorities) {
    const flows = await source.flows(priority, `${priority}~`, batchSize, filter)
    if (flows.length === 0) continue
    const heads = await source.heads(flows, Math.floor(batchSize / flows.length), null, filter)
    // The filter lacks the lanes that have appeared since the counts.
    return heads.flatMap(({ steps }) => steps).filter(({ lane = '' }) => wanted.includes(lane))
  }
  return []
}

/** Only an admitted step can be claimed and parked. The result is empty unless the same batch frees that slot again (QU1). */
export function parkingEvents(journal: Journal, queuedAt: number): RunEvent[] {
  const events: RunEvent[] = [
    { type: 'admit', queuedAt },
    { type: 'claim', owner: '', definition: [], isLastResort: true, only: null },
  ]
  return preview(journal, ...events)?.steps.every(({ slot }) => slot === undefined) ? events : []
}
