/** Releases up to 0.7.0 identify an index function by an analysis of its code, and store the result. */
import type { Actor } from '../data/model/actors/definition.ts'
import type { IndexIdentity } from '../data/model/indexes/identity.ts'

/** [OQ9] Whether a replica can keep an index that such a release has stored. From 0.4.0 on, its fingerprint is an identity as JSON. */
export function isFingerprintOf({ versions, declared }: IndexIdentity, stored: string): boolean {
  if (!stored.startsWith('{')) return false
  const other: IndexIdentity = JSON.parse(stored)
  return other.versions === versions && other.declared === declared
}

/**
 * [UQ14] Whether a list of stored fields was recorded as computed, at the version that the definition still has. Releases up to 0.7.0
 * did so for every index of a type with `migrate`, and the steps that replace that function name only the fields that it changed.
 */
export function wasComputed(recorded: IndexIdentity, own: IndexIdentity, { definition }: Actor): boolean {
  const computed = own.versions.replace(/^fields(?=$| each)/, `fields ${definition.version ?? 1} 1`)
  return computed !== own.versions && recorded.versions === computed && recorded.source === own.source
}
