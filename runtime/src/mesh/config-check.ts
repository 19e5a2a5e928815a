/** [MS16] Checks the configuration that all members must share. Its serialized form, `terms`, is opaque to the mesh. */
import type { NodeId } from '../address.ts'
import { Refusal } from './close-codes.ts'

export interface ConfigCheck {
  /** Sent to authenticated peers. Must satisfy `termsFit`. */
  readonly terms: string
  /** Describes the difference and its remedy, if there is one. `theirs` may be from another release. */
  differs(peer: NodeId, theirs: string): string | undefined
}

/** Leaves space for the peer progress in the same handshake message. */
const maxTermsBytes = 8_192

export function termsFit(terms: string): boolean {
  return Buffer.byteLength(JSON.stringify(terms)) <= maxTermsBytes
}

/** Throws a `Refusal` if the configurations differ. */
export function checkPeerConfig(check: ConfigCheck | undefined, peer: NodeId, theirs: unknown = ''): void {
  if (check === undefined) return
  if (typeof theirs !== 'string') throw new Refusal('notAFrame', 'the handshake terms are not a string')
  const difference = check.differs(peer, theirs)
  if (difference !== undefined) throw new Refusal('disagree', difference)
}
