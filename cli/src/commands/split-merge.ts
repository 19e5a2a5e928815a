/** `cluster split` and `cluster merge` change the boundaries of shards. No row moves. */

import type { MergeRequest, SplitMergeResult, SplitRequest } from '@synod/cluster/node/shards/split-merge.ts'
import { position } from '@synod/cluster/text/format.ts'
import { measuredWithinMs, orderAny } from '../admin-client/ask-nodes.ts'
import { type QueryCommandOptions, queryCommand } from '../program/query-command.ts'

export const split = queryCommand<QueryCommandOptions & { readonly at?: string }, SplitMergeResult>({
  examples: ['split kv.2', 'split kv.0 --at 20261224~'],
  define(command) {
    command
      .argument('<shard>', 'shard name, as listed by `shards`')
      .option('--at <key>', 'first key of the new shard (default: the midpoint by data size)')
  },
  fetch: (found, { at }, [shard = '']) =>
    orderAny(
      found,
      '/split',
      { shard, ...(at !== undefined && { at }) } satisfies SplitRequest,
      'POST',
      measuredWithinMs,
    ),
  show,
})

export const merge = queryCommand<QueryCommandOptions, SplitMergeResult>({
  examples: ['merge kv.2 kv.3'],
  define(command) {
    command
      .argument('<shard>', 'shard name, as listed by `shards`')
      .argument('<neighbour>', 'adjacent shard in the same replication group')
  },
  fetch: (found, _, [shard = '', other = '']) =>
    orderAny(found, '/merge', { shard, with: other } satisfies MergeRequest),
  show,
})

function show({ shards }: SplitMergeResult): string {
  const lines = shards.map(
    ({ shard, from, to, group }) =>
      `shard ${shard} covers ${position(from)} to ${position(to)}, in group ${group}`,
  )
  return lines.join('\n')
}
