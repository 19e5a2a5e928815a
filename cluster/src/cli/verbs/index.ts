/**
 * All verbs, in the order of the help. A command loads only the verb it needs: the line for the help is here, the
 * rest in the verb's file.
 */
import type { Verb } from '../verb.ts'

export const chapters = ['Running', 'Looking', 'Using', 'Breaking and proving'] as const

export interface ListedVerb {
  readonly name: string
  readonly chapter: (typeof chapters)[number]
  readonly summary: string
  load(): Promise<Verb>
}

export const verbs: readonly ListedVerb[] = [
  {
    name: 'start',
    chapter: 'Running',
    summary: 'start a cluster on this machine',
    load: async () => (await import('./start.ts')).start,
  },
  {
    name: 'stop',
    chapter: 'Running',
    summary: 'end a cluster that was started with --detach',
    load: async () => (await import('./stop.ts')).stop,
  },
  {
    name: 'node',
    chapter: 'Running',
    summary: 'run one node of a cluster on several machines',
    load: async () => (await import('./node.ts')).node,
  },
  {
    name: 'dashboard',
    chapter: 'Running',
    summary: 'show a cluster on several machines, and keep its traces',
    load: async () => (await import('./dashboard.ts')).dashboard,
  },
  {
    name: 'link',
    chapter: 'Running',
    summary: 'let a browser see the cluster',
    load: async () => (await import('./link.ts')).link,
  },
  {
    name: 'token',
    chapter: 'Running',
    summary: 'let a program see the cluster, such as Prometheus or curl',
    load: async () => (await import('./token.ts')).token,
  },
  {
    name: 'backup',
    chapter: 'Running',
    summary: 'save everything in one file, while the cluster serves',
    load: async () => (await import('./backup.ts')).backup,
  },
  {
    name: 'upgrade',
    chapter: 'Running',
    summary: 'restart the nodes in turn, with the release that is installed',
    load: async () => (await import('./upgrade.ts')).upgrade,
  },
  {
    name: 'lead',
    chapter: 'Running',
    summary: 'let a node lead a group',
    load: async () => (await import('./lead.ts')).lead,
  },
  {
    name: 'join',
    chapter: 'Running',
    summary: 'add a node, which takes its part while the others serve',
    load: async () => (await import('./join.ts')).join,
  },
  {
    name: 'drain',
    chapter: 'Running',
    summary: 'let a node give its groups away, also one that is dead',
    load: async () => (await import('./drain.ts')).drain,
  },
  {
    name: 'replace',
    chapter: 'Running',
    summary: 'let a new node take the place of another one, also of one that is dead',
    load: async () => (await import('./replace.ts')).replace,
  },
  {
    name: 'place',
    chapter: 'Running',
    summary: 'move a group to other nodes, while it serves',
    load: async () => (await import('./place.ts')).place,
  },
  {
    name: 'move',
    chapter: 'Running',
    summary: 'move a shard to another group, or to a new one, while all serve',
    load: async () => (await import('./move.ts')).move,
  },
  {
    name: 'split',
    chapter: 'Running',
    summary: 'make two shards of one, so that a part can move',
    load: async () => (await import('./bounds.ts')).split,
  },
  {
    name: 'merge',
    chapter: 'Running',
    summary: 'make one shard of two neighbours',
    load: async () => (await import('./bounds.ts')).merge,
  },
  {
    name: 'balance',
    chapter: 'Running',
    summary: 'the work and the data of each node, and what moves to even them out',
    load: async () => (await import('./balance.ts')).balance,
  },
  {
    name: 'keyspace',
    chapter: 'Running',
    summary: 'add or remove a keyspace, while the cluster serves',
    load: async () => (await import('./keyspace.ts')).keyspace,
  },
  {
    name: 'saga',
    chapter: 'Running',
    summary: 'list, inspect, cancel, retry or skip the sagas of an application',
    load: async () => (await import('./saga.ts')).saga,
  },
  {
    name: 'status',
    chapter: 'Looking',
    summary: 'what is wrong and how to end it, and the state of the nodes',
    load: async () => (await import('./status.ts')).status,
  },
  {
    name: 'nodes',
    chapter: 'Looking',
    summary: 'each node, and its links to the others',
    load: async () => (await import('./nodes.ts')).nodes,
  },
  {
    name: 'groups',
    chapter: 'Looking',
    summary: 'the leader of each group, and the progress of its members',
    load: async () => (await import('./groups.ts')).groups,
  },
  {
    name: 'shards',
    chapter: 'Looking',
    summary: 'the group that holds each range of keys',
    load: async () => (await import('./shards.ts')).shards,
  },
  {
    name: 'actors',
    chapter: 'Looking',
    summary: 'every actor: waiting and handled messages, failures',
    load: async () => (await import('./actors.ts')).actors,
  },
  {
    name: 'txns',
    chapter: 'Looking',
    summary: 'transactions in progress, waiting, or in doubt',
    load: async () => (await import('./txns.ts')).txns,
  },
  {
    name: 'log',
    chapter: 'Looking',
    summary: 'the replicated log of a group: its newest slots, or a range',
    load: async () => (await import('./log.ts')).log,
  },
  {
    name: 'inspect',
    chapter: 'Looking',
    summary: "one actor's state, timers and rows",
    load: async () => (await import('./inspect.ts')).inspect,
  },
  {
    name: 'events',
    chapter: 'Looking',
    summary: 'the latest events: nodes that died, faults, leaders, failures',
    load: async () => (await import('./events.ts')).events,
  },
  {
    name: 'trace',
    chapter: 'Looking',
    summary: 'follow one request through all nodes, and see what took its time',
    load: async () => (await import('./trace.ts')).trace,
  },
  {
    name: 'traces',
    chapter: 'Looking',
    summary: 'the longest requests, or those that failed',
    load: async () => (await import('./traces.ts')).traces,
  },
  {
    name: 'record',
    chapter: 'Looking',
    summary: 'save what all nodes recorded in a file, to look at it elsewhere',
    load: async () => (await import('./record.ts')).record,
  },
  {
    name: 'open',
    chapter: 'Looking',
    summary: 'show a saved recording in the pages of the dashboard',
    load: async () => (await import('./open.ts')).open,
  },
  {
    name: 'promises',
    chapter: 'Looking',
    summary: 'the promises of Synod, and planned features',
    load: async () => (await import('./promises.ts')).promises,
  },
  {
    name: 'new-app',
    chapter: 'Using',
    summary: 'write a small application with an actor of its own',
    load: async () => (await import('./new-app.ts')).newApp,
  },
  {
    name: 'order',
    chapter: 'Using',
    summary: 'take an order through the shop, step by step',
    load: async () => (await import('./order.ts')).order,
  },
  {
    name: 'kv',
    chapter: 'Using',
    summary: 'get, put, delete, compare and swap, or scan keys',
    load: async () => (await import('./kv.ts')).kv,
  },
  {
    name: 'tx',
    chapter: 'Using',
    summary: 'run operations as one transaction',
    load: async () => (await import('./tx.ts')).tx,
  },
  {
    name: 'load',
    chapter: 'Breaking and proving',
    summary: 'run simulated users on the cluster and measure the results',
    load: async () => (await import('./load.ts')).load,
  },
  {
    name: 'verify',
    chapter: 'Breaking and proving',
    summary: 'prove that nothing was lost, doubled or left behind',
    load: async () => (await import('./verify.ts')).verify,
  },
  {
    name: 'fault',
    chapter: 'Breaking and proving',
    summary: 'kill, pause, cut off and delay nodes; undo it',
    load: async () => (await import('./fault.ts')).fault,
  },
  {
    name: 'story',
    chapter: 'Breaking and proving',
    summary: 'break something step by step, and see what was expected and what happened',
    load: async () => (await import('./story.ts')).story,
  },
  {
    name: 'quorum',
    chapter: 'Breaking and proving',
    summary: 'measure how many replicas should answer a read and a write',
    load: async () => (await import('./quorum.ts')).quorum,
  },
  {
    name: 'sim',
    chapter: 'Breaking and proving',
    summary: 'run the protocols through simulated histories with faults',
    load: async () => (await import('./sim.ts')).sim,
  },
  {
    name: 'lab',
    chapter: 'Breaking and proving',
    summary: 'the worst that can happen to a protocol, and the shortest way there',
    load: async () => (await import('./lab.ts')).lab,
  },
]
