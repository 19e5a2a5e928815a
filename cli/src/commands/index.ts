/** All commands, in the order of the help. The summaries are here, so that only the command that runs is loaded. */
import type { CommandDefinition } from '../program/command.ts'

export const chapters = ['Administration', 'Monitoring', 'Applications and data', 'Testing'] as const

export interface ListedCommand {
  readonly name: string
  readonly chapter: (typeof chapters)[number]
  readonly summary: string
  load(): Promise<CommandDefinition>
}

export const commands: readonly ListedCommand[] = [
  {
    name: 'start',
    chapter: 'Administration',
    summary: 'start a local cluster',
    load: async () => (await import('./start.ts')).start,
  },
  {
    name: 'stop',
    chapter: 'Administration',
    summary: 'stop a local cluster',
    load: async () => (await import('./stop.ts')).stop,
  },
  {
    name: 'node',
    chapter: 'Administration',
    summary: 'run one node of a multi-machine cluster',
    load: async () => (await import('./node.ts')).node,
  },
  {
    name: 'dashboard',
    chapter: 'Administration',
    summary: 'run the dashboard and trace store for an application or remote nodes',
    load: async () => (await import('./dashboard.ts')).dashboard,
  },
  {
    name: 'link',
    chapter: 'Administration',
    summary: 'print a sign-in link for the dashboard',
    load: async () => (await import('./link.ts')).link,
  },
  {
    name: 'token',
    chapter: 'Administration',
    summary: 'create, list, enable and revoke API tokens',
    load: async () => (await import('./token.ts')).token,
  },
  {
    name: 'rotate-secret',
    chapter: 'Administration',
    summary: 'replace the secret of a local cluster with rolling restarts',
    load: async () => (await import('./rotate-secret.ts')).rotateSecret,
  },
  {
    name: 'backup',
    chapter: 'Administration',
    summary: 'take an online backup, or list restore points',
    load: async () => (await import('./backup.ts')).backup,
  },
  {
    name: 'upgrade',
    chapter: 'Administration',
    summary: 'show node releases; run or finalize a rolling upgrade',
    load: async () => (await import('./upgrade.ts')).upgrade,
  },
  {
    name: 'lead',
    chapter: 'Administration',
    summary: 'transfer the leadership of a replication group',
    load: async () => (await import('./lead.ts')).lead,
  },
  {
    name: 'join',
    chapter: 'Administration',
    summary: 'add a node to a running local cluster',
    load: async () => (await import('./join.ts')).join,
  },
  {
    name: 'promote',
    chapter: 'Administration',
    summary: 'turn a read replica into a voter',
    load: async () => (await import('./promote.ts')).promote,
  },
  {
    name: 'drain',
    chapter: 'Administration',
    summary: 'move all replicas off a node, even if it is down',
    load: async () => (await import('./drain.ts')).drain,
  },
  {
    name: 'replace',
    chapter: 'Administration',
    summary: 'replace a node with a new one, even if it is down',
    load: async () => (await import('./replace.ts')).replace,
  },
  {
    name: 'place',
    chapter: 'Administration',
    summary: 'change the members of a replication group',
    load: async () => (await import('./place.ts')).place,
  },
  {
    name: 'move',
    chapter: 'Administration',
    summary: 'move a shard to another replication group',
    load: async () => (await import('./move.ts')).move,
  },
  {
    name: 'split',
    chapter: 'Administration',
    summary: 'split a shard in two',
    load: async () => (await import('./split-merge.ts')).split,
  },
  {
    name: 'merge',
    chapter: 'Administration',
    summary: 'merge two adjacent shards',
    load: async () => (await import('./split-merge.ts')).merge,
  },
  {
    name: 'balance',
    chapter: 'Administration',
    summary: 'show load and data per node; control rebalancing',
    load: async () => (await import('./balance.ts')).balance,
  },
  {
    name: 'keyspace',
    chapter: 'Administration',
    summary: 'create, list or remove keyspaces',
    load: async () => (await import('./keyspace.ts')).keyspace,
  },
  {
    name: 'saga',
    chapter: 'Administration',
    summary: 'inspect and control jobs, sagas and workflows',
    load: async () => (await import('./saga.ts')).saga,
  },
  {
    name: 'queue',
    chapter: 'Administration',
    summary: 'list queues and workers; pause, resume, drain, purge or limit a queue',
    load: async () => (await import('./queue.ts')).queue,
  },
  {
    name: 'status',
    chapter: 'Monitoring',
    summary: 'show cluster health, suggested remedies and node states',
    load: async () => (await import('./status.ts')).status,
  },
  {
    name: 'nodes',
    chapter: 'Monitoring',
    summary: 'list nodes and their peer connections',
    load: async () => (await import('./nodes.ts')).nodes,
  },
  {
    name: 'groups',
    chapter: 'Monitoring',
    summary: 'list replication groups with their leaders and replica lag',
    load: async () => (await import('./groups.ts')).groups,
  },
  {
    name: 'shards',
    chapter: 'Monitoring',
    summary: 'list shards with their key ranges and replication groups',
    load: async () => (await import('./shards.ts')).shards,
  },
  {
    name: 'actors',
    chapter: 'Monitoring',
    summary: 'list actors with their mailbox sizes and failures',
    load: async () => (await import('./actors.ts')).actors,
  },
  {
    name: 'txns',
    chapter: 'Monitoring',
    summary: 'list running, waiting and in-doubt transactions',
    load: async () => (await import('./txns.ts')).txns,
  },
  {
    name: 'log',
    chapter: 'Monitoring',
    summary: 'print the replicated log of a group',
    load: async () => (await import('./log.ts')).log,
  },
  {
    name: 'inspect',
    chapter: 'Monitoring',
    summary: 'print the state, timers and rows of an actor',
    load: async () => (await import('./inspect.ts')).inspect,
  },
  {
    name: 'events',
    chapter: 'Monitoring',
    summary: 'show the event history: failures, faults and leader changes',
    load: async () => (await import('./events.ts')).events,
  },
  {
    name: 'trace',
    chapter: 'Monitoring',
    summary: 'show a request trace across all nodes',
    load: async () => (await import('./trace.ts')).trace,
  },
  {
    name: 'traces',
    chapter: 'Monitoring',
    summary: 'list the slowest or failed requests',
    load: async () => (await import('./traces.ts')).traces,
  },
  {
    name: 'record',
    chapter: 'Monitoring',
    summary: 'save the flight recordings of all nodes to a file',
    load: async () => (await import('./record.ts')).record,
  },
  {
    name: 'open',
    chapter: 'Monitoring',
    summary: 'open a saved recording in the dashboard',
    load: async () => (await import('./open.ts')).open,
  },
  {
    name: 'promises',
    chapter: 'Monitoring',
    summary: 'list the guarantees that Synod provides',
    load: async () => (await import('./promises.ts')).promises,
  },
  {
    name: 'new-app',
    chapter: 'Applications and data',
    summary: 'create an application from a template',
    load: async () => (await import('./new-app.ts')).newApp,
  },
  {
    name: 'app',
    chapter: 'Applications and data',
    summary: 'list, read and call the actors of an application',
    load: async () => (await import('./app.ts')).app,
  },
  {
    name: 'order',
    chapter: 'Applications and data',
    summary: 'run a checkout in the example shop',
    load: async () => (await import('./order.ts')).order,
  },
  {
    name: 'kv',
    chapter: 'Applications and data',
    summary: 'get, put, delete, compare and swap, or scan keys',
    load: async () => (await import('./kv.ts')).kv,
  },
  {
    name: 'tx',
    chapter: 'Applications and data',
    summary: 'run operations as one transaction',
    load: async () => (await import('./tx.ts')).tx,
  },
  {
    name: 'export',
    chapter: 'Applications and data',
    summary: 'export a consistent snapshot of a cluster or backup as NDJSON or SQLite',
    load: async () => (await import('./export.ts')).exportData,
  },
  {
    name: 'sql',
    chapter: 'Applications and data',
    summary: 'run a read-only SQL statement on a copy of the data',
    load: async () => (await import('./sql.ts')).sql,
  },
  {
    name: 'import',
    chapter: 'Applications and data',
    summary: 'load an export, JSON, CSV or SQL output into keyspaces or actors',
    load: async () => (await import('./import.ts')).importData,
  },
  {
    name: 'load',
    chapter: 'Testing',
    summary: 'generate load and measure throughput and latency',
    load: async () => (await import('./load.ts')).load,
  },
  {
    name: 'verify',
    chapter: 'Testing',
    summary: 'run a consistency check on a cluster, backup or history',
    load: async () => (await import('./verify.ts')).verify,
  },
  {
    name: 'fault',
    chapter: 'Testing',
    summary: 'inject or clear process, network and disk faults',
    load: async () => (await import('./fault.ts')).fault,
  },
  {
    name: 'story',
    chapter: 'Testing',
    summary: 'list or run fault scenarios',
    load: async () => (await import('./story.ts')).story,
  },
  {
    name: 'quorum',
    chapter: 'Testing',
    summary: 'benchmark read and write quorum sizes',
    load: async () => (await import('./quorum.ts')).quorum,
  },
  {
    name: 'sim',
    chapter: 'Testing',
    summary: 'run deterministic simulation tests or the model checker',
    load: async () => (await import('./sim.ts')).sim,
  },
  {
    name: 'lab',
    chapter: 'Testing',
    summary: 'find the shortest counterexample for a replication protocol',
    load: async () => (await import('./lab.ts')).lab,
  },
]
