/** Bugs that only limited bandwidth reveals. */
import { type AnyActorType, forwardingOutbox, type Outbox } from '@synod/runtime/protocol'

/** These actors time out as if every link were idle. */
function withFixedTimeouts(...names: readonly string[]): (type: AnyActorType) => AnyActorType {
  const fixed = (out: Outbox): Outbox => ({
    ...forwardingOutbox(out),
    linkTimeoutMs: () => 0,
    send: (to, message) => out.send(to, message),
  })
  return type =>
    names.includes(type.type)
      ? { ...type, receive: (state, event, out) => type.receive(state, event, fixed(out)) }
      : type
}

export const slowLinkBugs: Readonly<Record<string, (type: AnyActorType) => AnyActorType>> = {
  fixedLogTimeouts: withFixedTimeouts('acceptor', 'vr-log'),
  fixedLeaderTimeouts: withFixedTimeouts('proposer', 'vr-primary'),
  fixedSessionTimeouts: withFixedTimeouts('session'),
  fixedQuorumTimeouts: withFixedTimeouts('coordinator', 'quorumReplica'),
}
