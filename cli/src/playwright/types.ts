/** The options of `test.use`. Pass this type to `defineConfig` to set them in `playwright.config.ts`. */
export interface ClusterOptions {
  /** The program to run, relative to the Playwright configuration. Without it, the cluster runs the demo shop. */
  app: string | undefined
  /** The number of nodes: 1, 3 or 5. The default is 3. */
  nodes: number | undefined
  /** Additional environment variables for the nodes. Those of `test.use` are added to those of the configuration. */
  env: Readonly<Record<string, string>>
  /** Whether faults can be injected. The default is true. */
  faults: boolean
  /** Additional arguments for `synod start`, except `--data`. Only `--real-backups` lets the cluster use the program's backups. */
  startArgs: readonly string[]
  /**
   * Lets consecutive tests with the same options share a cluster and its data. Its faults are cleared after each test. By
   * default, each test gets a new cluster, and a `beforeAll` hook cannot use one.
   */
  reuseCluster: boolean
}

/** A member of the cluster. */
export interface ClusterNode {
  /** Its name: `n1`, `n2`, and so on. */
  readonly id: string
  /** Its own origin, which bypasses the cluster's address. */
  readonly url: string
  /** Its process ID. Undefined while it is down. */
  readonly pid: number | undefined
}

/** The messages that `Cluster.delay` applies to. */
export interface DelayOptions {
  /** Only messages from this node. */
  readonly from?: string
  /** Only messages to this node. */
  readonly to?: string
  /** The maximum additional random delay. */
  readonly jitterMs?: number
}

/** The `cluster` fixture. Each method resolves when its effect holds, and otherwise rejects with the cause. */
export interface Cluster {
  /** The address of the application or the shop. It forwards to the ready nodes, and is the test's `baseURL`. */
  readonly url: string
  /** The address of the dashboard. */
  readonly dashboard: string
  /** The data folder, which is removed with the cluster. */
  readonly data: string
  /** The nodes, as they are now. */
  readonly nodes: readonly ClusterNode[]
  /** Returns a new link that signs a browser in to the dashboard. */
  link(): Promise<string>
  /**
   * Waits until a majority follows one leader, and returns its name. The default group is the first one with data, which is
   * `app.0` in an application. Rejects if the faults leave no majority.
   */
  leader(group?: string): Promise<string>
  /** Kills a node with SIGKILL, and resolves when its process is gone. It stays down until `restart` or `heal`. */
  kill(node: string): Promise<void>
  /** Suspends a node with SIGSTOP. Its connections stay open. */
  pause(node: string): Promise<void>
  /** Resumes a paused node, and waits as `restart` does. */
  resume(node: string): Promise<void>
  /**
   * Starts a killed node, or restarts a running one. Resolves when the node is ready and linked to its peers, as far as the
   * remaining faults allow.
   */
  restart(node: string): Promise<void>
  /** Blocks all messages between nodes on different sides. Clients still reach every node. */
  partition(...sides: readonly (readonly string[])[]): Promise<void>
  /** Partitions one node from all others. */
  isolate(node: string): Promise<void>
  /** Delays the messages between nodes by `ms` milliseconds. */
  delay(ms: number, options?: DelayOptions): Promise<void>
  /** Clears all faults, as `synod fault reset` does. Resolves when all nodes are ready, linked, and follow their leaders. */
  heal(): Promise<void>
  /** Runs `synod verify`, which compares the replicas, and rejects with its report unless all checks pass. */
  verify(): Promise<void>
  /** Runs a `synod` command on this cluster, and returns its standard output. Rejects unless it exits with 0. */
  run(command: string, ...args: readonly string[]): Promise<string>
}
