/** [LG5] Estimates the heap that a row takes in a release that keeps all rows in memory. */

/** A map entry, a place in the sorted keys, and the header of the key. */
const rowOverheadBytes = 64
const slotBytes = 8
const outsideLatin1 = /[\u0100-\uffff]/

/** 0 for a deleted row. The value must be encodable, and so has no cycles. */
export function rowHeapBytes(key: string, value: unknown): number {
  if (value === undefined) return 0
  let bytes = rowOverheadBytes + key.length
  const pending: unknown[] = [value]
  while (pending.length > 0) {
    const next = pending.pop()
    if (typeof next === 'string') bytes += 2 * slotBytes + next.length * (outsideLatin1.test(next) ? 2 : 1)
    if (typeof next !== 'object' || next === null) continue
    const children = childrenOf(next)
    bytes += slotBytes * (children.length + (Array.isArray(next) ? 6 : 3))
    for (const child of children) pending.push(child)
  }
  return bytes
}

function childrenOf(value: object): readonly unknown[] {
  if (Array.isArray(value)) return value
  if (value instanceof Map || value instanceof Set) return [...value]
  // The contents of a buffer are outside the heap.
  return ArrayBuffer.isView(value) ? [] : Object.values(value)
}
