/** Evaluates an initial state with a clock that shows an earlier time. */
import type { Actor } from './definition.ts'
import { type InitialState, initialStateOf } from './initial-state.ts'

/** Longer than a year, and no multiple of a smaller unit. It goes back, because some generators of IDs remember the latest time. */
const sampleAgeMs = (((400 * 24 + 1) * 60 + 1) * 60 + 1) * 1_000
const maxClockReads = 10_000

/** [SC5] Evaluates the initial state at an earlier time, so that it differs even in a field that holds only the current day. */
export function sampleOf(actor: Actor): InitialState {
  // A value that `state` computes on its first call must not get the earlier time.
  const current = initialStateOf(actor)
  const clock = Date
  let reads = 0
  const now = (): number => {
    if (++reads > maxClockReads) throw new RangeError('the initial state waits for the clock')
    return clock.now() - sampleAgeMs
  }
  const earlierClock = new Proxy(clock, {
    get: (_, name) => (name === 'now' ? now : Reflect.get(clock, name)),
    construct: (_, args) => Reflect.construct(clock, args.length > 0 ? args : [now()]),
  })
  Reflect.set(globalThis, 'Date', earlierClock)
  try {
    return initialStateOf(actor)
  } catch {
    // A generator of IDs may reject a clock that goes back, or wait until it has caught up.
    return current
  } finally {
    Reflect.set(globalThis, 'Date', clock)
  }
}
