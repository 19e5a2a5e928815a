/** [RP63] A replica whose disk is full stops taking part in a group that can continue without it. */
import type { Outbox } from '@synod/runtime/protocol'
import { measureDisk, restartIfCheckpointTooLarge } from './disk-pressure.ts'
import { fetchSnapshot } from './snapshots/fetching.ts'
import { abortTransfer } from './snapshots/installing.ts'
import { type ReplicaState, sourcesOf, toLead } from './state.ts'

/** The host repeats its report every second. */
const abstainMs = 2_500

export function onDiskLow(state: ReplicaState, isNeeded: boolean, out: Outbox): void {
  if (state.disk !== undefined) state.disk.isNeeded = isNeeded
  measureDisk(state, out)
  const [other] = sourcesOf(state)
  if (isNeeded || !state.disk?.isFull || other === undefined) return
  state.disk.isLeftBehind = true
  toLead(state, { type: 'handOver', to: other, abstainMs }, out)
}

export function onDiskTick(state: ReplicaState, out: Outbox): void {
  measureDisk(state, out)
  restartIfCheckpointTooLarge(state)
  const { disk, incoming } = state
  if (disk?.isLeftBehind && state.lead === undefined) {
    // After a deletion, a snapshot may fit although replaying the log does not.
    disk.isFetching = true
    fetchSnapshot(state, sourcesOf(state)[0], state.host.applied + 1, out)
  } else if (disk?.isFetching) {
    disk.isFetching = false
    // The log asks again if it needs one.
    if (incoming && !incoming.staging && !state.rebuild) abortTransfer(state, out)
  }
}
