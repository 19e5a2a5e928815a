/** Maps the changes of a request to the rows that the Data page shows. */
import { actorIn, actorKeyspace } from '@synod/cli/edge'
import type { Change } from '@synod/cluster/recording'
import type { ShownChange } from '../../shared/request-trace/request-trace.ts'
import { withoutTags } from '../data/fields.ts'

/** The fields that say how an actor's row is encoded. Those of the application begin with `state.`. */
const encodingField = /^(form|taggedForm|isTagged|pageCursors(\..*)?|collections\..*\.isTagged)$/s

/** Synod's own rows come last, after the rows that were too long to record, which are mostly the journals of runs. */
export function shownChanges(changes: readonly Change[]): readonly ShownChange[] {
  const rank = ({ isInternal, after }: ShownChange): number => (isInternal ? 2 : Number(after === undefined))
  return changes.flatMap(shownChange).sort((one, other) => rank(one) - rank(other))
}

function shownChange(change: Change): ShownChange | [] {
  const [, keyspace = '', key = ''] = /^([^/]*)\/(.*)/s.exec(change.key) ?? []
  const actor = keyspace === actorKeyspace ? actorIn(key) : undefined
  if (actor === undefined) return { ...change, row: { keyspace, key } }
  if (/^(synod\.|[~#])/.test(actor.type))
    return { group: change.group, key: change.key, row: { keyspace, key }, isInternal: true }
  if (encodingField.test(change.field ?? '')) return []
  // Counters and collections have rows of their own, like `wallets#ledger[]`, whose key ends with the entry's position.
  const [type = '', part] = actor.type.split('#')
  const row = { type, key: part?.endsWith('[]') ? actor.key.replace(/\/[^/]*$/, '') : actor.key }
  const field = part ?? change.field?.replace(/\.\$(date|bigint)$/, '').replace(/^state\./, '')
  return { ...withoutTags(change), row, ...(field !== undefined && { field }) }
}
