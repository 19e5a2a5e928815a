/** Which parts of its keys a group changes most: by shard, over the last minutes. */
import { askAny, Failure, type FoundCluster } from '@synod/cli'
import { z } from 'zod'
import { Unreadable, view } from '../views/view.ts'
import { type Heat, heatOf, heatSteps } from './heat.ts'

export interface HeatView extends Heat {
  /** By shard. */
  readonly keyspaces: Readonly<Record<string, string>>
}

interface ShardMap {
  readonly keyspaces: Readonly<
    Record<string, { readonly shards: readonly { readonly shard: string; readonly group: string }[] }>
  >
}

const stepMs = 5_000

export const heat = view({
  query: z.strictObject({ group: z.string(), at: z.coerce.number().optional() }),
  everyMs: stepMs,
  async read({ group, at }, { cluster, eventLogs }): Promise<HeatView> {
    const found = await cluster.running()
    if (found.nodes.length === 0) throw new Unreadable(503, 'No node is available.')
    const shards = await shardsOf(found, group)
    // Whole steps, so that only the last ones change.
    const toMs = Math.floor((at ?? cluster.nowMs) / stepMs) * stepMs
    const fromMs = toMs - heatSteps * stepMs
    const notes = await eventLogs.notesBetween(found.nodes, fromMs, toMs)
    return {
      ...heatOf(notes, [...shards.keys()], fromMs, stepMs),
      keyspaces: Object.fromEntries(shards),
    }
  },
})

/** Shard → keyspace. */
async function shardsOf(found: FoundCluster, group: string): Promise<ReadonlyMap<string, string>> {
  const { keyspaces } = await askAny<ShardMap>(found, '/map').catch((error: unknown) => {
    throw error instanceof Failure ? new Unreadable(404, 'The shard map is unavailable.') : error
  })
  return new Map(
    Object.entries(keyspaces).flatMap(([keyspace, { shards }]) =>
      shards.flatMap(one => (one.group === group ? [[one.shard, keyspace] as const] : [])),
    ),
  )
}
