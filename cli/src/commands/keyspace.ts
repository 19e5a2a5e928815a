/** `cluster keyspace`: keyspaces begin and end while the cluster serves. */

import type { ShardMap } from '@synod/actors'
import { keyspacesOf, settingsOf } from '@synod/cluster/config/stored-layout.ts'
import type { KeyspaceEnd, KeyspaceNow, KeyspaceOrder } from '@synod/cluster/node/keyspaces/keyspaces.ts'
import { askAny, orderAny } from '../admin-client/ask-nodes.ts'
import { findCluster, type WhereOptions } from '../admin-client/find-cluster.ts'
import type { CommandDefinition } from '../program/command.ts'
import { printResult, printRows } from '../program/output.ts'
import { clusterSubcommand } from '../program/query-command.ts'

interface Options extends WhereOptions {
  readonly groups?: string
  readonly withData?: true
  readonly json?: true
}

export const keyspace: CommandDefinition = {
  examples: [
    'keyspace add carts',
    'keyspace add carts --groups orders',
    'kv put ann \'["tea"]\' --keyspace carts',
    'keyspace list',
    'keyspace remove carts --with-data',
  ],
  define(command) {
    clusterSubcommand(command, 'add <name>', 'create a keyspace on existing replication groups')
      .option(
        '--groups <keyspace>',
        'keyspace whose groups to share; keys with the same first segment are colocated',
      )
      .action(add)
    clusterSubcommand(command, 'list', 'list keyspaces and their replication settings').action(list)
    clusterSubcommand(command, 'remove <name>', 'remove an empty keyspace')
      .option('--with-data', 'remove the keyspace even if it has rows, and delete them')
      .action(remove)
  },
}

const pathOf = (name: string) => `/keyspaces/${encodeURIComponent(name)}`

async function add(name: string, { groups, json, ...where }: Options): Promise<void> {
  const order: KeyspaceOrder = groups === undefined ? {} : { groups }
  const now = await orderAny<KeyspaceNow>(await findCluster(where), pathOf(name), order, 'PUT')
  printResult({ json }, now, `keyspace ${name} is ready, on the replication groups of ${now.groups}`)
}

async function list({ json, ...where }: Options): Promise<void> {
  const map = await askAny<ShardMap>(await findCluster(where), '/map')
  const rows = keyspacesOf(map).map(name => ({ name, ...settingsOf(map, name) }))
  printRows(rows, json, [
    { title: 'keyspace', value: row => row.name },
    { title: 'shards', right: true, value: row => row.shards },
    {
      title: 'groups',
      value: ({ groups }) => (typeof groups === 'string' ? `shared with ${groups}` : groups),
    },
    { title: 'replicas', right: true, value: row => row.replicas },
    { title: 'replication', value: row => row.replication },
  ])
}

async function remove(name: string, { withData, json, ...where }: Options): Promise<void> {
  const found = await findCluster(where)
  const path = `${pathOf(name)}${withData === true ? '?data=true' : ''}`
  const effect = `some rows of ${name} have been deleted: repeat the command to finish`
  let end = await orderAny<KeyspaceEnd>(found, path, undefined, 'DELETE')
  while (!end.isGone) end = await orderAny<KeyspaceEnd>(found, path, undefined, 'DELETE', undefined, effect)
  printResult({ json }, end, `keyspace ${name} removed`)
}
