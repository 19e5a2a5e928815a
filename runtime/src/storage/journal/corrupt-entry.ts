/**
 * Diagnoses a corrupt journal entry. All its rows share one checksum, because one per row would double the encoding cost of
 * a commit. But a CRC is linear, so the difference of the checksums locates a flipped bit, and with it the row. Wider
 * corruption matches no single bit (except about once in 10,000 cases), and the error names only the actors.
 *
 * The bit is not repaired: a file that lost one bit cannot be trusted, and other nodes have its data.
 */

import { dirname } from 'node:path'
import { corruptionRemedy } from '../../remedies.ts'
import { type Flip, flippedBit, isOneBit } from '../checksum.ts'
import { DamagedRow } from '../corruption.ts'
import { StoreDamaged } from '../storage.ts'
import { decodeEntry, partAt } from './entry.ts'

/** Keeps the message on one line. */
const maxNamedActors = 5

export function missingEntry(file: string, turn: number): StoreDamaged {
  return new StoreDamaged(
    `${file}: turn ${turn} is missing from the journal; ${corruptionRemedy(dirname(file))}`,
  )
}

/** `difference`: between the stored and the computed checksum. */
export function corruptEntry(file: string, turn: number, entry: unknown, difference: number): StoreDamaged {
  if (!(entry instanceof Uint8Array)) return corrupt(file, turn, 'it is not a binary value')
  if (isOneBit(difference)) return corrupt(file, turn, 'a bit of its checksum is flipped')
  const flip = flippedBit(entry.byteLength, difference)
  const part = flip && partWith(entry, flip)
  if (part?.key !== undefined) return new DamagedRow(file, part.actor, part.key, turn)
  if (part) return corrupt(file, turn, `a bit of the name or the deletions of actor ${part.actor} is flipped`)
  return corrupt(file, turn, `its checksum does not match${readableActors(entry)}`)
}

function corrupt(file: string, turn: number, what: string): StoreDamaged {
  return new StoreDamaged(
    `${file}: turn ${turn} is corrupt in the journal (${what}); ${corruptionRemedy(dirname(file))}`,
  )
}

function partWith(entry: Uint8Array, { at, mask }: Flip): ReturnType<typeof partAt> {
  const repaired = Uint8Array.from(entry)
  repaired[at] = (entry[at] ?? 0) ^ mask
  return unlessUnreadable(() => partAt(repaired, at))
}

function readableActors(entry: Uint8Array): string {
  const actors = unlessUnreadable(() => decodeEntry(entry).actors.map(({ actor }) => actor))
  if (actors === undefined || actors.length === 0) return ''
  const others = actors.length - maxNamedActors
  const more = others > 0 ? ` and ${others} more` : ''
  return `; its readable part has rows of ${actors.slice(0, maxNamedActors).join(', ')}${more}`
}

/** Decoding corrupt bytes can throw any error. */
function unlessUnreadable<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
