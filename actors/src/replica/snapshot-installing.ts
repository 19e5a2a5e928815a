/** Replaces the applied state with a complete snapshot (RP3), or with nothing (RP15). */
import { type Outbox, writeState } from '@synod/runtime/protocol'
import { follow } from '../replicated/group-clock.ts'
import { type Host, newHost } from '../replicated/machine-host.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { releaseAudit } from './audit.ts'
import { pointerTo, savePointer } from './checkpoint.ts'
import type { FileWriter } from './file-writer.ts'
import { startSideWhenCurrent, stopSide } from './leader-side.ts'
import { discardMirror, dropStagedMirror, installMirror } from './legacy/mirror.ts'
import { endRebuild } from './rebuild.ts'
import { releaseCaptures } from './snapshot-serving.ts'
import { askForReplay, type ReplicaState } from './state.ts'
import { openState, pointerRow, positionOf } from './state-pointer.ts'

/** `file` durably holds the state of `slot`. */
export function install(
  state: ReplicaState,
  machine: StateMachine,
  file: FileWriter,
  slot: number,
  out: Outbox,
): void {
  const { host } = openState(state.files, { name: file.name, id: file.id, applied: slot }, machine)
  replaceHost(state, machine, host, out)
  state.file = file
  state.incoming = undefined
  state.chosen = Math.max(state.chosen, slot)
  follow(state.clock, host.timeMs)
  installMirror(state.mirror, positionOf(host), out)
  out.note('installed a snapshot', { group: state.place.group, slot, keys: host.store.size })
  savePointer(state, pointerTo(state, machine, file), out)
  askForReplay(state, out)
  // The snapshot may already contain our own first slot, and then no later slot need come.
  startSideWhenCurrent(state, machine, out)
}

/** Erases the applied state, and any snapshot that is arriving. */
export function discardState(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  abortTransfer(state, out)
  replaceHost(state, machine, newHost(machine), out)
  endRebuild(state, out)
  discardMirror(state.mirror, out)
  out.erase(pointerRow)
  state.flushed = 0
  state.chosen = 0
}

export function abortTransfer(state: ReplicaState, out: Outbox): void {
  const staging = state.incoming?.staging
  state.incoming = undefined
  out.cancelTimer('snapshot')
  if (staging === undefined) return
  writeState(out, { remove: staging.file.name })
  dropStagedMirror(state.mirror, out)
}

/** The caller changes the pointer in the same turn, so that is durable before the old file is removed. */
function replaceHost(state: ReplicaState, machine: StateMachine, host: Host, out: Outbox): void {
  stopSide(state, machine, out)
  releaseCaptures(state)
  releaseAudit(state)
  if (state.file !== undefined) writeState(out, { remove: state.file.name })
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
