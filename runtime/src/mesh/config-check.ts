/** Terms that all members must share, beyond cluster and secret (SPEC.md, MS16). The mesh carries them unread. */
import type { NodeId } from '../address.ts'
import { Refusal } from './close-codes.ts'

export interface Agreement {
  /** Told to a peer that has proved its identity. Must fit: see `termsFit`. */
  readonly terms: string
  /**
   * Returns the difference and what to change, or undefined if there is none. `theirs` may be from another release.
   */
  differs(peer: NodeId, theirs: string): string | undefined
}

/** Leaves room for the node's sightings in the same message of the handshake. */
const mostBytes = 8_192

export function termsFit(terms: string): boolean {
  return Buffer.byteLength(JSON.stringify(terms)) <= mostBytes
}

/**
 * Throws a `Refusal` if the terms differ. A peer of an earlier release tells no terms, so there is nothing to
 * compare.
 */
export function demandAgreement(agreement: Agreement | undefined, peer: NodeId, theirs: unknown): void {
  if (agreement === undefined || theirs === undefined) return
  if (typeof theirs !== 'string') throw new Refusal('notAFrame', 'the handshake terms are not a string')
  const difference = agreement.differs(peer, theirs)
  if (difference !== undefined) throw new Refusal('disagree', difference)
}
