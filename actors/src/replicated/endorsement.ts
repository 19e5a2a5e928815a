/** A follower's part of the confirmation of a linearizable read, which travels with the read (../paxos/SPEC.md, PX65). */
import type { Address } from '@synod/runtime/protocol'

/** After the read began, this voting member of a log had promised no ballot above `promise`. */
export interface Endorsement {
  /** The address also names the log, which changes with each reconfiguration. */
  readonly voter: Address
  readonly promise: { readonly round: number; readonly by: string }
}

/** Session → the log on its own node. */
export interface Endorse {
  readonly type: 'endorse'
  readonly tag: number
}

/** The response. It has no endorsement while the member does not vote. */
export interface Endorsed {
  readonly type: 'endorsed'
  readonly tag: number
  readonly endorsement?: Endorsement
}
