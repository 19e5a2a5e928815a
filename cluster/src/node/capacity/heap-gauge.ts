/**
 * Measures how much of V8's heap is live data. Before a major collection, garbage cannot be distinguished from data,
 * so it measures right after each one. The young generation does not count, because its size is separate from the
 * limit.
 */
import {
  constants,
  type NodeGCPerformanceDetail,
  type PerformanceEntry,
  PerformanceObserver,
  performance,
} from 'node:perf_hooks'
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { oldLimitBytes } from './heap-limit.ts'
import type { HeapUse } from './policy.ts'

/** The largest share of time for collections on request. They stop the node, for a second at some gigabytes. */
const collectingShare = 1 / 50

export class HeapGauge {
  readonly limitBytes = oldLimitBytes()
  readonly #observer: PerformanceObserver
  #collect: Collect | undefined
  readonly #readBufferBytes: () => number
  #usedBytes = oldBytes()
  #bufferBytes = 0
  #restUntil = Number.NEGATIVE_INFINITY

  constructor(readBufferBytes: () => number = () => 0) {
    this.#readBufferBytes = readBufferBytes
    this.#observer = new PerformanceObserver(list => {
      if (list.getEntries().some(isMajor)) this.#measure()
    })
    this.#observer.observe({ entryTypes: ['gc'] })
  }

  use(): HeapUse {
    return { usedBytes: this.#usedBytes, limitBytes: this.limitBytes, bufferBytes: this.#bufferBytes }
  }

  /**
   * Measures again. Returns false if the last time was a moment ago. V8 by itself may not collect for hours if little
   * is written.
   */
  collect(): boolean {
    const begun = performance.now()
    if (begun < this.#restUntil) return false
    this.#collect ??= collector()
    this.#collect({ type: 'major' })
    const now = performance.now()
    this.#measure()
    this.#restUntil = now + (now - begun) / collectingShare
    return true
  }

  stop(): void {
    this.#observer.disconnect()
  }

  #measure(): void {
    this.#usedBytes = oldBytes()
    this.#bufferBytes = this.#readBufferBytes()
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

function oldBytes(): number {
  let bytes = 0
  for (const { space_name, space_used_size } of getHeapSpaceStatistics()) {
    if (!space_name.startsWith('new_')) bytes += space_used_size
  }
  return bytes
}
