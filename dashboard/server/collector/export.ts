/**
 * The queue in front of the OTLP exporter. Unlike the SDK's `BatchSpanProcessor`, it keeps a batch while the backend is
 * unavailable or busy. Each span is counted once: as sent, rejected or lost.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Span } from '@synod/cluster/recording'
import type { ExportOutcome } from './backend.ts'
import { withoutSecrets } from './endpoint.ts'

const maxQueuedBytes = 64 << 20
/** Unless a single trace is larger. Even as OTLP/JSON, a batch stays below nginx's default limit of 1 MiB. */
const maxBatchBytes = 512 << 10
const backoff = { initialMs: 1_000, maxMs: 30_000 }
const maxRetryAfterMs = 3_600_000

/** Numbers of spans. */
export interface ExportFigures {
  readonly sent: number
  /** In a partial success. */
  readonly rejected: number
  readonly lost: number
  readonly waiting: number
}

/** Receives one line when the export starts to fail, and undefined when it recovers. */
export type ReportProblem = (problem: string | undefined) => void
type Send = (spans: readonly Span[]) => Promise<ExportOutcome>
type Wait = (ms: number) => Promise<unknown>

/** Serialized, so that its size is known and it stays off the heap. */
interface QueuedTrace {
  readonly json: Buffer
  readonly spans: number
  /** See `afterQueued`. */
  onReleased?: () => void
}

export class SpanExport {
  readonly #url: string
  readonly #send: Send
  readonly #report: ReportProblem
  readonly #wait: Wait
  readonly #queue: QueuedTrace[] = []
  readonly #counts = { sent: 0, rejected: 0, lost: 0, waiting: 0 }
  /** Includes the batch in flight. */
  #bytes = 0
  /** The newest trace, until it is sent or lost. */
  #newest: QueuedTrace | undefined
  #draining: Promise<void> | undefined
  /** The last reported problem, without the backend's message, which may differ each time. */
  #problem: string | undefined

  constructor(url: string, send: Send, report: ReportProblem, wait: Wait = sleep) {
    this.#url = withoutSecrets(url)
    this.#send = send
    this.#report = report
    this.#wait = wait
  }

  figures(): ExportFigures {
    return { ...this.#counts }
  }

  add(traces: readonly (readonly Span[])[]): void {
    for (const trace of traces) {
      if (trace.length === 0) continue
      const json = Buffer.from(JSON.stringify(trace))
      this.#newest = { json, spans: trace.length }
      this.#queue.push(this.#newest)
      this.#bytes += json.length
      this.#counts.waiting += trace.length
    }
    while (this.#bytes > maxQueuedBytes && this.#queue.length > 0) {
      this.#counts.lost += this.#release(this.#queue.splice(0, 1))
    }
    if (this.#queue.length > 0) this.#draining ??= this.#drain()
  }

  /** Calls `done` when the traces that are queued now are sent or lost. It replaces a `done` that waits for the same ones. */
  afterQueued(done: () => void): void {
    if (this.#newest === undefined) done()
    else this.#newest.onReleased = done
  }

  /** Resolves when the queue is empty. */
  async whenIdle(): Promise<void> {
    await this.#draining
  }

  async #drain(): Promise<void> {
    let failures = 0
    while (this.#queue.length > 0) {
      const batch = this.#takeBatch()
      const outcome = await this.#send(batch.flatMap(({ json }) => JSON.parse(json.toString()) as Span[]))
      this.#reportChange(outcome)
      if (outcome.kind === 'retryable') {
        this.#queue.unshift(...batch)
        await this.#wait(retryDelayMs(failures++, outcome.retryAfterMs))
        continue
      }
      failures = 0
      const spans = this.#release(batch)
      if (outcome.kind === 'accepted') {
        const rejected = Math.min(spans, outcome.rejected)
        this.#counts.rejected += rejected
        this.#counts.sent += spans - rejected
      } else this.#counts.lost += spans
    }
    this.#draining = undefined
  }

  #takeBatch(): readonly QueuedTrace[] {
    let bytes = 0
    const end = this.#queue.findIndex(({ json }, index) => {
      bytes += json.length
      return index > 0 && bytes > maxBatchBytes
    })
    return this.#queue.splice(0, end === -1 ? this.#queue.length : end)
  }

  /** Returns the number of spans. */
  #release(traces: readonly QueuedTrace[]): number {
    let spans = 0
    for (const trace of traces) {
      this.#bytes -= trace.json.length
      spans += trace.spans
      if (trace === this.#newest) this.#newest = undefined
      trace.onReleased?.()
    }
    this.#counts.waiting -= spans
    return spans
  }

  #reportChange(outcome: ExportOutcome): void {
    const problem = problemOf(outcome, this.#url)
    if (problem === this.#problem) return
    this.#problem = problem
    const detail = outcome.message && `: ${outcome.message}`
    this.#report(problem && `${problem}${detail}; traces are still stored locally`)
  }
}

function problemOf(outcome: ExportOutcome, url: string): string | undefined {
  if (outcome.kind !== 'accepted') return `cannot export traces to ${url}: ${outcome.reason}`
  if (outcome.rejected > 0) return `${url} rejected some spans`
  return outcome.message === '' ? undefined : `${url} accepted the traces with a warning`
}

function retryDelayMs(failures: number, retryAfterMs = 0): number {
  if (retryAfterMs > 0) return Math.min(retryAfterMs, maxRetryAfterMs)
  return Math.min(backoff.maxMs, backoff.initialMs * 2 ** failures) * (1 - Math.random() / 2)
}
