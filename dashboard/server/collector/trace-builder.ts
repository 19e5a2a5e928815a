/** Fetches the records around a batch of requests from all nodes, and builds their traces. */
import { type BlockReader, type RecordingEntry, type Requested, selectTraces } from '@synod/cli/edge'
import { type Clocks, Recording, requestSpan, type Span, spansOf } from '@synod/cluster/recording'
import { createYielder } from '../traces/yield.ts'
import type { NodeRecordings, TimeRange } from './node-recordings.ts'
import { endOf } from './trace-budget.ts'

/** The value of `synod.incomplete_reason`. */
export const incompleteReasons = ['rate limit', 'records missing', 'too large', 'internal error'] as const
export type IncompleteReason = (typeof incompleteReasons)[number]

export interface CollectedTrace {
  /** The root is first. The linked trace of the later work is last. */
  readonly spans: readonly Span[]
  readonly incomplete?: IncompleteReason
}

export interface BuilderPorts {
  nodes(): readonly Pick<NodeRecordings, 'id' | 'records'>[]
  /** Only the launcher records when and why a node exited. */
  launcherEvents(range: TimeRange): Promise<readonly RecordingEntry[]>
  onError(what: string, error: unknown): void
}

interface Fetched {
  readonly blocks: readonly BlockReader[]
  /** By node: from when on its records are complete, by its own clock. */
  readonly completeFromMs: ReadonlyMap<string, number>
}

/** A trace includes the work in this time after the response. */
export const afterResponseMs = 1_000
/** For the error of a measured clock offset, and for an offset that is not measured yet. */
const marginMs = { measured: 100, unknown: 1_000 }
/** A record enters the archive within this time. */
const archivedWithinMs = 15_000
/** A wait may be explained by an exit this long before. */
const launcherLookBackMs = 10_000

export function rootOnly(request: Requested, incomplete: IncompleteReason): CollectedTrace {
  return marked([requestSpan(request)], {}, incomplete)
}

export class TraceBuilder {
  readonly #ports: BuilderPorts
  readonly #clocks: Record<string, Clocks[string]> = {}

  constructor(ports: BuilderPorts) {
    this.#ports = ports
  }

  /** Yields one trace for each request, in their order. `isArchived`: the nodes have archived all of them. */
  async *build(requests: readonly Requested[], isArchived: boolean): AsyncIterable<CollectedTrace> {
    const pause = createYielder()
    const { recording, fetched } = await this.#read(requests, isArchived, pause).catch(error => {
      // A restarted process would fail at the same records.
      this.#ports.onError('cannot decode the recordings', error)
      return { recording: undefined, fetched: undefined }
    })
    if (recording === undefined) return yield* requests.map(request => rootOnly(request, 'internal error'))
    const roots = new Map(recording.requests.map(root => [`${root.process} ${root.event}`, root]))
    for (const request of requests) {
      const root = roots.get(`${request.process} ${request.event}`)
      yield root === undefined ? rootOnly(request, 'records missing') : this.#trace(recording, root, fetched)
      await pause()
    }
  }

  async #read(
    requests: readonly Requested[],
    isArchived: boolean,
    pause: () => Promise<void>,
  ): Promise<{ recording: Recording; fetched: Fetched }> {
    const [fetched, events] = await Promise.all([
      this.#fetchAligned(requests, isArchived),
      this.#ports.launcherEvents({
        fromMs: Math.min(...requests.map(({ atMs }) => atMs)) - launcherLookBackMs,
        toMs: Math.max(...requests.map(endOf)) + afterResponseMs,
      }),
    ])
    const selected = await selectTraces(fetched.blocks, requests, pause)
    return { recording: await Recording.inSteps(entriesOf(selected, events), this.#clocks, pause), fetched }
  }

  #trace(recording: Recording, request: Requested, { completeFromMs }: Fetched): CollectedTrace {
    try {
      const { spans, explanation, left, nodes, hasAllNodes } = spansOf(recording, request)
      const isOverwritten = [...nodes].some(node => {
        const beganMs = request.atMs + (this.#clocks[request.node]?.[node]?.offsetMs ?? 0)
        return (completeFromMs.get(node) ?? Number.POSITIVE_INFINITY) > beganMs
      })
      const incomplete =
        isOverwritten || !hasAllNodes ? 'records missing' : left > 0 ? 'too large' : undefined
      return marked(spans, { 'synod.explanation': explanation }, incomplete)
    } catch (error) {
      this.#ports.onError(`cannot build a trace for ${request.path}`, error)
      return rootOnly(request, 'internal error')
    }
  }

  /** The offsets between the nodes' clocks arrive with the records, so a fetch with outdated offsets is repeated. */
  async #fetchAligned(requests: readonly Requested[], isArchived: boolean): Promise<Fetched> {
    const nodes = this.#ports.nodes()
    const assumed = nodes.map(({ id }) => this.#rangeOn(id, requests))
    const fetched = await this.#fetch(requests, isArchived)
    const wasRight = nodes.every(({ id }, at) => {
      const [range, { fromMs, toMs }] = [assumed[at] as TimeRange, this.#rangeOn(id, requests)]
      return range.fromMs <= fromMs + marginMs.measured / 2 && range.toMs >= toMs - marginMs.measured / 2
    })
    return wasRight ? fetched : this.#fetch(requests, isArchived)
  }

  async #fetch(requests: readonly Requested[], isArchived: boolean): Promise<Fetched> {
    const completeFromMs = new Map<string, number>()
    const ranges = this.#ports.nodes().map(node => ({ node, range: this.#rangeOn(node.id, requests) }))
    const parts = ranges.map(async ({ node, range }) => {
      const read = (file: 'detail' | 'kept', toMs: number) =>
        node.records(file, { ...range, toMs }).catch(error => {
          this.#ports.onError(`cannot read the recording of ${node.id}`, error)
          return undefined
        })
      const detail = isArchived ? [] : await read('detail', range.toMs)
      if (detail === undefined) return []
      const [first] = detail
      if (first !== undefined) completeFromMs.set(node.id, first.sequence === 1 ? 0 : first.beganMs)
      if ((completeFromMs.get(node.id) ?? Number.POSITIVE_INFINITY) <= range.fromMs) return detail
      // The archive may have a part of what the ring has overwritten.
      const archive = await read('kept', range.toMs + archivedWithinMs)
      if (isArchived && archive !== undefined) completeFromMs.set(node.id, 0)
      return [...(archive ?? []), ...detail]
    })
    const blocks = (await Promise.all(parts)).flat()
    for (const block of blocks) this.#learnClocks(block)
    return { blocks, completeFromMs }
  }

  /** The time of the requests and their later work, by the clock of this node. */
  #rangeOn(node: string, requests: readonly Requested[]): TimeRange {
    let [fromMs, toMs] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY]
    for (const request of requests) {
      const offsetMs = request.node === node ? 0 : this.#clocks[request.node]?.[node]?.offsetMs
      const margin = offsetMs === undefined ? marginMs.unknown : marginMs.measured
      fromMs = Math.min(fromMs, request.atMs + (offsetMs ?? 0) - margin)
      toMs = Math.max(toMs, endOf(request) + afterResponseMs + (offsetMs ?? 0) + margin)
    }
    return { fromMs, toMs }
  }

  #learnClocks(block: BlockReader): void {
    const note = [...block.notes()].findLast(({ name }) => name === 'clocks')
    const measured = (note?.attributes ?? block.about.clocks ?? {}) as Clocks[string]
    this.#clocks[block.node] = { ...this.#clocks[block.node], ...measured }
  }
}

function marked(
  [root, ...others]: readonly Span[],
  about: Span['attributes'],
  incomplete: IncompleteReason | undefined,
): CollectedTrace {
  const span = root as Span
  const mark = incomplete && { 'synod.complete': false, 'synod.incomplete_reason': incomplete }
  const spans = [{ ...span, attributes: { ...span.attributes, ...about, ...mark } }, ...others]
  return { spans, ...(incomplete && { incomplete }) }
}

function* entriesOf(
  blocks: readonly BlockReader[],
  more: readonly RecordingEntry[],
): Iterable<RecordingEntry> {
  for (const block of blocks) yield* block.entries()
  yield* more
}
