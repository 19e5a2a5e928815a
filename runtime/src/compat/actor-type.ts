/** Turns a definition into an actor type: starts it from its rows, calls its handlers, saves the changed fields. */
import { type ActorType, type Event, type Outbox, type PeerEvent, Refusal } from '../actor.ts'
import { type Address, actorOf } from '../address.ts'
import { errorMessage } from '../errors.ts'
import { synchronous } from '../synchronous.ts'
import { ActorContext } from './context.ts'
import { copy, picture } from './copy.ts'
import type { Behaviour, Handler } from './define-actor.ts'
import { DurableTimers, durableFields, restored, type Saved, saveChanges } from './durable.ts'

/** The message to an actor of this API. */
export interface MethodCall {
  readonly type: string
  readonly args: unknown
}
/** The form of its answer. */
export type Returned =
  | { readonly ok: true; readonly value: unknown }
  /** `cause` is the thrown error, if the asker is in the same process. */
  | { readonly ok: false; readonly problem: string; readonly cause?: unknown }

interface Instance<State> extends Saved {
  readonly self: Address
  readonly name: string
  state: State
}

export function actorTypeOf<State extends object, H extends Readonly<Record<string, Handler<State>>>>(
  behaviour: Behaviour<State, H>,
): ActorType<Instance<State>, MethodCall, unknown> {
  const { type, check, mailboxLimit, durable = false } = behaviour
  const firstState = (name: string) => synchronous(behaviour.state(name), 'the state of ', type)
  const handle = (
    instance: Instance<State>,
    event: Exclude<Event<MethodCall>, PeerEvent>,
    out: Outbox,
  ): void => {
    const { self, name, state } = instance
    const context = new ActorContext(self, name, event.now, out, behaviour)
    if (event.kind === 'timer') fire(behaviour, state, event.name, context)
    else call(behaviour.on, state, event, context, out)
    if (check !== undefined) synchronous(check(state), 'check of ', type)
    if (durable) saveChanges(state, instance, out)
  }
  return {
    type,
    start({ self, now }, rows, out) {
      const name = actorOf(self).slice(type.length + 1)
      const saved = new Map(durable ? durableFields(rows) : [])
      if (durable) DurableTimers.start(rows, now, out)
      const state = firstState(name)
      return { self, name, saved, first: new Set(Object.keys(state)), state: restored(state, saved) }
    },
    receive(instance, event, out) {
      if (event.kind === 'peer') return
      try {
        handle(instance, event, out)
      } catch (error) {
        // A failed timer would be lost: so the actor restarts, and the timer fires again.
        if (event.kind === 'timer' || !(durable || error instanceof Refusal)) throw error
        if (durable) instance.state = restored(firstState(instance.name), instance.saved)
        throw refusalOf(error)
      }
    },
    describe: instance => picture(instance.state),
    ...(mailboxLimit !== undefined && { mailboxLimit }),
  }
}

/**
 * Gives the asker the reason. A user's wrong request must not count against the actor, or enough of them would stop
 * it.
 */
function refusalOf(error: unknown): Refusal {
  const problem = errorMessage(error)
  return new Refusal(problem, {
    cause: error,
    answer: { ok: false, problem, cause: error } satisfies Returned,
  })
}

function call<State>(
  on: Readonly<Record<string, Handler<State>>>,
  state: State,
  event: Exclude<Event<MethodCall>, { kind: 'timer' | 'peer' }>,
  context: ActorContext,
  out: Outbox,
): void {
  const { type, args } = event.message
  const handler = Object.hasOwn(on, type) ? on[type] : undefined
  const returned: Returned =
    handler === undefined
      ? { ok: false, problem: `no handler named ${type}` }
      : { ok: true, value: answerOf(type, handler(state, args as never, context)) }
  if (event.kind === 'request') out.reply(event.request, returned)
  else if (!returned.ok) context.note('unknown message', { type })
}

function answerOf(type: string, value: unknown): unknown {
  return copy(synchronous(value, 'handler ', type), 'answer of ', type)
}

function fire<State extends object, H extends Readonly<Record<string, Handler<State>>>>(
  behaviour: Behaviour<State, H>,
  state: State,
  name: string,
  context: ActorContext,
): void {
  context.fired(name)
  const handler = behaviour.timers?.[name]
  // An older version of the definition had armed this timer.
  if (handler === undefined) context.note('unknown timer', { name })
  else synchronous(handler(state, context), 'timer ', name)
}
