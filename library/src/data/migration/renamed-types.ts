/** [SC17] A renamed type would start without its actors. To notice that, the cluster records the types of the member that started last. */
import { hash32 } from '@synod/actors'
import { untilCommitted } from '@synod/cluster/client/optimistic-retry.ts'
import type { Actor } from '../model/actors/definition.ts'
import { keyspace } from '../model/actors/keys.ts'
import { typesOf } from '../model/actors/state-types.ts'
import type { Caller } from '../model/environment.ts'
import { valuesEqual } from '../model/values/value.ts'
import type { ListPorts } from '../queries/sources.ts'
import { hasRows } from '../queries/stored-rows.ts'
import type { Store } from '../store/store.ts'

/** Each type with a hash of the names of its fields, or of its name in an external schema. */
type MemberTypes = { readonly last: readonly (readonly [type: string, fields: number])[] }

const row = { keyspace, key: '/~member-types' }

function fieldsOf(actor: Actor): number {
  return hash32(JSON.stringify(actor.model ?? typesOf(actor).names.toSorted()))
}

export async function recordMemberTypes(
  store: Store,
  actors: readonly Actor[],
  caller: Caller,
): Promise<void> {
  const value: MemberTypes = { last: actors.map(actor => [actor.type, fieldsOf(actor)] as const).sort() }
  await untilCommitted(async () => {
    const [found] = await store.read([row], caller)
    const put = { op: 'put', ...row, value, version: found?.version ?? 0 } as const
    return { result: undefined, operations: valuesEqual(found?.value, value) ? [] : [put] }
  }, store.committer(caller))
}

/** By type, the reasons to refuse a member that starts with these definitions, beside those that it has `registered`. */
export async function renamedTypes(
  lists: ListPorts,
  actors: readonly Actor[],
  registered: ReadonlyMap<string, Actor>,
  caller: Caller,
): Promise<Map<string, string>> {
  const [found] = await lists.store.readRows([row], caller)
  const last = new Map((found?.value as MemberTypes | null)?.last)
  const added = actors.filter(({ type }) => !last.has(type))
  const reasons = new Map<string, string>()
  for (const [type, fields] of last) {
    if (registered.has(type) || actors.some(actor => actor.type === type)) continue
    const successor = added.find(actor => fieldsOf(actor) === fields)
    if (successor === undefined || !(await hasRows(lists, type, caller))) continue
    const problem = `${type}, which has stored actors and is no longer defined`
    reasons.set(
      successor.type,
      successor.model === undefined
        ? `${successor.type} has the fields of ${problem}. A type cannot be renamed, so restore ` +
            `type: '${type}'. If the two are unrelated, remove one and add the other in separate releases`
        : `${successor.type} replaces ${problem}. Restore the modelName of the model ${successor.model}`,
    )
  }
  return reasons
}
