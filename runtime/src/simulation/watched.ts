/** Records for a written trace: every event of every actor. Changes no behaviour. */
import type { AnyActorType, Placement } from '../actor.ts'
import { address, type NodeId } from '../address.ts'
import type { Scheduler } from './scheduler.ts'
import type { Trace } from './trace.ts'

export function watched(placement: Placement, node: NodeId, trace: Trace, clock: Scheduler): Placement {
  const { type, name } = placement
  const actor = address(node, type.type, name)
  const watchedType: AnyActorType = {
    ...type,
    start(start, rows, out) {
      trace.line({ at: clock.now, kind: 'event', node, actor, event: 'start' })
      return type.start(start, rows, out)
    },
    receive(state, event, out) {
      const { kind, now: _now, ...rest } = event
      const about = event.kind === 'peer' ? { peer: event.node, reachable: event.reachable } : rest
      trace.line({ at: clock.now, kind: 'event', node, actor, event: kind, ...about })
      type.receive(state, event, out)
    },
  }
  return { ...placement, type: watchedType }
}
