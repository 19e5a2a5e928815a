/** The rate measured by one load generator, and its latencies, at most a thousandth too high. */
import { createHistogram, type Histogram } from 'node:perf_hooks'
import type { Measured } from './figure.ts'

export class Latencies {
  readonly #microseconds = createHistogram()

  add(ms: number): void {
    this.#microseconds.record(Math.max(1, Math.round(ms * 1_000)))
  }

  longestMs(): number {
    return this.#microseconds.max / 1_000
  }

  measured(seconds: number): Measured {
    return { rate: this.#microseconds.count / seconds, ...percentilesOf(this.#microseconds) }
  }
}

export function percentilesOf(microseconds: Histogram): { readonly p50Ms: number; readonly p99Ms: number } {
  return { p50Ms: microseconds.percentile(50) / 1_000, p99Ms: microseconds.percentile(99) / 1_000 }
}
