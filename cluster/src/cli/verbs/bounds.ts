/** `cluster split` and `cluster merge`: shards get other bounds. No row moves. */
import { measuredWithinMs, orderAny } from '../../admin-client/ask-nodes.ts'
import type { MergeOrder, NewBounds, SplitOrder } from '../../node/shards/bounds.ts'
import { position } from '../../recording/words.ts'
import { type LookOptions, look } from '../look.ts'

export const split = look<LookOptions & { readonly at?: string }, NewBounds>({
  examples: ['split kv.2', 'split kv.0 --at 20261224~'],
  define(command) {
    command
      .argument('<shard>', 'as `shards` lists them')
      .option(
        '--at <key>',
        'the new shard begins with this key (default: where half of the bytes lie before)',
      )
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
    command.argument('<shard>', 'as `shards` lists them').argument('<neighbour>', 'in the same group')
  },
  see: (found, _, [shard = '', other = '']) =>
    orderAny(found, '/merge', { shard, with: other } satisfies MergeOrder),
  show,
})

function show({ shards }: NewBounds): string {
  const lines = shards.map(
    ({ shard, from, to, group }) => `${shard} has ${position(from)} to ${position(to)}, in ${group}`,
  )
  return lines.join('\n')
}
