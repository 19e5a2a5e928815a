/** Selects a page for a client that may only read, while a member of 0.3.0 is down, so that no replica is known to be current. */
import { actorIn } from '../../model/actors/keys.ts'
import type { Row } from '../../model/actors/row.ts'
import { keyOf } from '../../model/indexes/index-values.ts'
import type { Store } from '../../store/store.ts'
import { type PageRequest, scanRows } from '../remote-selection.ts'
import { Selection } from '../selection.ts'

/** `prefix`: of rows. The result is a snapshot only if it takes a single request. */
export async function scanLeaders(
  store: Store,
  prefix: string,
  { query, limit, caller }: PageRequest,
): Promise<Selection> {
  const selection = new Selection(query, limit)
  for (let after: string | undefined; ; ) {
    const { entries, more } = await store.scan(prefix, after, caller, scanRows)
    selection.apply(
      entries
        .filter(({ key }) => actorIn(key)?.type === query.actor.type)
        .map(({ key, value }) => ({ row: key, kept: value as unknown as Row, position: keyOf(key) })),
    )
    if (!more) return selection
    after = entries.at(-1)?.key
  }
}
