/** [OQ9, OQ15 to OQ17] Decides whether two definitions, of different processes or deployments, have the same index. */

import { createHash } from 'node:crypto'
import type { Actor } from '../actors/definition.ts'
import { initialStateOf } from '../actors/initial-state.ts'
import { collectionsOf } from '../collections/fields.ts'
import { adapterIndexId } from '../compat/adapter-indexes.ts'
import { fieldIndexOf } from '../indexes/field-index.ts'
import { declaredIndex, takesKey } from '../indexes/markers.ts'
import { tag } from '../values/tags.ts'
import type { AnyFunction } from './captured.ts'
import { digest } from './constants.ts'
import { type NormalForm, normalForm } from './normal-form.ts'
import { sourceDigest } from './source-digest.ts'

/** It is sent and stored. */
export interface IndexIdentity {
  /** `version`, `initialStateRevision` and the entry of `indexVersions`, followed by `each` for a multi-entry index. */
  readonly versions: string
  /** The entry of `indexIds`. */
  readonly declared: string | undefined
  readonly normalForm: string | undefined
  /** A digest of the function's text, or the list of fields. */
  readonly source: string
}

export interface AnalyzedFunction {
  readonly target: AnyFunction
  readonly arity: number
  readonly form: NormalForm
}

export interface IdentifiedIndex {
  readonly identity: IndexIdentity
  /** Indexes with equal keys are the same. */
  readonly key: string
  /** Why the function has no normal form. */
  readonly obstacle: string | undefined
}

/** It is computed at its first use, because a program may set captured variables after `join`. The index must exist. */
export const identityOf: PerIndex<IdentifiedIndex> = cached(
  (actor, name) => identifyFields(actor, name) ?? identify(actor, name),
)

/** Only for an index function. */
export const storedFingerprint: PerIndex<Fingerprint> = cached(fingerprintOf)

type PerIndex<Result> = (actor: Actor, name: string) => Result

function cached<Result>(compute: PerIndex<Result>): PerIndex<Result> {
  const byActor = new WeakMap<Actor, Map<string, Result>>()
  return (actor, name) => {
    const known = byActor.get(actor)?.get(name)
    if (known !== undefined) return known
    const result = compute(actor, name)
    byActor.set(actor, new Map(byActor.get(actor)).set(name, result))
    return result
  }
}

/** [FI4] `versions` starts with a word, so no earlier release takes a field index for one of its own. */
function identifyFields(actor: Actor, name: string): IdentifiedIndex | undefined {
  const index = fieldIndexOf(actor, name)
  if (index === undefined) return undefined
  const { version = 1, initialStateRevision = 1 } = actor.definition
  const computed = index.isComputed ? ` ${version} ${initialStateRevision}` : ''
  const versions = `fields${computed}${declaredIndex(actor, name).isMultiEntry ? ' each' : ''}`
  const source = index.fields.join(', ')
  // [BA10] These lists replace functions with the same entries, so members of both releases can serve each other.
  const declared = versions === 'fields' ? adapterIndexId(index.paths) : undefined
  const identity = { versions: declared ? '1 1 1' : versions, declared, normalForm: undefined, source }
  return { identity, key: digest(`${identity.versions} ${declared ?? source}`), obstacle: undefined }
}

function identify(actor: Actor, name: string): IdentifiedIndex & { readonly analyzed: AnalyzedFunction } {
  const { indexIds = {}, indexVersions, version = 1, initialStateRevision = 1 } = actor.definition
  const index = declaredIndex(actor, name)
  const target = index.target as AnyFunction
  const analyzed = analyze(target, takesKey(index) ? 2 : 1)
  const { form } = analyzed
  const identity = {
    // Earlier releases compare this field too, so they never serve a multi-entry index from one of theirs.
    versions: `${version} ${initialStateRevision} ${indexVersions?.[name] ?? 1}${index.isMultiEntry ? ' each' : ''}`,
    declared: Object.hasOwn(indexIds, name) ? indexIds[name] : undefined,
    normalForm: form.digest,
    source: sourceDigest(target),
  }
  const key = digest(`${identity.versions} ${identity.declared ?? identity.normalForm ?? identity.source}`)
  return { identity, key, obstacle: form.obstacle, analyzed }
}

function analyze(target: AnyFunction, arity: number): AnalyzedFunction {
  return { target, arity, form: normalForm(target, arity) }
}

/** The strongest evidence that both have decides. */
export function isSameIndex(a: IndexIdentity, b: IndexIdentity): boolean {
  const evidence = (['declared', 'normalForm'] as const).find(kind => a[kind] && b[kind]) ?? 'source'
  return a.versions === b.versions && a[evidence] === b[evidence]
}

interface StoredIdentity extends IndexIdentity {
  /** For `state` and `migrate`. One equal digest suffices, because `state` may capture the time of the start. */
  readonly inputs: readonly { readonly normalForm: string | undefined; readonly text: string }[]
  /** [SC7] A digest of the defaults of the fields that the index function reads, if those are known. */
  readonly defaults?: string | undefined
  /** Also if that is unknown. A change of captured values keeps the index, so its entries may come from earlier ones. */
  readonly stateHasCaptures?: true | undefined
}

export interface Fingerprint {
  readonly fingerprint: string
  /** The index function, `state` and, if it is defined, `migrate`, with the captured values of that time. */
  readonly functions: readonly AnalyzedFunction[]
  accepts(stored: string): boolean
}

function fingerprintOf(actor: Actor, name: string): Fingerprint {
  const { state, migrate } = actor.definition
  const others = (migrate === undefined ? [state] : [state, migrate]).map(input => analyze(input, 2))
  const inputs = [state, migrate].map((input, at) => ({
    normalForm: others[at]?.form.digest,
    text: digest(String(input)),
  }))
  const { identity, analyzed } = identify(actor, name)
  const own: StoredIdentity = {
    ...identity,
    inputs,
    defaults: defaultsDigest(actor, analyzed.form.fields),
    stateHasCaptures: others[0]?.form.hasCaptures !== false || undefined,
  }
  return {
    fingerprint: JSON.stringify(own),
    functions: [analyzed, ...others],
    accepts(stored) {
      if (!stored.startsWith('{')) return stored === textFingerprint(actor, name)
      const other: StoredIdentity = JSON.parse(stored)
      // Without captured values, no revalidation would correct those entries (OQ10).
      if (other.stateHasCaptures && !own.stateHasCaptures) return false
      const hasSameInputs = inputs.every(({ normalForm, text }, at) => {
        const before = other.inputs[at]
        if (text === before?.text) return true
        if (at === 0 && own.defaults !== undefined && own.defaults === other.defaults) return true
        return normalForm === undefined ? own.declared !== undefined : normalForm === before?.normalForm
      })
      return hasSameInputs && isSameIndex(own, other)
    },
  }
}

/** `state` contributes to an indexed state only the top-level fields that a row lacks, and the names of the collections. */
function defaultsDigest(actor: Actor, fields: readonly string[] | undefined): string | undefined {
  if (fields === undefined) return undefined
  try {
    const { fields: defaults, counters } = initialStateOf(actor)
    const kindOf = (name: string): unknown => {
      if (Object.hasOwn(defaults, name)) return [tag(defaults[name])]
      return Object.hasOwn(counters, name) ? 'counter' : collectionsOf(actor).includes(name)
    }
    return digest(JSON.stringify(fields.map(name => [name, kindOf(name)])))
  } catch {
    // `state` may use a variable that the program sets after `join`. Any change of it then causes a rebuild.
    return undefined
  }
}

/** As 0.3.0 stores it. */
function textFingerprint(actor: Actor, name: string): string {
  const { indexVersions, version = 1, migrate, state, initialStateRevision = 1 } = actor.definition
  const { target } = declaredIndex(actor, name)
  const parts = [target, indexVersions?.[name] ?? 1, version, migrate, state, initialStateRevision]
  return createHash('sha256')
    .update(JSON.stringify(parts.map(String)))
    .digest('base64url')
}
