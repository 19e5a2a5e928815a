/** A leader's volatile state for read-only transactions (../../SPEC.md, TX50 to TX54). */
import { type Address, ChurnMap } from '@synod/runtime/protocol'
import type { EvaluatedShare, ReadShare, ShareRead, TxKey } from '../../messages.ts'
import type { RecordRow } from '../../rows.ts'
import type { Entrant } from '../locking/lock-queue.ts'
import type { Running } from '../state.ts'

export interface ReadOnlyTransaction
  extends Pick<Running, 'tx' | 'submit' | 'age' | 'beganAt' | 'askers' | 'deadlineAt' | 'attempt'> {
  /** Names the current attempt. */
  reader: string
  phase: 'reading' | 'validating' | 'backoff'
  /** By group. */
  readonly evaluations: Map<string, EvaluatedShare>
  /** The groups that have not responded in this phase. */
  awaited: Set<string>
  sends: number
  sentAt: number
}

/** This group's share of one attempt. */
export interface Reader {
  readonly request: ReadShare
  /** Undefined if this leader coordinates. */
  readonly coordinator: Address | undefined
  readonly entrant: Entrant
  expiresAt: number
  /** The conflicting writes that were already proposed when the locks were granted. */
  earlierWrites: readonly Running[]
  evaluation: EvaluatedShare | undefined
  /** Set once a read point has been requested. */
  token: number | undefined
}

export interface ReadOnlyState {
  readonly transactions: Map<TxKey, ReadOnlyTransaction>
  /** By the name of the attempt, which also owns the locks. */
  readonly readers: Map<string, Reader>
  /** The readers that wait for a read point, by token. */
  readonly confirming: Map<number, Reader>
  /** The readers that wait for earlier writes. */
  readonly draining: Set<Reader>
  /** Responses of this leader to itself. They are handled at the end of the event. */
  readonly localResponses: ShareRead[]
  /** [TX54] Oldest first. */
  readonly recent: Map<TxKey, RecordRow & { readonly bytes: number }>
  recentBytes: number
}

export function emptyReadOnlyState(): ReadOnlyState {
  return {
    transactions: new ChurnMap(),
    readers: new ChurnMap(),
    confirming: new ChurnMap(),
    draining: new Set(),
    localResponses: [],
    recent: new Map(),
    recentBytes: 0,
  }
}
