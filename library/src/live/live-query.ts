/** The state of one query of an endpoint, which its subscribers share (SPEC.md, LQ4). */
import type { ReadSet } from '../data/snapshots/dependencies.ts'
import type { Ticket } from '../data/watch/freshness.ts'
import type { LiveCaller } from './definition.ts'
import type { Call } from './outcomes.ts'
import type { MeasuredCall } from './read-budget.ts'
import { noResult, type Result } from './result.ts'
import { neverValid, type Validity } from './validity.ts'

export interface Subscriber {
  readonly caller: LiveCaller
  /** Identifies its connection, so that one with many queries does not delay the others. */
  readonly lane: number
  query: LiveQuery
  /** It accepts only results that are current at this time. */
  since: Ticket
  /** [LQ30] The result of its query was computed for its previous caller, and must not be sent. */
  hasNewCaller: boolean
  /** [LQ20] The other outdated queries of its connection and its group. */
  peers(): readonly LiveQuery[]
  /** Its query has run. */
  onRun(): void
}

export const maxRetryTicks = { unavailable: 4, thrown: 32, timedOut: 32 } as const
const noReads: ReadSet = { rows: [], ranges: [] }

export class LiveQuery implements MeasuredCall {
  readonly name: string
  readonly args: string
  readonly subscribers = new Set<Subscriber>()
  /** Undefined if the query belongs to one subscriber. */
  sharedKey: string | undefined
  result: Result = noResult
  /** Each run replaces it, even if the result is the same. */
  validity: Validity = neverValid
  reads = noReads
  /** Whether its result depends on `expiresAt` of the caller, which can differ after each authentication. */
  readsExpiry = false
  readBytes: number | undefined
  bytes = 0
  failures = 0
  /** Whether a run has timed out since its last result. */
  isSuspect = false
  /** Of the private error in `result`. Failed retries are logged with the same ID, so that they send nothing. */
  errorId: string | undefined
  expiry: ReturnType<typeof setTimeout> | undefined

  constructor({ name, args }: Call) {
    this.name = name
    this.args = args
  }

  /** If so, its subscribers cannot expect a result soon. */
  get keepsTimingOut(): boolean {
    return this.isSuspect && 2 ** this.failures > maxRetryTicks.timedOut / 2
  }

  get currentAt(): Ticket {
    return this.validity.currentAt
  }
}
