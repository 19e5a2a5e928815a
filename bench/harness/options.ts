/** The options that every bench gets. */
export interface BenchOptions {
  /** The measured seconds of each line. The warm-up comes before. */
  readonly seconds: number
  /** Callers of the put bench, instead of its default. With `members`: those of each process. */
  readonly callers?: readonly number[]
  /** Compares puts on this replication with Paxos, instead of Paxos with etcd. */
  readonly replication?: string
  /** Compares puts over TLS with plaintext. */
  readonly tls?: true
  /** A fixed warm-up of each side, in seconds. By default, most rate benchmarks warm up until they are steady. */
  readonly warmUp?: number
  /** So many processes of an application with three replicas, beside three processes. */
  readonly members?: number
  /** Kills of the failover bench, instead of its default. */
  readonly kills?: number
  /** Rows of each kind in the size, ready and change benchmarks, or of the table and actors benchmarks. */
  readonly rows?: number
  /** The table benchmark declares its indexes as functions instead of lists of fields. */
  readonly functionIndexes?: true
  /** The actors of the size benchmark, and of the memory measurement of the actors benchmark. */
  readonly actors?: number
  /** The actors that it sends over a slow link. Default: all. */
  readonly transferActors?: number
  /** The rows of the import benchmark. */
  readonly records?: number
  /** The parts of the size, import, table, workflows and live benchmarks. Default: all. */
  readonly parts?: readonly string[]
  /** The jobs in the backlog of the workflows benchmark, and the steps of its long run. */
  readonly waiting?: number
  readonly steps?: number
  /** The workloads and systems of the service, table and workflows benchmarks. Default: all. */
  readonly workloads?: readonly string[]
  readonly systems?: readonly string[]
  /** Added to each fsync of all systems in the service benchmark. */
  readonly fsyncDelayMs?: number
  /** Adds the delays between availability zones to all of its links and disks. */
  readonly zones?: true
  /** Its calls per second, instead of its workloads. */
  readonly rate?: number
  /** A folder for CPU profiles of the service benchmark. */
  readonly profile?: string
  /** The functions that the cost benchmark lists for each workload. */
  readonly functions?: number
  /** A commit to compare with. */
  readonly against?: string
  /** Tells the waiting user what is being measured now. */
  progress(what: string): void
}
