/** Planted bugs of checkpoints and state files. */
import { replicaType, type StateMachine } from '@synod/actors'
import { MemoryStateFiles } from '@synod/runtime/host'
import {
  type ActorType,
  type AnyActorType,
  forwardingOutbox,
  type Outbox,
  StateCorrupt,
  type StateEffect,
} from '@synod/runtime/protocol'
import { type ReplicaState, toLog } from '../../../actors/src/replica/state.ts'
import { thaw } from '../../../actors/src/replicated/store/file.ts'
import { dataOf } from '../../../actors/src/replicated/store/store.ts'
import type { ActorBugs } from './logs.ts'
import { misbuilt } from './wrappers.ts'

type Replica = ActorType<ReplicaState, unknown, unknown>
type Bug = (type: AnyActorType) => AnyActorType

export const stateFileBugs: ActorBugs = {
  /** The log is truncated before the checkpoint is durable. */
  logTruncatedEarly: afterEvents((state, out) => {
    const { checkpoint } = state
    if (
      checkpoint === undefined ||
      state.rebuild !== undefined ||
      state.flushed >= checkpoint.position.applied
    )
      return
    state.flushed = checkpoint.position.applied
    toLog(state, { type: 'flushed', slot: state.flushed }, out)
  }),
  /** Frozen rows can be evicted before their commit is visible. */
  frozenRowsDroppedEarly: afterEvents(({ checkpoint, host: { store } }) => {
    const { frozen } = store
    if (checkpoint?.phase !== 'committing' || frozen === undefined) return
    thaw(store)
    store.frozen = { ...frozen, entries: [], values: [], written: 0 }
  }),
  /** Each batch of a checkpoint commits separately. */
  checkpointNotAtomic: onEffects((effect, out) =>
    out.state('write' in effect ? { ...effect, batch: { ...effect.batch, commit: true } } : effect),
  ),
  /** A write counts as complete when it is queued. */
  completesWhenQueued: onEffects((effect, out) => {
    if ('write' in effect) out.setTimer(effect.done, 0)
    out.state('write' in effect ? { ...effect, done: 'written/ignored' } : effect)
  }),
  /** Snapshots and block streams skip the digest, so a dropped write spreads to other replicas. */
  copyNotVerified: inReplica(type =>
    misbuilt<ReplicaState>(type, state => {
      const files = state.files as MemoryStateFiles
      const { pin, stream } = MemoryStateFiles.prototype
      files.pin = name => Object.assign(pin.call(files, name), { matchesDigest: true })
      files.stream = name => Object.assign(stream.call(files, name), { matchesDigest: true })
      return state
    }),
  ),
  /** The host is not told of I/O errors. `failingOnReadErrors` removes the second safeguard. */
  readErrorFailsCommand: inReplica(type =>
    misbuilt<ReplicaState>(type, state => {
      const { disk } = state.files as MemoryStateFiles
      const { readError } = disk
      disk.readError = name => {
        const error = readError?.(name)
        if (error === undefined || error instanceof StateCorrupt) return error
        throw error
      }
      return state
    }),
  ),
}

/** A read error in `apply` counts as a deterministic failure of the command. */
export function failingOnReadErrors<Command, Result, State, Message>(
  machine: StateMachine<Command, Result, State, Message>,
): StateMachine<Command, Result, State, Message> {
  return {
    ...machine,
    apply(store, command, context) {
      try {
        return machine.apply(store, command, context)
      } catch (error) {
        const data = dataOf(store)
        if (data?.readError === undefined || error instanceof StateCorrupt) throw error
        data.readError = undefined
        throw new Error('the command failed', { cause: error })
      }
    },
  }
}

function inReplica(change: (type: Replica) => Replica): Bug {
  return type => (type.type === replicaType ? change(type) : type)
}

function afterEvents(run: (state: ReplicaState, out: Outbox) => void): Bug {
  return inReplica(type => ({
    ...type,
    receive(state, event, out) {
      type.receive(state, event, out)
      run(state, out)
    },
  }))
}

function onEffects(perform: (effect: StateEffect, out: Outbox) => void): Bug {
  return inReplica(type => ({
    ...type,
    receive: (state, event, out) =>
      type.receive(state, event, { ...forwardingOutbox(out), state: effect => perform(effect, out) }),
  }))
}
