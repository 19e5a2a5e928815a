/** Lookups in sorted lists and in maps that the language lacks. */

/** Binary search: how many of the indexes below `length` satisfy `isBefore`. They must precede all that do not. */
export function partitionPoint(length: number, isBefore: (index: number) => boolean): number {
  let low = 0
  let high = length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (isBefore(middle)) low = middle + 1
    else high = middle
  }
  return low
}

/**
 * The value of `key`, which is first created if the map has none. Also for a `WeakMap`. A frequent caller passes a function that
 * is declared once, because a closure is allocated even if the map has the key.
 */
export function getOrCreate<Key, Value>(
  map: { get(key: Key): Value | undefined; set(key: Key, value: Value): unknown },
  key: NoInfer<Key>,
  create: (key: NoInfer<Key>) => NoInfer<Value>,
): Value {
  const known = map.get(key)
  if (known !== undefined) return known
  const value = create(key)
  map.set(key, value)
  return value
}
