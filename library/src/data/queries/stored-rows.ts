/** Pages through the rows of a type without its definition. */
import { mergePages } from '@synod/actors'
import { type ActorQuery, pageLimits } from '@synod/cluster/node/routes/actor-messages.ts'
import type { Json } from '@synod/runtime/protocol'
import { GroupReader } from '../groups/pages.ts'
import { checkType } from '../model/actors/definition.ts'
import { rowKey } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
import { keyOf } from '../model/indexes/index-values.ts'
import { batchBytes } from '../replica/seek.ts'
import type { ListPorts } from './sources.ts'

export type TargetPorts = Pick<ListPorts, 'store' | 'groups' | 'members' | 'readPoints'>

/** One page of a type in key order. Each value is a stored row, or null if the actor has only counters. */
export async function seekRows(
  ports: TargetPorts,
  query: ActorQuery,
  caller: Caller,
  includesAfter = false,
): Promise<ReturnType<typeof mergePages>> {
  const { type, prefix = '', after, limit = pageLimits.default } = query
  checkType(type)
  const scope = { prefix: prefix.includes('/') ? rowKey(type, prefix) : '' }
  const targets = await ports.readPoints.targets(scope, caller)
  const seek = {
    from: after !== undefined && after >= prefix ? after + (includesAfter ? '' : '\0') : prefix,
    // Members take an upper bound for the end of a prefix with a final slash.
    to: undefined,
    reverse: false,
    index: undefined,
    withCounters: true,
    limit: limit + 1,
    maxBytes: batchBytes / targets.length,
  }
  const pages = await Promise.all(
    targets.map(async target => {
      const { items, more } = await new GroupReader(ports.members, target, { type, keys: '' }, caller).seek(
        seek,
      )
      const entries = items
        .map(({ row, kept }) => ({ key: keyOf(row), value: (kept ?? null) as unknown as Json, version: 0 }))
        .filter(({ key }) => key.startsWith(prefix))
      return { entries, more: more && entries.length === items.length }
    }),
  )
  return mergePages(pages, limit)
}

/** [SC5] An actor that has only counters counts too. */
export async function hasRows(ports: TargetPorts, type: string, caller: Caller): Promise<boolean> {
  return (await seekRows(ports, { type, limit: 1 }, caller)).entries.length > 0
}
