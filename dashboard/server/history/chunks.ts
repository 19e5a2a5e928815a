/** Downsamples per-second metrics. Chunks have fixed time ranges, so a live page receives only the last one again. */
import type { EventLogNote, StatName, StatsRing } from '@synod/cluster/recording'

/** Steps in a chunk. */
export const chunkSteps = 32
const maxChunks = 1_000
const maxLagSeconds = 2

/** One value per step, or -1 for a gap. */
export interface Chunk {
  readonly requests: readonly number[]
  readonly checkouts: readonly number[]
  readonly refused: readonly number[]
  readonly p99Ms: readonly number[]
  readonly waitMs: readonly number[]
  readonly inDoubt: readonly number[]
  /** The requests per second of each node. */
  readonly load: Readonly<Record<string, readonly number[]>>
}

/** A chart is about a thousand pixels wide, so more steps would not be visible. */
const stepsMs = [1, 2, 5, 10, 20, 30, 60, 120].map(seconds => seconds * 1_000)
const maxSteps = 1_000

export function stepFor(rangeMs: number): number {
  return stepsMs.find(step => rangeMs / step <= maxSteps) ?? 120_000
}

export class Chunks {
  readonly #seconds: ReadonlyMap<string, StatsRing>
  readonly #cached = new Map<
    string,
    { readonly fromMs: number; readonly toMs: number; readonly chunk: Chunk }
  >()

  /** By node. */
  constructor(seconds: ReadonlyMap<string, StatsRing>) {
    this.#seconds = seconds
  }

  /** By chunk number: chunk 7 starts `7 * chunkSteps` steps after the Unix epoch. */
  between(fromMs: number, toMs: number, stepMs: number): Record<string, Chunk> {
    const chunkMs = stepMs * chunkSteps
    const chunks: Record<string, Chunk> = {}
    for (let number = Math.floor(fromMs / chunkMs); number * chunkMs < toMs; number++) {
      chunks[number] = this.#chunk(number, stepMs)
    }
    return chunks
  }

  /** `notes`: the new entries, oldest first. */
  invalidate(notes: readonly EventLogNote[]): void {
    const fromMs = (notes[0]?.atMs ?? 0) - 2_000
    const untilMs = notes.at(-1)?.atMs ?? 0
    for (const [key, cached] of this.#cached) {
      if (cached.fromMs <= untilMs && cached.toMs >= fromMs) this.#cached.delete(key)
    }
  }

  #chunk(number: number, stepMs: number): Chunk {
    const key = `${stepMs} ${number}`
    const cached = this.#cached.get(key)
    if (cached !== undefined) return cached.chunk
    const fromMs = number * stepMs * chunkSteps
    const chunk = this.#build(fromMs / 1_000, stepMs / 1_000)
    this.#cached.set(key, { fromMs, toMs: fromMs + stepMs * chunkSteps, chunk })
    const [oldest] = this.#cached.keys()
    if (this.#cached.size > maxChunks && oldest !== undefined) this.#cached.delete(oldest)
    return chunk
  }

  /** The last second that all active nodes have reported. A later sum would be too low. */
  #lastCompleteSecond(): number {
    const lasts = [...this.#seconds.values()].map(({ last }) => last)
    const newest = Math.max(...lasts)
    return Math.min(...lasts.filter(last => last >= newest - maxLagSeconds))
  }

  /** In seconds. */
  #build(from: number, step: number): Chunk {
    const nodes = [...this.#seconds.values()]
    const end = this.#lastCompleteSecond() + 1
    const row = (name: StatName, of: readonly StatsRing[], aggregate: Aggregate) =>
      Array.from({ length: chunkSteps }, (_, index) => {
        const start = from + index * step
        return downsample(
          of,
          name,
          start,
          of === nodes ? Math.min(end, start + step) : start + step,
          aggregate,
        )
      })
    return {
      requests: row('requests', nodes, mean),
      checkouts: row('checkouts', nodes, mean),
      refused: row('refused', nodes, mean),
      p99Ms: row('p99Ms', nodes, highest),
      waitMs: row('waitMs', nodes, highest),
      inDoubt: row('inDoubt', nodes, mean),
      load: Object.fromEntries(
        [...this.#seconds].map(([node, seconds]) => [node, row('requests', [seconds], mean)]),
      ),
    }
  }
}

/** Reduces a step to one value. Each second has one value per node. */
type Aggregate = (seconds: readonly (readonly number[])[]) => number

const mean: Aggregate = seconds => seconds.flat().reduce((all, value) => all + value, 0) / seconds.length
const highest: Aggregate = seconds => Math.max(...seconds.flat())

function downsample(
  nodes: readonly StatsRing[],
  name: StatName,
  from: number,
  to: number,
  aggregate: Aggregate,
): number {
  const seconds: number[][] = []
  for (let second = from; second < to; second++) {
    const values = nodes.flatMap(node => node.at(second, name) ?? [])
    if (values.length > 0) seconds.push(values)
  }
  return seconds.length === 0 ? -1 : Number(aggregate(seconds).toPrecision(3))
}
