/** [UQ11] Finds the recorded constraints for which the groups would reject the writes of the checked code. */
import { constraintKeys, entriesOfRecord } from '@synod/actors'
import type { Actor } from '../model/actors/definition.ts'
import { keyspace } from '../model/actors/keys.ts'
import { describeMissing, missingConstraints, type StoredConstraint } from '../model/indexes/constraints.ts'
import type { Problems } from './problems.ts'
import type { Scanner } from './scanner.ts'

/** Resolves to all recorded constraints. */
export async function checkConstraints(
  actors: Iterable<Actor>,
  { call, lists }: Scanner,
  problems: Problems,
): Promise<readonly StoredConstraint[]> {
  const [found] = await call(caller =>
    lists.store.readRows([{ keyspace, key: constraintKeys[0] as string }], caller),
  )
  const entries = entriesOfRecord<StoredConstraint>(found?.value)
  for (const actor of actors) {
    for (const entry of missingConstraints(entries, actor))
      problems.add({ kind: 'definition', type: entry.type, name: entry.index }, [], describeMissing(entry))
  }
  return entries
}
