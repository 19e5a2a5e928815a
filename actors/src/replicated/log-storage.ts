/** How every log names, reads and compacts its entries. */
import { type KeyRange, newestLevel, type Outbox, type Rows } from '@synod/runtime/protocol'
import type { LogTuning } from './log-tuning.ts'

const slotPrefix = 'slot/'
export const allSlots: KeyRange = { from: slotPrefix, to: 'slot0' }

/** [PX33] What a lagging replica gets in one event. It takes a few milliseconds to apply, even before JIT compilation. */
export const replayChunk = { chunkSlots: 8, chunkBytes: 8_192 } as const

export function slotKey(slot: number): string {
  return slotPrefix + String(slot).padStart(14, '0')
}

export function slotOf(key: string): number {
  return Number(key.slice(slotPrefix.length))
}

/** The rows of the slots that follow `after`, up to the first gap. */
export function storedRows<Row>(rows: Rows, after: number): Row[] {
  const found: Row[] = []
  for (const [key, row] of rows.entries({ from: slotKey(after + 1), to: allSlots.to })) {
    if (key !== slotKey(after + found.length + 1)) break
    found.push(row as Row)
  }
  return found
}

/**
 * A value may be a view into the frame or row that it arrived in, or into the encoder's buffer. It would keep all of
 * that in memory, so copy it (PX24). The host may use a subclass of bytes whose `slice` does not copy, as Node does.
 */
export function withoutFrame(value: Uint8Array): Uint8Array {
  return value.buffer.byteLength > 2 * value.byteLength ? Uint8Array.prototype.slice.call(value) : value
}

export interface RetainedLog {
  readonly entries: ReadonlyMap<number, { readonly value: { readonly length: number } }>
  readonly bytes: number
  readonly base: number
  readonly chosen: number
  /** The last slot that the local replica no longer needs. */
  readonly limit: number
  /** The first slot that another member needs to catch up. */
  readonly firstLeased: number
}

/** After a rollback, an earlier release loads the whole log into memory. */
const maxRollbackBytes = 128 << 20

/** [PX10, PX34] The new base of a log, and what prevents compacting it down to its tail in this turn. */
export function compactionPoint(
  log: RetainedLog,
  { tailSlots, tailBytes, maxRetainedSlots, maxRetainedBytes, trimBytes }: LogTuning,
  { level = newestLevel }: Pick<Outbox, 'level'>,
): { readonly base: number; readonly stoppedBy?: 'lease' | 'trimBytes' } {
  let { base, bytes } = log
  const maxLeasedBytes = level >= 3 ? maxRetainedBytes : Math.min(maxRetainedBytes, maxRollbackBytes)
  const exceeds = (maxSlots: number, maxBytes: number): boolean =>
    base < log.limit && (log.chosen - base > maxSlots || bytes > maxBytes)
  while (exceeds(tailSlots, tailBytes)) {
    if (base + 1 >= log.firstLeased && !exceeds(maxRetainedSlots, maxLeasedBytes))
      return { base, stoppedBy: 'lease' }
    if (log.bytes - bytes >= trimBytes) return { base, stoppedBy: 'trimBytes' }
    base++
    bytes -= log.entries.get(base)?.value.length ?? 0
  }
  return { base }
}
