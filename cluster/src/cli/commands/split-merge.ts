/** `cluster split` and `cluster merge` change the boundaries of shards. No row moves. */
import { measuredWithinMs, orderAny } from '../../admin-client/ask-nodes.ts'
import type { MergeOrder, NewBounds, SplitOrder } from '../../node/shards/split-merge.ts'
import { position } from '../../text/format.ts'
import { type LookOptions, look } from '../query-command.ts'

export const split = look<LookOptions & { readonly at?: string }, NewBounds>({
  examples: ['split kv.2', 'split kv.0 --at 20261224~'],
  define(command) {
    command
      .argument('<shard>', 'shard name, as listed by `shards`')
      .option('--at <key>', 'first key of the new shard (default: the midpoint by data size)')
  },
  see: (found, { at }, [shard = '']) =>
    orderAny(
      found,
      '/split',
      { shard, ...(at !== undefined && { at }) } satisfies SplitOrder,
      'POST',
      measuredWithinMs,
    ),
  show,
})

export const merge = look<LookOptions, NewBounds>({
  examples: ['merge kv.2 kv.3'],
  define(command) {
    command
      .argument('<shard>', 'shard name, as listed by `shards`')
      .argument('<neighbour>', 'adjacent shard in the same replication group')
  },
  see: (found, _, [shard = '', other = '']) =>
    orderAny(found, '/merge', { shard, with: other } satisfies MergeOrder),
  show,
})

function show({ shards }: NewBounds): string {
  const lines = shards.map(
    ({ shard, from, to, group }) =>
      `shard ${shard} covers ${position(from)} to ${position(to)}, in group ${group}`,
  )
  return lines.join('\n')
}
