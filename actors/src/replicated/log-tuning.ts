/** The timeouts and limits of a log. Only Paxos uses `electionMaxMs`, `voteFirstBytes`, `spareMs`, `collectMs` and `retryMs`. */

/** Durations in milliseconds; sizes in bytes. */
export interface LogTuning {
  readonly heartbeatMs: number
  /** A follower campaigns after a silence of random length between these two. */
  readonly electionMinMs: number
  readonly electionMaxMs: number
  /** The most slots in flight. Beyond it, commands wait and make the next batch larger. */
  readonly window: number
  /** No further slot is opened while this many bytes are in flight. */
  readonly windowBytes: number
  readonly batchCommands: number
  readonly batchBytes: number
  /**
   * The most bytes of a single command. A longer command is refused, because it would delay the heartbeats of the whole
   * group.
   */
  readonly commandBytes: number
  /** From this size of a value on, a follower sends its vote before it applies the slots before. */
  readonly voteFirstBytes: number
  /** Unless this is 0, it does so for every value, and collects the slots of this time for its replica. */
  readonly lagMs: number
  /** How long a busy leader waits for a majority before it asks the spares, too. 0: it always asks all members. */
  readonly spareMs: number
  /** Whether an idle Paxos leader skips every second heartbeat (PX67). Default: false. */
  readonly slowsWhenIdle?: boolean
  /** For how long a leader collects commands for its next slot while earlier slots are open. The default is 0. */
  readonly collectMs?: number
  /** The limits of one message of a promise, a catch-up or a recovery. */
  readonly chunkSlots: number
  readonly chunkBytes: number
  /** The most slots and bytes of the log that are kept below the flushed slot, for replicas that lag. */
  readonly tailSlots: number
  readonly tailBytes: number
  /**
   * While a replica is behind, the log may grow beyond its tail, to this share of the group's data size. The default is
   * 0.5, or 0 if `tailSlots` or `tailBytes` is set.
   */
  readonly retainedShare?: number
  /** How long the log is retained for a member that catches up, after its last request. */
  readonly leaseMs: number
  /** Beyond either size, the log is compacted regardless of leases. */
  readonly maxRetainedSlots: number
  readonly maxRetainedBytes: number
  /** Beyond this size, the oldest chosen values are read from disk. */
  readonly maxResidentBytes: number
  /** How much log one turn erases, so that the end of a lease does not stall the node. */
  readonly trimBytes: number
  /** How long a member waits for an answer before it asks again, or asks another member. */
  readonly retryMs: number
  /** How long the preferred member must have been up to date before it gets the lead. */
  readonly handOverMs: number
  /** In a pre-vote, a candidate may lag this many slots behind the voter. */
  readonly candidateLagSlots: number
}

export const defaultTuning: LogTuning = {
  heartbeatMs: 100,
  electionMinMs: 400,
  electionMaxMs: 800,
  window: 64,
  windowBytes: 8 << 20,
  batchCommands: 1_000,
  batchBytes: 1 << 20,
  commandBytes: 16 << 20,
  voteFirstBytes: 2_048,
  lagMs: 0,
  spareMs: 0,
  chunkSlots: 512,
  chunkBytes: 1 << 20,
  tailSlots: 10_000,
  tailBytes: 8 << 20,
  leaseMs: 15_000,
  maxRetainedSlots: 2_000_000,
  maxRetainedBytes: 2 ** 31,
  maxResidentBytes: 48 << 20,
  trimBytes: 32 << 20,
  retryMs: 200,
  handOverMs: 3_000,
  candidateLagSlots: 1_000,
}

export function resolveTuning(tuning: Partial<LogTuning> = {}): LogTuning {
  const hasFixedTail = tuning.tailSlots !== undefined || tuning.tailBytes !== undefined
  return { ...defaultTuning, retainedShare: hasFixedTail ? 0 : 0.5, ...tuning }
}
