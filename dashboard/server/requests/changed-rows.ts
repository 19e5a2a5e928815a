/** Maps the changes of a request to the rows that the Data page shows. */
import { actorIn, actorKeyspace } from '@synod/cli/edge'
import type { Change } from '@synod/cluster/recording'
import type { ShownChange } from '../../shared/request-trace/request-trace.ts'
import type { RowMask } from '../data/masks.ts'

/** Synod's own rows come last, after the rows that were too long to record, which are mostly the journals of runs. */
export async function shownChanges(
  changes: readonly Change[],
  mask: RowMask,
): Promise<readonly ShownChange[]> {
  const shown = await Promise.all(changes.map(change => shownChange(change, mask)))
  const rank = ({ isInternal, after }: ShownChange): number => (isInternal ? 2 : Number(after === undefined))
  return shown.sort((one, other) => rank(one) - rank(other))
}

async function shownChange(change: Change, mask: RowMask): Promise<ShownChange> {
  const [, keyspace = '', key = ''] = /^([^/]*)\/(.*)/s.exec(change.key) ?? []
  const actor = keyspace === actorKeyspace ? actorIn(key) : undefined
  if (actor === undefined) return { ...change, row: { keyspace, key } }
  if (/^(synod\.|[~#])/.test(actor.type))
    return { group: change.group, key: change.key, row: { keyspace, key }, isInternal: true }
  // Counters and collections have rows of their own, like `wallets#ledger[]`, whose key ends with the entry's position.
  const [type = '', part] = actor.type.split('#')
  const row = { type, key: part?.endsWith('[]') ? actor.key.replace(/\/[^/]*$/, '') : actor.key }
  const field = part ?? change.field?.replace(/^state\./, '')
  const shown = { ...change, row, ...(field !== undefined && { field }) }
  for (const side of ['before', 'after'] as const) {
    // If one side was too long to record, the other is the whole row.
    const value = field === undefined ? change[side] : { state: { [field]: change[side] } }
    const masked = (await mask(keyspace, key, value)) as { state: Record<string, Change['after']> }
    if (change[side] !== undefined)
      Object.assign(shown, { [side]: field === undefined ? masked : masked.state[field] })
  }
  return shown
}
