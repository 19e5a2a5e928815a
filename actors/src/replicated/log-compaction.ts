/** How much of its flushed prefix a log keeps (../paxos/SPEC.md, PX10, PX34, PX52, PX53). */
import type { Retention } from './log.ts'
import type { LogTuning } from './log-tuning.ts'

export interface RetainedLog {
  bytesAt(slot: number): number
  readonly bytes: number
  readonly base: number
  readonly chosen: number
  /** The last slot that is not in memory. */
  readonly evicted: number
  /** The last slot that the local replica no longer needs. */
  readonly limit: number
  /** The first slot that another member needs to catch up. */
  readonly firstLeased: number
  readonly retention: Retention | undefined
}

/** The disk space of a slot besides its value. */
const rowBytes = 80
/** Trimming reads the rows of evicted slots. */
const maxTrimReads = 2_000
const shortDiskBytes = 128 << 20
const minLogBytes = 256 << 10

/** The new base of a log, and what prevents compacting it down to its tail in this turn. */
export function compactionPoint(
  log: RetainedLog,
  tuning: LogTuning,
): { readonly base: number; readonly stoppedBy?: 'lease' | 'trimBytes' } {
  const {
    missingFrom = Infinity,
    leasedFrom = Infinity,
    purgeTo = 0,
    dataBytes = 0,
    freeBytes = Infinity,
    availableBytes = Infinity,
  } = log.retention ?? {}
  let { base, bytes } = log
  const diskBytes = (): number => bytes + (log.chosen - base) * rowBytes
  const maxDiskBytes = Math.max(
    minLogBytes,
    (freeBytes + diskBytes()) / (freeBytes < shortDiskBytes ? 16 : 2),
  )
  const maxMissedBytes = Math.min(dataBytes * (tuning.retainedShare ?? 0), (availableBytes + diskBytes()) / 4)
  const { maxRetainedSlots, maxRetainedBytes } = tuning
  const fits = (slots: number, valueBytes: number): boolean =>
    log.chosen - base <= slots && bytes <= valueBytes && diskBytes() <= maxDiskBytes
  while (base < log.limit && (base < purgeTo || !fits(tuning.tailSlots, tuning.tailBytes))) {
    const isLeased = base + 1 >= Math.min(log.firstLeased, leasedFrom)
    const isMissed = base >= purgeTo && base + 1 >= missingFrom && diskBytes() <= maxMissedBytes
    if ((isLeased || isMissed) && fits(maxRetainedSlots, maxRetainedBytes))
      return { base, stoppedBy: 'lease' }
    if (log.bytes - bytes >= tuning.trimBytes || Math.min(base, log.evicted) - log.base >= maxTrimReads)
      return { base, stoppedBy: 'trimBytes' }
    bytes -= log.bytesAt(++base)
  }
  return { base }
}
