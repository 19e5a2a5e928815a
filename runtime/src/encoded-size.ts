/**
 * Compares a lower bound of the encoded size, without encoding, and visits at most `bytes` parts. A character counts as one
 * byte, although it takes up to three.
 */
export function exceedsEncodedSize(bytes: number, value: unknown): boolean {
  const parts = [value]
  let remaining = bytes
  while (parts.length > 0 && remaining >= 0) {
    const part = parts.pop()
    if (typeof part === 'string') remaining -= part.length
    else if (ArrayBuffer.isView(part)) remaining -= part.byteLength
    else {
      remaining--
      if (typeof part === 'object' && part !== null)
        for (const field of Object.values(part)) parts.push(field)
    }
  }
  return remaining < 0
}
