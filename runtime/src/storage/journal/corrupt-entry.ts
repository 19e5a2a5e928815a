/**
 * Explains the damage when the checksum of a turn in the journal does not match. There is one checksum for all rows
 * of a turn, because one per row would double the encoding cost of a commit. But a CRC is linear: the effect of a
 * flipped bit depends only on its distance from the end. So the difference of the checksums locates the bit, and with
 * it the row. Larger damage gives a difference that no single bit explains (except once in some 10,000 times), and
 * only names the actors.
 *
 * The bit is not flipped back: a file that lost one bit cannot be trusted, and other nodes have its data.
 */

import { dirname } from 'node:path'
import { corruptionRemedy } from '../../remedies.ts'
import { type Flip, flippedBit, isOneBit } from '../checksum.ts'
import { DamagedRow } from '../corruption.ts'
import { StorageError } from '../storage.ts'
import { decodeEntry, partAt } from './entry.ts'

/** A message must fit a line. */
const mostNamed = 5

export function missingTurn(file: string, turn: number): StorageError {
  return new StorageError(
    `${file}: turn ${turn} is missing from the journal; ${corruptionRemedy(dirname(file))}`,
  )
}

/** `difference`: the stored checksum against the one computed from the bytes. */
export function damagedTurn(file: string, turn: number, entry: unknown, difference: number): StorageError {
  if (!(entry instanceof Uint8Array)) return damaged(file, turn, 'it is not a binary value')
  if (isOneBit(difference)) return damaged(file, turn, 'a bit of its checksum is flipped')
  const flip = flippedBit(entry.byteLength, difference)
  const part = flip && partWith(entry, flip)
  if (part?.key !== undefined) return new DamagedRow(file, part.actor, part.key, turn)
  if (part) return damaged(file, turn, `a bit of the name or the deletions of actor ${part.actor} is flipped`)
  return damaged(file, turn, `its checksum does not match${carried(entry)}`)
}

function damaged(file: string, turn: number, what: string): StorageError {
  return new StorageError(
    `${file}: turn ${turn} is corrupt in the journal (${what}); ${corruptionRemedy(dirname(file))}`,
  )
}

function partWith(entry: Uint8Array, { at, mask }: Flip): ReturnType<typeof partAt> {
  const whole = Uint8Array.from(entry)
  whole[at] = (entry[at] ?? 0) ^ mask
  return unlessUnreadable(() => partAt(whole, at))
}

function carried(entry: Uint8Array): string {
  const actors = unlessUnreadable(() => decodeEntry(entry).actors.map(({ actor }) => actor))
  if (actors === undefined || actors.length === 0) return ''
  const others = actors.length - mostNamed
  const more = others > 0 ? ` and ${others} more` : ''
  return `; its readable part has rows of ${actors.slice(0, mostNamed).join(', ')}${more}`
}

/** Damaged bytes can hold anything, and reading them can throw anything. */
function unlessUnreadable<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
