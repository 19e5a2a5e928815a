/**
 * Applies chosen values in slot order, each once (PMMC Fig. 1, `perform`). It pauses between slots while too many rows
 * are dirty (RP24), after many reads from the state file (RP25), and while a follower's disk is full (RP62).
 */
import type { NodeId, Outbox } from '@synod/runtime/protocol'
import { follow } from '../replicated/group-clock.ts'
import { applyBatch } from '../replicated/machine-host.ts'
import type { Applied, StateMachine, TellChange, TellStep } from '../replicated/state-machine.ts'
import { captureForAudit } from './audit.ts'
import { checkpointWhenDue, exceedsDirtyBudget } from './checkpoint.ts'
import { checkpointDiskBytes, isPausedForDisk } from './disk-pressure.ts'
import { serveFollowerReads } from './follower-reads.ts'
import { settleTime } from './group-time.ts'
import { answerReads, startSideWhenCurrent, tellApplied, withSide } from './leader-side.ts'
import type { Of } from './messages.ts'
import { notifySubscribers } from './read-index-leader.ts'
import { pullNext } from './read-replica.ts'
import { appendToFeed, servePulls } from './read-replica-feed.ts'
import { reconfigureWhenDue } from './reconfiguration.ts'
import { askForReplay, type ReplicaState } from './state.ts'

/** Chosen values that wait to be applied, contiguous from the next slot. */
export interface Pending {
  readonly values: Uint8Array[]
  bytes: number
  /** Later values must be requested from the log. */
  more: boolean
  /** On a read replica: the voter that sent them. */
  readonly sender: NodeId | undefined
}

/** The number of past digests that are kept, so that replicas at different slots can be compared. */
const maxDigests = 1_024

export function onDecided(
  state: ReplicaState,
  machine: StateMachine,
  { from, values, more, chosen }: Omit<Of<'log.decided'>, 'type'>,
  out: Outbox,
  sender?: NodeId,
): void {
  state.chosen = Math.max(state.chosen, chosen)
  const isPaused = state.pending !== undefined
  state.pending ??= { values: [], bytes: 0, more: false, sender }
  const { pending, host, place } = state
  const next = host.applied + 1 + pending.values.length
  if (from > next || pending.bytes > place.tuning.maxPendingBytes) pending.more = true
  else {
    pending.more ||= more
    for (const value of values.slice(next - from)) {
      pending.values.push(value)
      pending.bytes += value.length
    }
  }
  if (!isPaused) applyPending(state, machine, out)
}

/** [RR1] A voter has applied these values, so they are chosen. */
export function onEntries(
  state: ReplicaState,
  machine: StateMachine,
  sender: NodeId,
  { from, values, applied }: Of<'replica.entries'>,
  out: Outbox,
): void {
  if (state.upstream === undefined || state.incoming !== undefined) return
  onDecided(state, machine, { from, values, more: false, chosen: applied }, out, sender)
}

export function applyPending(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const { pending, host, place } = state
  if (pending === undefined) return
  let count = 0
  host.store.fileReads = 0
  for (const value of pending.values) {
    // The end of the checkpoint, or the next measurement, sets the timer.
    if (exceedsDirtyBudget(state) || isPausedForDisk(state)) break
    if (host.store.fileReads > place.tuning.applyReads) {
      out.setTimer('apply', 0)
      break
    }
    if (state.disk !== undefined) state.disk.bytesBeforeSlot = checkpointDiskBytes(state)
    perform(state, machine, value, out)
    count++
    pending.bytes -= value.length
    if (reconfigureWhenDue(state, machine, out)) {
      servePulls(state, out)
      return
    }
    checkpointWhenDue(state, machine, out)
  }
  if (count > 0) notifySubscribers(state, out)
  answerReads(state, machine, out)
  serveFollowerReads(state, machine, out)
  servePulls(state, out)
  if (count < pending.values.length) {
    pending.values.splice(0, count)
    return
  }
  state.pending = undefined
  if (pending.more) askForReplay(state, out)
  if (pending.sender !== undefined && count > 0) pullNext(state, pending.sender, out)
}

function perform(state: ReplicaState, machine: StateMachine, value: Uint8Array, out: Outbox): void {
  const { host, side } = state
  const { leader } = machine
  const slot = host.applied + 1
  if (leader === undefined || (side === undefined && state.lead === undefined))
    applyBatch(host, machine, value)
  else if (side === undefined) {
    // A new leader records the slots that it recovers, because its predecessor may have died before applying them.
    const tell: TellStep = (transaction, step) => out.concerns?.(transaction, slot, `recovered ${step}`)
    applyBatch(
      host,
      machine,
      value,
      (command, applied) => machine.steps?.(command, applied, tell),
      out.changed?.bind(out),
    )
  } else {
    const tell: TellStep = (transaction, step) => out.concerns?.(transaction, slot, step)
    const changed: TellChange = (transaction, key, before, after) =>
      out.changed?.(transaction, key, before, after)
    withSide(state, side, out, box => {
      const after = tellApplied(leader, side, box)
      const onApplied = (command: unknown, applied: Applied<unknown>) => {
        machine.steps?.(command, applied, tell)
        after(command, applied)
      }
      applyBatch(host, machine, value, onApplied, changed)
    })
  }
  state.unflushed.slots++
  state.unflushed.bytes += value.length
  follow(state.clock, host.timeMs)
  state.digests.set(host.applied, host.digest)
  state.digests.delete(host.applied - maxDigests)
  captureForAudit(state)
  appendToFeed(state, value)
  startSideWhenCurrent(state, machine, out)
  settleTime(state, machine, out)
}
