/**
 * Stops a validator that takes too much memory (../../../live/SPEC.md, LQ18). A schema library collects an issue for each invalid
 * field, so 60 kB of empty objects can take hundreds of megabytes. Standard Schema has no option to stop at the first issue. So
 * some fields of a large value are getters during the validation, which measure the heap.
 */
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8'

export const validationLimits = {
  /** The distance between two getters. A smaller value has none. */
  valuesPerCheck: 256,
  /** The growth of the heap at which a validation stops, unless its input is large enough to explain that. */
  maxBytes: Math.min(getHeapStatistics().heap_size_limit / 16, 128 << 20),
  maxBytesPerValue: 512,
} as const

type Field = readonly [owner: Record<string, unknown>, key: string | number]

/** Returns undefined if it has stopped `validate`. The caller must own `value`. */
export function validateWithinLimit<Result>(value: unknown, validate: () => Result): Result | undefined {
  const fields = sampleFields(value)
  if (fields.length === 0) return validate()
  const { maxBytes, maxBytesPerValue, valuesPerCheck } = validationLimits
  const maxGrowth = Math.max(maxBytes, maxBytesPerValue * valuesPerCheck * fields.length)
  const min = heapUsage()
  let isStopped = false
  let isOver = false
  const check = (): void => {
    // A getter remains if the schema has frozen its object.
    if (isOver) return
    const { oldBytes, totalBytes } = heapUsage()
    // A garbage collection during the validation would otherwise hide its growth.
    min.oldBytes = Math.min(min.oldBytes, oldBytes)
    min.totalBytes = Math.min(min.totalBytes, totalBytes)
    isStopped ||= Math.min(oldBytes - min.oldBytes, totalBytes - min.totalBytes) > maxGrowth
    if (isStopped) throw new RangeError('the validation takes too much memory')
  }
  const restores = fields.map(field => intercept(field, check))
  try {
    const result = validate()
    if (!isStopped) return result
    // Zod tries again asynchronously after an exception.
    if (result instanceof Promise) result.catch(() => undefined)
  } catch (error) {
    if (!isStopped) throw error
  } finally {
    isOver = true
    for (const restore of restores) restore()
  }
  return undefined
}

/**
 * Only what a validation retains raises both numbers. The garbage of a valid input dies in the young generation, and a collection
 * that promotes the objects of other code leaves the total unchanged.
 */
function heapUsage(): { oldBytes: number; totalBytes: number } {
  const usage = { oldBytes: 0, totalBytes: 0 }
  for (const { space_name: name, space_used_size: bytes } of getHeapSpaceStatistics()) {
    usage.totalBytes += bytes
    if (!name.startsWith('new_')) usage.oldBytes += bytes
  }
  return usage
}

/** The fields of the arrays and plain objects in a value, at regular distances. */
function sampleFields(value: unknown): Field[] {
  const fields: Field[] = []
  const pending = [value]
  /** Only for a value that is large, or has a cycle. */
  let seen: Set<unknown> | undefined
  let count = 0
  while (pending.length > 0) {
    const owner = pending.pop() as Field[0]
    if (typeof owner !== 'object' || owner === null || seen?.has(owner)) continue
    if (!Array.isArray(owner) && Object.getPrototypeOf(owner) !== Object.prototype) continue
    seen?.add(owner)
    for (const key of Array.isArray(owner) ? owner.keys() : Object.keys(owner)) {
      if (typeof owner[key] === 'object') pending.push(owner[key])
      if (++count % validationLimits.valuesPerCheck !== 0) continue
      fields.push([owner, key])
      seen ??= new Set([owner])
    }
  }
  return fields
}

/** Returns the function that makes it an ordinary field again. */
function intercept([owner, key]: Field, onRead: () => void): () => void {
  const original = Object.getOwnPropertyDescriptor(owner, key)
  if (original?.writable !== true) return () => undefined
  const get = (): unknown => {
    onRead()
    return original.value
  }
  Reflect.defineProperty(owner, key, { get, set: value => Object.assign(original, { value }) })
  return () => {
    if (Object.getOwnPropertyDescriptor(owner, key)?.get === get) Reflect.defineProperty(owner, key, original)
  }
}
