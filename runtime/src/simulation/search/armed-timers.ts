/**
 * The timers that a node's actors have armed, recorded from the actors' calls, because a kernel does not list them
 * cheaply.
 */
import type { AnyActorType, Outbox } from '../../actor.ts'
import type { ActorId } from '../../address.ts'
import { forwardingOutbox } from '../../forwarding-outbox.ts'

export class ArmedTimers {
  /** In order of their names. */
  readonly armed = new Map<ActorId, string[]>()

  /** The same actor, with its calls recorded. */
  watched(type: AnyActorType, id: ActorId): AnyActorType {
    this.armed.set(id, [])
    return {
      ...type,
      start: (start, rows, out) => type.start(start, rows, this.#heard(out, id)),
      receive: (state, event, out) => {
        if (event.kind === 'timer') this.#disarm(id, event.name)
        type.receive(state, event, this.#heard(out, id))
      },
    }
  }

  #heard(out: Outbox, id: ActorId): Outbox {
    return {
      ...forwardingOutbox(out),
      setTimer: (name, delayMs) => {
        out.setTimer(name, delayMs)
        this.#disarm(id, name)
        this.armed.set(id, [...(this.armed.get(id) ?? []), name].sort())
      },
      cancelTimer: name => {
        out.cancelTimer(name)
        this.#disarm(id, name)
      },
    }
  }

  #disarm(id: ActorId, name: string): void {
    const names = this.armed.get(id) ?? []
    if (names.includes(name))
      this.armed.set(
        id,
        names.filter(other => other !== name),
      )
  }
}
