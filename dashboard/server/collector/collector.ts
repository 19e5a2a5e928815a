/**
 * Pulls the kept records of all nodes, makes a trace of each kept request, and hands it on. Everything is bounded, and
 * done in short slices: the same process serves the pages.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { type BlockReader, logToStderr, type RecordingEntry, type Requested } from '@synod/cluster/edge'
import { type Clocks, Recording, type Span, spansOf } from '@synod/cluster/recording'
import type { NodeToken } from '../cluster/node-token.ts'
import { RecordingReader } from '../cluster/recording-reader.ts'
import { createYielder } from '../traces/yield.ts'
import { Choice } from './choice.ts'
import { type Awaited, endOf, Window } from './window.ts'

interface CollectedTrace {
  readonly request: Requested
  /** The root is first. */
  readonly spans: readonly Span[]
}

export interface CollectorOptions {
  /** All nodes, of which more may join. */
  readonly nodes: () => Promise<readonly { readonly id: string; readonly url: string }[]>
  readonly adminToken: NodeToken
  /** Where this dashboard is. Errors of the nodes name it. */
  readonly url: string
  /** The URL of the launcher's API, if the nodes have one. */
  readonly launcher: string | undefined
  /** Everything before this moment was collected by an earlier process. */
  readonly fromMs: number
  /** Whether an earlier process has stored this request. Asked for requests that ended before this one began. */
  readonly isStored: (request: Requested) => boolean
  readonly take: (traces: readonly CollectedTrace[]) => void
  /** Everything before this moment is handed on. */
  readonly done: (untilMs: number) => void
}

const roundMs = 2_000
/** After an outage, the past is read in steps, so that memory has room for it. */
const stepMs = 5_000
/** The nodes copy their parts of a story within this time. */
const settleMs = 3_000
/** A restarted node has the end of the stories that its death interrupted. */
const patienceMs = 10_000
const mostRecords = 300_000
/**
 * Traces are made together, because the records around them are decoded and ordered each time. Somebody may wait for a
 * trace that was asked for. Few records take no time, and many should not pile up.
 */
const batch = { askedMs: 4_000, othersMs: 10_000, fewRecords: 1_000, manyRecords: 50_000 }
const tracesAtOnce = 20
const mostSeen = 20_000
const mostComplaints = 20

interface Watched {
  readonly reader: RecordingReader
  answeredMs: number
  missedMs: number
}

export class Collector {
  readonly #options: CollectorOptions
  readonly #nodes: Watched[] = []
  readonly #choice = new Choice()
  readonly #window = new Window(mostRecords)
  readonly #clocks: Record<string, Clocks[string]> = {}
  readonly #seen = new Set<string>()
  readonly #complaints = new Set<string>()
  readonly #beganMs = nowMs()
  #untilMs: number
  #isStopped = false
  #made = 0
  #failed = 0

  constructor(options: CollectorOptions) {
    this.#options = options
    this.#untilMs = options.fromMs
  }

  async run(): Promise<void> {
    while (!this.#isStopped) {
      const began = performance.now()
      const isLive = await this.#round()
      if (isLive) await sleep(Math.max(0, roundMs - (performance.now() - began)), undefined, { ref: false })
    }
  }

  stop(): void {
    this.#isStopped = true
  }

  figures() {
    const missedBlocks = this.#nodes.reduce((sum, { reader }) => sum + reader.missedBlocks, 0)
    return {
      made: this.#made,
      dropped: this.#failed + this.#choice.dropped + this.#window.dropped,
      missedBlocks,
    }
  }

  async #meetNodes(): Promise<void> {
    const { nodes, url: dashboard, adminToken, fromMs } = this.#options
    const kept = new URLSearchParams({ file: 'kept', dashboard })
    for (const { id, url } of await nodes()) {
      if (this.#nodes.some(({ reader }) => reader.id === id)) continue
      const reader = new RecordingReader(id, [`${url}/admin/recording?${kept}`], adminToken)
      this.#nodes.push({ reader, answeredMs: fromMs, missedMs: Number.NEGATIVE_INFINITY })
    }
  }

  /** Returns whether it has reached the present. */
  async #round(): Promise<boolean> {
    await this.#meetNodes()
    const now = nowMs()
    const untilMs = Math.min(now, this.#untilMs + stepMs)
    const isLive = untilMs === now
    this.#untilMs = untilMs
    const found = await Promise.all(this.#nodes.map(node => this.#read(node, isLive)))
    for (const awaited of this.#choice.of(found.flat())) this.#window.await(awaited)
    const settledMs = this.#settledMs()
    if (this.#isWorthIt(settledMs)) await this.#assemble(this.#window.take(settledMs))
    this.#window.forget(untilMs)
    this.#options.done(this.#window.oldestMs ?? untilMs)
    return isLive
  }

  #isWorthIt(settledMs: number): boolean {
    const { size, oldestMs = settledMs, oldestAskedMs = settledMs } = this.#window
    if (size < batch.fewRecords || size > batch.manyRecords) return true
    return oldestMs < settledMs - batch.othersMs || oldestAskedMs < settledMs - batch.askedMs
  }

  /** Returns the requests that need a trace. */
  async #read(node: Watched, isLive: boolean): Promise<readonly Awaited[]> {
    const untilMs = this.#untilMs
    const blocks = await node.reader
      .read(this.#options.fromMs, isLive ? undefined : untilMs)
      .catch(error => this.#complain(`cannot read the recording of ${node.reader.id}`, error))
    if (blocks === undefined) {
      node.missedMs = untilMs
      return []
    }
    node.answeredMs = untilMs
    // In the past, a block may reach beyond the step. Its records and its requests count as read when they had settled.
    const readAt = (atMs: number) => Math.min(Math.max(untilMs, atMs + settleMs), nowMs())
    const breathe = createYielder()
    const found: Awaited[] = []
    for (const block of blocks) {
      this.#window.add(block, isLive ? untilMs : readAt(lastMsOf(block)))
      this.#clocks[block.node] = (block.about.clocks ?? {}) as Clocks[string]
      for (const request of block.requests()) {
        if (!request.kept || !this.#isNew(request)) continue
        found.push({ request, readMs: isLive ? untilMs : readAt(endOf(request)) })
      }
      await breathe()
    }
    return found
  }

  #isNew(request: Requested): boolean {
    const key = `${request.process} ${request.event}`
    if (this.#seen.has(key)) return false
    this.#seen.add(key)
    const [oldest] = this.#seen
    if (this.#seen.size > mostSeen && oldest !== undefined) this.#seen.delete(oldest)
    return endOf(request) > this.#beganMs || !this.#options.isStored(request)
  }

  /** All nodes that answer have told their part of the requests that were read before this moment. */
  #settledMs(): number {
    const answered = this.#nodes.map(({ answeredMs }) => answeredMs)
    const waitedFor = answered.filter(answeredMs => answeredMs > this.#untilMs - patienceMs)
    return Math.min(this.#untilMs, ...waitedFor) - settleMs
  }

  #trace(recording: Recording, { request, readMs }: Awaited): readonly Span[] {
    const beganMs = readMs - request.tookMs - settleMs
    const isComplete = this.#nodes.every(({ missedMs }) => missedMs < beganMs)
    try {
      return told(spansOf(recording, request), isComplete)
    } catch (error) {
      // The process would start again with the same request, and fail again.
      this.#complain(`cannot build a trace for ${request.path}`, error)
      this.#failed++
      return []
    }
  }

  /** Tells each kind of trouble once. */
  #complain(what: string, error: unknown): void {
    const { message, stack } = error as Error
    if (this.#complaints.size >= mostComplaints || this.#complaints.has(message)) return
    this.#complaints.add(message)
    logToStderr(`${what}: ${stack ?? message}`)
  }

  /** Only the launcher records when and why a node exited. */
  async #launcherEvents(due: readonly Awaited[]): Promise<readonly RecordingEntry[]> {
    const { launcher, adminToken } = this.#options
    if (launcher === undefined) return []
    const fromMs = Math.min(...due.map(({ request }) => request.atMs)) - patienceMs
    const blocks = await new RecordingReader('', [`${launcher}/api/recording`], adminToken)
      .read(fromMs, this.#untilMs)
      .catch(error => this.#complain("cannot read the launcher's event log", error))
    return blocks?.flatMap(block => [...block.entries()]) ?? []
  }

  async #assemble(due: readonly Awaited[]): Promise<void> {
    if (due.length === 0) return
    const breathe = createYielder()
    const entries = concat(this.#window.entries(), await this.#launcherEvents(due))
    const recording = await Recording.inSteps(entries, this.#clocks, breathe)
    for (let at = 0; at < due.length; at += tracesAtOnce) {
      const traces: CollectedTrace[] = []
      for (const awaited of due.slice(at, at + tracesAtOnce)) {
        traces.push({ request: awaited.request, spans: this.#trace(recording, awaited) })
        await breathe()
      }
      this.#options.take(traces)
      this.#made += traces.length
      await breathe()
    }
  }
}

/** The spans of a trace. Its root says in a sentence where the time went, and whether a node's part may be missing. */
function told(
  { spans: [root, ...others], explanation }: ReturnType<typeof spansOf>,
  isComplete: boolean,
): readonly Span[] {
  if (root === undefined) return []
  const about = { 'synod.explanation': explanation, ...(!isComplete && { 'synod.complete': false }) }
  return [{ ...root, attributes: { ...root.attributes, ...about } }, ...others]
}

function* concat<Item>(...lists: Iterable<Item>[]): Iterable<Item> {
  for (const list of lists) yield* list
}

function lastMsOf(block: BlockReader): number {
  let lastMs = 0
  for (const { atMs } of block.entries()) lastMs = atMs
  return lastMs
}

/** Like the wall clock, but it never goes back. */
function nowMs(): number {
  return performance.timeOrigin + performance.now()
}
