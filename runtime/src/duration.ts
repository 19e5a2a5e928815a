/** Checks durations that an application sets. Node's timers silently treat an invalid duration as "at once". */
import { rangeError } from './errors.ts'

interface Bounds {
  /** Default: anything above 0. */
  readonly least?: number
  readonly most?: number
}

/** Returns the milliseconds, or throws a `RangeError` that names the option and the allowed values. */
export function milliseconds(option: string, given: unknown, bounds: Bounds = {}): number {
  const { least = Number.MIN_VALUE, most = Number.MAX_VALUE } = bounds
  if (typeof given === 'number' && given >= least && given <= most) return given
  const from = bounds.least === undefined ? 'above 0' : `from ${least}`
  const to = bounds.most === undefined ? '' : `, at most ${most}`
  const shown = typeof given === 'string' ? JSON.stringify(given.slice(0, 40)) : String(given)
  throw rangeError(`${option} is ${shown}: use a number of milliseconds ${from}${to}`)
}
