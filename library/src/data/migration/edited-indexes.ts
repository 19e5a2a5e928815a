/** [MG23] Finds the index functions that give other values than the running code, although they declare the same identity. */
import type { Group } from '../groups/groups.ts'
import type { BarrierTarget } from '../groups/pages.ts'
import { differsFrom } from '../groups/remote/index-comparisons.ts'
import { type IndexedRow, indexId, type QueryResponses } from '../groups/remote/protocol.ts'
import type { Actor } from '../model/actors/definition.ts'
import { declaredId } from '../model/indexes/identity.ts'
import { keyOf } from '../model/indexes/index-values.ts'
import { indexDefinitionOf } from '../replica/index-definitions.ts'
import type { NamedIndex } from '../replica/indexes.ts'
import type { MemberDefinitions } from './members.ts'
import type { Problems } from './problems.ts'
import type { Scanner } from './scanner.ts'

const pageRows = 1_000

export async function compareIndexes(
  actor: Actor,
  members: MemberDefinitions,
  scanner: Scanner,
  problems: Problems,
): Promise<void> {
  const { type, index: indexes = {}, indexVersions } = actor.definition
  const running = [...members.values()].flatMap(all => all?.find(one => one.type === type)?.indexes ?? [])
  for (const index of Object.keys(indexes)) {
    const { name, fingerprint, pure } = indexDefinitionOf(actor, index)
    if (pure || !running.some(other => other.storedName === name && other.fingerprint === fingerprint))
      continue
    const remedy = declaredId(actor, index)
      ? `change indexIds.${index}`
      : `set indexVersions: { ${index}: ${(indexVersions?.[index] ?? 1) + 1} }`
    const message = `the index gives other values than its stored entries, but declares no change: ${remedy}`
    for (const group of scanner.lists.groups.all)
      for await (const row of indexedRows({ actor, index }, group, scanner))
        if (differsFrom({ actor, index }, row))
          problems.add({ kind: 'index', type, name: index }, [keyOf(row.row)], message)
  }
}

/** None if no member of the group has the index. */
async function* indexedRows(
  { actor, index }: NamedIndex,
  group: Group,
  scanner: Scanner,
): AsyncGenerator<IndexedRow> {
  const { members, readPoints } = scanner.lists
  const { barrier } = readPoints.barriers({ prefix: '' }).find(one => one.group === group) as BarrierTarget
  const request = {
    barrier,
    type: 'indexedRows',
    index: indexId(actor, index),
    limit: pageRows,
    point: 0,
  } as const
  const isGood = ({ definitionId }: QueryResponses['indexedRows']): boolean => definitionId !== undefined
  for (let after: string | undefined, hasMore = true; hasMore; ) {
    const query = { ...request, after }
    const { items, more } = await scanner.call(caller =>
      members.until(group, caller, () => members.round(group, query, { isGood, dueAt: caller.dueAt })),
    )
    yield* items
    after = items.at(-1)?.row
    hasMore = more
    // A local replica responds without I/O.
    await scanner.pause()
  }
}
