/** [RP21] Checks that no replica is told of a succession with a slot before the one that chose it. */
import { assert, type Event } from '@synod/runtime/protocol'
import type { Of } from '../../../actors/src/replica/messages.ts'
import type { ReplicaState } from '../../../actors/src/replica/state.ts'
import { type GroupConfig, successionOf } from '../../../actors/src/replicated/group.ts'

export class LogEnds {
  /** Group and succession → the first slot in which a state has named it. */
  readonly #slots = new Map<string, number>()

  /** `receive` lets the replica handle the event. Throws if the event breaks the rule. */
  around(state: ReplicaState, event: Event<{ readonly type?: unknown }>, receive: () => void): void {
    const type = event.kind === 'message' ? event.message.type : undefined
    if (type === 'replica.succeeds') this.#check(event as Event<unknown> & { message: Of<typeof type> })
    const before = state.place.config
    receive()
    const { place, host } = state
    if (type !== 'log.decided' || place.config === before) return
    const name = nameOf(place.config)
    this.#slots.set(name, Math.min(host.applied, this.#slots.get(name) ?? host.applied))
  }

  #check({ message: { group, after } }: { message: Of<'replica.succeeds'> }): void {
    const slot = this.#slots.get(nameOf(group)) ?? 0
    assert(after.slot >= slot, `${nameOf(group)} was chosen in slot ${slot}, but is told with ${after.slot}`)
  }
}

function nameOf(config: GroupConfig): string {
  return `succession ${successionOf(config)} of ${config.group} since ${config.since ?? 0}`
}
