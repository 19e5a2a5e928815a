/** The trace store: takes OTLP, keeps it in a bounded file, finds it again. */
import { logToStderr } from '@synod/cli/edge'
import Database from 'better-sqlite3'
import { callsBetween, type ServiceDependency } from './calls.ts'
import { clean, countDrop, type Drops, dropReasons, type Parts, sumOfDrops } from './clean.ts'
import { type Operation, operationsOf, services } from './operations.ts'
import { type FoundTrace, traceById } from './read.ts'
import { search, type TraceQuery } from './search.ts'
import { TraceFile, usedBytes } from './trace-file.ts'
import { trim } from './trim.ts'
import { writePart } from './write.ts'

export interface TraceStoreOptions {
  /** Where the traces are kept. The folder is made if necessary. */
  readonly file: string
  /** Above this size the oldest traces are removed. */
  readonly maxBytes: number
  /** Traces that arrived longer ago are removed. */
  readonly maxAgeMs: number
  /** Takes the few lines that a person should see: a damaged file, a full disk. Default: standard error. */
  readonly log?: (line: string) => void
  readonly now?: () => number
}

export interface Added {
  /** How many spans were stored. */
  readonly spans: number
  /** How many were not, by reason. */
  readonly drops: Drops
}

export interface TraceFigures {
  readonly traces: number
  readonly bytes: number
  /** Spans that were not stored since the start, by reason. */
  readonly droppedSpans: Readonly<Record<string, number>>
  /** Traces since the start that were too old, or gave way to newer ones. */
  readonly removedTraces: number
}

const trimEvery_ms = 1_000

/** Opening it does not throw because of a damaged or foreign file: that is put aside. */
export class TraceStore {
  readonly #options: TraceStoreOptions
  readonly #now: () => number
  readonly #file: TraceFile
  /** From 0 on: Prometheus sees no increase of a figure that was not there. */
  readonly #dropped: Drops = new Map(dropReasons.map(reason => [reason, 0]))
  readonly #trimming: NodeJS.Timeout
  #removed = 0
  #isWritable = true

  constructor(options: TraceStoreOptions) {
    this.#options = options
    this.#now = options.now ?? Date.now
    const log = options.log ?? logToStderr
    this.#file = new TraceFile(options.file, options.maxBytes, log)
    this.#trimming = setInterval(() => this.#trim(), trimEvery_ms).unref()
  }

  /** Stores spans in one transaction. Takes the field `resourceSpans` of an OTLP message, as an object. */
  add(resourceSpans: unknown): Added {
    const { traces, spans, drops: refused } = clean(resourceSpans)
    const drops: Drops = new Map(refused)
    const tooLarge = this.#write(database => writeParts(database, traces, this.#now()))
    if (tooLarge === undefined) countDrop(drops, 'the store cannot be written', spans)
    else if (tooLarge > 0) countDrop(drops, 'the trace is too large', tooLarge)
    for (const [reason, count] of drops) countDrop(this.#dropped, reason, count)
    this.#trim()
    return { spans: spans + sumOfDrops(refused) - sumOfDrops(drops), drops }
  }

  trace(traceId: string): FoundTrace | undefined {
    return traceById(this.#file, traceId)
  }

  /** Newest first. Throws `SearchTooSlow` if it finds nothing in a few seconds, and has not seen all. */
  search(query: TraceQuery): AsyncGenerator<FoundTrace> {
    return search(this.#file, query)
  }

  services(): string[] {
    return this.#file.use(services)
  }

  operations(service: string): Operation[] {
    return this.#file.use(database => operationsOf(database, service))
  }

  /** The calls between services, in traces of this time in microseconds since 1970. */
  calls(from_us: number, to_us: number): Promise<ServiceDependency[]> {
    return callsBetween(this.#file, from_us, to_us)
  }

  figures(): TraceFigures {
    const count = (database: Database.Database) =>
      database.prepare('SELECT count(*) FROM traces').pluck().get()
    return {
      traces: Number(this.#file.use(count)),
      bytes: this.#file.use(usedBytes),
      droppedSpans: Object.fromEntries(this.#dropped),
      removedTraces: this.#removed,
    }
  }

  close(): void {
    clearInterval(this.#trimming)
    this.#file.close()
  }

  /** Each call removes a limited number of traces, so that nobody waits long for it. */
  #trim(): void {
    const { maxBytes, maxAgeMs } = this.#options
    const before_ms = this.#now() - maxAgeMs
    this.#removed += this.#write(database => trim(database, usedBytes(database) > maxBytes, before_ms)) ?? 0
  }

  /** Undefined if the file cannot be written now, because the disk is full, say. Nothing has changed then. */
  #write(work: (database: Database.Database) => number): number | undefined {
    try {
      const result = this.#file.use(database => database.transaction(() => work(database)).immediate())
      if (!this.#isWritable) this.#file.log('the trace store is writable again')
      this.#isWritable = true
      return result
    } catch (error) {
      if (!(error instanceof Database.SqliteError)) throw error
      if (this.#isWritable) this.#file.log(`traces cannot be stored: ${error.message} (${error.code})`)
      this.#isWritable = false
      return undefined
    }
  }
}

/** Returns how many spans belong to traces that would get too large. */
function writeParts(database: Database.Database, traces: Parts, now_ms: number): number {
  let tooLarge = 0
  for (const [traceId, part] of traces) tooLarge += writePart(database, traceId, part, now_ms)
  return tooLarge
}
