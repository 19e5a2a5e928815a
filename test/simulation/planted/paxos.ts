/** Planted bugs of Paxos that its suite must find. */
import type { ActorType, AnyActorType } from '@synod/runtime/protocol'
import type { AcceptorState } from '../../../actors/src/paxos/acceptor-state.ts'
import { maxBallot, noBallot } from '../../../actors/src/paxos/ballot.ts'
import type { ProposerState } from '../../../actors/src/paxos/proposer-state.ts'
import type { ActorBugs } from './logs.ts'
import { bypassing, forgets, misbuilt, mishears } from './wrappers.ts'

export const paxosBugs: ActorBugs = {
  promiseNotSaved: type => (type.type === 'acceptor' ? forgets(type, key => key === 'promise') : type),
  acceptedNotSaved: type => (type.type === 'acceptor' ? forgets(type, key => key.startsWith('slot/')) : type),
  acceptedBypassesGate: type => (type.type === 'acceptor' ? bypassing(type, 'accepted') : type),
  /** A new leader ignores the values that others have accepted. */
  promisesIgnored: type =>
    type.type === 'proposer'
      ? mishears(type, message => (message.type === 'promise' ? { ...message, pvalues: [] } : message))
      : type,
  quorumOneShort: type =>
    type.type === 'proposer'
      ? misbuilt<ProposerState>(type, state => ({
          ...state,
          place: { ...state.place, majority: Math.max(1, state.place.majority - 1) },
        }))
      : type,
  /** An acceptor accepts below its promise, so that an old leader is not fenced off. */
  promiseNotKept: type => (type.type === 'acceptor' ? unfenced(type) : type),
}

/** Handles an `accept` as if there were no promise, and restores the promise afterwards. */
function unfenced(type: AnyActorType): AnyActorType {
  const real: ActorType<AcceptorState, { readonly type: string }, unknown> = type
  return {
    ...real,
    receive(state, event, out) {
      const { promise } = state
      const accepts = event.kind === 'message' && event.message.type === 'accept'
      if (accepts) state.promise = noBallot
      real.receive(state, event, out)
      if (accepts) state.promise = maxBallot(promise, state.promise)
    },
  }
}
