/**
 * Follows the requests of all nodes, and hands on a trace for each one that is exported or stored. All work is bounded,
 * and done in short slices, because the same process serves the pages.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { logToStderr, type RecordingEntry, type Requested } from '@synod/cli/edge'
import { isDashboardPoll, type Span } from '@synod/cluster/recording'
import type { NodeToken } from '../cluster/node-token.ts'
import { RecordingReader } from '../cluster/recording-reader.ts'
import { createYielder } from '../traces/yield.ts'
import { Choice } from './choice.ts'
import { NodeRecordings, type Progress, type TimeRange } from './node-recordings.ts'
import { endOf, TraceBudget } from './trace-budget.ts'
import {
  afterResponseMs,
  type CollectedTrace,
  type IncompleteReason,
  incompleteReasons,
  rootOnly,
  TraceBuilder,
} from './trace-builder.ts'

export interface CollectorOptions {
  /** All nodes, of which more may join. */
  readonly nodes: () => Promise<readonly { readonly id: string; readonly url: string }[]>
  readonly adminToken: NodeToken
  /** Where this dashboard is. Errors of the nodes name it. */
  readonly url: string
  /** The URL of the launcher's API, if the nodes have one. */
  readonly launcher: string | undefined
  /** What an earlier process has collected. A node without progress is read from `fromMs` on. */
  readonly resume: { readonly fromMs: number; readonly nodes: Readonly<Record<string, Progress>> }
  readonly isExported: (request: Requested) => boolean
  readonly isStored: (request: Requested) => boolean
  readonly store: (traces: readonly (readonly Span[])[]) => void
  readonly export: (traces: readonly (readonly Span[])[]) => void
  /** All requests up to here are handed on. */
  readonly done: (nodes: Readonly<Record<string, Progress>>) => void
}

export interface CollectorFigures {
  readonly made: number
  readonly incomplete: Readonly<Record<IncompleteReason, number>>
  /** Requests above the rate of the built-in store. It gets only those that the nodes archive. */
  readonly unstored: number
  /** Archived requests that deserved a trace, but were too many. */
  readonly dropped: number
  readonly missedBlocks: number
}

interface Wanted {
  readonly request: Requested
  readonly isStored: boolean
  readonly isExported: boolean
}
type Built = Omit<Wanted, 'request'> & CollectedTrace

/** The nodes archive their parts of a trace within this many rounds of each other. */
const archiveRounds = 4
/** The records of a batch are in memory together. */
const maxBatch = { requests: 400, spanMs: 10_000 }
const membersEveryMs = 3_000
const tracesAtOnce = 25
const rootsAtOnce = 500
const maxComplaints = 20

export class Collector {
  readonly #options: CollectorOptions
  readonly #nodes: NodeRecordings[] = []
  readonly #budget = new TraceBudget()
  readonly #choice = new Choice()
  readonly #builder: TraceBuilder
  readonly #complaints = new Set<string>()
  readonly #incomplete = Object.fromEntries(incompleteReasons.map(reason => [reason, 0])) as Record<
    IncompleteReason,
    number
  >
  readonly #startedMs = Date.now()
  readonly #stop = new AbortController()
  #running: Promise<void> | undefined
  #made = 0
  #unstored = 0

  constructor(options: CollectorOptions) {
    this.#options = options
    this.#builder = new TraceBuilder({
      nodes: () => this.#nodes,
      launcherEvents: range => this.#launcherEvents(range),
      onError: (what, error) => this.#complain(what, error),
    })
  }

  start(): void {
    this.#running = this.#run()
  }

  /** Resolves when the requests that have ended by now are handed on. */
  async stop(): Promise<void> {
    this.#stop.abort()
    await this.#running
  }

  figures(): CollectorFigures {
    return {
      made: this.#made,
      incomplete: { ...this.#incomplete },
      unstored: this.#unstored,
      dropped: this.#choice.dropped,
      missedBlocks: this.#nodes.reduce((sum, node) => sum + node.missedBlocks, 0),
    }
  }

  /** A round reads the new requests, and traces those of the round before, whose later work has ended by then. */
  async #run(): Promise<void> {
    const { signal } = this.#stop
    await this.#meetNodes()
    void this.#watchMembers()
    let waiting: readonly Iterable<Requested>[] = []
    let archived: readonly Requested[] = []
    for (let round = 1; ; round++) {
      const isLast = signal.aborted
      const read = await this.#fromEachNode(node => node.newRequests())
      const dueMs = performance.now() + afterResponseMs
      await this.#collect(waiting)
      waiting = read
      if (isLast) return this.#collect(waiting)
      if (round % archiveRounds === 0) {
        await this.#collectArchived(archived)
        archived = (await this.#fromEachNode(node => node.archivedRequests())).flat()
      }
      if (!signal.aborted) await sleep(Math.max(0, dueMs - performance.now()), undefined, { ref: false })
    }
  }

  /** Separate from the rounds, because a paused node delays the list. */
  async #watchMembers(): Promise<void> {
    while (!this.#stop.signal.aborted) {
      await sleep(membersEveryMs, undefined, { ref: false })
      await this.#meetNodes()
    }
  }

  async #meetNodes(): Promise<void> {
    const { nodes, url: dashboard, adminToken: token, launcher, resume } = this.#options
    for (const { id, url } of await nodes()) {
      const known = this.#nodes.find(node => node.id === id)
      known?.moveTo(url)
      if (known !== undefined) continue
      const start = { progress: resume.nodes[id], fromMs: resume.fromMs }
      const onError = (what: string, error: unknown): void => this.#complain(what, error)
      this.#nodes.push(new NodeRecordings({ id, url, launcher, dashboard, token, onError, ...start }))
    }
  }

  async #fromEachNode<Result>(read: (node: NodeRecordings) => Promise<Result>): Promise<Result[]> {
    const results = this.#nodes.map(node =>
      read(node).then(
        result => [result],
        error => {
          this.#complain(`cannot read the recording of ${node.id}`, error)
          return []
        },
      ),
    )
    return (await Promise.all(results)).flat(1) as Result[]
  }

  async #collect(lists: readonly Iterable<Requested>[]): Promise<void> {
    const pause = createYielder()
    const roots: Built[] = []
    const batch: Wanted[] = []
    for (const request of inOrderOfEnds(lists)) {
      if (isDashboardPoll(request)) continue
      const isExported = this.#options.isExported(request)
      const canStore = this.#budget.canStore(request)
      // After a restart, the requests whose export was pending are read again.
      const isStored = canStore && (endOf(request) > this.#startedMs || !this.#options.isStored(request))
      const isWhole = isExported && this.#budget.canExportWhole(request)
      if (!canStore) this.#unstored++
      if (isStored || isWhole) {
        if (isFull(batch, request)) await this.#trace(batch.splice(0), false)
        batch.push({ request, isStored, isExported })
      } else if (isExported) {
        roots.push({ ...rootOnly(request, 'rate limit'), isStored, isExported })
        if (roots.length >= rootsAtOnce) this.#handOn(roots.splice(0))
      }
      await pause()
    }
    this.#handOn(roots)
    await this.#trace(batch, false)
    this.#options.done(
      Object.fromEntries(this.#nodes.flatMap(({ id, progress }) => (progress ? [[id, progress]] : []))),
    )
  }

  /** On a busy cluster, the store still gets the requests that the nodes retain: failed and slow ones, and a few others. */
  async #collectArchived(archived: readonly Requested[]): Promise<void> {
    const pause = createYielder()
    const missing: Requested[] = []
    for (const request of archived) {
      if (!isDashboardPoll(request) && !this.#options.isStored(request)) missing.push(request)
      await pause()
    }
    const batch: Wanted[] = []
    for (const request of this.#choice.of(missing).toSorted((one, other) => endOf(one) - endOf(other))) {
      if (isFull(batch, request)) await this.#trace(batch.splice(0), true)
      batch.push({ request, isStored: true, isExported: false })
    }
    await this.#trace(batch, true)
  }

  async #trace(batch: readonly Wanted[], isArchived: boolean): Promise<void> {
    if (batch.length === 0) return
    const requests = batch.map(({ request }) => request)
    const built: Built[] = []
    let index = 0
    for await (const trace of this.#builder.build(requests, isArchived)) {
      built.push({ ...(batch[index++] as Wanted), ...trace })
      if (built.length >= tracesAtOnce) this.#handOn(built.splice(0))
    }
    this.#handOn(built)
  }

  #handOn(built: readonly Built[]): void {
    this.#made += built.length
    for (const { incomplete } of built) if (incomplete !== undefined) this.#incomplete[incomplete]++
    const toExport = built.filter(({ isExported }) => isExported).map(({ spans }) => spans)
    const toStore = built.filter(({ isStored }) => isStored).map(({ spans }) => spans)
    if (toExport.length > 0) this.#options.export(toExport)
    if (toStore.length > 0) this.#options.store(toStore)
  }

  async #launcherEvents({ fromMs, toMs }: TimeRange): Promise<readonly RecordingEntry[]> {
    const { launcher, adminToken } = this.#options
    if (launcher === undefined) return []
    const blocks = await new RecordingReader([`${launcher}/api/recording`], adminToken)
      .read(fromMs, toMs)
      .catch(error => this.#complain("cannot read the launcher's event log", error))
    return blocks?.flatMap(block => [...block.entries()]) ?? []
  }

  /** Logs each kind of error once. */
  #complain(what: string, error: unknown): void {
    const { message, stack } = error as Error
    if (this.#complaints.size >= maxComplaints || this.#complaints.has(message)) return
    this.#complaints.add(message)
    logToStderr(`${what}: ${stack ?? message}`)
  }
}

function isFull(batch: readonly Wanted[], next: Requested): boolean {
  const first = batch[0]?.request
  return (
    first !== undefined &&
    (batch.length >= maxBatch.requests || Math.abs(endOf(next) - endOf(first)) > maxBatch.spanMs)
  )
}

/** Merges the lists of the nodes. */
function* inOrderOfEnds(lists: readonly Iterable<Requested>[]): Iterable<Requested> {
  const heads = lists.flatMap(list => {
    const rest = list[Symbol.iterator]()
    const { done, value } = rest.next()
    return done ? [] : [{ rest, request: value as Requested }]
  })
  while (heads.length > 0) {
    const head = heads.reduce((one, other) => (endOf(other.request) < endOf(one.request) ? other : one))
    yield head.request
    const { done, value } = head.rest.next()
    if (done) heads.splice(heads.indexOf(head), 1)
    else head.request = value
  }
}
