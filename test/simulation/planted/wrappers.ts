/**
 * Plants bugs from outside: actors are wrapped so that they forget, lie or hurry. The protocols themselves have no
 * switch for this. A suite runs with each planted bug, and must find it.
 */
import type { ActorType, AnyActorType, Event, Now, Outbox, Start } from '@synod/runtime/protocol'
import { forwardingOutbox } from '@synod/runtime/protocol'

type Part = AnyActorType
type AnyEvent = Event<Record<string, unknown>>

/** Saves of these keys never reach the disk. */
export function forgets(type: Part, lost: (key: string) => boolean): Part {
  const forgetful = (out: Outbox): Outbox => ({
    ...forwardingOutbox(out),
    save: (key, value, options) => {
      if (!lost(key)) out.save(key, value, options)
    },
  })
  return {
    ...type,
    start: (start, rows, out) => type.start(start, rows, forgetful(out)),
    receive: (state, event, out) => type.receive(state, event, forgetful(out)),
  }
}

/** Changes messages before the actor gets them. */
export function mishears(
  type: Part,
  change: (message: Readonly<Record<string, unknown>>, now: Now) => Readonly<Record<string, unknown>>,
): Part {
  return {
    ...type,
    receive(state, event: AnyEvent, out) {
      if (event.kind !== 'message') type.receive(state, event, out)
      else type.receive(state, { ...event, message: change(event.message, event.now) }, out)
    },
  }
}

/** Starts the actor under wrong circumstances. */
export function misled(type: Part, change: (start: Start<unknown>) => Start<unknown>): Part {
  return { ...type, start: (start, rows, out) => type.start(change(start), rows, out) }
}

/** Changes the state after `start` has built it, before anything happens. */
export function misbuilt<State extends object>(type: Part, change: (state: State) => State): Part {
  const built: ActorType<State, unknown, unknown> = type
  return { ...type, start: (start, rows, out) => change(built.start(start, rows, out)) }
}

/** Messages of this type no longer wait for the actor's rows. */
export function bypassing(type: Part, messageType: string): Part {
  return {
    ...type,
    bypassesGate: sent =>
      (sent as { type: string }).type === messageType || type.bypassesGate?.(sent) === true,
  }
}

/** No message waits for a row with this key. */
export function savingWithoutGate(type: Part, rowKey: string): Part {
  const ungated = (out: Outbox): Outbox => ({
    ...forwardingOutbox(out),
    save: (key, value, options) => out.save(key, value, key === rowKey ? { closesGate: false } : options),
  })
  return { ...type, receive: (state, event, out) => type.receive(state, event, ungated(out)) }
}
