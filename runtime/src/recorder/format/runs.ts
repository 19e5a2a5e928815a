/** Runs: records that differ only by numbers that rise by one are written as the first of them, with a count. */
import { flags, maxPerRun } from './layout.ts'

/**
 * Whether a record continues a run of `count` records: its transaction and its call are the next ones, and the rest of
 * its subject is the same. The subject goes from word `subject` to word `end` of both records.
 */
export function continues(
  words: Int32Array,
  run: number,
  record: number,
  subject: number,
  end: number,
  count: number,
): boolean {
  if (count === maxPerRun) return false
  const first = words[run] as number
  let part = subject
  if (((first >>> 8) & flags.transaction) !== 0) {
    if (!isNext(words, run + part, record + part, count)) return false
    part += 3
  }
  if (((first >>> 8) & flags.call) !== 0) {
    if (!isNext(words, run + part, record + part, count)) return false
    part += 3
  }
  for (; part < end; part++) if (words[run + part] !== words[record + part]) return false
  return true
}

/** An owner and a number of two words. At the end of the lower word, a new run begins. */
function isNext(words: Int32Array, run: number, record: number, count: number): boolean {
  return (
    words[run] === words[record] &&
    ((words[run + 1] as number) + count) >>> 0 === (words[record + 1] as number) >>> 0 &&
    words[run + 2] === words[record + 2]
  )
}

/**
 * The cause of an event of a run. `count` is negative if all have the same cause. Otherwise event numbers rise, and
 * positions on a link fall.
 */
export function causeIn(count: number, cause: number, index: number): number {
  if (count < 0 || cause === 0) return cause
  return cause > 0 ? cause + index : cause - index
}
