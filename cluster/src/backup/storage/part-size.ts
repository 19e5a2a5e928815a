/** [BU137] The sizes of the parts of a multipart upload, which has at most 10,000. */

const mebibyte = 1 << 20
const minPartBytes = 8 * mebibyte
const equalParts = 9_000
/** With this size, the remaining parts take any upload beyond 484 GiB. */
const overflowPartBytes = 432 * mebibyte

/** `index` starts at 0. */
export function partBytes(index: number, estimatedBytes = 0): number {
  const planned = Math.ceil((2 * estimatedBytes) / equalParts / mebibyte) * mebibyte
  // An upload that is far larger than its estimate would run out of parts. Most servers accept larger ones.
  return Math.max(planned, index < equalParts ? minPartBytes : overflowPartBytes)
}
