/** Replaces the applied state with a complete snapshot (RP3), or with nothing (RP15). */
import { activitiesOf, type NodeId, type Outbox } from '@synod/runtime/protocol'
import { follow } from '../../replicated/group-clock.ts'
import { type Host, newHost } from '../../replicated/machine-host.ts'
import type { StateMachine } from '../../replicated/state-machine.ts'
import { releaseAudit } from '../audit.ts'
import { pointerTo, savePointer } from '../checkpoint.ts'
import { startSideWhenCurrent, stopSide } from '../leader-side.ts'
import { endRebuild } from '../rebuild.ts'
import { takeOutdatedCopy } from '../repair.ts'
import { askForReplay, type ReplicaState, releaseCaptures, toOtherReplica } from '../state.ts'
import { openState, pointerRow } from '../state-pointer.ts'
import type { Incoming } from './fetching.ts'
import { transferActivity } from './space.ts'
import { discardStaging, hasAllChunks, type Staging, stagingRow } from './staging.ts'

/** The staging file is complete and durable. */
export function install(
  state: ReplicaState,
  machine: StateMachine,
  { file, bytes, position: { applied: slot } }: Staging,
  out: Outbox,
): void {
  const { host } = openState(state.files, { name: file.name, id: file.id, applied: slot }, machine)
  replaceHost(state, machine, host, out)
  state.file = file
  state.incoming = undefined
  out.erase(stagingRow)
  activitiesOf(state.files).progress(transferActivity, { done: bytes, total: bytes, unit: 'bytes' })
  activitiesOf(state.files).release(transferActivity)
  state.chosen = Math.max(state.chosen, slot)
  follow(state.clock, host.timeMs)
  out.note('installed a snapshot', { group: state.place.group, slot, keys: host.store.size })
  savePointer(state, pointerTo(state, machine, file), out)
  askForReplay(state, out)
  // The snapshot may already contain our own first slot, and then no later slot need come.
  startSideWhenCurrent(state, machine, out)
}

/** [RP72] Continues a rebuild from the copy of an outdated file. The pointer stays until the log is replayed. */
export function resumeFromOutdatedCopy(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const { rebuild } = state
  const copy = rebuild?.repair && takeOutdatedCopy(rebuild.repair)
  if (rebuild === undefined || copy === undefined) return
  const { name, id, host } = openState(state.files, copy, machine)
  replaceHost(state, machine, host, out)
  state.file = { name, id, inFlight: new Set() }
  rebuild.hasNoSource = false
  follow(state.clock, host.timeMs)
  askForReplay(state, out)
}

/** Erases the applied state, and any snapshot that is arriving. */
export function discardState(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  abortTransfer(state, out)
  replaceHost(state, machine, newHost(machine), out)
  endRebuild(state, out)
  out.erase(pointerRow)
  state.flushed = 0
  state.chosen = 0
}

/** [RP36] Continues as a rebuild. The pointer stays, so a restart does too. */
export function dropOldState(
  state: ReplicaState,
  machine: StateMachine,
  incoming: Incoming,
  out: Outbox,
): void {
  const { place, host, file } = state
  const { slot, path, problem } = state.rebuild ?? {
    slot: host.applied,
    path: `state/${place.group}.${file?.name}.db`,
    problem: 'it was deleted to free disk space for a snapshot',
  }
  incoming.slot = Math.max(incoming.slot, slot)
  incoming.isOptional = false
  endRebuild(state, out)
  state.rebuild = { slot, path, problem, retained: [], unansweredMs: 0 }
  replaceHost(state, machine, newHost(machine), out)
  state.flushed = 0
  out.note('needs a snapshot', {
    group: place.group,
    slot: incoming.slot,
    from: incoming.node,
    deleted: path,
  })
  out.setTimer('rebuild', 0)
}

export function abortTransfer(state: ReplicaState, out: Outbox, reason = 'it is no longer needed'): void {
  const { incoming } = state
  state.incoming = undefined
  out.cancelTimer('snapshot')
  activitiesOf(state.files).release(transferActivity, reason)
  if (incoming?.staging === undefined) return
  if (!hasAllChunks(incoming.staging)) releaseSender(state, incoming.node, incoming.staging.capture, out)
  discardStaging(incoming.staging, out)
}

/** [RP6] Lets the sender release its capture early, because its write-ahead log grows while a version is pinned. */
export function releaseSender(state: ReplicaState, node: NodeId, capture: string, out: Outbox): void {
  toOtherReplica(state, node, { type: 'replica.snapshotAsked', capture, done: true }, out)
}

/** The caller changes the pointer in the same turn, so that is durable before the old file is removed. */
function replaceHost(state: ReplicaState, machine: StateMachine, host: Host, out: Outbox): void {
  stopSide(state, machine, out)
  releaseCaptures(state)
  releaseAudit(state)
  if (state.file !== undefined) out.state({ remove: state.file.name })
  state.file = undefined
  state.host = host
  state.digests.clear()
  state.digests.set(host.applied, host.digest)
  state.pending = undefined
  state.checkpoint = undefined
  state.unflushed = { slots: 0, bytes: 0, bytesAtTick: 0 }
  state.unwritable = undefined
  state.lacking = undefined
}
