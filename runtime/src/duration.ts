/** Checks durations that an application sets. Node's timers silently treat an invalid duration as "at once". */
import { rangeError } from './errors.ts'

interface Bounds {
  /** Default: anything above 0. */
  readonly min?: number
  readonly max?: number
}

/** Returns the milliseconds, or throws a `RangeError` that names the option and the allowed values. */
export function milliseconds(option: string, given: unknown, bounds: Bounds = {}): number {
  const { min = Number.MIN_VALUE, max = Number.MAX_VALUE } = bounds
  if (typeof given === 'number' && given >= min && given <= max) return given
  const from = bounds.min === undefined ? 'above 0' : `from ${min}`
  const to = bounds.max === undefined ? '' : `, at most ${max}`
  const shown = typeof given === 'string' ? JSON.stringify(given.slice(0, 40)) : String(given)
  throw rangeError(`${option} is ${shown}: use a number of milliseconds ${from}${to}`)
}
