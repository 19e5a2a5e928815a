/** The messages of Viewstamped Replication. `op` is the paper's op-number, which the log contract calls a slot. */
import type { Delays, Json, NodeId } from '@synod/runtime/protocol'
import type { Abstain } from '../replicated/abstention.ts'
import type { Incarnations } from '../replicated/incarnations.ts'
import type { ToLead, ToLog } from '../replicated/log.ts'

export interface Entry {
  /** The view in which the value was first prepared. With the op-number, it identifies the value (VR1). */
  readonly view: number
  readonly value: Uint8Array
}

/** [VR9] The sender's life, and the lives of the members that it knows to have recovered. */
export interface Vote {
  readonly life: number
  readonly lives: Incarnations
}

/** Describes a log without its entries. */
export interface LogSummary extends Vote {
  readonly view: number
  readonly lastNormal: number
  readonly base: number
  readonly commit: number
  readonly op: number
}

/** The position of a primary. */
export interface Position {
  readonly view: number
  readonly op: number
  readonly commit: number
}

/** The primary of `view` transfers leadership. `isRequested`: an operator chose the receiver. */
interface TakeOver {
  readonly type: 'takeOver'
  readonly view: number
  readonly isRequested: boolean
}

/** Why a view change began, in the attributes of the `leads` event. */
export type Cause = { readonly why: string } & Readonly<Record<string, Json>>

export type LogMessage =
  | ToLog
  /** The paper's PREPARE. In traces and faults, `prepare` belongs to two-phase commit. */
  | ({ readonly type: 'prepareOp'; readonly value: Uint8Array } & Position)
  /** The first heartbeat of a view, the later ones, and a read round. The response is `commitOk`. */
  | ({ readonly type: 'startView' | 'commit' | 'confirm'; readonly round: number } & Position)
  /** The sender wants to leave `view`. This binds it to nothing (VR4). */
  | { readonly type: 'startViewChange'; readonly view: number }
  | ({ readonly type: 'doViewChange' } & LogSummary)
  | { readonly type: 'getState'; readonly from: number }
  | ({ readonly type: 'newState'; readonly from: number; readonly entries: readonly Entry[] } & LogSummary)
  | { readonly type: 'recovery'; readonly nonce: number; readonly life: number }
  | ({ readonly type: 'recoveryResponse'; readonly nonce: number } & LogSummary)
  // From the primary actor of the same member.
  | { readonly type: 'chosen'; readonly view: number; readonly commit: number }
  | { readonly type: 'primaryStarted' }
  | Abstain
  | { readonly type: 'resign'; readonly view: number }
  | TakeOver

export type PrimaryMessage =
  | ToLead
  /** The sender has stored the log of `view` up to `op`. */
  | ({ readonly type: 'prepareOk'; readonly view: number; readonly op: number } & Vote)
  /** `delays`: the sender's recent ones, unless they are normal. */
  | ({
      readonly type: 'commitOk'
      readonly view: number
      readonly op: number
      readonly round: number
      readonly delays?: Delays
    } & Vote)
  | TakeOver
  /** To itself, to collect the proposals of one turn. */
  | { readonly type: 'flush'; readonly seen: number }
  // From the log actor of the same member.
  | ({ readonly type: 'lead'; readonly cause: Cause } & Position)
  | {
      readonly type: 'follow'
      readonly view: number
      readonly leader?: NodeId
      readonly votes: boolean
      readonly hasLed?: true
    }

export type Of<Type extends (LogMessage | PrimaryMessage)['type']> = (LogMessage | PrimaryMessage) & {
  readonly type: Type
}
