/** The state of a service: its current requests. It is volatile, because only transactions have effects. */
import type { Address } from '@synod/runtime/protocol'
import type { Caller } from '../sessions/caller.ts'
import type { Operation, RefusedOutcome, TxId } from '../transactions/operations.ts'
import type { Held, Planned } from './logic.ts'
import type { AnyRequest, ServiceAnswer } from './messages.ts'

export interface ServiceConfig {
  /** The keyspace whose shards coordinate requests with an id (anchor.ts). */
  readonly anchors: string
  /** The most requests at a time; default 10,000. */
  readonly flows?: number
}

export interface ServiceState {
  readonly anchors: string
  /** The session actor of this node. */
  readonly session: Address
  readonly limit: number
  readonly flows: Map<number, Flow>
  /** Tag → the flow that waits for the session's answer. These are our own tags, without `firstTag`. */
  readonly waiting: Map<number, number>
  /** The keys of plans that were carried out lately, or had nothing to do. The same plan most likely has nothing to do. */
  readonly settled: Set<string>
  /** The prefix of new ids, if the request itself has no id. Different after every start. */
  readonly uniqueBase: string
  /** The number for the next flow. */
  nextNumber: number
  /** Added to our tags in messages to the session. */
  readonly firstTag: number
  /** The tag for the next request to the session. */
  nextTag: number
  ticking: boolean
}

export interface Flow {
  readonly number: number
  readonly asker: Caller
  readonly request: AnyRequest
  readonly deadlineAt: number
  readonly unique: string
  /** The number of attempts so far. Each is a separate transaction, because a refused one is recorded under its id. */
  round: number
  phase: ServicePhase
}

export type ServicePhase =
  /** With an id: looks up the record of this round. `found` is the refusal of the previous round. */
  | { readonly name: 'lookingUp'; readonly found?: ServiceAnswer }
  /** The leader of the row decides and commits. */
  | { readonly name: 'planned'; readonly plan: Planned }
  /** It has refused, and the row tells the reason. */
  | { readonly name: 'explaining'; readonly plan: Planned; readonly outcome: RefusedOutcome }
  | { readonly name: 'reading'; readonly strong: boolean }
  /** `held`: the values that the decision was based on. */
  | {
      readonly name: 'committing'
      readonly operations: readonly Operation[]
      readonly held: readonly Held[]
    }
  /**
   * The transaction was refused, and not because of a change. The refusal is true only if the decision's values are
   * still the same.
   */
  | { readonly name: 'verifying'; readonly refusal: ServiceAnswer; readonly held: readonly Held[] }
  /** With an id: takes the round after a refusal, so that no other attempt of this request can use it. */
  | { readonly name: 'sealing'; readonly refusal: ServiceAnswer }
  | { readonly name: 'loading'; readonly rows: number; readonly next: number }
  /** Many rows under an id: record the beginning, ask whether the load is done, record the end. */
  | { readonly name: 'marking'; readonly rows: number; readonly step: 'begun' | 'asked' | 'done' }

/** Each round has its own id, derived from the request's id. */
export function roundId(id: TxId, round: number): TxId {
  return { session: id.session, sequence: id.sequence + round }
}
