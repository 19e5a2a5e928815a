/**
 * Measures the live data in V8's heap right after each major collection, when it contains no garbage. The young
 * generation does not count, because it has a separate limit.
 */
import {
  constants,
  type NodeGCPerformanceDetail,
  type PerformanceEntry,
  PerformanceObserver,
  performance,
} from 'node:perf_hooks'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { HeapUse } from '../gossip/messages.ts'
import { oldLimitBytes, oldUsedBytes } from './heap-limit.ts'

/** The maximum share of time for forced collections. They pause the node, for a second at several gigabytes. */
const collectingShare = 1 / 50

/** The parts of the live data that their owners count themselves. */
export interface CountedBytes {
  /** Cached and dirty rows, and the waiting calls of an application. */
  readonly bufferBytes: number
  /** The entries of quorum keyspaces. */
  readonly quorumBytes: number
}

const nothingCounted: CountedBytes = { bufferBytes: 0, quorumBytes: 0 }

export class HeapGauge {
  readonly limitBytes = oldLimitBytes()
  readonly #observer: PerformanceObserver
  #collect: Collect | undefined
  readonly #count: () => CountedBytes
  #usedBytes = oldUsedBytes()
  /** At the last measurement. */
  #counted = nothingCounted
  #nextCollectionMs = Number.NEGATIVE_INFINITY

  constructor(count: () => CountedBytes = () => nothingCounted) {
    this.#count = count
    this.#observer = new PerformanceObserver(list => {
      if (list.getEntries().some(isMajor)) this.#measure()
    })
    this.#observer.observe({ entryTypes: ['gc'] })
  }

  use(): HeapUse {
    return { usedBytes: this.#usedBytes, limitBytes: this.limitBytes, bufferBytes: this.#counted.bufferBytes }
  }

  /** The estimated size of the quorum keyspaces at the last measurement. */
  get measuredQuorumBytes(): number {
    return this.#counted.quorumBytes
  }

  /** Forces a collection, which an idle V8 may omit for hours. Returns false if the last one was too recent. */
  collect(): boolean {
    if (performance.now() < this.#nextCollectionMs) return false
    this.collectNow()
    return true
  }

  /** For a caller that limits the frequency itself. */
  collectNow(): void {
    const startMs = performance.now()
    this.#collect ??= collector()
    this.#collect({ type: 'major' })
    const now = performance.now()
    this.#measure()
    this.#nextCollectionMs = now + (now - startMs) / collectingShare
  }

  stop(): void {
    this.#observer.disconnect()
  }

  #measure(): void {
    this.#usedBytes = oldUsedBytes()
    this.#counted = this.#count()
  }
}

type Collect = (options: { readonly type: 'major' }) => void

/** V8's own function, which collects at once. The flag is reset, or all later contexts and workers would have `gc`. */
function collector(): Collect {
  const exposed = (): Collect | undefined => runInNewContext('globalThis.gc')
  let collect = exposed()
  // Flags are process-wide, so a node in another thread may reset this one in between.
  for (let attempt = 0; attempt < 10 && collect === undefined; attempt++) {
    setFlagsFromString('--expose-gc')
    collect = exposed()
    setFlagsFromString('--no-expose-gc')
  }
  // Without it (`--expose-gc-as`), measurements include garbage until V8 collects by itself.
  return collect ?? (() => undefined)
}

function isMajor(entry: PerformanceEntry): boolean {
  const { detail } = entry as PerformanceEntry & { readonly detail: NodeGCPerformanceDetail }
  return detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR
}
