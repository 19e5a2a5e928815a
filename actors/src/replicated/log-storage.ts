/** How every log names and reads its entries. */
import type { KeyRange, Rows } from '@synod/runtime/protocol'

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
