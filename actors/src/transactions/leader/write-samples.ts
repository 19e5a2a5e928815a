/** [TX39] The leader samples the placements of its group's writes, for monitoring and rebalancing only. */
import type { Mark } from '../messages.ts'

export interface WriteSamples {
  /** The current period, and the previous one. */
  periods: readonly Period[]
}

interface Period {
  readonly sinceMs: number
  count: number
  /** A write is sampled if its hash is below this. */
  limit: number
  samples: (readonly [keyspace: string, at: number, hash: number])[]
}

const periodMs = 30_000
const maxSamples = 1_024
/** A shorter window gives unreliable rates. */
const minWindowMs = 1_000
const hashRange = 2 ** 32

export const noWriteSamples = (): WriteSamples => ({ periods: [] })

/** `at`: the `placement` of the key. */
export function sampleWrite(samples: WriteSamples, keyspace: string, at: number, nowMs: number): void {
  let period = samples.periods[0]
  if (period === undefined || nowMs - period.sinceMs > periodMs) {
    period = { sinceMs: nowMs, count: 0, limit: hashRange, samples: [] }
    samples.periods = [period, ...recent(samples, nowMs).slice(0, 1)]
  }
  // Fibonacci hashing: sampling every n-th write would miss periodic patterns.
  const hash = Math.imul(++period.count, 0x9e3779b9) >>> 0
  if (hash >= period.limit) return
  period.samples.push([keyspace, at, hash])
  if (period.samples.length < maxSamples) return
  const limit = period.limit / 2
  period.limit = limit
  period.samples = period.samples.filter(([, , own]) => own < limit)
}

const recent = ({ periods }: WriteSamples, nowMs: number) =>
  periods.filter(({ sinceMs }) => nowMs - sinceMs <= 2 * periodMs)

/** In writes per second. */
export function writeRates(samples: WriteSamples, nowMs: number): Mark[] {
  const periods = recent(samples, nowMs)
  const seconds = Math.max(minWindowMs, nowMs - (periods.at(-1)?.sinceMs ?? nowMs)) / 1_000
  return periods.flatMap(({ count, samples }) =>
    samples.map(([keyspace, at]): Mark => [keyspace, at, count / samples.length / seconds]),
  )
}
