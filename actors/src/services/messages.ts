/** The requests of any service (from the HTTP edge, or by message), and its answers. */
import type { Json } from '@synod/runtime/protocol'
import type { TxId } from '../transactions/operations.ts'

/** The fields of every request. The last three come with an `Idempotency-Key`. */
export interface Asking {
  /** How long the service may take, in milliseconds. */
  readonly deadlineMs: number
  readonly id?: TxId
  readonly fingerprint?: string
  readonly retainMs?: number
}

/** The part of a request that the flow knows. Only the service's logic knows the rest. */
export type AnyRequest = Asking & { readonly type: string }

/** The body of `ok` is an object or a text. The `code` of a refusal is for programs, its `detail` for people. */
export type ServiceAnswer =
  | {
      readonly status: 'ok'
      readonly body: Json
      /** The one that made the change, for recordings. Missing for reads and batches. */
      readonly transaction?: { readonly id: TxId }
    }
  | { readonly status: 'refused'; readonly code: string; readonly detail: string }
  | {
      readonly status: 'unavailable' | 'overloaded' | 'unknown' | 'conflictingRequest' | 'expired'
      readonly detail: string
      /** For `expired`: the request took effect, and only its response is no longer stored. */
      readonly committed?: true
      /** For `unknown`: the transaction to ask about, and the first key of its operations. */
      readonly transaction?: { readonly id: TxId; readonly keyspace: string; readonly key: string }
    }
