/**
 * A consistent cut through all groups, without a pause (RP9, RP10). After Lai and Yang, "On Distributed Snapshots"
 * (Information Processing Letters 25, 1987): a group's part is its state at one slot, which the leader side names.
 */
import type { Outbox, Request } from '@synod/runtime/protocol'
import { type CutMark, cutLastsMs } from '../replicated/cut-mark.ts'
import type { CutAnswer } from '../replicated/queries.ts'
import { type ReplicaState, type Side, toLead } from './state.ts'

export interface Cut extends CutMark {
  readonly slot: number
}

/** Requests a read point for a cut. The tokens of state machines are not negative. */
export const cutToken = -1

export function takeCut({ host, clock }: ReplicaState, side: Side, cut: number): void {
  if (cut <= (side.cut?.cut ?? 0)) return
  side.cut = { cut, slot: host.applied, untilMs: clock.now.monotonicMs + cutLastsMs }
}

export function onCutAsked(state: ReplicaState, cut: number, request: Request, out: Outbox): void {
  const { side } = state
  if (side === undefined) {
    out.reply(request, { leader: state.leader ?? null } satisfies CutAnswer)
    return
  }
  takeCut(state, side, cut)
  side.cutAskers.push(request)
  const tokens = [cutToken]
  toLead(
    state,
    { type: 'propose', term: side.term, side: side.id, commands: [], tokens, timeMs: state.host.timeMs },
    out,
  )
}

/** [RP10] Leadership was confirmed after the requests arrived. */
export function confirmCuts(side: Side, out: Outbox): void {
  const { cut: { cut, slot } = { cut: 0, slot: 0 }, id } = side
  for (const request of side.cutAskers.splice(0)) {
    out.reply(request, { cut, slot, side: id } satisfies CutAnswer)
  }
}

export function rejectCuts(side: Side, out: Outbox): void {
  for (const request of side.cutAskers.splice(0)) out.reply(request, { leader: null } satisfies CutAnswer)
}
