/** [RP29] An actor of a log ignores other nodes for a time. To the protocol, this is only message loss. */
import { type Event, type NodeId, nodeOf, type Outbox } from '@synod/runtime/protocol'

export interface Abstention {
  isAbstaining?: boolean
}

/** The leading actor → the log beside it (local). */
export interface Abstain {
  readonly type: 'abstain'
  readonly durationMs: number
}

const endTimer = 'abstention'

export function abstain(state: Abstention, durationMs: number, out: Outbox): void {
  state.isAbstaining = true
  out.setTimer(endTimer, durationMs)
}

/** Whether the actor must skip this event. Its timer ends the abstention. */
export function abstainsFrom(state: Abstention, event: Event<unknown>, ownNode: NodeId): boolean {
  if (state.isAbstaining !== true) return false
  if (event.kind === 'message') return nodeOf(event.from) !== ownNode
  if (event.kind !== 'timer' || event.name !== endTimer) return false
  state.isAbstaining = false
  return true
}
