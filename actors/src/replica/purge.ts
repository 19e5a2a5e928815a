/** [PG4] A replica's part in removing erased data from the files of its node (cluster/src/node/purge/SPEC.md). */
import type { Outbox } from '@synod/runtime/protocol'
import type { StateMachine } from '../replicated/state-machine.ts'
import { beginCheckpoint } from './checkpoint.ts'
import { reportFlushed } from './log-retention.ts'
import type { ReplicaState } from './state.ts'

/** Returns true once the state file is later than `slot`, and no local log has that slot. */
export function purgeLog(state: ReplicaState, machine: StateMachine, slot: number, out: Outbox): boolean {
  const { place, flushed, base, rebuild, incoming, succession } = state
  // Each of these keeps another state file or another log.
  if (rebuild !== undefined || incoming !== undefined || succession?.isOver === false) return false
  if (flushed <= slot) {
    beginCheckpoint(state, machine, out)
    return false
  }
  if (!place.isMember || base >= slot) return true
  state.purgeTo = slot
  reportFlushed(state, out)
  return false
}
