/** Decides, before the first write, with which definition an import checks the unique constraints of each type. */
import { constraintKeys, entriesOfRecord } from '@synod/actors'
import { Failure } from '@synod/cluster/process/failure.ts'
import { Counter } from '@synod/library/data/model/actors/counter.ts'
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import type { InitialStateRecord } from '@synod/library/data/model/actors/initial-state.ts'
import { keyspace } from '@synod/library/data/model/actors/keys.ts'
import {
  describeMissing,
  missingConstraints,
  type StoredConstraint,
} from '@synod/library/data/model/indexes/constraints.ts'
import { uniqueIndexesOf } from '@synod/library/data/model/indexes/markers.ts'
import { untag } from '@synod/library/data/model/values/tags.ts'
import type { Staging } from './staging.ts'
import { type RetryOptions, type Target, withRetries } from './target.ts'

export interface ConstrainedTypes {
  /** From `--module`. */
  readonly declared: Actor[]
  readonly standIns: Actor[]
}

/** Throws `Failure` if the groups would reject the rows of a type. */
export async function constrainedTypes(
  { actorTypes }: Staging,
  target: Target,
  module: readonly Actor[],
  retry: RetryOptions,
): Promise<ConstrainedTypes> {
  const types: ConstrainedTypes = { declared: [], standIns: [] }
  if (actorTypes.size === 0) return types
  const [found] = await withRetries(retry, () => target.read(keyspace, constraintKeys.slice(0, 1)))
  const entries = entriesOfRecord<StoredConstraint>(found?.value).filter(one => one.rejectsOtherWriters)
  for (const type of actorTypes) {
    const own = module.find(actor => actor.type === type)
    if (!entries.some(entry => entry.type === type) && !(own && uniqueIndexesOf(own).length > 0)) continue
    const actor = own ?? standInFor(type, entries, await target.initialState(type))
    const [missing] = missingConstraints(entries, actor)
    if (missing !== undefined)
      throw new Failure(own ? `--module: ${describeMissing(missing)}` : needsModule(missing))
    types[own ? 'declared' : 'standIns'].push(actor)
  }
  return types
}

function needsModule({ type, index }: StoredConstraint): string {
  return `only the application's code can check the unique index ${index} of ${type}: add --module with the file that exports the type`
}

/** A definition for the rows of a type without `--module`. It has the defaults of the type's recorded constraints. */
function standInFor(type: string, entries: readonly StoredConstraint[], record?: InitialStateRecord): Actor {
  const state: Record<string, unknown> = {}
  for (const name of Object.keys(record?.latest.counters ?? {})) state[name] = new Counter(0, {})
  for (const { recorded } of entries.filter(entry => entry.type === type)) {
    for (const [at, field] of recorded?.fields.entries() ?? []) {
      const path = field.split('.')
      let parent = state
      for (const name of path.slice(0, -1)) {
        parent[name] = Object(parent[name])
        parent = parent[name] as typeof state
      }
      parent[path.at(-1) as string] = (untag(recorded?.defaults) as unknown[])[at]
    }
  }
  // [SC5] These defaults do not show the types, so a schema looks up each field, and accepts any value.
  const validate = (value: unknown) => ({ value: Object.keys(state).map(name => Object(value)[name]) })
  const schema = { state: { '~standard': { validate } } }
  return { type, definition: { type, version: record?.version ?? 1, state: () => state, schema, on: {} } }
}
