/**
 * The decision of a leader that died before it could tell anybody. If the next leader applies the slot as a follower, it does
 * not record the slot's transactions. But the first leader recorded its proposal.
 */
import type { Handled } from '@synod/runtime/host'
import { groupOf, transactionKey } from './names.ts'
import type { Recording } from './recording.ts'
import type { Slot } from './trace/request-records.ts'

/** A log needs a few events from the proposal to the slot. */
const maxEvents = 50

/** `slots`: those that are known. `hasSucceeded`: the caller was told that everything was done. */
export function recoveredSlots(
  recording: Recording,
  events: readonly Handled[],
  slots: readonly Slot[],
  hasSucceeded: boolean,
): readonly Slot[] {
  const found = new Map<string, Slot>()
  for (const event of events) {
    const transaction = transactionKey(event.subject)
    const group = groupOf(event.actor)
    if (
      transaction === undefined ||
      !['submit', 'vote'].includes(event.type) ||
      slots.some(slot => slot.transaction === transaction && slot.group === group)
    )
      continue
    const hasCommitted = slots.some(slot => slot.transaction === transaction && slot.step === 'committed')
    const slot = hasCommitted || hasSucceeded ? proposedBy(recording, event) : undefined
    if (slot === undefined) continue
    const steps = recording.slots.get(`${group} ${slot}`) ?? []
    const applied = steps.find(({ type, process }) => type === 'chosen' && process !== event.process)
    if (applied === undefined) continue
    found.set(`${group} ${transaction}`, {
      group,
      slot,
      transaction,
      step: 'committed',
      applied,
      isRecovered: true,
      steps: steps.toSorted((one, other) => recording.at(one) - recording.at(other)),
    })
  }
  return [...found.values()]
}

/** The slot for which an event led to a proposal. */
function proposedBy(recording: Recording, event: Handled): number | undefined {
  const { events, proposed } = recording.life(event)
  const proposal = proposed.get(event.event)
  if (proposal === undefined) return undefined
  const following = new Set([proposal.event])
  for (let number = proposal.event + 1; number <= proposal.event + maxEvents; number++) {
    const next = events.get(number)
    if (next === undefined || !following.has(next.cause)) continue
    if (next.subject.slot !== undefined) return next.subject.slot
    following.add(number)
  }
  return undefined
}
