/**
 * Defines actors for applications: the state, a handler for each message, timers. A convenience layer over the
 * contract in `../actor.ts`: a definition becomes an ordinary actor type that any host can run.
 */
import type { AnyActorType, Json, Now } from '../actor.ts'
import type { Address } from '../address.ts'
import type { Nothing, Synchronous } from '../synchronous.ts'
import { actorTypeOf } from './actor-type.ts'
import type { TellRef } from './ref.ts'

/** The things a handler may do besides changing its state and returning an answer. Valid during that call only. */
export interface HandlerContext {
  readonly self: Address
  /** The last part of the address. */
  readonly name: string
  readonly now: Now
  /** A reference to another actor, to send it messages. */
  actor<H extends Handlers>(definition: ActorDefinition<H>, name: string): TellRef<H>
  /**
   * Arms or re-arms one of the definition's timers. The timers of a durable actor are durable, too: see `durable`. A
   * due timer fires before the next message.
   */
  timer(name: string, delayMs: number): void
  cancelTimer(name: string): void
  /** Uniform in [0, 1). Use it instead of `Math.random`, so that a simulation can be repeated. */
  random(): number
  /** Adds an event to the event feed and to the current span. */
  note(name: string, attributes?: Readonly<Record<string, Json>>): void
}

/** @deprecated */
export type Context = HandlerContext

/**
 * Changes the state and returns the answer to `ask`. Synchronous. If it throws, none of its effects happen, and the
 * asker gets the reason. An actor that is not durable then loses its state, unless a `Refusal` was thrown before any
 * change.
 */
export type Handler<State> = (state: State, args: never, context: HandlerContext) => unknown
export type Handlers = Readonly<Record<string, Handler<never>>>
export type TimerHandler<State> = (state: State, context: HandlerContext) => Nothing

export interface Behaviour<State extends object, H extends Readonly<Record<string, Handler<State>>>> {
  /** Part of every address: letters, digits, `-`, `_`, `.`. */
  readonly type: string
  /** The state of a new actor: a plain object. The values of a durable actor's state must be storable. */
  readonly state: (name: string) => State
  readonly on: H
  readonly timers?: Readonly<Record<string, TimerHandler<State>>>
  /**
   * Keeps the state and the timers over restarts and crashes. Each top-level field is one row. It is written when its
   * encoded bytes have changed, in the same transaction that makes the answer visible. A change costs as much as its
   * whole field, so split a large state into fields. A timer that came due while the node was down fires once, before
   * any message.
   */
  readonly durable?: boolean
  /** Throws if the state is invalid. Then the message that made it invalid never happened. */
  readonly check?: (state: State) => Nothing
  /** How many messages may wait (default 10,000). Beyond the limit, `tell` is lost and `ask` is refused. */
  readonly mailboxLimit?: number
}

declare const handlers: unique symbol
/** A type of actor. Hosts run its `actor`. */
export interface ActorDefinition<H extends Handlers = Handlers> {
  readonly type: string
  readonly actor: AnyActorType
  /** The messages it takes, for the compiler only. */
  readonly [handlers]?: H
}

/**
 * @example
 * const Counter = defineActor({
 *   type: 'counter',
 *   durable: true,
 *   state: () => ({ count: 0 }),
 *   on: {
 *     add(state, { by }: { by: number }) {
 *       state.count += by
 *       return state.count
 *     },
 *   },
 * })
 *
 * @deprecated Use `actor` and `join` from `synod`, whose actors are replicated and transactional. This function still
 * works; its stored state is not migrated. See docs/reference/compatibility.md.
 */
export function defineActor<State extends object, H extends Readonly<Record<string, Handler<State>>>>(
  behaviour: Behaviour<State, H> & { readonly on: Synchronous<H> },
): ActorDefinition<H> {
  const { type, on, state } = behaviour
  if (typeof type !== 'string' || !/^[A-Za-z][\w.-]{0,62}$/.test(type)) {
    throw new TypeError(
      `actor type ${JSON.stringify(type)}: use 1 to 63 letters, digits, '.', '_' or '-', starting with a letter`,
    )
  }
  for (const [name, part] of Object.entries({ state, ...on })) {
    if (typeof part !== 'function') throw new TypeError(`actor type ${type}: ${name} is not a function`)
  }
  return { type, actor: actorTypeOf(behaviour) }
}
