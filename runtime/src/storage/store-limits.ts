/** Limits that decide where a store on disk puts a turn and a row. */
import { maxRowBytes } from '../actor.ts'

export interface StoreLimits {
  /** Beyond this size, turns are moved into the table. The next open must read and move everything in the journal. */
  readonly journalBytes: number
  /** How much is moved together. A larger value costs less per row, but delays the commit that starts the move. */
  readonly moveBytes: number
  /** How many rows move with one commit, while the journal has less than twice its limit. */
  readonly rowsPerCommit: number
  /** A turn with more bytes bypasses the journal: its rows go directly into their table. */
  readonly turnBytes: number
  /** The longest row. */
  readonly rowBytes: number
  /** The bytes of a longer row lie in a separate table. */
  readonly largeBytes: number
}
export const storeLimits: StoreLimits = {
  journalBytes: 32 << 20,
  moveBytes: 256 << 10,
  rowsPerCommit: 500,
  turnBytes: 32 << 20,
  rowBytes: maxRowBytes,
  largeBytes: 64 << 10,
}
