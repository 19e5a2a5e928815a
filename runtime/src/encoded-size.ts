/**
 * Whether a value certainly takes more than `bytes` bytes once encoded. Nothing is encoded, and at most `bytes` parts
 * are looked at. A text counts one byte per character, though a character takes up to three.
 */
export function isLongerThan(bytes: number, value: unknown): boolean {
  const parts = [value]
  let left = bytes
  while (parts.length > 0 && left >= 0) {
    const part = parts.pop()
    if (typeof part === 'string') left -= part.length
    else if (ArrayBuffer.isView(part)) left -= part.byteLength
    else {
      left--
      if (typeof part === 'object' && part !== null)
        for (const field of Object.values(part)) parts.push(field)
    }
  }
  return left < 0
}
