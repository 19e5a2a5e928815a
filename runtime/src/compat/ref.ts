/** Typed references to actors, and how an `ask` can fail. */
import type { Address } from '../address.ts'
import type { Answer } from '../kernel/ports.ts'
import type { Returned } from './actor-type.ts'
import type { Handlers } from './define-actor.ts'

type ArgsOf<H> = H extends (state: never, args: infer Args, context: never) => unknown ? Args : never
/** A handler that declares no arguments is called without any. */
type Given<H> = unknown extends ArgsOf<H> ? [args?: Readonly<Record<string, never>>] : [args: ArgsOf<H>]
type Answered<H> = H extends (...input: never) => infer Result ? Result : never

export interface TellRef<H extends Handlers> {
  readonly address: Address
  /**
   * Delivers at most once. A message is lost if the node stops before the actor's turn, or if the actor's mailbox is
   * full.
   */
  tell<Name extends keyof H & string>(name: Name, ...args: Given<H[Name]>): void
}

export interface ActorRef<H extends Handlers> extends TellRef<H> {
  /** Resolves to the handler's return value once its changes are durable. Rejects with an `AskError`. */
  ask<Name extends keyof H & string>(name: Name, ...args: Given<H[Name]>): Promise<Answered<H[Name]>>
}

/** `definite`: none of it happened. Otherwise the request may have happened, or may still happen. */
export class AskError extends Error {
  override readonly name = 'AskError'
  readonly definite: boolean

  /** `cause`: the error that the handler threw. */
  constructor(message: string, definite: boolean, cause?: unknown) {
    super(message, { cause })
    this.definite = definite
  }
}

/**
 * Returns the value in an answer, or throws the error that explains its absence. `trouble` is the reason why the
 * actor does not run.
 */
export function returnedBy(to: Address, what: string, answer: Answer, trouble?: string): unknown {
  const call = `${what} to ${to}`
  const because = trouble === undefined ? '' : `: ${trouble}`
  if (answer.outcome === 'timeout') {
    const why = answer.reason === undefined ? 'no response in time' : `its answer ${answer.reason}`
    throw new AskError(`${call}: ${why}${because}`, false)
  }
  if (answer.outcome === 'refused') throw new AskError(`${call}: ${answer.reason}${because}`, true)
  const returned = answer.result as Returned
  if (!returned.ok) throw new AskError(`${call}: ${returned.problem}`, true, returned.cause)
  return returned.value
}
