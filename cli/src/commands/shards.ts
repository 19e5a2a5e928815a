/** `cluster shards`: the shard map. */
import type { Shard, ShardMap } from '@synod/actors'
import { position } from '@synod/cluster/text/format.ts'
import { askAny } from '../admin-client/ask-nodes.ts'
import { table } from '../program/output.ts'
import { queryCommand } from '../program/query-command.ts'

type Seen = ShardMap & { readonly source: 'directory' | 'configuration' }

export const shards = queryCommand<object, Seen>({
  examples: ['shards', 'shards --json'],
  fetch: found => askAny(found, '/map'),
  show(map) {
    const rows = [...shardsWithLog(map), ...shardsWithVotes(map)]
    const from =
      map.source === 'directory' ? '' : ' (the directory is unavailable; this map is from the configuration)'
    const body = table(rows, [
      { title: 'keyspace', value: row => row.keyspace },
      { title: 'shard', value: row => row.shard },
      { title: 'partition', value: row => row.partition },
      { title: 'from', value: row => position(row.from) },
      { title: 'to', value: row => position(row.to) },
      { title: 'group', value: row => (row.source ? `${row.source.group} → ${row.group}` : row.group) },
      { title: 'protocol', value: row => row.protocol },
      { title: 'members', value: row => row.members },
    ])
    return `epoch ${map.epoch}${from}\n${body}`
  },
})

interface Row extends Pick<Shard, 'shard' | 'from' | 'to' | 'source'> {
  readonly keyspace: string
  readonly partition: string
  readonly group?: string
  readonly protocol: string | undefined
  readonly members: string | undefined
}

function shardsWithLog({ keyspaces, groups }: ShardMap): Row[] {
  return Object.entries(keyspaces).flatMap(([keyspace, { partition, shards }]) =>
    shards.map(shard => {
      const group = groups[shard.group]
      return { ...shard, keyspace, partition, protocol: group?.protocol, members: group?.members.join(' ') }
    }),
  )
}

/** Their replicas vote instead of following a group's log. */
function shardsWithVotes({ registers = {} }: ShardMap): Row[] {
  return Object.entries(registers).flatMap(([keyspace, sets]) =>
    sets.map(({ set, from, to, votes, read, write }) => {
      const members = Object.entries(votes).map(([node, own]) => `${node}(${own})`)
      const needed = `votes: ${read} to read, ${write} to write`
      const row = { keyspace, partition: 'hash', shard: set, from, to, protocol: 'registers' }
      return { ...row, members: `${members.join(' ')} ${needed}` }
    }),
  )
}
