/** Derives the throughput of queues from their `admitted` counters. */
import type { QueueStatus } from '@synod/cli'

interface Sample {
  readonly atMs: number
  readonly admitted: ReadonlyMap<string, number>
}

export interface Throughput {
  /** The period that the rates cover. */
  readonly windowMs: number
  /** By queue. Empty until there are two samples. */
  readonly perSecond: ReadonlyMap<string, number>
}

const maxWindowMs = 60_000
const minIntervalMs = 1_000

export class ThroughputMeter {
  #samples: Sample[] = []

  /** `atMs`: of a monotonic clock. */
  sample(queues: readonly Pick<QueueStatus, 'name' | 'admitted'>[], atMs: number): Throughput {
    const current = { atMs, admitted: new Map(queues.map(({ name, admitted }) => [name, admitted])) }
    // A restore sets the counters back.
    const precedes = (sample: Sample): boolean =>
      queues.every(({ name, admitted }) => (sample.admitted.get(name) ?? 0) <= admitted)
    this.#samples = this.#samples.every(precedes)
      ? this.#samples.filter(sample => atMs - sample.atMs <= maxWindowMs)
      : []
    const [first = current] = this.#samples
    if (this.#samples.every(sample => atMs - sample.atMs >= minIntervalMs)) this.#samples.push(current)
    const windowMs = atMs - first.atMs
    if (windowMs < minIntervalMs) return { windowMs: 0, perSecond: new Map() }
    const rates = queues.map(({ name, admitted }): [string, number] => [
      name,
      (1_000 * (admitted - (first.admitted.get(name) ?? 0))) / windowMs,
    ])
    return { windowMs, perSecond: new Map(rates) }
  }
}
