/** [OQ6] Scans and the snapshots of subscriptions are in row order, whereas the index of keys is in key order. */
import { actorIn, rowKey } from '../model/actors/keys.ts'

/**
 * The rows of a set of keys that follow the row `after`. The orders differ only for a key without a slash, whose row sorts
 * as if the key ended with one: `a` moves behind `a-1`. So only prefixes of the current key are held back.
 */
export function* inRowOrder(
  type: string,
  keysFrom: (from: string) => Iterable<string>,
  after = '',
): Generator<string, undefined> {
  const key = actorIn(after)?.key ?? ''
  const start = key === '' || key.includes('/') ? key : `${key}/`
  /** In descending order. */
  const held: string[] = []
  for (let length = 1; length < start.indexOf('/'); length++) {
    if (start.charAt(length) > '/') continue
    const [first] = keysFrom(start.slice(0, length))
    if (first === start.slice(0, length)) held.push(rowKey(type, first))
  }
  for (const next of keysFrom(start)) {
    const row = rowKey(type, next)
    while ((held.at(-1) ?? row) < row) yield held.pop() as string
    if (row > after) held.push(row)
  }
  yield* held.reverse()
}
