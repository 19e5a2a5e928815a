/** All commands, in the order of the help. The summaries are here, so that only the command that runs is loaded. */
import type { CommandDefinition } from '../program/command.ts'

export interface ListedCommand {
  readonly name: string
  readonly chapter: string
  readonly summary: string
  load(): Promise<CommandDefinition>
}

const byChapter: Record<string, Record<string, Pick<ListedCommand, 'summary' | 'load'>>> = {
  Administration: {
    start: {
      summary: 'start a local cluster',
      load: async () => (await import('./start.ts')).start,
    },
    stop: {
      summary: 'stop a local cluster',
      load: async () => (await import('./stop.ts')).stop,
    },
    node: {
      summary: 'run one node of a multi-machine cluster',
      load: async () => (await import('./node.ts')).node,
    },
    dashboard: {
      summary: 'run the dashboard and trace store for an application or remote nodes',
      load: async () => (await import('./dashboard.ts')).dashboard,
    },
    link: {
      summary: 'print a sign-in link for the dashboard',
      load: async () => (await import('./link.ts')).link,
    },
    token: {
      summary: 'create, list, enable and revoke API tokens',
      load: async () => (await import('./token.ts')).token,
    },
    'rotate-secret': {
      summary: 'replace the secret of a local cluster with rolling restarts',
      load: async () => (await import('./rotate-secret.ts')).rotateSecret,
    },
    backup: {
      summary: 'take an online backup, or list restore points',
      load: async () => (await import('./backup.ts')).backup,
    },
    upgrade: {
      summary: 'show node releases; run or finalize a rolling upgrade',
      load: async () => (await import('./upgrade.ts')).upgrade,
    },
    lead: {
      summary: 'transfer the leadership of a replication group',
      load: async () => (await import('./lead.ts')).lead,
    },
    join: {
      summary: 'add a node to a running local cluster',
      load: async () => (await import('./join.ts')).join,
    },
    promote: {
      summary: 'turn a read replica into a voter',
      load: async () => (await import('./promote.ts')).promote,
    },
    drain: {
      summary: 'move all replicas off a node, even if it is down',
      load: async () => (await import('./drain.ts')).drain,
    },
    replace: {
      summary: 'replace a node with a new one, even if it is down',
      load: async () => (await import('./replace.ts')).replace,
    },
    place: {
      summary: 'change the members of a replication group',
      load: async () => (await import('./place.ts')).place,
    },
    move: {
      summary: 'move a shard to another replication group',
      load: async () => (await import('./move.ts')).move,
    },
    split: {
      summary: 'split a shard in two',
      load: async () => (await import('./split-merge.ts')).split,
    },
    merge: {
      summary: 'merge two adjacent shards',
      load: async () => (await import('./split-merge.ts')).merge,
    },
    balance: {
      summary: 'show load and data per node; control rebalancing',
      load: async () => (await import('./balance.ts')).balance,
    },
    keyspace: {
      summary: 'create, list or remove keyspaces',
      load: async () => (await import('./keyspace.ts')).keyspace,
    },
    saga: {
      summary: 'inspect and control jobs, sagas and workflows',
      load: async () => (await import('./saga.ts')).saga,
    },
    queue: {
      summary: 'list queues and workers; pause, resume, drain, purge or limit a queue',
      load: async () => (await import('./queue.ts')).queue,
    },
  },
  Monitoring: {
    status: {
      summary: 'show cluster health, suggested remedies and node states',
      load: async () => (await import('./status.ts')).status,
    },
    nodes: {
      summary: 'list nodes and their peer connections',
      load: async () => (await import('./nodes.ts')).nodes,
    },
    groups: {
      summary: 'list replication groups with their leaders and replica lag',
      load: async () => (await import('./groups.ts')).groups,
    },
    shards: {
      summary: 'list shards with their key ranges and replication groups',
      load: async () => (await import('./shards.ts')).shards,
    },
    actors: {
      summary: 'list actors with their mailbox sizes and failures',
      load: async () => (await import('./actors.ts')).actors,
    },
    txns: {
      summary: 'list running, waiting and in-doubt transactions',
      load: async () => (await import('./txns.ts')).txns,
    },
    log: {
      summary: 'print the replicated log of a group',
      load: async () => (await import('./log.ts')).log,
    },
    inspect: {
      summary: 'print the state, timers and rows of an actor',
      load: async () => (await import('./inspect.ts')).inspect,
    },
    events: {
      summary: 'show the event history: failures, faults and leader changes',
      load: async () => (await import('./events.ts')).events,
    },
    trace: {
      summary: 'show a request trace across all nodes',
      load: async () => (await import('./trace.ts')).trace,
    },
    traces: {
      summary: 'list the slowest or failed requests',
      load: async () => (await import('./traces.ts')).traces,
    },
    record: {
      summary: 'save the flight recordings of all nodes to a file',
      load: async () => (await import('./record.ts')).record,
    },
    open: {
      summary: 'open a saved recording in the dashboard',
      load: async () => (await import('./open.ts')).open,
    },
    promises: {
      summary: 'list the guarantees that Synod provides',
      load: async () => (await import('./promises.ts')).promises,
    },
  },
  'Applications and data': {
    'new-app': {
      summary: 'create an application from a template',
      load: async () => (await import('./new-app.ts')).newApp,
    },
    app: {
      summary: 'list, read and call the actors of an application',
      load: async () => (await import('./app.ts')).app,
    },
    order: {
      summary: 'run a checkout in the example shop',
      load: async () => (await import('./order.ts')).order,
    },
    kv: {
      summary: 'get, put, delete, compare and swap, or scan keys',
      load: async () => (await import('./kv.ts')).kv,
    },
    tx: {
      summary: 'run operations as one transaction',
      load: async () => (await import('./tx.ts')).tx,
    },
    export: {
      summary: 'export a consistent snapshot of a cluster or backup as NDJSON or SQLite',
      load: async () => (await import('./export.ts')).exportData,
    },
    sql: {
      summary: 'run a read-only SQL statement on a copy of the data',
      load: async () => (await import('./sql.ts')).sql,
    },
    import: {
      summary: 'load an export, JSON, CSV or SQL output into keyspaces or actors',
      load: async () => (await import('./import.ts')).importData,
    },
  },
  Testing: {
    load: {
      summary: 'generate load and measure throughput and latency',
      load: async () => (await import('./load.ts')).load,
    },
    verify: {
      summary: 'run a consistency check on a cluster, backup or history',
      load: async () => (await import('./verify.ts')).verify,
    },
    fault: {
      summary: 'inject or clear process, network and disk faults',
      load: async () => (await import('./fault.ts')).fault,
    },
    story: {
      summary: 'list or run fault scenarios',
      load: async () => (await import('./story.ts')).story,
    },
    quorum: {
      summary: 'benchmark read and write quorum sizes',
      load: async () => (await import('./quorum.ts')).quorum,
    },
    sim: {
      summary: 'run deterministic simulation tests or the model checker',
      load: async () => (await import('./sim.ts')).sim,
    },
    lab: {
      summary: 'find the shortest counterexample for a replication protocol',
      load: async () => (await import('./lab.ts')).lab,
    },
  },
}

export const chapters: readonly string[] = Object.keys(byChapter)

export const commands: readonly ListedCommand[] = Object.entries(byChapter).flatMap(([chapter, own]) =>
  Object.entries(own).map(([name, command]) => ({ name, chapter, ...command })),
)
