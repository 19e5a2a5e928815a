/** The options that every bench gets. */
export interface BenchOptions {
  /** The measured seconds of each line. The warm-up comes before. */
  readonly seconds: number
  /** Callers of the put bench, instead of its default. With `members`: those of each process. */
  readonly callers?: readonly number[]
  /** `registers`: puts on quorums beside Paxos, instead of Paxos beside etcd. */
  readonly replication?: string
  /** So many processes of an application with three replicas, beside three processes. */
  readonly members?: number
  /** Kills of the failover bench, instead of its default. */
  readonly kills?: number
  /** Rows of each kind in the size and ready benches, instead of their default. */
  readonly rows?: number
  /** Tells the waiting user what is being measured now. */
  progress(what: string): void
}
