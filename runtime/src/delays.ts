/** How much its disk and its event loop delay a node, and when one node counts as slower than another. */

export interface Delays {
  /** The typical duration of a commit, or the age of a stalled one. */
  readonly diskMs: number
  /** For how long the event loop was blocked. Each pause fades within about 10 s. */
  readonly loopMs: number
}

export interface NodeDelays {
  readonly current: Delays
  /** Includes the worst delays of a slow period for a while after its end. */
  readonly recent: Delays
}

export type DelayCause = 'disk' | 'event loop'

/** Differences below these delays do not count. */
export const normalDelays: Delays = { diskMs: 15, loopMs: 270 }
export const slowFactor = 3

/** Whether a delay exceeds the normal one by this factor. */
export function isSlow({ diskMs, loopMs }: Delays, factor: number = slowFactor): boolean {
  return diskMs > factor * normalDelays.diskMs || loopMs > factor * normalDelays.loopMs
}

/** The cause by which `one` is much slower than `other`, if there is one. Undefined stands for normal delays. */
export function slowerBy(one: Delays | undefined, other: Delays = normalDelays): DelayCause | undefined {
  const exceeds = (delay: keyof Delays): boolean =>
    (one?.[delay] ?? 0) > slowFactor * Math.max(other[delay], normalDelays[delay])
  if (exceeds('diskMs')) return 'disk'
  return exceeds('loopMs') ? 'event loop' : undefined
}
