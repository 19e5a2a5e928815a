/**
 * The figures of all seconds, thinned to steps. They come in chunks of a fixed place in time, so that a page which
 * follows them gets only the last one again.
 */
import type { FigureName, Seconds, TapeNote } from '@synod/cluster/recording'

/** Steps in a chunk. */
export const chunkSteps = 32
const mostChunks = 1_000
/** In seconds. */
const patience = 2

/** For each step a value, or -1 for a gap. */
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

/** In milliseconds. A picture has some thousand pixels. */
const steps = [1, 2, 5, 10, 20, 30, 60, 120].map(seconds => seconds * 1_000)
const mostSteps = 1_000

export function stepFor(rangeMs: number): number {
  return steps.find(step => rangeMs / step <= mostSteps) ?? 120_000
}

export class Chunks {
  readonly #seconds: ReadonlyMap<string, Seconds>
  readonly #known = new Map<
    string,
    { readonly fromMs: number; readonly toMs: number; readonly chunk: Chunk }
  >()

  /** By node. */
  constructor(seconds: ReadonlyMap<string, Seconds>) {
    this.#seconds = seconds
  }

  /** By their numbers: chunk 7 begins `7 * chunkSteps` steps after 1970. */
  between(fromMs: number, toMs: number, stepMs: number): Record<string, Chunk> {
    const chunkMs = stepMs * chunkSteps
    const chunks: Record<string, Chunk> = {}
    for (let number = Math.floor(fromMs / chunkMs); number * chunkMs < toMs; number++) {
      chunks[number] = this.#chunk(number, stepMs)
    }
    return chunks
  }

  /** `notes`: what is new, in the order of time. */
  forget(notes: readonly TapeNote[]): void {
    const fromMs = (notes[0]?.atMs ?? 0) - 2_000
    const untilMs = notes.at(-1)?.atMs ?? 0
    for (const [key, known] of this.#known) {
      if (known.fromMs <= untilMs && known.toMs >= fromMs) this.#known.delete(key)
    }
  }

  #chunk(number: number, stepMs: number): Chunk {
    const key = `${stepMs} ${number}`
    const known = this.#known.get(key)
    if (known !== undefined) return known.chunk
    const fromMs = number * stepMs * chunkSteps
    const chunk = this.#make(fromMs / 1_000, stepMs / 1_000)
    this.#known.set(key, { fromMs, toMs: fromMs + stepMs * chunkSteps, chunk })
    const [oldest] = this.#known.keys()
    if (this.#known.size > mostChunks && oldest !== undefined) this.#known.delete(oldest)
    return chunk
  }

  /** The last second that all nodes have told which write at all. A sum without some of them would be too low. */
  #toldByAll(): number {
    const lasts = [...this.#seconds.values()].map(({ last }) => last)
    const newest = Math.max(...lasts)
    return Math.min(...lasts.filter(last => last >= newest - patience))
  }

  /** In seconds. */
  #make(from: number, step: number): Chunk {
    const nodes = [...this.#seconds.values()]
    const end = this.#toldByAll() + 1
    const row = (name: FigureName, of: readonly Seconds[], join: Join) =>
      Array.from({ length: chunkSteps }, (_, index) => {
        const begin = from + index * step
        return thinned(of, name, begin, of === nodes ? Math.min(end, begin + step) : begin + step, join)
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

/** Makes one value of those of a step: all nodes for each second. */
type Join = (seconds: readonly (readonly number[])[]) => number

const mean: Join = seconds => seconds.flat().reduce((all, value) => all + value, 0) / seconds.length
const highest: Join = seconds => Math.max(...seconds.flat())

function thinned(nodes: readonly Seconds[], name: FigureName, from: number, to: number, join: Join): number {
  const seconds: number[][] = []
  for (let second = from; second < to; second++) {
    const values = nodes.flatMap(node => node.at(second, name) ?? [])
    if (values.length > 0) seconds.push(values)
  }
  return seconds.length === 0 ? -1 : Number(join(seconds).toPrecision(3))
}
