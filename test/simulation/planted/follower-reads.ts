/** Planted bugs that the suite `follower-reads` must find. */
import { replicaAddress } from '@synod/actors'
import type { AnyActorType, Event } from '@synod/runtime/protocol'
import type { AcceptorState } from '../../../actors/src/paxos/acceptor-state.ts'
import type { ReplicaState } from '../../../actors/src/replica/state.ts'
import { mishears } from './wrappers.ts'

type AnyEvent = Event<Record<string, unknown>>

/** A replica takes the commit point of each heartbeat for a fresh read index. */
function heartbeatAsReadIndex(type: AnyActorType): AnyActorType {
  return {
    ...type,
    receive(state, event: AnyEvent, out) {
      if (event.kind !== 'message' || event.message.type !== 'heartbeat')
        return type.receive(state, event, out)
      if (type.type === 'learner') {
        const { indexes, sequence } = (state as ReplicaState).followerReads
        const times = { sentAt: event.now, receivedMs: event.now.monotonicMs }
        const slot = event.message.chosen as number
        indexes.splice(0, indexes.length, {
          id: 0,
          sequence,
          slot,
          position: Number.MAX_SAFE_INTEGER,
          ...times,
        })
        return
      }
      type.receive(state, event, out)
      const { place } = state as Partial<AcceptorState>
      if (type.type === 'acceptor' && place) out.send(replicaAddress(place.node, place.group), event.message)
    },
  }
}

/** A member that believes it leads issues a read index without asking a quorum. */
function indexWithoutQuorum(type: AnyActorType): AnyActorType {
  return {
    ...type,
    receive(state, event: AnyEvent, out) {
      if (event.kind !== 'message' || event.message.type !== 'replica.readIndexAsked')
        return type.receive(state, event, out)
      const { side, host } = state as ReplicaState
      const index = {
        type: 'replica.readIndex',
        id: event.message.id,
        slot: host.applied,
        position: host.index,
      }
      if (side !== undefined) out.send(event.from, index)
    },
  }
}

function withIndex(type: AnyActorType, change: object): AnyActorType {
  return mishears(type, message =>
    message.type === 'replica.readIndex' ? { ...message, ...change } : message,
  )
}

export const followerReadBugs: Readonly<Record<string, (type: AnyActorType) => AnyActorType>> = {
  heartbeatAsReadIndex,
  indexWithoutQuorum,
  indexNotAwaited: type => withIndex(type, { slot: 0 }),
  preparedIgnored: type => withIndex(type, { position: 0 }),
}
