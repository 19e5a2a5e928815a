/** Bugs in protocols of the lab: their states are changed before an event, or the event itself. */
import { type AnyActorType, assert, type Event } from '@synod/runtime/protocol'
import type { Lesson } from './lesson.ts'
import { judge, type Verdict } from './verdict.ts'

// biome-ignore lint/suspicious/noExplicitAny: each protocol has its own state and messages.
export type Change = (state: any, event: Event<any>) => Event<unknown> | undefined

/** The same protocol with a bug. What `change` returns undefined for never arrives. */
export function planted(type: AnyActorType, change: Change): AnyActorType {
  return {
    ...type,
    receive(state, event, out) {
      const changed = change(state, event)
      if (changed !== undefined) type.receive(state, changed, out)
    },
  }
}

/** Of a cell in the table of a lesson. `change`: the protocol has this bug. */
export function verdictOf(lesson: Lesson, protocol: string, trouble: string, change?: Change): Verdict {
  const [type, kind] = [lesson.protocols[protocol]?.type, lesson.troubles[trouble]]
  assert(type !== undefined && kind !== undefined, `${protocol} ${trouble}`)
  // The original type tells how many machines there are.
  const same = { ...lesson, machinesOf: () => lesson.machinesOf(type) }
  return judge(same, change === undefined ? type : planted(type, change), kind)
}
