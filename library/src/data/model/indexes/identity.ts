/** [OQ15, OQ17] Decides whether two definitions, of different processes or deployments, declare the same index. */
import { createHash } from 'node:crypto'
import { adapterIndexId } from '../../../upgrade/adapter-indexes.ts'
import type { Actor } from '../actors/definition.ts'
import { fieldIndexOf } from './field-index.ts'
import { declaredIndex } from './markers.ts'

/** It is sent and stored. */
export interface IndexIdentity {
  /** `version`, a constant 1 and the entry of `indexVersions`, followed by `each` for a multi-entry index. */
  readonly versions: string
  /** The entry of `indexIds`. */
  readonly declared: string | undefined
  /** The list of fields. For a function it is empty, or a digest of an earlier release, which is ignored. */
  readonly source: string
}

export interface IdentifiedIndex {
  readonly identity: IndexIdentity
  /** Indexes with equal keys are the same. */
  readonly key: string
}

const identities = new WeakMap<Actor, ReadonlyMap<string, IdentifiedIndex>>()
const fieldsMark = 'fields'

/** The index must exist. */
export function identityOf(actor: Actor, name: string): IdentifiedIndex {
  const known = identities.get(actor)?.get(name)
  if (known !== undefined) return known
  const identity = identityOfFields(actor, name) ?? identityOfFunction(actor, name)
  const text = `${identity.versions} ${identity.declared ?? identity.source}`
  const identified = { identity, key: createHash('sha256').update(text).digest('base64url').slice(0, 22) }
  identities.set(actor, new Map(identities.get(actor)).set(name, identified))
  return identified
}

/** [FI4] `versions` starts with a word, so it never equals that of a function. */
function identityOfFields(actor: Actor, name: string): IndexIdentity | undefined {
  const index = fieldIndexOf(actor, name)
  if (index === undefined) return undefined
  const computed = index.isComputed ? ` ${actor.definition.version ?? 1} 1` : ''
  const versions = `${fieldsMark}${computed}${eachSuffix(actor, name)}`
  const declared = versions === fieldsMark ? adapterIndexId(index.paths) : undefined
  return { versions: declared ? '1 1 1' : versions, declared, source: index.fields.join(', ') }
}

function identityOfFunction(actor: Actor, name: string): IndexIdentity {
  const { indexVersions, version = 1 } = actor.definition
  return {
    versions: `${version} 1 ${indexVersions?.[name] ?? 1}${eachSuffix(actor, name)}`,
    declared: declaredId(actor, name),
    source: '',
  }
}

function eachSuffix(actor: Actor, name: string): string {
  return declaredIndex(actor, name).isMultiEntry ? ' each' : ''
}

/** The entry of `indexIds`, with which the application vouches for the results of the index. */
export function declaredId({ definition: { indexIds = {} } }: Actor, name: string): string | undefined {
  return Object.hasOwn(indexIds, name) ? indexIds[name] : undefined
}

/** The identities of functions must be of indexes with the same name. */
export function isSameIndex(a: IndexIdentity, b: IndexIdentity): boolean {
  if (a.versions !== b.versions) return false
  if (a.declared !== undefined && b.declared !== undefined) return a.declared === b.declared
  return !a.versions.startsWith(fieldsMark) || a.source === b.source
}
