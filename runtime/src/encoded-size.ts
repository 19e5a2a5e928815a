/**
 * Compares a lower bound of the encoded size, without encoding, and visits at most `bytes` parts. A character counts as one
 * byte, although it takes up to three.
 */
export function exceedsEncodedSize(bytes: number, value: unknown): boolean {
  const objects: object[] = []
  let remaining = bytes - ownSize(value, objects)
  while (objects.length > 0 && remaining >= 0) {
    const object = objects.pop() as Record<string, unknown>
    if (Array.isArray(object))
      for (let at = 0; at < object.length; at++) remaining -= ownSize(object[at], objects)
    else for (const name in object) remaining -= ownSize(object[name], objects)
  }
  return remaining < 0
}

/** Without the parts of an object, which it adds to `objects`. */
function ownSize(part: unknown, objects: object[]): number {
  if (typeof part === 'string') return part.length
  if (typeof part !== 'object' || part === null) return 1
  if (ArrayBuffer.isView(part)) return part.byteLength
  objects.push(part)
  return 1
}
