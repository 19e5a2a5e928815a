/** The words of blocks and records; ../README.md has the format. */

export const magic = 0x53594e52
export const version = 2

/** Positions in the header of a block, in words; doubles at even positions. */
export const header = {
  magic: 0,
  version: 1,
  used: 2,
  left: 3,
  sequence: 4,
  monotonicMs: 6,
  wallMs: 8,
  words: 10,
}

export const kinds = {
  end: 0,
  text: 1,
  block: 2,
  handled: 3,
  sent: 4,
  received: 5,
  lost: 6,
  replied: 7,
  committed: 8,
  concerns: 9,
  request: 10,
  note: 11,
} as const

/** The first five: parts of the subject. The others have a meaning for one kind of record. */
export const flags = {
  transaction: 1,
  call: 2,
  slot: 4,
  term: 8,
  trace: 16,
  /** `handled` */
  wrote: 32,
  threw: 64,
  answered: 128,
  /** `committed`: turns ran meanwhile; the duration is in microseconds. */
  background: 32,
  long: 64,
  /** `concerns` */
  run: 32,
  /** `request` */
  sampled: 32,
  labelled: 64,
  kept: 128,
} as const

/** No record is longer, the texts that it defines included. */
export const maxRecordWords = 2_048
export const maxTextBytes = 200
export const maxNoteBytes = 2_000

/** No run is longer, so that a damaged one costs a reader little. */
export const maxPerRun = 256

/** Event numbers and positions stay below this number, so that both fit a small integer of either sign. */
export const numbersEnd = 2 ** 30

/** The words of a number up to 2^53, low and high. */
export const low = (value: number): number => value | 0
export const high = (value: number): number => Math.floor(value / 2 ** 32)
export const joined = (lower: number, upper: number): number => upper * 2 ** 32 + (lower >>> 0)

/** The position `index` messages after `first`. */
export function position(first: number, index: number): number {
  return -1 - ((-1 - first + index) % numbersEnd)
}

/** A duration as a word. */
export function nanoseconds(ms: number): number {
  return Math.min(ms * 1e6, 2 ** 31 - 1) | 0
}
