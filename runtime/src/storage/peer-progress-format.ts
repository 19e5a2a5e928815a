/** The compact form in which a peer's progress is stored and sent. */
import type { Sighting } from './storage.ts'

export type PeerProgressFields = readonly [incarnation: string, turn: number, hearsay?: true]

export function encodeProgress({ incarnation, turn, hearsay }: Sighting): PeerProgressFields {
  return hearsay === true ? [incarnation, turn, true] : [incarnation, turn]
}

export function decodeProgress([incarnation, turn, hearsay]: PeerProgressFields): Sighting {
  return hearsay === true ? { incarnation, turn, hearsay } : { incarnation, turn }
}
